// Package row holds typed values and the compact binary rows of them that travel between operators in place of JSON.
//
// A view is text that points into the memory of a record or a row, and is valid only as long as
// that memory. A float literal is a float that keeps the JSON text from which it was read, such as
// 19.90, so that a copy of it is written unchanged. "expr" is the library expr-lang/expr, which
// evaluates expressions on ordinary Go values.
package row

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"strconv"
	"unsafe"

	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/stablejson"
	"github.com/weirstream/weir/topology/internal/eval/digits"
)

// Type is the static type of a value.
type Type uint8

// The types. Any is dynamically typed, as in JSON.
const (
	Any Type = iota
	Bool
	Int
	Float
	String
	Decimal
)

var typeNames = [...]string{Any: "any", Bool: "bool", Int: "int", Float: "float", String: "string", Decimal: "decimal"}

// String returns the name in a pipeline file.
func (t Type) String() string { return typeNames[t] }

// TypeNames lists the names that ParseType knows.
func TypeNames() []string { return typeNames[:] }

// ParseType returns the type that a pipeline file calls name.
func ParseType(name string) (Type, bool) {
	for i, n := range typeNames {
		if n == name {
			return Type(i), true
		}
	}
	return Any, false
}

// Kind is the runtime type of a value.
type Kind uint8

// The kinds. IsJSON is an object or an array, kept as text. IsLargeInt is an integer that does not
// fit in 64 bits. It keeps its digits so that IDs stay exact, and has a float approximation for
// arithmetic.
const (
	Null Kind = iota
	IsBool
	IsInt
	IsFloat
	IsString
	IsJSON
	IsLargeInt
	IsDecimal
)

var kindNames = [...]string{
	Null: "null", IsBool: "bool", IsInt: "int", IsFloat: "float", IsString: "string", IsJSON: "JSON",
	IsLargeInt: "int of more than 64 bits",
	IsDecimal:  "decimal",
}

// String names the kind for messages.
func (k Kind) String() string { return kindNames[k] }

// HasText reports whether values of this kind are stored as text.
func (k Kind) HasText() bool {
	return k == IsString || k == IsJSON || k == IsLargeInt || k == IsDecimal
}

// Value is one value, held without allocating. The zero Value is null. Text is a view that its maker keeps alive.
type Value struct {
	// The compiler keeps a struct of up to four words in registers. With a slice in place of view,
	// every call would copy a Value through memory.
	kind Kind
	// bits holds a bool, an int or the bits of a float. For IsLargeInt it holds the nearest float.
	bits uint64
	// view aliases the bytes of the text, which may be reused. It must not escape as a string.
	view string
}

func viewOf(text []byte) string { return unsafe.String(unsafe.SliceData(text), len(text)) }

// OfBool returns the value b.
func OfBool(b bool) Value {
	var bits uint64
	if b { // this form compiles without a branch
		bits = 1
	}
	return Value{kind: IsBool, bits: bits}
}

// OfInt returns the value n.
func OfInt(n int64) Value { return Value{kind: IsInt, bits: uint64(n)} }

// OfFloat returns the value f.
func OfFloat(f float64) Value { return Value{kind: IsFloat, bits: math.Float64bits(f)} }

// OfText returns a string value that is a view of text.
func OfText(text []byte) Value { return Value{kind: IsString, view: viewOf(text)} }

// OfString returns a string value that is a view of s.
func OfString(s string) Value { return Value{kind: IsString, view: s} }

// Kind tells what v is.
func (v Value) Kind() Kind { return v.kind }

// IsNull reports whether v is null.
func (v Value) IsNull() bool { return v.kind == Null }

// ContainsNull reports whether v is a list or an object with a null at any depth.
func (v Value) ContainsNull() bool {
	if v.kind != IsJSON || bytes.IndexByte(v.Text(), 'n') < 0 {
		return false
	}
	inString := false
	for i := 0; i < len(v.view); i++ {
		switch c := v.view[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case c == 'n' && !inString: // outside strings, only null has this letter
			return true
		}
	}
	return false
}

// Bool returns the value of a bool.
func (v Value) Bool() bool { return v.bits != 0 }

// Int returns the value of an int.
func (v Value) Int() int64 { return int64(v.bits) }

// Float returns the value of a number as the nearest float.
func (v Value) Float() float64 {
	// This form is small enough for the compiler to inline.
	if v.kind == IsFloat && v.bits-namedNegativeInfinity > 2 {
		return math.Float64frombits(v.bits)
	}
	return v.convertedFloat()
}

// convertedFloat is Float for all values but an ordinary float.
func (v Value) convertedFloat() float64 {
	switch v.kind {
	case IsInt:
		return float64(int64(v.bits))
	case IsDecimal:
		f, _ := strconv.ParseFloat(string(v.Text()), 64) // every decimal is in range
		return f
	}
	if i := v.bits - namedNegativeInfinity; i < uint64(len(namedFloats)) {
		return namedFloats[i]
	}
	return math.Float64frombits(v.bits)
}

// Text returns the characters of a string, the text of an object or array, or the digits of a large
// int, a decimal or a float literal, as a view.
func (v Value) Text() []byte { return unsafe.Slice(unsafe.StringData(v.view), len(v.view)) }

// IsNumber reports whether v is an int, a float or a decimal.
func (v Value) IsNumber() bool {
	return v.kind == IsInt || v.kind == IsFloat || v.kind == IsLargeInt || v.kind == IsDecimal
}

// Order compares two numbers as cmp.Compare does, ints and decimals exactly. A NaN from OfDouble is
// the greatest number.
func (v Value) Order(w Value) int {
	switch {
	case v.kind == IsInt && w.kind == IsInt:
		return cmp.Compare(v.Int(), w.Int())
	// A float is compared as a float with any number but a decimal.
	case v.kind != IsDecimal && w.kind != IsDecimal && (v.kind == IsFloat || w.kind == IsFloat):
		return v.orderAsFloats(w)
	}
	return v.OrderExactly(w)
}

// FromJSON reads one JSON value. Numbers without fraction and exponent are ints. A string without
// escape sequences, an object, an array and a large int are views into raw. An empty raw gives null.
func FromJSON(raw []byte) (Value, error) {
	if len(raw) == 0 {
		return Value{}, nil
	}
	switch raw[0] {
	case '"':
		inner := raw[1 : len(raw)-1]
		if bytes.IndexByte(inner, '\\') < 0 {
			return OfText(inner), nil
		}
		text, err := lazyjson.Unquote(make([]byte, 0, len(inner)), raw)
		return OfText(text), err
	case '{', '[':
		return Value{kind: IsJSON, view: viewOf(raw)}, nil
	case 't', 'f':
		return OfBool(raw[0] == 't'), nil
	case 'n':
		return Value{}, nil
	}
	return number(raw)
}

// FromGo turns a result of expr into a Value; maps, lists and other composed values become JSON.
func FromGo(x any) (Value, error) {
	switch x := x.(type) {
	case nil:
		return Value{}, nil
	case bool:
		return OfBool(x), nil
	case int:
		return OfInt(int64(x)), nil
	case int64:
		return OfInt(x), nil
	case float64:
		return OfFloat(x), nil
	case string:
		return OfString(x), nil
	case json.Number:
		return number([]byte(x))
	case Literal:
		return number([]byte(x.text))
	case DecimalNumber:
		return OfDecimal([]byte(x.digits)), nil
	}
	x, err := Named(x)
	if err != nil {
		return Value{}, err
	}
	text, err := stablejson.Marshal(x)
	if err != nil {
		return Value{}, fmt.Errorf("the result cannot be written as JSON: %w", err)
	}
	return FromJSON(text)
}

// Named converts the keys of all maps in a result of expr to strings, as JSON requires. Some
// functions produce maps with keys of other types.
func Named(x any) (any, error) {
	switch x := x.(type) {
	case []any:
		if x == nil { // which JSON writes as null
			return nil, nil
		}
		list := make([]any, len(x))
		for i, e := range x {
			var err error
			if list[i], err = Named(e); err != nil {
				return nil, err
			}
		}
		return list, nil
	case map[string]any:
		return nameAll(x, func(key string) (string, error) { return key, nil })
	case map[any]any:
		return nameAll(x, keyText)
	case map[any][]any:
		return nameAll(x, keyText)
	case float64:
		if x == 0 {
			return 0.0, nil // normalizes negative zero; see appendFloat
		}
	}
	return x, nil
}

// nameAll does the work of Named for one map. name returns the text of a key. It is an error if two
// keys have the same text, as 1 and "1" do.
func nameAll[K comparable, V any](m map[K]V, name func(K) (string, error)) (any, error) {
	all := make(map[string]any, len(m))
	for k, e := range m {
		key, err := name(k)
		if err != nil {
			return nil, err
		}
		if _, taken := all[key]; taken {
			return nil, fmt.Errorf("the result cannot be written as JSON: two of its keys are written as %q", key)
		}
		if all[key], err = Named(e); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// keyText returns the member name for the key of a map. A float literal gets its canonical form, so
// that 1.50 and 1.5 give the same name.
func keyText(key any) (string, error) {
	v, err := FromGo(key)
	if err != nil {
		return "", err
	}
	appendKey := v.AppendText
	if v.HasLiteral() {
		appendKey = v.AppendCanonical
	}
	text, err := appendKey(nil)
	return string(text), err
}

// Go returns v as expr wants it: int, float64, bool, string, nil, or decoded JSON. An int of more
// than 64 bits is a json.Number. A decimal is a DecimalNumber. Strings are copied.
func (v Value) Go() any {
	switch v.kind {
	case IsBool:
		return v.Bool()
	case IsInt:
		return int(v.Int())
	case IsFloat:
		return v.Float()
	case IsLargeInt:
		return json.Number(v.Text())
	case IsString:
		return string(v.Text())
	case IsDecimal:
		return DecimalNumber{string(v.Text())}
	case IsJSON:
		return decode(v.Text(), roundedGo)
	}
	return nil
}

// Exact returns v as a Go value, as the method Go does. But a float that keeps its source text is a
// Literal, at any depth.
func (v Value) Exact() any {
	switch {
	case v.HasLiteral():
		return Literal{v.Float(), string(v.Text())}
	case v.kind == IsJSON:
		return decode(v.Text(), Value.Exact)
	}
	return v.Go()
}

// roundedGo returns v as a Go value, with nil for a number beyond the range of a float.
func roundedGo(v Value) any {
	v, _ = v.Rounded()
	return v.Go()
}

// AppendJSON appends v as JSON. A float that JSON cannot write (NaN, an infinity) is an error, unless
// it comes from OfDouble. It is then a string.
func (v Value) AppendJSON(dst []byte) ([]byte, error) {
	switch v.kind {
	case IsBool:
		return strconv.AppendBool(dst, v.Bool()), nil
	case IsInt:
		var text [24]byte // digits.Append would overwrite the spare capacity of dst
		return append(dst, digits.Append(text[:0], v.Int())...), nil
	case IsFloat:
		if v.view != "" {
			return append(dst, v.Text()...), nil
		}
		if v.IsNamedFloat() {
			return append(append(append(dst, '"'), v.floatName()...), '"'), nil
		}
		return appendFloat(dst, math.Float64frombits(v.bits))
	case IsString:
		return lazyjson.AppendQuoted(dst, v.Text()), nil
	case IsJSON, IsLargeInt, IsDecimal:
		return append(dst, v.Text()...), nil
	}
	return append(dst, "null"...), nil
}

func appendFloat(dst []byte, f float64) ([]byte, error) {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return nil, fmt.Errorf("the number %v cannot be written as JSON, which has no infinity and no NaN; "+
			"check for a division by zero", f)
	}
	if f == 0 { // includes negative zero, which must yield the same key
		return append(dst, '0'), nil
	}
	format := byte('f')
	if abs := math.Abs(f); abs < 1e-6 || abs >= 1e21 {
		format = 'e'
	}
	return strconv.AppendFloat(dst, f, format, -1, 64), nil
}

// AppendText appends v as a record key or a string value shows it: strings without quotes, all else as in JSON.
func (v Value) AppendText(dst []byte) ([]byte, error) {
	if v.kind == IsString {
		return append(dst, v.Text()...), nil
	}
	if v.IsNamedFloat() {
		return append(dst, v.floatName()...), nil
	}
	return v.AppendJSON(dst)
}

// FixedSize is the number of bytes that PutFixed writes.
const FixedSize = 9

// inexactTag is the tag that PutFixed writes for a float literal with more digits than its float
// holds. Any other float literal gets the tag IsJSON, so that a binary that knows no float literals
// can read that state too. It copies the text to its output unchanged.
const inexactTag = 0x80 | byte(IsFloat)

// PutFixed writes v into the first FixedSize bytes of dst. For a value with text, it writes only
// the kind and the length. Zeroed bytes represent null.
func (v Value) PutFixed(dst []byte) {
	tag, bits := byte(v.kind), v.bits
	if v.HasLiteral() {
		tag = byte(IsJSON)
		if v.Inexact() {
			tag = inexactTag
		}
	}
	if hasText(tag) {
		bits = uint64(len(v.view))
	}
	dst[0] = tag
	binary.BigEndian.PutUint64(dst[1:], bits)
}

func hasText(tag byte) bool { return Kind(tag).HasText() || tag == inexactTag }

// TextSize returns the text length that PutFixed wrote, or 0 for a value without text.
func TextSize(fixed []byte) uint64 {
	if !hasText(fixed[0]) {
		return 0
	}
	return binary.BigEndian.Uint64(fixed[1:])
}

// Fixed reads what PutFixed wrote. text is the Text of the value.
func Fixed(src, text []byte) Value {
	v := Value{kind: Kind(src[0])}
	switch {
	case !hasText(src[0]):
		v.bits = binary.BigEndian.Uint64(src[1:])
	// The text of a string or a decimal is the value. Any other text is JSON, and parsing it
	// restores the kind and the float of a large int or a float literal.
	case len(text) == 0 || v.kind == IsString || v.kind == IsDecimal:
		v.view = viewOf(text)
	default:
		v, _ = FromJSON(text) // cannot fail: the value was first read from this text
	}
	return v
}
