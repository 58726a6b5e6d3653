package connector

import (
	"math"
	"math/big"
	"regexp"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/sql/syntax"
)

// Datagen is the connector whose rows are made up.
const Datagen = "datagen"

// Endless is the number of rows of a generated table without an end.
const Endless = math.MaxInt64

const (
	// maxGeneratedBytes limits the estimated size of a generated row.
	maxGeneratedBytes = 1 << 20
	// doubleScale is the number of decimal places of a generated DOUBLE.
	doubleScale = 9
	// defaultSpan is the width of a range that lacks a bound. Sums of such numbers do not overflow.
	defaultSpan = 1_000_000
	// defaultLength is the length of a string whose type states none.
	defaultLength = 100
)

// Generator describes the rows of a table with the connector Datagen.
type Generator struct {
	// Rows is the number of rows, or Endless. PerSecond is their rate.
	Rows, PerSecond int64
	// Row has a part for each physical column.
	Row Generated
}

// Generated describes the values of a column, or of a part of one.
type Generated struct {
	types.Member
	// Low and High are the inclusive bounds of a number or a sequence, times 10 to the power of Scale.
	Low, High *big.Int
	Scale     int
	Sequence  bool
	// Length counts characters or elements. With Varies it is only their maximum.
	Length int64
	Varies bool
	// NullRate is the share of nulls, from 0 to 1.
	NullRate float64
	// MaxPast is how far a timestamp may lie before the time of its row.
	MaxPast time.Duration
	// Parts has the fields of a ROW, the element of an ARRAY, or the key and the value of a MAP.
	Parts []Generated
}

// parseDatagen reads the options of a table with the connector Datagen. The defaults are an endless
// table with 10,000 rows a second.
func parseDatagen(def *syntax.CreateTable, o *options) Table {
	g := &Generator{
		Rows:      o.integer("number-of-rows", Endless, 0, Endless),
		PerSecond: o.integer("rows-per-second", 10_000, 1, math.MaxInt32),
	}
	g.Row.Type = types.Of(types.Struct)
	for _, c := range def.Columns {
		if c.Computed == nil && c.Metadata == "" {
			column, lengths := types.Member{Name: c.Name.Text, Type: c.Type}, declaredLengths(c.Lengths)
			g.Row.Parts = append(g.Row.Parts, g.field(o, "fields.", column, &lengths))
		}
	}
	if g.Row.size() > maxGeneratedBytes {
		o.report.Errorf(o.at, "a generated row may have 1 MiB; lower the options 'fields.NAME.length'")
	}

	t := Table{Generator: g}
	o.ignore([]string{"scan.parallelism"})
	t.ownKeys(o)
	o.refuseRest()
	return t
}

// declaredLengths has the lengths that the type of a column states, as in VARCHAR(20), for its
// string and binary fields in order. Each field removes its entry.
type declaredLengths []int

// next removes the entry of the next string or binary field, and returns its declared length, or
// defaultLength if it has none. The option length can override the result.
func (d *declaredLengths) next() int64 {
	length := syntax.NoLength
	if len(*d) > 0 {
		length, *d = (*d)[0], (*d)[1:]
	}

	if length == syntax.NoLength {
		return defaultLength
	}
	return int64(length)
}

// field takes the options of the column or nested field m, whose keys begin with prefix and its
// name, as in fields.price.min. It returns the description of m with all its parts. A sequence also
// lowers g.Rows to its length, because the table ends with its shortest sequence.
func (g *Generator) field(o *options, prefix string, m types.Member, lengths *declaredLengths) Generated {
	prefix += m.Name + "."
	f := Generated{Member: m, Sequence: o.choose(prefix+"kind", "random", "sequence") == "sequence"}
	var length int64
	if m.Type.Kind == types.String || m.Type.Kind == types.Bytes {
		length = lengths.next()
	}
	if f.Sequence {
		g.Rows = min(g.Rows, f.sequence(o, prefix))
		return f
	}

	f.NullRate = o.fraction(prefix + "null-rate")
	parts := m.Type.Members()
	switch t := m.Type; {
	case t.IsNumber():
		f.bounds(o, prefix)
	case t.IsTimestamp():
		f.MaxPast = o.span(prefix + "max-past")
	case t.Kind == types.String, t.Kind == types.Bytes:
		f.Length = o.integer(prefix+"length", length, 1, maxGeneratedBytes)
		f.Varies = o.choose(prefix+"var-len", "true", "false") == "true"
	case t.Kind == types.Array:
		f.Length = o.integer(prefix+"length", 3, 0, maxGeneratedBytes)
		parts[0].Name = "element"
	case t.Kind == types.Map:
		f.Length = o.integer(prefix+"length", 3, 0, maxGeneratedBytes)
		parts = []types.Member{{Name: "key", Type: t.Key()}, {Name: "value", Type: t.Element()}}
	}

	for _, part := range parts {
		f.Parts = append(f.Parts, g.field(o, prefix, part, lengths))
	}
	return f
}

// sequence takes the bounds of a sequence, and returns its length.
func (f *Generated) sequence(o *options, prefix string) int64 {
	if !f.Type.IsNumber() && f.Type.Kind != types.String || !o.has(prefix+"start") || !o.has(prefix+"end") {
		o.report.Errorf(o.at, "a sequence needs a number or a STRING, '%sstart' and '%[1]send'", prefix)
	}

	start := o.integer(prefix+"start", 0, math.MinInt64, math.MaxInt64)
	end := o.integer(prefix+"end", start, start, math.MaxInt64)
	f.Low, f.High = big.NewInt(start), big.NewInt(end)
	if length := end - start + 1; length > 0 { // otherwise it has overflowed
		return length
	}
	return Endless
}

// bounds takes the range of a random number, and narrows it to the range of the type. Without min,
// the range starts at zero, or defaultSpan below a max that is not positive. Without max, it ends
// defaultSpan above its start.
func (f *Generated) bounds(o *options, prefix string) {
	most := powerOfTen(f.Type.Precision)
	f.Scale = f.Type.Scale
	if f.Type.IsInteger() {
		most.Lsh(big.NewInt(1), uint(f.Type.Bits()-1))
	} else if f.Type.Kind == types.Double {
		// The greatest DOUBLE is about 1.8e308.
		most, f.Scale = powerOfTen(308), doubleScale
	}
	most.Sub(most, big.NewInt(1))

	span := new(big.Int).Mul(big.NewInt(defaultSpan), powerOfTen(f.Scale))
	f.Low, f.High = o.scaled(prefix+"min", f.Scale), o.scaled(prefix+"max", f.Scale)
	if f.Low == nil {
		f.Low = new(big.Int)
		if f.High != nil && f.High.Sign() <= 0 {
			f.Low.Sub(f.High, span)
		}
	}
	if f.High == nil {
		f.High = new(big.Int).Add(f.Low, span)
	}

	if f.High.Cmp(most) > 0 {
		f.High = most
	}
	if least := new(big.Int).Neg(most); f.Low.Cmp(least) < 0 {
		f.Low = least
	}
	if f.Low.Cmp(f.High) > 0 {
		o.report.Errorf(o.at, "no %s lies between '%smin' and '%[2]smax'; correct them", f.Type, prefix)
	}
}

// size estimates the bytes of a value as JSON.
func (f *Generated) size() float64 {
	const scalarBytes = 40
	each := 1.0
	for i := range f.Parts {
		each += f.Parts[i].size()
	}
	return float64(scalarBytes+len(f.Name)) + each*float64(max(f.Length, 1))
}

func powerOfTen(n int) *big.Int { return new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(n)), nil) }

var decimalText = regexp.MustCompile(`^[-+]?(\d{1,40}\.?|\d{0,40}\.\d{1,40})([eE][-+]?\d{1,3})?$`)

// scaled takes a number, and returns it times 10 to the power of scale. It returns nil without one.
func (o *options) scaled(key string, scale int) *big.Int {
	option, given := o.read(key)
	if !given {
		return nil
	}

	if decimalText.MatchString(option.Value) {
		n, _ := new(big.Rat).SetString(option.Value) // the pattern admits only numbers
		if n.Mul(n, new(big.Rat).SetInt(powerOfTen(scale))).IsInt() {
			return n.Num()
		}
	}
	o.report.Errorf(option.Pos, "'%s' needs a number with at most %d places", key, scale)
	return nil
}

// integer takes an integer from least to most. It returns byDefault if the option is absent or
// invalid.
func (o *options) integer(key string, byDefault, least, most int64) int64 {
	option, given := o.read(key)
	n, err := strconv.ParseInt(option.Value, 10, 64)
	if err == nil && n >= least && n <= most {
		return n
	}

	if given {
		o.report.Errorf(option.Pos, "'%s' needs an integer from %d to %d", key, least, most)
	}
	return byDefault
}

// fraction takes a number from 0 to 1. It returns 0 if the option is absent.
func (o *options) fraction(key string) float64 {
	option, given := o.read(key)
	n, err := strconv.ParseFloat(option.Value, 64)
	if valid := err == nil && n >= 0 && n <= 1; given && !valid {
		o.report.Errorf(option.Pos, "'%s' needs a number from 0 to 1", key)
	}
	return n
}

// span takes a duration. It returns 0 if the option is absent.
func (o *options) span(key string) time.Duration {
	option, given := o.take(key)
	if !given {
		return 0
	}

	d, err := duration.Parse(Duration(option, o.report))
	if err != nil {
		o.report.Errorf(option.Pos, "'%s' is too long, expected at most 100000 d", key)
	}
	return d
}
