package syntax

import (
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/report/nearest"
)

var typeNames = map[string]types.Kind{
	"BOOLEAN": types.Boolean, "TINYINT": types.TinyInt, "SMALLINT": types.SmallInt, "INT": types.Int, "INTEGER": types.Int,
	"BIGINT": types.BigInt, "DECIMAL": types.Decimal, "DEC": types.Decimal, "NUMERIC": types.Decimal,
	"FLOAT": types.Double, "REAL": types.Double, "DOUBLE": types.Double,
	"STRING": types.String, "VARCHAR": types.String, "CHAR": types.String, "TEXT": types.String,
	"DATE": types.Date, "TIMESTAMP": types.Timestamp, "TIMESTAMP_LTZ": types.TimestampLTZ,
	"TIME": types.Time, "BYTES": types.Bytes, "BINARY": types.Bytes, "VARBINARY": types.Bytes,
	"VARIANT": types.Variant,
}

// ParseType reads a text that is only a type, such as DECIMAL(10,2). It parses the cast x::TYPE, and
// reports false for a text that makes a larger expression of it, such as INT + 1 or INT::STRING.
func ParseType(text string) (types.Type, bool) {
	e, err := ParseExpr(Source("x::" + text))
	if err != nil || e.Kind != Cast || e.Args[0].Kind != Column {
		return types.Type{}, false
	}
	return e.Type, true
}

// scalarType reads a type other than ARRAY, MAP and ROW. The result keeps neither the length of a
// string nor more than three digits of a TIME, so those go to p.lengths and p.timeDigits.
func (p *parser) scalarType() types.Type {
	p.refuse(unsupportedTypes)
	if p.accept("INTERVAL") {
		return p.intervalType()
	}
	name := p.next()
	t := types.Of(typeNames[name.key])
	switch t.Kind {
	case types.Invalid:
		hint := nearest.Hint(name.key, slices.Sorted(maps.Keys(typeNames)))
		p.fail(name.pos, "expected a type such as STRING or BIGINT, found %s%s", name, hint)
	case types.Double:
		p.accept("PRECISION")
		p.singles = append(p.singles, name.key != "DOUBLE")
	case types.String, types.Bytes:
		p.lengths = append(p.lengths, p.typeLength())
	case types.Decimal:
		t.Precision = 10
		if p.accept("(") {
			t.Precision = p.integer("precision", 1, types.MaxPrecision)
			if p.accept(",") {
				t.Scale = p.integer("scale", 0, t.Precision)
			}
			p.expect(")")
		}
	case types.Time:
		digits := p.precisionOr(-1)
		p.timeDigits = append(p.timeDigits, digits)
		t.Precision = min(max(digits, 0), 3)
		p.accept("WITHOUT TIME ZONE")
	case types.Timestamp, types.TimestampLTZ:
		t = p.timestampType(t.Kind)
		if !p.accept("WITHOUT TIME ZONE") && p.accept("WITH LOCAL TIME ZONE") {
			t.Kind = types.TimestampLTZ
		}
	}
	p.refuse(unsupportedTypes) // as in INT MULTISET
	return t
}

// NoLength is the length of a type that states none. In Flink, STRING is VARCHAR with this length.
const NoLength = math.MaxInt32

func (p *parser) typeLength() int {
	if !p.accept("(") {
		return NoLength
	}

	length := p.integer("length", 1, NoLength)
	p.expect(")")
	return length
}

// precisionOr reads the digits of a second's fraction, if the type states them.
func (p *parser) precisionOr(digits int) int {
	if p.accept("(") {
		digits = p.integer("precision", 0, 9)
		p.expect(")")
	}
	return digits
}

func (p *parser) integer(what string, least, most int) int {
	t := p.next()
	n, err := strconv.Atoi(t.text)
	if t.kind != numberToken || err != nil || n < least || n > most {
		p.fail(t.pos, "expected a %s from %d to %d, found %s", what, least, most, t)
	}
	return n
}
