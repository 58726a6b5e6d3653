package decode

import (
	"fmt"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/fixedwidth"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/connect/csvtext"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/internal/eval/sqleval"
	"github.com/weirstream/weir/topology/row"
	"github.com/weirstream/weir/topology/verb"
)

// The option key_type gives the keys of a source a SQL type, such as ROW<id INT>. Each key is
// decoded to JSON and then read as that type, so that keys with equal values become the same bytes,
// however their producers have spelled them.

// DeclaredKey returns key_type, or the zero type without one. s may be nil.
func (s *Source) DeclaredKey() types.Type {
	if s == nil || s.typedKey == nil {
		return types.Type{}
	}
	return s.typedKey.Type
}

// compileKeyType sets s.typedKey if the source has key_type.
func (s *Source) compileKeyType(r *schemas.Resolver, a verb.Arg) {
	switch {
	case !a.Given() && s.key.format == csvtext.Name:
		r.Errorf(a, "is missing, expected the columns of key_format: csv, such as ROW<shop STRING, id BIGINT>")
	case !a.Given():
	// The keys of Debezium events (IsTable) have an envelope of their own, and so do those of Kafka
	// Connect once key_format is set.
	case s.IsTable(), s.key.format != "" && s.Envelope == envelope.Connect:
		r.Errorf(a, "does not read the keys of an envelope; remove it")
	case s.key.format == "raw", s.key.format == "string":
		r.Errorf(a, "does not read plain text; remove it, or remove key_format")
	default:
		var err error
		if s.typedKey, err = sqleval.NewKeyReader(a.Text); err != nil {
			r.Errorf(a, "%v", err)
		}
	}
}

// newCSVKeys returns the decoder of one subtask for key_format: csv, and otherwise nil.
func (s *Source) newCSVKeys() *csvtext.Decoder {
	if s.key.format != csvtext.Name {
		return nil
	}

	var columns []row.Column
	for _, m := range s.typedKey.Type.Members() {
		columns = append(columns, row.Column{Name: m.Name, Type: row.String})
	}
	return csvtext.NewDecoder(csvtext.Dialect{}, columns)
}

// typedKey decodes the key of r to JSON, and converts that to key_type.
func (o *Operator) typedKey(r *record.Record) (_ row.Value, err error) {
	text := r.Key
	switch keyFormat := o.source.key.format; {
	case o.csvKeys != nil:
		text, err = o.csvKeys.Decode(r.Key)
	case o.keys != nil:
		o.decodedKey, err = o.keys.Decode(o.decodedKey[:0], r)
		text = o.decodedKey
	case keyFormat == schemas.BytesKey:
		o.decodedKey = logical.AppendBytes(o.decodedKey[:0], r.Key)
		text = o.decodedKey
	case fixedwidth.IsFormat(keyFormat):
		o.decodedKey, err = decodeBinaryKey(o.decodedKey[:0], keyFormat, r.Key)
		text = o.decodedKey
	case o.source.Envelope == envelope.Flattened:
		text, err = o.flattenedKey(r.Key)
	}
	if err != nil {
		return row.Value{}, err
	}
	return o.source.typedKey.Read(text)
}

// decodeBinaryKey appends the text of a key that is a binary number. Its error gives the remedy for
// the usual cause: the key is text.
func decodeBinaryKey(dst []byte, keyFormat string, key []byte) ([]byte, error) {
	text, err := fixedwidth.Decode(dst, keyFormat, key)
	if err != nil {
		return nil, fmt.Errorf("%w; for keys that are text, such as 42, set 'key.format' = 'csv' in SQL, "+
			"or key_format: string in a pipeline file", err)
	}
	return text, nil
}
