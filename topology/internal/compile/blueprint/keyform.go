package blueprint

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/row"
)

// A user who inspects state enters a key as text, and wants to see keys as JSON. State has only
// bytes, in which the number 7 and the string "7" look alike. The type KeyForm converts in both
// directions, with the type of the key expression. It is not the version number in
// OperatorBlueprint.KeyForm, which dag/key_rules.go explains.
//
// That version is called the key form. In the old form 0, {"a":1,"b":2} and {"b":2,"a":1} are two
// keys. In the canonical form 1, they are one.

// KeyForm tells how to interpret the bytes of an operator's keys. Keys are usually text: strings
// without quotes, and other values as JSON. The zero value assumes nothing more.
type KeyForm struct {
	// Type is the type of the key expression. Composed is true if the keys are lists or maps.
	Type     row.Type
	Composed bool
}

// KeyFormOf returns the KeyForm that g gives a stored operator. It returns the zero value if g
// lacks the operator, or keys it by another expression. An operator without a key expression has
// the key type of its input.
func KeyFormOf(g *dag.Graph, stored *OperatorBlueprint) KeyForm {
	for _, o := range g.Operators {
		// Look for the operator under its current or its former name. It must still have state, and
		// be keyed by the same expression.
		if o.Name != stored.Name && o.Previously != stored.Name || !o.Keyed || o.KeyedBy != stored.Key {
			continue
		}
		if o.Key != nil {
			return KeyForm{o.Key.Program.Type(), o.Key.Program.Composed()}
		}
		return KeyForm{Type: o.In.Key.Type}
	}
	return KeyForm{}
}

// Parse returns the keys that a text may stand for, the likeliest first. The text {"b":2,"a":1} may
// be stored as it is, or as {"a":1,"b":2}.
func (k KeyForm) Parse(text string) ([][]byte, error) {
	literal := []byte(text)
	if k.Type != row.Any && k.Type != row.String {
		v, err := row.ParseText(literal, k.Type)
		if err != nil {
			return nil, err
		}
		literal, err = v.AppendCanonical(nil)
		return [][]byte{literal}, err
	}
	// The key is a string, or its type is unknown (row.Any). Find out whether the text is JSON.
	value, err := lazyjson.Value(literal)
	isJSON := err == nil
	isComposed := isJSON && (value[0] == '{' || value[0] == '[')
	switch {
	case k.Composed && !isComposed:
		return nil, fmt.Errorf(`%q is not a list or map, expected JSON such as ["a","b"]`, text)
	case k.Type == row.String || !isJSON || value[0] == '"':
		// A string key is stored as it is, so the text is the only candidate. That includes a text
		// with quotes, which count as a part of the string.
		return [][]byte{literal}, nil
	}
	// The text itself comes first: in key form 0, each spelling of an object is a key of its own.
	return slices.CompactFunc(append([][]byte{literal}, spellings(value)...), bytes.Equal), nil
}

// spellings returns up to two keys for a valid JSON value. The first has key form 1. The second is
// the key in form 0 of an expression that builds the value.
func spellings(valid []byte) (keys [][]byte) {
	v, _ := row.FromJSON(valid) // valid JSON can be read
	if key, err := v.AppendCanonical(nil); err == nil {
		keys = append(keys, key)
	}
	if v, err := row.FromGo(v.Go()); err == nil {
		if key, err := v.AppendJSON(nil); err == nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// AppendJSON appends key to dst as a JSON value. It reports false for a key that is not text. The
// bytes 7 become the number 7 if Type is int, and the string "7" if Type is string or any.
func (k KeyForm) AppendJSON(dst, key []byte) ([]byte, bool) {
	// A list or a map is stored as JSON already.
	if k.Composed && json.Valid(key) {
		return append(dst, key...), true
	}
	if !utf8.Valid(key) {
		return dst, false
	}
	if k.Type != row.Any && k.Type != row.String {
		v, err := row.ParseText(key, k.Type)
		// The key is written as a number or a bool only if it is the canonical text of one. Any
		// other spelling becomes a string, so that different keys do not look the same.
		if text, _ := v.AppendCanonical(nil); err == nil && bytes.Equal(text, key) {
			return append(dst, key...), true
		}
	}
	return lazyjson.AppendQuoted(dst, key), true
}

// CanonicalKeyForm is the key form that a blueprint records for state that is keyed in canonical
// form.
const CanonicalKeyForm = 1
