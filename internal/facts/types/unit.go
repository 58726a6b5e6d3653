package types

import "strings"

// Unit is a unit of time.
type Unit struct {
	// Kind is Millis or Months, and Size is the length of the unit in milliseconds or months. Both
	// are zero for MICROSECOND and NANOSECOND.
	Kind Kind
	Size int64
	// Digits is 6 for MICROSECOND, 9 for NANOSECOND, and otherwise 0.
	Digits int
}

// UnitNames lists the units for a message.
const UnitNames = "NANOSECOND, MICROSECOND, MILLISECOND, SECOND, MINUTE, HOUR, DAY, WEEK, MONTH, QUARTER, YEAR, " +
	"DECADE, CENTURY or MILLENNIUM"

// Day is the number of milliseconds in a day.
const Day = 86_400_000

var units = map[string]Unit{
	"NANOSECOND": {Digits: 9}, "MICROSECOND": {Digits: 6},

	"MILLISECOND": {Kind: Millis, Size: 1}, "SECOND": {Kind: Millis, Size: 1000}, "MINUTE": {Kind: Millis, Size: 60_000},
	"HOUR": {Kind: Millis, Size: 3_600_000}, "DAY": {Kind: Millis, Size: Day}, "WEEK": {Kind: Millis, Size: 7 * Day},

	"MONTH": {Kind: Months, Size: 1}, "QUARTER": {Kind: Months, Size: 3}, "YEAR": {Kind: Months, Size: 12},
	"DECADE": {Kind: Months, Size: 120}, "CENTURY": {Kind: Months, Size: 1200}, "MILLENNIUM": {Kind: Months, Size: 12_000},
}

// UnitOf returns the unit called name, and reports whether there is one. name must be spelled as
// UnitName returns it.
func UnitOf(name string) (Unit, bool) {
	u, ok := units[name]
	return u, ok
}

// UnitName returns DAY for spellings such as days and SQL_TSI_DAY, and any other word in upper case.
func UnitName(word string) string {
	word = strings.ToUpper(word)
	name := strings.TrimSuffix(strings.TrimPrefix(word, "SQL_TSI_"), "S")
	if name == "FRAC_SECOND" {
		return "NANOSECOND"
	}
	if _, ok := units[name]; ok {
		return name
	}
	return word
}
