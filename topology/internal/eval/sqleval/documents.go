package sqleval

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// This file has the functions that select a part of a JSON text by a path, such as
// JSON_VALUE(payload, '$.items[0].price'). It also has ROW and KEY_OBJECT, which build the JSON
// array or object that serves as a record key with several columns.

var documents = map[string]builder{
	"JSON_VALUE": atPath, "JSON_QUERY": atPath, "JSON_EXISTS": atPath, "->>": typed(member),
	"ROW": withNulls(list), "KEY_OBJECT": withNulls(object),
}

// step is one part of a JSON path. It selects the member of an object if name is set, and otherwise
// the element at index, counted from 0. name is a slice with one name, as lazyjson.Fields takes it.
type step struct {
	name  []string
	index int
}

// of returns the part of a valid JSON document that s selects, or nil if there is none.
func (s step) of(document []byte) []byte {
	var found [1][]byte
	switch {
	case len(document) == 0:
	case s.name != nil && document[0] == '{':
		_ = lazyjson.Fields(document, s.name, found[:]) // the document is valid
	case s.name == nil && document[0] == '[':
		i := 0
		_ = lazyjson.Elements(document, func(element []byte) error { // the document is valid
			if i == s.index {
				found[0] = element
			}
			i++
			return nil
		})
	}
	return found[0]
}

// follow returns the part of a JSON text at a path. It is nil if the text is invalid or lacks the part.
func follow(text row.Value, path ...step) []byte {
	document, err := lazyjson.Value(text.Text())
	if err != nil {
		return nil
	}
	for _, s := range path {
		document = s.of(document)
	}
	return document
}

// partOf returns the JSON at a path of at least one step in v, or nil. Unlike follow, it does not look
// into a string.
func partOf(v row.Value, path ...step) []byte {
	if v.Kind() != row.IsJSON {
		return nil
	}
	document := v.Text()
	for _, s := range path {
		document = s.of(document)
	}
	return document
}

// pathStep matches one step of a path. Its groups are for .name, ["name"], ['name'] and [0].
var pathStep = regexp.MustCompile(`^(?:\.([^.\[\]*\s"'()]+)|\.?\["([^"\\]*)"\]|\.?\['([^'\\]*)'\]|\[(\d{1,9})\])`)

// parsePath splits a path such as $.items[0].price into steps. It skips a leading "lax" or
// "strict". In each match of pathStep, only one group has text: one of the three for a name, or the
// fourth for an index.
func parsePath(text string) (path []step, err error) {
	rest, valid := strings.CutPrefix(strings.TrimPrefix(strings.TrimPrefix(text, "lax "), "strict "), "$")
	for m := pathStep.FindStringSubmatch(rest); m != nil; m = pathStep.FindStringSubmatch(rest) {
		s := step{name: []string{m[1] + m[2] + m[3]}}
		if index, err := strconv.Atoi(m[4]); err == nil {
			s = step{index: index}
		}
		path, rest = append(path, s), rest[len(m[0]):]
	}
	if !valid || rest != "" {
		return nil,
			fmt.Errorf("the JSON path %.60q is not supported, expected names and indexes as in $.items[0].price", text)
	}
	return path, nil
}

var errComputedPath = errors.New("a computed JSON path is not supported, expected names and indexes as in " +
	"$.items[0].price; correct it, or use TRY_VARIANT_GET to get null")

// pathParser returns the function that gives the steps for a value of the argument e. It parses a
// literal once, and fails if that is invalid.
func pathParser(e *expr.Expr) (func(text row.Value) ([]step, error), error) {
	if isName(e) {
		path, err := parsePath(e.Name)
		return func(row.Value) ([]step, error) { return path, nil }, err
	}
	return func(text row.Value) ([]step, error) {
		path, err := parsePath(string(text.Text()))
		if err != nil {
			return nil, errComputedPath // err would quote the record
		}
		return path, nil
	}, nil
}

// atPath builds JSON_VALUE, JSON_QUERY and JSON_EXISTS of (text, path).
func atPath(e *expr.Expr, args []Eval) (Eval, error) {
	pathOf, err := pathParser(e.Args[1])
	return call(args, true, func(v []row.Value) (row.Value, error) {
		path, err := pathOf(v[1])
		if err != nil {
			return null, err
		}
		return resultOfPart(e, follow(v[0], path...))
	}), err
}

// member is the operator text ->> name, which selects one member of an object.
func member(e *expr.Expr) body {
	return func(v []row.Value) (row.Value, error) {
		return resultOfPart(e, follow(v[0], step{name: []string{string(v[1].Text())}}))
	}
}

// resultOfPart returns the result of the call e for the JSON that it has selected, which may be
// empty. JSON_VALUE takes only a scalar, and JSON_QUERY only an object or an array. Both give null
// for the other kind. The operator ->> takes either.
func resultOfPart(e *expr.Expr, part []byte) (row.Value, error) {
	switch v, err := row.FromJSON(part); {
	case e.Name == "JSON_EXISTS":
		return row.OfBool(!v.IsNull()), err
	case err != nil, v.IsNull(), e.Name != "->>" && (v.Kind() == row.IsJSON) != (e.Name == "JSON_QUERY"):
		return null, err
	default:
		return convert(v, e.Type)
	}
}

// keyPart returns a function that selects a part of a record key. A key without that part is an
// error. If the part were null instead, different keys would look equal, and their rows would merge.
//
// The selector is a literal with the name of a member, or with the position of an element from 1.
// Its Text is its spelling in SQL, where a name has quotes, so only a position parses as a number.
func keyPart(selector *expr.Expr) func(key row.Value) (row.Value, error) {
	s := step{name: []string{selector.Name}}
	if n, err := strconv.Atoi(selector.Text); err == nil {
		s = step{index: n - 1}
	}
	missing := fmt.Errorf("the key of the record is not JSON with the part %s; check 'key.format'", selector.Text)
	return func(key row.Value) (row.Value, error) {
		if part := follow(key, s); part != nil {
			return row.FromJSON(part)
		}
		return null, missing
	}
}

// appendAll appends values as JSON, with one byte of separators between each two. It cycles through
// those bytes, so ":," turns the values a, 1, b, 2 into "a":1,"b":2.
func appendAll(text []byte, values []row.Value, separators string) (_ []byte, err error) {
	for i := 0; i < len(values) && err == nil; i++ {
		if i > 0 {
			text = append(text, separators[(i-1)%len(separators)])
		}
		text, err = values[i].AppendJSON(text)
	}
	return text, err
}

// list is ROW(a, b, ...), which gives the JSON array of its arguments, as for a key of several
// columns.
func list(values []row.Value) (row.Value, error) {
	text, err := appendAll(append(make([]byte, 0, 32), '['), values, ",")
	if err != nil {
		return null, err
	}
	return row.FromJSON(append(text, ']'))
}

// object is KEY_OBJECT(name, value, ...), which gives the text of a JSON object as a string.
func object(values []row.Value) (row.Value, error) {
	for i := 0; i < len(values); i += 2 {
		if i == len(values)-1 || values[i].Kind() != row.IsString {
			return null, errors.New("KEY_OBJECT takes pairs of a name and a value")
		}
	}
	text, err := appendAll(append(make([]byte, 0, 48), '{'), values, ":,")
	return row.OfText(append(text, '}')), err
}
