package types

// Unit is a unit of time.
type Unit struct {
	// Kind is Millis or Months, and Size counts those.
	Kind Kind
	Size int64
}

// UnitNames lists the units for a message.
const UnitNames = "MILLISECOND, SECOND, MINUTE, HOUR, DAY, WEEK, MONTH, QUARTER or YEAR"

// Day is the number of milliseconds in a day.
const Day = 86_400_000

var units = map[string]Unit{
	"MILLISECOND": {Millis, 1}, "SECOND": {Millis, 1000}, "MINUTE": {Millis, 60_000}, "HOUR": {Millis, 3_600_000},
	"DAY": {Millis, Day}, "WEEK": {Millis, 7 * Day}, "MONTH": {Months, 1}, "QUARTER": {Months, 3}, "YEAR": {Months, 12},
}

// UnitOf returns the unit with a name in upper case, and reports whether there is one.
func UnitOf(name string) (Unit, bool) {
	u, ok := units[name]
	return u, ok
}
