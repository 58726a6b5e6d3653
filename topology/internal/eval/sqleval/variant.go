package sqleval

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/row"
)

// A VARIANT is held as the value that row.FromJSON gives, which is of any kind. So JSON's null is
// SQL's NULL, and a sink writes the value without a conversion. An object or an array loses only the
// space between its tokens. It has no normal form, and so the checker lets no query compare it.
//
// This file reads and casts such values. variant_functions.go has the functions.

// maxVariantDepth is half of the levels that a record may have. Joins and aggregates put a value
// into further objects, which must stay readable.
const maxVariantDepth = 100

var (
	errVariantSize  = errors.New("the VARIANT is larger than 16MiB")
	errVariantDepth = fmt.Errorf("the VARIANT has more than %d levels of objects and arrays; "+
		"read such JSON as a STRING", maxVariantDepth)
)

// toVariant reads a value of any kind but null as a VARIANT.
func toVariant(v row.Value) (row.Value, error) {
	text := v.Text()
	switch {
	case len(text) > maxNested:
		return null, errVariantSize
	case v.Kind() == row.IsDecimal:
		return row.FromJSON(text)
	case v.IsNamedFloat(): // JSON has only a string for it
		return format(v, types.Of(types.Double))
	case v.Kind() != row.IsJSON:
		return v, nil
	}

	depth, hasSpace := measure(text)
	if depth > maxVariantDepth {
		return null, errVariantDepth
	}
	if !hasSpace {
		return v, nil
	}
	compact := bytes.NewBuffer(make([]byte, 0, len(text)))
	if err := json.Compact(compact, text); err != nil {
		return null, err
	}
	return row.FromJSON(compact.Bytes())
}

// measure returns the levels of objects and arrays in valid JSON, and reports whether it has space
// outside its strings.
func measure(text []byte) (deepest int, hasSpace bool) {
	for i, depth := 0, 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case '{', '[':
			depth++
			deepest = max(deepest, depth)
		case '}', ']':
			depth--
		case ' ', '\t', '\n', '\r':
			hasSpace = true
		}
	}
	return deepest, hasSpace
}

// skipVariant returns the end of the value at text[at] if toVariant would keep it, and otherwise -1.
func skipVariant(text []byte, at int) int {
	end, err := lazyjson.Skip(text, at)
	if err != nil {
		return -1
	}
	if depth, hasSpace := measure(text[at:end]); hasSpace || depth > maxVariantDepth {
		return -1
	}
	return end
}

// shapedAs returns the layout in which the VARIANT l is read for a cast to the nested type to: the
// same container, with a VARIANT in place of each member.
func (l *layout) shapedAs(to *layout) *layout {
	shaped := *to
	shaped.members = slices.Repeat([]*layout{l}, len(to.members))
	return &shaped
}

// castVariant casts a VARIANT to a scalar type. As in Flink, it neither parses a string nor rounds
// a number, except to a DOUBLE.
func castVariant(v row.Value, to types.Type) (row.Value, error) {
	switch {
	case v.Kind() == row.IsBool && to.Kind == types.String:
		return format(v, types.Of(types.Boolean))
	case v.Kind() != row.IsJSON && to.Kind == types.String,
		v.Kind() == row.IsBool && to.Kind == types.Boolean,
		v.IsNumber() && to.Kind == types.Double:
		return convert(v, to)
	case v.IsNumber() && to.IsNumber():
		return castExactly(v, to)
	}
	return null, &variantCastError{jsonTypeOf(v), to}
}

// castExactly casts a number to an integer type or a DECIMAL, and fails if its value would change.
func castExactly(v row.Value, to types.Type) (row.Value, error) {
	exact, err := v.As(row.Decimal)
	if err != nil {
		return null, doesNotFit(to)
	}
	if _, fraction, _ := bytes.Cut(exact.Text(), []byte(".")); len(bytes.TrimRight(fraction, "0")) > to.Scale {
		return null, fmt.Errorf("the number in the VARIANT has more places than %s; "+
			"to shorten it, write CAST(CAST(v AS STRING) AS %[1]s)", to)
	}
	if to.IsInteger() {
		return truncate(exact, to)
	}
	return fit(exact.Text(), to)
}

// variantCastError is the error of a VARIANT whose JSON type does not suit the target of a cast.
type variantCastError struct {
	jsonType string
	to       types.Type
}

func (e *variantCastError) Error() string {
	advice := "use TRY_CAST to get null, or test the value with JSON_TYPE"
	switch {
	case e.to.Kind == types.String:
		advice = "use JSON_STRING to get its text, or TRY_CAST to get null"
	case e.jsonType == "string" && e.to.IsScalar():
		advice = fmt.Sprintf("to parse the string, write CAST(CAST(v AS STRING) AS %s)", e.to)
	case e.jsonType == "string":
		advice = "if the string holds JSON, cast PARSE_JSON(CAST(v AS STRING)); otherwise use TRY_CAST to get null"
	}
	return fmt.Sprintf("the VARIANT holds a JSON %s, which cannot be cast to %s; %s", e.jsonType, e.to, advice)
}

// jsonTypeOf returns the name of a value's type in JSON.
func jsonTypeOf(v row.Value) string {
	switch {
	case v.IsNull():
		return "null"
	case v.IsNumber():
		return "number"
	case v.Kind() == row.IsBool:
		return "boolean"
	case v.Kind() == row.IsString:
		return "string"
	case v.Text()[0] == '[':
		return "array"
	}
	return "object"
}

// numberKind returns the SQL type in which Flink would hold a number of JSON.
func numberKind(v row.Value) types.Kind {
	if v.Kind() == row.IsInt {
		for kind := types.TinyInt; ; kind++ {
			if _, err := truncate(v, types.Of(kind)); err == nil {
				return kind
			}
		}
	}

	text, _ := v.AppendJSON(nil) // a VARIANT has no NaN
	whole, fraction, _ := bytes.Cut(text, []byte("."))
	if bytes.ContainsAny(text, "eE") || len(bytes.TrimLeft(whole, "-0"))+len(fraction) > types.MaxPrecision {
		return types.Double
	}
	return types.Decimal
}
