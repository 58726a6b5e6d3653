package sqlsink

import (
	"math"

	"github.com/weirstream/weir/internal/formats/schema"
)

// class groups the types of a database whose values are converted in the same way.
type class uint8

const (
	// otherClass takes the text of a value, which the server parses.
	otherClass class = iota
	boolClass
	intClass
	floatClass
	numericClass
	bytesClass
	jsonClass
	timestampClass
	dateClass
	timeClass
)

const (
	// anyScale is the scale of a column that does not limit the digits after the point.
	anyScale = math.MaxInt
	// maxTimeScale is the number of digits that a database keeps after the seconds.
	maxTimeScale = 6
)

// columnType is the type of a column. For an array, class and scale describe the elements.
type columnType struct {
	// declared is the type as the catalog shows it.
	declared string
	// cast is the type without domain and length. A cast to varchar(3) would cut a longer text,
	// whereas the assignment to the column refuses it. MySQL needs no casts, but keepsApart and
	// standardSpellings identify a type by this field. So for MySQL it is "bigint" for all integer
	// types, and "text" for all text and binary types.
	cast  string
	array bool
	class class
	codec codec
	// takesWholeKeys is true for a text type of PostgreSQL. In such a column, an older row may have a
	// key such as {"id":"x"} as its whole JSON text instead of x; see wholekeys.go.
	takesWholeKeys bool
	// mergesTexts is true if the column treats different texts as equal, as citext does with Ann
	// and ann. As a key, one such text then overwrites the row of the other.
	mergesTexts bool
	// hasLabels is true for MySQL's enum and set, which take only certain texts.
	hasLabels bool
	// takesBool is true for an integer type that stores true as 1.
	takesBool bool
	// scale is the number of digits that the column keeps after the point.
	scale int
	// size is the declared precision of a number or the length of a string type: 12 for
	// numeric(12,2), and 3 for varchar(3). It is 0 if none is declared, for MySQL's text and longer
	// types, and for all other types, such as integers and timestamp(6).
	size int
	// bits is 32 or 64 for floatClass.
	bits int
	// rounds is true if a value may have more digits than the column keeps; see fit.go.
	rounds bool
	// cuts is true if the micro- and nanoseconds that a timestamp column cannot keep are truncated
	// instead of rounded. The sink's setting excess_digits: cut asks for that.
	cuts bool
	// jsonText tells, for jsonClass, which strings are parsed as JSON instead of stored as strings.
	jsonText jsonText
}

// takes reports whether some values of a field can fit the column. A string may hold the text of
// any scalar. A number fits a timestamp or a date as epoch milliseconds.
func (t *columnType) takes(field *schema.Type) bool {
	switch k := field.Kind; {
	case k == schema.Any, k == schema.Bool && t.takesBool:
		return true
	case t.array:
		return k == schema.List
	case k == schema.String, t.class == otherClass, t.class == jsonClass:
		return true
	case k == schema.Int, k == schema.Float, k == schema.Decimal:
		return t.isNumber() || t.class == timestampClass || t.class == dateClass
	case k == schema.Timestamp, k == schema.LocalTimestamp, k == schema.Date:
		return t.class == timestampClass || t.class == dateClass
	}
	return t.class == map[schema.Kind]class{
		schema.Bool: boolClass, schema.Bytes: bytesClass, schema.Time: timeClass,
	}[field.Kind]
}

func (t *columnType) isNumber() bool {
	return t.class == intClass || t.class == floatClass || t.class == numericClass
}
