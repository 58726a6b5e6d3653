package sqleval

import (
	"bytes"
	"math"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/topology/internal/eval/decimal"
	"github.com/weirstream/weir/topology/row"
)

// A nested value is held as JSON in a normal form, in which equal values have equal texts; see
// nested.go. Most records spell their values that way already. The functions whose names begin with
// "skip" check in one pass that a text is in normal form, so that it need not be rewritten. Each
// returns the index after the part that it has accepted, or -1 if it accepts none. Given -1 as its
// start, a function returns -1, so calls can be chained without a check between them.

// layout is a type with all that reading and writing its values needs. It is safe for concurrent use.
type layout struct {
	types.Type
	// members has the fields of a ROW, or the element of an ARRAY or a MAP.
	members []*layout
	// names and leads are set for a ROW. A lead is the text before a field's value, such as ,"id":.
	names, leads []string
	// changesWhenWritten is true if the type has a time, bytes or a VARIANT, at any depth; see written.
	// A VARIANT may hold a scalar in the spelling of its record, such as "\/" for "/".
	changesWhenWritten bool
}

func layoutOf(t types.Type) *layout {
	l, separator := &layout{Type: t}, byte('{')
	l.changesWhenWritten = t.IsTemporal() || t.Kind == types.Bytes || t.Kind == types.Variant
	for _, m := range t.Members() {
		inner := layoutOf(m.Type)
		l.members, l.changesWhenWritten = append(l.members, inner), l.changesWhenWritten || inner.changesWhenWritten
		if t.Kind == types.Struct {
			l.names = append(l.names, m.Name)
			l.leads = append(l.leads, string(lazyjson.AppendQuoted([]byte{separator}, []byte(m.Name)))+":")
			separator = ','
		}
	}
	return l
}

// parse reads JSON as l. An empty text gives null.
func (l *layout) parse(text []byte) (row.Value, error) {
	v, err := row.FromJSON(text)
	if err != nil || v.IsNull() {
		return null, err
	}
	return l.convert(v)
}

// convert reads a value of any kind but null as l.
func (l *layout) convert(v row.Value) (row.Value, error) {
	if !l.IsNested() {
		return convert(v, l.Type)
	}
	return new(rewriter).read(v, l)
}

// conversion changes a value that is not null to a scalar type.
type conversion func(v row.Value, from, to types.Type) (row.Value, error)

// change converts v from l to the target layout. It calls the function each on every scalar in v,
// with the types that the two layouts have at that position. If the target is a scalar, it calls
// the function once, on the whole of v.
func (l *layout) change(v row.Value, to *layout, each conversion) (row.Value, error) {
	if !to.IsNested() {
		return each(v, l.Type, to.Type)
	}
	w := rewriter{change: each}
	return w.rewrite(v, l, to)
}

// isNormal reports whether reading the JSON text as l is certain to succeed, and to keep that text.
func (l *layout) isNormal(text []byte) bool {
	return len(text) <= maxNested && l.skip(text, 0) == len(text)
}

// skip returns the end of the normal value that starts at text[at], or -1.
func (l *layout) skip(text []byte, at int) int {
	if at < 0 || at >= len(text) {
		return -1
	}
	if text[at] == 'n' {
		return skipText(text, at, "null")
	}

	switch l.Kind {
	case types.String:
		return lazyjson.SkipUnescaped(text, at)
	case types.Boolean:
		return max(skipText(text, at, "true"), skipText(text, at, "false"))
	case types.Variant:
		return skipVariant(text, at)
	case types.Array:
		return l.members[0].skipArray(text, skipText(text, at, "["))
	case types.Map:
		if l.HasTypedKeys() { // keys that are not strings are checked only by a full rewrite
			return -1
		}
		return l.members[0].skipMap(text, skipText(text, at, "{"))
	case types.Struct:
		for i, m := range l.members {
			at = m.skip(text, skipText(text, at, l.leads[i]))
		}
		return skipText(text, at, "}")
	}
	return l.skipNumber(text, at)
}

// skipText returns the end of want if that starts at text[at], or -1. at may be -1.
func skipText(text []byte, at int, want string) int {
	if end := at + len(want); at >= 0 && end <= len(text) && string(text[at:end]) == want {
		return end
	}
	return -1
}

// skipArray returns the end of an array with elements of type l, or -1. at is the index after the
// opening bracket.
func (l *layout) skipArray(text []byte, at int) int {
	for end := at; end >= 0; at = skipText(text, end, ",") {
		if skipText(text, end, "]") >= 0 {
			return end + 1
		}
		end = l.skip(text, at)
	}
	return -1
}

// skipMap returns the end of a map with values of type l, or -1. at is the index after the opening
// brace. The keys must ascend strictly, because the normal form is sorted and has no duplicates.
func (l *layout) skipMap(text []byte, at int) int {
	end := at
	for last := []byte(nil); at >= 0 && skipText(text, end, "}") < 0; at = skipText(text, end, ",") {
		colon := lazyjson.SkipUnescaped(text, at)
		if colon < 0 || bytes.Compare(last, text[at:colon-1]) >= 0 {
			return -1
		}
		last = text[at : colon-1]
		end = l.skip(text, skipText(text, colon, ":"))
	}
	return skipText(text, end, "}")
}

// skipNumber returns the end of the number at text[at] if reading it as l would keep its text, and
// otherwise -1. A DECIMAL must have exactly the scale of l, and an integer no point. The first byte
// may be a sign. A number of more than 18 digits gives -1, which only costs a rewrite.
func (l *layout) skipNumber(text []byte, at int) int {
	end := at + 1
	for end < len(text) && (text[end]-'0' <= 9 || text[end] == '.') {
		end++
	}

	number, ok := decimal.ParseSmall(text[at:end])
	switch {
	case !ok:
	case l.Kind == types.Decimal && number.Fits(l.Precision, l.Scale), l.IsInteger() && number.Fits(types.MaxPrecision, 0):
		return end
	case l.Kind == types.Double || l.IsTemporal():
		v, _ := row.FromJSON(text[at:end]) // it is a number
		if l.keeps(v) {
			return end
		}
	}
	return -1
}

// keeps reports whether a number keeps its text when it is read as l, which is a DOUBLE or a time.
// The text of a DOUBLE may change in two cases. HasLiteral is true if the parser has kept the source
// text because the float may be written differently, as for 1.50. And an integer from 2^53 on may
// be rounded when it becomes a float.
func (l *layout) keeps(number row.Value) bool {
	const exactFloats = 1 << 53
	if l.Kind == types.Double {
		return !number.HasLiteral() && math.Abs(number.Float()) < exactFloats
	}
	v, err := convert(number, l.Type)
	return err == nil && v == number
}
