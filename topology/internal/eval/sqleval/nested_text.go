package sqleval

import (
	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/topology/row"
)

var textBrackets = map[types.Kind]string{types.Array: "[]", types.Map: "{}", types.Struct: "()"}

// formatNested casts an ARRAY, a MAP or a ROW to STRING, as in [a, NULL], {a=1} and (a, 1).
func formatNested(v row.Value, t types.Type) (row.Value, error) {
	text, err := appendFormatted(nil, v, t)
	if err != nil {
		return null, err
	}
	return limited(text)
}

func appendFormatted(dst []byte, v row.Value, t types.Type) ([]byte, error) {
	switch {
	case len(dst) > maxNested:
		return nil, errTooLong
	case v.IsNull():
		return append(dst, "NULL"...), nil
	case t.IsNested():
		return appendFormattedMembers(dst, v, t)
	}

	text, err := format(v, t)
	return append(dst, text.Text()...), err
}

// appendFormattedMembers appends the members of a nested value between the brackets of its type.
func appendFormattedMembers(dst []byte, v row.Value, t types.Type) ([]byte, error) {
	members, count := t.Members(), 0
	dst = append(dst, textBrackets[t.Kind][0])
	err := entries(v, func(name, text []byte) error {
		if count > 0 {
			dst = append(dst, ", "...)
		}
		if t.Kind == types.Map {
			key, err := convertName(name, t.Key(), types.Of(types.String))
			if err != nil {
				return err
			}
			dst = append(append(dst, key...), '=')
		}

		// A ROW has a type for each field. An ARRAY or a MAP has one type for all its values.
		of := members[min(count, len(members)-1)].Type
		count++
		member, err := readMember(text, of)
		if err == nil {
			dst, err = appendFormatted(dst, member, of)
		}
		return err
	})
	return append(dst, textBrackets[t.Kind][1]), err
}
