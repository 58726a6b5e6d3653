package schemas

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
	"github.com/weirstream/weir/topology/internal/eval/scalar"
	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/row"
)

// maxPrecision is the total number of digits that a decimal of Weir may have, before and after the
// point together.
const maxPrecision = 2 * logical.MaxDigits

// simpleTypes are the type names without parameters.
func simpleTypes() map[string]schema.Type {
	return map[string]schema.Type{
		"bool": {Kind: schema.Bool}, "int": {Kind: schema.Int}, "float": {Kind: schema.Float},
		"string": {Kind: schema.String},
		"bytes":  {Kind: schema.Bytes}, "uuid": {Kind: schema.UUID}, "date": {Kind: schema.Date},
		"time":      {Kind: schema.Time, Scale: 3},
		"timestamp": {Kind: schema.Timestamp, Scale: 3}, "timestamp(3)": {Kind: schema.Timestamp, Scale: 3},
		"timestamp(6)": {Kind: schema.Timestamp, Scale: 6}, "timestamp(9)": {Kind: schema.Timestamp, Scale: 9},
	}
}

// ParseType reads a type of schema.fields, such as decimal(12,2) or list(string).
func ParseType(text string) (*schema.Type, error) {
	compact := strings.ReplaceAll(text, " ", "")
	if t, ok := simpleTypes()[compact]; ok {
		return &t, nil
	}
	name, inner, _ := strings.Cut(compact, "(")
	inner, closed := strings.CutSuffix(inner, ")")
	switch {
	case strings.Count(compact, "(") > schema.MaxDepth:
		return nil, fmt.Errorf("the type is nested more than %d levels deep", schema.MaxDepth)
	case name == "decimal":
		return parseDecimal(text, inner, closed)
	case closed && (name == "list" || name == "map"):
		element, err := ParseType(inner)
		return &schema.Type{Kind: map[string]schema.Kind{"list": schema.List, "map": schema.Map}[name], Element: element}, err
	}
	names := append(slices.Sorted(maps.Keys(simpleTypes())), "decimal(PRECISION,SCALE)", "list(TYPE)", "map(TYPE)")
	return nil, fmt.Errorf("%q is not a type%s", text, args.OneOf(text, names))
}

// parseDecimal reads the parameters of a decimal, such as "12,2". text is the whole type, for the
// error, and closed is true if it ends with a parenthesis.
func parseDecimal(text, parameters string, closed bool) (*schema.Type, error) {
	first, second, _ := strings.Cut(parameters, ",")
	precision, errP := strconv.Atoi(first)
	scale, errS := strconv.Atoi(second)
	if !closed || errP != nil || errS != nil || precision < 1 || precision > maxPrecision || scale < 0 ||
		scale > precision {
		return nil, fmt.Errorf(
			`%q is not a type, expected decimal(PRECISION,SCALE) with 1 to %d digits in all, such as "decimal(12,2)"; `+
				"inside {...}, YAML needs the quotes", text, maxPrecision)
	}
	return &schema.Type{Kind: schema.Decimal, Precision: precision, Scale: scale}, nil
}

// DeclaredNames lists the type names that a pipeline may use in the option fields of a source.
func DeclaredNames() []string {
	return slices.Concat(row.TypeNames(), []string{"decimal(P,S)", "date", "timestamp", "timestamp(6)", "timestamp(9)"})
}

// ParseDeclared reads one of DeclaredNames. Of the further types that ParseType knows, a source can
// declare only times and decimals with a precision.
func ParseDeclared(text string) (*scalar.Type, error) {
	if t, ok := row.ParseType(text); ok {
		return scalar.OfStorage(t), nil
	}
	if t, err := ParseType(text); strings.HasPrefix(text, "decimal(") || scalar.IsTime(t) {
		return t, err
	}
	return nil, fmt.Errorf("%q is not a type%s", text, args.OneOf(text, DeclaredNames()))
}

// DeclaredName returns the name of a result of ParseDeclared. Checkpoints store it.
func DeclaredName(t *scalar.Type) string {
	switch {
	case t.Kind == schema.Date:
		return "date"
	case t.Kind == schema.Time:
		return "time"
	case t.Kind == schema.Bytes:
		return "bytes"
	case t.Kind == schema.Timestamp:
		return fmt.Sprintf("timestamp(%d)", t.Scale)
	case t.Precision > 0:
		return fmt.Sprintf("decimal(%d,%d)", t.Precision, t.Scale)
	}
	return scalar.Storage(t).String()
}
