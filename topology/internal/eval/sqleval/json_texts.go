package sqleval

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/internal/eval/function"
	"github.com/weirstream/weir/topology/row"
)

// This file has the SQL functions that test, write and quote JSON in a STRING, and the forms of
// JSON_VALUE, JSON_QUERY and JSON_EXISTS that have clauses. documents.go has their plain forms. It
// also has follow(text, path...), which returns the JSON at a path, or nil. Without a path, it
// returns the whole document, or nil if the text is not valid JSON.

var jsonTexts = map[string]builder{
	"IS JSON": withNulls(test(isJSON)), "JSON": plain(asJSON), "JSON_STRING": typed(jsonString),
	"JSON_QUOTE": plain(quoteJSON), "JSON_UNQUOTE": plain(unquoteJSON), "JSON_PATH": pathWithClauses,
	"JSON_ELEMENTS": typed(jsonElements),
}

// givesJSON reports whether e, of type STRING, is a call whose result is JSON text. Such a value is
// embedded in a document as it is, whereas any other string is quoted.
func givesJSON(e *expr.Expr) bool { return isCall(e, "JSON_OBJECT", "JSON_ARRAY", "JSON") }

// isJSON is the test IS JSON. v[0] is the text, and v[1] names the kind that it must have.
func isJSON(v []row.Value) bool {
	document := follow(v[0])
	if len(document) == 0 {
		return false
	}

	switch string(v[1].Text()) {
	case "OBJECT":
		return document[0] == '{'
	case "ARRAY":
		return document[0] == '['
	case "SCALAR":
		return document[0] != '{' && document[0] != '['
	}
	return true
}

// asJSON is JSON(text), which gives the document in the form of sortedJSON. A blank text gives
// null.
func asJSON(v []row.Value) (row.Value, error) {
	if len(bytes.TrimSpace(v[0].Text())) == 0 {
		return null, nil
	}
	if follow(v[0]) == nil {
		return null, errors.New("the argument of JSON is not valid JSON; test it with IS JSON")
	}
	if bytes.HasPrefix(v[0].Text(), []byte("\ufeff")) {
		return null, errors.New("the argument of JSON starts with a byte order mark; remove it with REPLACE")
	}
	return sortedJSON(v[0].Text())
}

// jsonString is JSON_STRING(value), the JSON text of any value. Times and bytes are written as a
// sink writes them, and the members of objects are sorted. A string that is JSON already stays as
// it is.
func jsonString(e *expr.Expr) body {
	arg, l := e.Args[0], layoutOf(e.Args[0].Type)
	return func(v []row.Value) (row.Value, error) {
		if givesJSON(arg) {
			return v[0], nil
		}

		value, err := l.written(v[0], []byte("T"))
		if err != nil {
			return null, err
		}
		if value.Kind() == row.IsJSON {
			return sortedJSON(value.Text())
		}

		text, err := value.AppendJSON(nil)
		if err != nil {
			return null, err
		}
		return limited(text)
	}
}

// quoteJSON is JSON_QUOTE(text), which gives a JSON string in ASCII. Each character of special is
// escaped with the letter at the same position in letters. Other control characters, and those
// beyond ASCII, become \u escapes.
func quoteJSON(v []row.Value) (row.Value, error) {
	const special, letters = "\"\\/\b\f\n\r\t", `"\/bfnrt`
	quoted := []byte{'"'}
	for _, r := range string(v[0].Text()) {
		switch i := strings.IndexRune(special, r); {
		case len(quoted) > function.MaxResult:
			return null, errTooLong
		case i >= 0:
			quoted = append(quoted, '\\', letters[i])
		case r >= ' ' && r <= unicode.MaxASCII:
			quoted = append(quoted, byte(r))
		default:
			for _, unit := range utf16.AppendRune(nil, r) {
				quoted = fmt.Appendf(quoted, `\u%04x`, unit)
			}
		}
	}
	return limited(append(quoted, '"'))
}

// unquoteJSON is JSON_UNQUOTE(text). It returns the text unchanged unless that is exactly one valid
// JSON string, without space around it.
func unquoteJSON(v []row.Value) (row.Value, error) {
	if document := follow(v[0]); len(document) == len(v[0].Text()) && bytes.HasPrefix(document, []byte(`"`)) {
		return row.FromJSON(document)
	}
	return v[0], nil
}

// pathWithClauses builds JSON_PATH, which the parser makes of a JSON_VALUE, JSON_QUERY or
// JSON_EXISTS with clauses such as ON ERROR. The arguments are the text, the path, the form of the
// result, the fallbacks for ON EMPTY and ON ERROR, and the events that are errors. It computes a
// fallback only when that is needed. A path that selects nothing of the wanted form counts as the
// event EMPTY if it starts with "lax" and the document is not the text null. Otherwise it counts as
// the event ERROR.
func pathWithClauses(e *expr.Expr, args []Eval) (Eval, error) {
	source, wanted := fmt.Sprintf("%.60q", e.Args[1].Name), e.Args[2].Name
	if !isName(e.Args[1]) {
		source = "the computed path"
	}
	fallback := func(event string, value Eval) Eval {
		if !slices.Contains(strings.Fields(e.Args[5].Name), event) {
			return value
		}
		err := fmt.Errorf("the JSON has no such value at %s, and the call has ERROR ON %s", source, event)
		return func(*Frame) (row.Value, error) { return null, err }
	}
	onEmpty, onError := fallback("EMPTY", args[3]), fallback("ERROR", args[4])
	if wanted == "EXISTS" {
		onEmpty = fixed(row.OfBool(false)).eval
	}

	pathOf, err := pathParser(e.Args[1])
	return func(f *Frame) (row.Value, error) {
		text, err := args[0](f)
		if err != nil || text.IsNull() {
			return null, err
		}
		pathText, err := args[1](f)
		if err != nil || pathText.IsNull() {
			return null, err
		}
		path, err := pathOf(pathText)
		if err != nil {
			return null, err
		}

		isLax := bytes.HasPrefix(pathText.Text(), []byte("lax "))
		switch v, err := selectPart(follow(text, path...), wanted); {
		case err != nil, !v.IsNull():
			return v, err
		// Flink cannot search the document null, so that one is an ERROR even with a lax path.
		case isLax && string(bytes.TrimSpace(text.Text())) != "null":
			return onEmpty(f)
		}
		return onError(f)
	}, err
}

// selectPart returns a part of a document in the form wanted, or null if it is of another kind. The
// forms are EXISTS for true, VALUE for a scalar, ELEMENTS for an array, WRAPPED for the part inside
// a new array, and ARRAY for the same unless the part is an array. Any other form takes an object
// or an array.
func selectPart(part []byte, wanted string) (row.Value, error) {
	switch v, err := row.FromJSON(part); {
	case err != nil, v.IsNull(), wanted == "ELEMENTS" && part[0] != '[':
		return null, err
	case wanted == "EXISTS":
		return row.OfBool(true), nil
	case wanted == "WRAPPED", wanted == "ARRAY" && part[0] != '[':
		return limited(fmt.Appendf(nil, "[%s]", part))
	// The part is an object or an array where a scalar is wanted, or the reverse.
	case (v.Kind() == row.IsJSON) == (wanted == "VALUE"):
		return null, nil
	default:
		return convert(v, types.Of(types.String))
	}
}

// jsonElements is JSON_ELEMENTS(text), the elements of a JSON array as strings. Any other text
// gives null.
func jsonElements(e *expr.Expr) body {
	list := layoutOf(e.Type)
	return func(v []row.Value) (row.Value, error) {
		if document := follow(v[0]); bytes.HasPrefix(document, []byte("[")) {
			return list.parse(document)
		}
		return null, nil
	}
}
