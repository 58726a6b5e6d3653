package sqlsink

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/formats/schema"
)

// A column may hold fewer digits or characters than the values of its field have. Outside the key,
// the server then rounds a floating-point number or a fraction of a second, as it does in any INSERT.
// The sink refuses to cut anything else: an exact number may be money, and two cut keys would
// overwrite each other.

// These are numbers of decimal digits.
const (
	// A float of 32 bits always keeps floatDigits, and one of 64 bits doubleDigits.
	floatDigits, doubleDigits = 6, 15
	int64Digits               = 19
	millisecondDigits         = 3
)

// fitColumns decides which columns round, and warns of the columns that are narrower than their
// fields. There is one warning for the columns that round, and one for those that refuse values.
//
// A column gets no warning if the sink never writes it: it is generated, or no field can have its
// name. A refusing column also gets none if it has the type that the sink would create, because
// the sink then has no wider type to suggest. Nor does it get one if no known field has it and a
// record without the field leaves it out (!c.always), because records may never write it.
func (t *table) fitColumns() {
	fields := map[int]schema.Field{}
	for _, f := range knownFields(t.target) {
		if i, ok := t.byName[f.Name]; ok {
			fields[i] = f
		}
	}

	var rounding, refusing []string
	for i := range t.columns {
		c := &t.columns[i]
		f, isKnown := fields[i]
		scalar := c.scalarOf(f.Type)
		mayRound := c.mayRound(scalar, t.target.RefusesTimes) || c.class == floatClass && t.dialect.roundsToFloats
		c.rounds = mayRound && !slices.Contains(t.key, i)
		c.cuts = c.rounds && c.class == timestampClass && t.target.CutsTimes

		name := fmt.Sprintf("%s %s", t.dialect.quote(c.name), c.declared)
		switch {
		case c.generated, !isKnown && !t.target.Open, !c.isNarrowerThan(scalar):
		case c.rounds:
			rounding = append(rounding, name)
		case !isKnown && c.always, isKnown && c.declared != t.typeFor(f):
			refusing = append(refusing, name)
		}
	}

	t.warnOfColumns("the database will round values to fit these columns", rounding,
		"widen a column whose digits matter")
	t.warnOfColumns("the sink will refuse a record whose value does not fit these columns", refusing,
		t.remedyForNarrowColumns())
}

func (t *table) warnOfColumns(message string, columns []string, remedy string) {
	if len(columns) > 0 {
		t.warnings[message+": "+shorten(strings.Join(columns, ", "))] = remedy
	}
}

func (t *table) remedyForNarrowColumns() string {
	if t.hasRejects() {
		return "widen the columns, or look for such records in the table of rejects"
	}
	return "widen the columns, or " + t.dialect.setRejects() + " so that such a record does not block its partition"
}

// scalarOf returns the type of the values that the column converts, which for an array are the
// innermost elements of the field. field is nil if it is unknown, and the result is then the type
// any.
func (t *columnType) scalarOf(field *schema.Type) *schema.Type {
	for t.array && field != nil && field.Kind == schema.List {
		field = field.Element
	}
	return cmp.Or(field, &schema.Type{})
}

// mayRound reports whether a column outside the key may round the values of a field.
//
// Times may be rounded unless the sink forbids that (refusesTimes). A float may be rounded in any
// numeric column. A floating-point column may also round a number without a declared type, and a
// decimal that comes from a division (Quotient). All other numbers are exact, and must fit.
func (t *columnType) mayRound(field *schema.Type, refusesTimes bool) bool {
	switch t.class {
	case timestampClass, timeClass:
		return !refusesTimes
	case floatClass:
		return field.Kind != schema.Int && (field.Kind != schema.Decimal || field.Quotient)
	case intClass, numericClass:
		return field.Kind == schema.Float
	}
	return false
}

// isNarrowerThan reports whether a field can have more digits or characters than the column keeps.
// It ignores the range of an integer column, because all integer fields have 64 bits.
func (t *columnType) isNarrowerThan(field *schema.Type) bool {
	whole, fraction := digitsOf(field)
	k := field.Kind
	switch {
	case t.class == timestampClass, t.class == timeClass:
		return secondDigitsOf(field) > t.scale
	case t.class == dateClass:
		return k == schema.Timestamp || k == schema.LocalTimestamp
	case t.class == intClass:
		return (k == schema.Float || k == schema.Decimal) && fraction > 0
	case !t.isNumber(): // a column of limited length, and a field of unlimited length
		return t.size > 0 && (k == schema.String || k == schema.Bytes || k == schema.Any)
	case t.scale != anyScale && (fraction > t.scale || whole > t.size-t.scale): // such as numeric(12,2)
		return true
	case t.bits == 32:
		return whole+fraction > floatDigits
	}
	// A double holds any float, but not every exact number.
	return t.bits == 64 && (k == schema.Int || k == schema.Decimal) && whole+fraction > doubleDigits
}

// digitsOf returns the most digits that a number in a field has before and after the point. Without
// a known limit, both results are larger than any column.
func digitsOf(field *schema.Type) (whole, fraction int) {
	switch {
	case field.Kind == schema.Int:
		return int64Digits, 0
	case field.Kind == schema.Decimal && field.Precision > 0:
		return field.Precision - field.Scale, field.Scale
	}
	return math.MaxInt16, math.MaxInt16
}

// secondDigitsOf returns the most digits that a time in a field has after the seconds.
func secondDigitsOf(field *schema.Type) int {
	switch field.Kind {
	case schema.Timestamp, schema.LocalTimestamp, schema.Time:
		return field.Scale
	case schema.Date:
		return 0
	case schema.String, schema.Any:
		return maxTimeScale
	}
	return millisecondDigits // a number is read as milliseconds since the epoch
}
