package sqleval

import (
	"errors"
	"fmt"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/topology/row"
)

// KeyReader converts the JSON keys of a table to a ROW, so that equal values make one key.
// It is safe for concurrent use.
type KeyReader struct {
	// Type is the ROW. parts has, for each of its fields, the function that finds the field in a
	// key.
	Type   types.Type
	layout *layout
	parts  []func(key row.Value) (row.Value, error)
}

// NewKeyReader takes a type such as ROW<id INT>.
func NewKeyReader(rowType string) (*KeyReader, error) {
	t, err := ParseType(rowType)
	if err != nil || t.Kind != types.Struct {
		return nil, errors.New("expected a SQL type such as ROW<shop STRING, id BIGINT>")
	}
	k := &KeyReader{Type: t, layout: layoutOf(t)}
	for _, m := range t.Members() {
		k.parts = append(k.parts, keyPart(&expr.Expr{Name: m.Name, Text: syntax.QuoteString(m.Name)}))
	}
	return k, nil
}

var errConnectKey = errors.New("the key has the schema and payload of Kafka Connect; " +
	"set envelope: flattened, or in SQL 'weir.envelope' = 'flattened'")

// Read returns the ROW of a key. A missing member is an error, because it would merge different rows.
// The key of a ROW with one member may also be the bare value of that member, such as 7.
func (k *KeyReader) Read(key []byte) (row.Value, error) {
	c := composer{isObject: true}
	for i, name := range k.layout.names {
		v, err := k.parts[i](row.OfText(key))
		if err != nil && len(k.parts) == 1 && isBare(key) {
			v, err = row.FromJSON(lazyjson.Trim(key))
		}
		// Kafka Connect may wrap a key as {"schema": ..., "payload": ...}, which deserves its own
		// advice.
		if err != nil && follow(row.OfText(key), step{name: []string{"payload"}}) != nil {
			err = errConnectKey
		}
		if err == nil && !v.IsNull() {
			v, err = k.layout.members[i].convert(v)
		}
		if err != nil {
			return null, fmt.Errorf("%s: %w", name, err)
		}
		c.add(name, v)
	}
	return c.value()
}

// isBare reports whether key is a JSON number, string or boolean.
func isBare(key []byte) bool {
	text, err := lazyjson.Value(key)
	return err == nil && text[0] != '{' && text[0] != '[' && string(text) != "null"
}
