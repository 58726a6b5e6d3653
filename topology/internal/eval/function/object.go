package function

import (
	"maps"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/row"
)

// This file has the functions on JSON objects. An object always reaches them as JSON text, but its
// spelling varies. It may be the original text from the record. Or the interpreter of the expression
// library (expr) may have decoded it into a Go map, which was then encoded again. The results are in
// compact form (see appendCompact), so they are the same in both cases.

func objectParam() param {
	return param{name: "object", kinds: []row.Kind{row.IsJSON}, want: "an object",
		prepare: func(v row.Value) (any, error) {
			if v.Text()[0] != '{' {
				return nil, wrongType(TypeOf(v), "an object")
			}
			return membersOf(v)
		}}
}

// members holds the text of each member of an object, by name.
type members map[string][]byte

// membersOf keeps the last of several members with one name.
func membersOf(object row.Value) (members, error) {
	m := members{}
	return m, lazyjson.Members(object.Text(), func(name, value []byte) error {
		m[string(name)] = value
		return nil
	})
}

// composed wraps the JSON text of an object or a list in a row.Value.
func composed(text []byte) row.Value {
	v, _ := row.FromJSON(text) // FromJSON can fail only for a scalar
	return v
}

func (m members) value() (row.Value, error) {
	text, err := m.append(nil)
	return composed(text), err
}

func (m members) append(dst []byte) (_ []byte, err error) {
	dst = append(dst, '{')
	for i, name := range slices.Sorted(maps.Keys(m)) {
		if i > 0 {
			dst = append(dst, ',')
		}
		if dst, err = appendCompactText(append(lazyjson.AppendQuoted(dst, []byte(name)), ':'), m[name]); err != nil {
			return nil, err
		}
	}
	return append(dst, '}'), nil
}

// appendCompact appends v as JSON without spaces, with sorted members and the fewest escapes.
// Numbers keep their digits.
func appendCompact(dst []byte, v row.Value) ([]byte, error) {
	if v.Kind() != row.IsJSON {
		return v.AppendJSON(dst)
	}
	if v.Text()[0] == '{' {
		m, err := membersOf(v)
		if err != nil {
			return nil, err
		}
		return m.append(dst)
	}
	dst = append(dst, '[')
	empty := len(dst)
	err := lazyjson.Elements(v.Text(), func(element []byte) (err error) {
		if len(dst) > empty {
			dst = append(dst, ',')
		}
		dst, err = appendCompactText(dst, element)
		return err
	})
	return append(dst, ']'), err
}

func appendCompactText(dst, raw []byte) ([]byte, error) {
	v, err := row.FromJSON(raw)
	if err != nil {
		return nil, err
	}
	return appendCompact(dst, v)
}

func toCompactJSON(args []Arg) (row.Value, error) {
	text, err := appendCompact(nil, args[0].Value)
	return row.OfText(text), inArgument(0, err)
}

// merge implements merge(object...). Later members replace earlier ones. Null arguments are
// skipped, and the result is null if all are null.
func merge(args []Arg) (row.Value, error) {
	if !slices.ContainsFunc(args, func(a Arg) bool { return !a.IsNull() }) {
		return row.Value{}, nil
	}
	all := members{}
	for _, a := range args {
		if !a.IsNull() {
			maps.Copy(all, a.prepared.(members))
		}
	}
	return all.value()
}

// selectMembers returns the body of pick(object, name...) if listed is true, and otherwise that of
// omit(object, name...).
func selectMembers(listed bool) func([]Arg) (row.Value, error) {
	return func(args []Arg) (row.Value, error) {
		// Only a constant argument is prepared once and shared by all calls. An object never counts as
		// a constant, so this call has its own map, and may delete from it.
		m := args[0].prepared.(members)
		maps.DeleteFunc(m, func(name string, _ []byte) bool {
			return slices.ContainsFunc(args[1:], func(a Arg) bool { return string(a.Text()) == name }) != listed
		})
		return m.value()
	}
}
