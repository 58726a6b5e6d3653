package sqleval

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/topology/row"
)

// This file has the functions of a VARIANT, and those that take either a VARIANT or JSON in a STRING.

var variants = map[string]builder{
	"PARSE_JSON": withNulls(parseJSON), "TRY_PARSE_JSON": withNulls(tryParseJSON),
	"VARIANT_GET": variantAtPath, "TRY_VARIANT_GET": variantAtPath, "VARIANT_EXISTS": variantAtPath,
	"VARIANT_TYPE": plain(variantType), "VARIANT_KEYS": ofDocument(memberNames), "JSON_KEYS": ofDocument(memberNames),
	"JSON_TYPE": ofDocument(func(v row.Value) (row.Value, error) { return row.OfString(jsonTypeOf(v)), nil }),

	"FROM_JSONB": typed(fromJSONB),
}

// fromJSONB is FROM_JSONB. Debezium writes a json or jsonb column as a string with the text of the
// document. Any other string stays as it is. As in jsonb, the last value of a repeated name counts.
func fromJSONB(e *expr.Expr) body {
	l := layoutOf(e.Type)
	parseDocument := func(v row.Value, from, _ types.Type) (row.Value, error) {
		if from.Kind != types.Variant || v.Kind() != row.IsString || !json.Valid(v.Text()) {
			return v, nil
		}
		return parseJSON([]row.Value{v, row.OfBool(true)})
	}
	return func(v []row.Value) (row.Value, error) { return l.change(v[0], l, parseDocument) }
}

var errRepeatedName = errors.New("an object in the argument of PARSE_JSON has a name twice; " +
	"write PARSE_JSON(text, TRUE) to keep its last value")

// parseJSON is PARSE_JSON(text, allowsRepeats). A null in place of the second argument means false.
func parseJSON(v []row.Value) (row.Value, error) {
	if v[0].IsNull() {
		return null, nil
	}
	document, err := lazyjson.Value(v[0].Text())
	if err != nil {
		return null, fmt.Errorf("the argument of PARSE_JSON is not valid JSON; use TRY_PARSE_JSON to get null: %w", err)
	}
	parsed, err := parse(document, types.Of(types.Variant))
	switch {
	case err != nil, !repeatsName(document):
		return parsed, err
	case len(v) < 2 || !v[1].Bool():
		return null, errRepeatedName
	}

	unique, err := sortedJSON(document)
	if err != nil {
		return null, err
	}
	return row.FromJSON(unique.Text())
}

func tryParseJSON(v []row.Value) (row.Value, error) {
	if parsed, err := parseJSON(v); err == nil {
		return parsed, nil
	}
	return null, nil
}

// repeatsName reports whether an object in valid JSON, at any depth, has a name twice.
func repeatsName(document []byte) bool {
	if document[0] != '{' && document[0] != '[' {
		return false
	}

	var names [][]byte
	err := entries(row.OfText(document), func(name, part []byte) error {
		if document[0] == '{' {
			names = append(names, name)
		}
		if repeatsName(part) {
			return errRepeatedName
		}
		return nil
	})
	return err != nil || len(sortedSet(names)) < len(names)
}

func sortedSet(names [][]byte) [][]byte {
	slices.SortFunc(names, bytes.Compare)
	return slices.CompactFunc(names, bytes.Equal)
}

// variantAtPath builds VARIANT_GET, TRY_VARIANT_GET and VARIANT_EXISTS of (variant, path).
func variantAtPath(e *expr.Expr, args []Eval) (Eval, error) {
	pathOf, err := pathParser(e.Args[1])
	return call(args, true, func(v []row.Value) (row.Value, error) {
		path, err := pathOf(v[1])
		switch {
		case err != nil && e.Name == "TRY_VARIANT_GET":
			return null, nil
		case err != nil:
			return null, err
		case e.Name == "VARIANT_EXISTS":
			return row.OfBool(len(path) == 0 || partOf(v[0], path...) != nil), nil
		case len(path) == 0:
			return v[0], nil
		}
		return row.FromJSON(partOf(v[0], path...))
	}), err
}

func variantType(v []row.Value) (row.Value, error) {
	if v[0].IsNumber() {
		name, _, _ := strings.Cut(types.Of(numberKind(v[0])).String(), "(")
		return row.OfString(name), nil
	}
	return row.OfString(strings.ToUpper(jsonTypeOf(v[0]))), nil
}

// ofDocument builds a function of a VARIANT, or of the JSON in a STRING. The parameter f gets null
// for the text null. Invalid JSON gives null.
func ofDocument(f func(row.Value) (row.Value, error)) builder {
	return typed(func(e *expr.Expr) body {
		return func(v []row.Value) (row.Value, error) {
			if e.Args[0].Type.Kind == types.Variant {
				return f(v[0])
			}
			document := follow(v[0])
			parsed, err := row.FromJSON(document)
			if err != nil || document == nil {
				return null, err
			}
			return f(parsed)
		}
	})
}

// memberNames returns the different names of an object in ascending order, or null for another value.
func memberNames(v row.Value) (row.Value, error) {
	if jsonTypeOf(v) != "object" {
		return null, nil
	}
	var names [][]byte
	err := entries(v, func(name, _ []byte) error {
		names = append(names, name)
		return nil
	})

	list := composer{err: err}
	for _, name := range sortedSet(names) {
		list.add("", row.OfText(name))
	}
	return list.value()
}
