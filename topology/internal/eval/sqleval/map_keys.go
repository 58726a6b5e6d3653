package sqleval

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// A MAP is a JSON object. The name of a member is the text that a sink writes for its key, so each
// format takes the object as a map of strings.

// nameOfKey returns the name of the JSON member for a key of type t that is not null. A timestamp
// gets a space between its date and its time.
func nameOfKey(key row.Value, t types.Type) (row.Value, error) {
	key, err := written(key, t, []byte(" "))
	if err != nil {
		return null, err
	}
	return convert(key, types.Of(types.String))
}

// keyOfName is the reverse of nameOfKey. It also reads other spellings.
func keyOfName(name []byte, t types.Type) (row.Value, error) {
	key, err := convert(row.OfText(name), t)
	if err != nil {
		return null, fmt.Errorf("a key: %w", err)
	}
	return key, nil
}

// convertName takes the member name of a key of one type, casts the key to another type, and
// returns its member name in the normal form. With equal types, it only normalizes the spelling.
func convertName(name []byte, from, to types.Type) ([]byte, error) {
	key, err := keyOfName(name, from)
	if err == nil && from != to {
		key, err = castValue(key, from, to)
	}
	if err == nil {
		key, err = nameOfKey(key, to)
	}
	return key.Text(), err
}

// keysFit reports whether text is an object whose names are keys of type t.
func keysFit(text []byte, t types.Type) bool {
	read := func(name, _ []byte) error {
		_, err := keyOfName(name, t)
		return err
	}
	return text[0] == '{' && lazyjson.Members(text, read) == nil
}

// newMap builds the constructor MAP[key, value, ...].
func newMap(e *expr.Expr, args []Eval) (Eval, error) {
	key := e.Type.Key()
	return call(args, false, func(pairs []row.Value) (row.Value, error) { return mapOf(pairs, key) }), nil
}

// mapOf builds a MAP from pairs of a key of type t and a value. It overwrites the keys in pairs.
func mapOf(pairs []row.Value, t types.Type) (_ row.Value, err error) {
	for pair := range slices.Chunk(pairs, 2) {
		if pair[0].IsNull() {
			break // the call of mapping below returns the error for a null key
		}
		if pair[0], err = nameOfKey(pair[0], t); err != nil {
			return null, err
		}
	}
	return mapping(pairs)
}

// valueOfKey evaluates map[key] for a MAP with keys of type t.
func valueOfKey(t types.Type, result *layout) body {
	return func(v []row.Value) (row.Value, error) {
		name, err := nameOfKey(v[1], t)
		if err != nil {
			return null, err
		}
		return result.parse(step{name: []string{string(name.Text())}}.of(v[0].Text()))
	}
}
