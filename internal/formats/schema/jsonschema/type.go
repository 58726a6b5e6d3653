package jsonschema

import (
	"math"
	"math/big"
	"slices"
	"strconv"

	validator "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/formats/schema/logical"
)

// The annotations of Kafka Connect.
const (
	connectDecimal    = "org.apache.kafka.connect.data.Decimal"
	connectType       = "connect.type"
	connectParameters = "connect.parameters"
	connectPrecision  = "connect.decimal.precision"
)

func anyType() *schema.Type { return &schema.Type{Kind: schema.Any, Nullable: true} }

// typeOf returns the type of the values that satisfy schemas, which is the union of the types of
// all variants. It is Any for a schema that is reached again inside itself, and once the walk has
// exceeded maxSteps or schema.MaxDepth.
func (w *walker) typeOf(schemas all, depth int) *schema.Type {
	key := schemas.key()
	if len(schemas) == 0 || w.open[key] || w.exhausted() || depth >= schema.MaxDepth {
		return anyType()
	}
	w.open[key] = true
	defer delete(w.open, key)
	var t *schema.Type
	nullable := false
	for _, v := range w.variants(schemas) {
		types := v.types()
		// A variant without any restriction of its type allows null only implicitly. That is not
		// counted here. variantType decides: it returns a record if the variant lists properties,
		// and otherwise Any, which is nullable.
		nullable = nullable || types&nulls != 0 && types != anyTypes
		if types != nulls {
			t = union(t, w.variantType(v, depth))
		}
	}
	if t == nil {
		return anyType()
	}
	return withNullable(t, t.Nullable || nullable)
}

func withNullable(t *schema.Type, nullable bool) *schema.Type {
	changed := *t
	changed.Nullable = nullable
	return &changed
}

// variantType returns the type of the values of v, apart from null. It is Any if v allows several
// JSON types.
func (w *walker) variantType(v variant, depth int) *schema.Type {
	types := v.types()
	// Many schemas list properties and do not say that the value is an object.
	if types == anyTypes && slices.ContainsFunc(v, func(s *validator.Schema) bool { return len(s.Properties) > 0 }) {
		types = objects
	}
	switch types &^ nulls {
	case booleans:
		return &schema.Type{Kind: schema.Bool}
	case strs:
		return &schema.Type{Kind: schema.String}
	case integers:
		return integerType(v)
	case numbers, fractions:
		return w.numberType(v)
	case arrays:
		return &schema.Type{Kind: schema.List, Element: w.typeOf(v.items(), depth+1)}
	case objects:
		return w.objectType(v, depth+1)
	}
	return anyType()
}

// integerType is Int unless the schema's own bounds exceed an int64.
func integerType(v variant) *schema.Type {
	for _, s := range v {
		for _, bound := range []*big.Rat{s.Minimum, s.Maximum} {
			if bound != nil && (bound.Cmp(big.NewRat(math.MaxInt64, 1)) > 0 || bound.Cmp(big.NewRat(math.MinInt64, 1)) < 0) {
				return &schema.Type{Kind: schema.Decimal}
			}
		}
	}
	return &schema.Type{Kind: schema.Int}
}

// numberType is Any unless the schema says that the number is a decimal or a float.
func (w *walker) numberType(v variant) *schema.Type {
	if unquoted(w.texts.keyword(v, "title")) == connectDecimal {
		parameters := w.texts.keyword(v, connectParameters)
		return &schema.Type{
			Kind: schema.Decimal, Precision: digitCount(member(parameters, connectPrecision)),
			Scale: digitCount(member(parameters, "scale")),
		}
	}
	for _, s := range v {
		if s.MultipleOf == nil {
			continue
		}
		if scale, _ := s.MultipleOf.FloatPrec(); scale <= logical.MaxDigits {
			return &schema.Type{Kind: schema.Decimal, Scale: scale}
		}
	}
	if name := unquoted(w.texts.keyword(v, connectType)); name == "float32" || name == "float64" {
		return &schema.Type{Kind: schema.Float}
	}
	return &schema.Type{Kind: schema.Any, Numeric: true}
}

// digitCount returns a precision or a scale, and 0 for one that is absent or not valid.
func digitCount(value []byte) int {
	if n, err := strconv.Atoi(unquoted(value)); err == nil && n > 0 && n <= logical.MaxDigits {
		return n
	}
	return 0
}

// objectType returns a Map for an open object without declared properties, and otherwise a Record.
// A property that is not required is nullable.
func (w *walker) objectType(v variant, depth int) *schema.Type {
	names, required := w.names(v), v.required()
	if len(names) == 0 && !v.closed() {
		return &schema.Type{Kind: schema.Map, Element: w.typeOf(v.additional(), depth)}
	}
	w.steps += len(names)
	t := &schema.Type{Kind: schema.Record}
	for _, name := range names {
		if schemas, allowed := v.property(name); allowed {
			field := w.typeOf(schemas, depth)
			_, isRequired := slices.BinarySearch(required, name)
			t.Fields = append(t.Fields, schema.Field{Name: name, Type: withNullable(field, field.Nullable || !isRequired)})
		}
	}
	return t
}

// union returns a type for the values of a and of b. a may be nil.
func union(a, b *schema.Type) *schema.Type {
	if a == nil {
		return b
	}
	t := &schema.Type{Kind: a.Kind, Nullable: a.Nullable || b.Nullable}
	switch {
	case a.Kind != b.Kind || a.Scale != b.Scale || a.Precision != b.Precision:
		t.Kind, t.Numeric = schema.Any, isNumber(a) && isNumber(b)
	case a.Kind == schema.Record:
		t.Fields = unionOfFields(a.Fields, b.Fields)
	case a.Element != nil:
		t.Element = union(a.Element, b.Element)
	default:
		t.Precision, t.Scale, t.Numeric = a.Precision, a.Scale, a.Numeric && b.Numeric
	}
	return t
}

func isNumber(t *schema.Type) bool {
	return t.Numeric || t.Kind == schema.Int || t.Kind == schema.Float || t.Kind == schema.Decimal
}

// unionOfFields makes the fields nullable that only one side has.
func unionOfFields(a, b []schema.Field) (fields []schema.Field) {
	inB := map[string]*schema.Type{}
	for _, f := range b {
		inB[f.Name] = f.Type
	}
	for _, f := range a {
		if other := inB[f.Name]; other != nil {
			f.Type = union(f.Type, other)
		} else {
			f.Type = withNullable(f.Type, true)
		}
		fields = append(fields, f)
		delete(inB, f.Name)
	}
	for _, f := range b {
		if inB[f.Name] != nil {
			fields = append(fields, schema.Field{Name: f.Name, Type: withNullable(f.Type, true)})
		}
	}
	return fields
}
