package row

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/stablejson"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
)

// AppendCanonical appends v as JSON in the form that equal values share. There is no space, members
// are sorted by name, and the last of several members with one name counts. Strings inside objects
// and arrays are escaped as by encoding/json. Numbers keep every significant digit and lose
// trailing zeros. Keys in this form are part of checkpoints and savepoints.
func (v Value) AppendCanonical(dst []byte) ([]byte, error) {
	switch {
	case v.kind == IsJSON && isSimpleKey(v.Text()):
		return append(dst, v.view...), nil
	case v.kind == IsJSON:
		return appendCanonical(dst, v.Text())
	case v.IsNumber() && v.view != "":
		return decimal.AppendCanonical(dst, v.Text()), nil
	}
	return v.AppendJSON(dst)
}

// isSimpleKey reports whether raw is certain to be canonical already, so that it can be copied. It
// accepts a short list without space, of unsigned ints and of strings that need no escape sequence,
// such as [17,"de"]. It also accepts an object with a single member of those types, such as
// {"id":17}. Most keys that consist of several values have these forms.
func isSimpleKey(raw []byte) bool {
	// A longer text might contain an int so long that its canonical form has an exponent.
	if len(raw) > decimal.MaxDigits {
		return false
	}
	inString, separator := false, byte(',')
	if raw[0] == '{' {
		// A comma is then refused, because several members might need sorting.
		raw, separator = raw[1:len(raw)-1], ':'
	}
	for _, c := range raw {
		switch {
		case c == '"':
			inString = !inString
		// Outside strings, only digits, brackets and the separator may occur. c-'0' wraps around
		// for a byte below '0', so one comparison tests for a digit.
		case inString && mayBeEscaped(c), !inString && c-'0' > 9 && c != separator && c != '[' && c != ']':
			return false
		}
	}
	return true
}

// appendCanonical appends the valid JSON value raw in the form that AppendCanonical describes.
func appendCanonical(dst, raw []byte) ([]byte, error) {
	switch raw[0] {
	case '{':
		return appendCanonicalObject(dst, raw)
	case '[':
		dst = append(dst, '[')
		start := len(dst)
		err := lazyjson.Elements(raw, func(element []byte) (err error) {
			if len(dst) > start {
				dst = append(dst, ',')
			}
			dst, err = appendCanonical(dst, element)
			return err
		})
		return append(dst, ']'), err
	case '"':
		v, err := FromJSON(raw)
		return appendCanonicalString(dst, v.Text()), err
	case 't', 'f', 'n':
		return append(dst, raw...), nil
	}
	return decimal.AppendCanonical(dst, raw), nil
}

// appendCanonicalObject appends the object raw with its members sorted by name. The sort is stable,
// so that of several members with one name, the last in raw is the one that is kept.
func appendCanonicalObject(dst, raw []byte) ([]byte, error) {
	type member struct{ name, value []byte }
	var members []member
	err := lazyjson.Members(raw, func(name, value []byte) error {
		members = append(members, member{bytes.Clone(name), value})
		return nil
	})
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(members, func(a, b member) int { return bytes.Compare(a.name, b.name) })
	dst = append(dst, '{')
	start := len(dst)
	for i, m := range members {
		if i+1 < len(members) && bytes.Equal(m.name, members[i+1].name) {
			continue
		}
		if len(dst) > start {
			dst = append(dst, ',')
		}
		if dst, err = appendCanonical(append(appendCanonicalString(dst, m.name), ':'), m.value); err != nil {
			return nil, err
		}
	}
	return append(dst, '}'), nil
}

// mayBeEscaped reports whether encoding/json might write the byte c of a string differently. That
// package also escapes <, > and &, and some characters beyond ASCII.
func mayBeEscaped(c byte) bool {
	return c < ' ' || c > '~' || c == '"' || c == '\\' || c == '<' || c == '>' || c == '&'
}

func appendCanonicalString(dst, text []byte) []byte {
	if !slices.ContainsFunc(text, mayBeEscaped) {
		return append(append(append(dst, '"'), text...), '"')
	}
	quoted, _ := stablejson.Marshal(string(text)) // a string cannot fail
	return append(dst, quoted...)
}
