package scaffold

import (
	"bytes"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/sql/syntax"
)

// This file infers SQL types from the sampled values of JSON objects that have no schema.

const (
	// A value with more levels is a VARIANT, and an object with more members may be a MAP.
	maxDepth, maxMembers = 8, 200
	// doubleDigits is the most significant digits that a program prints for a DOUBLE.
	doubleDigits = 17
	// maxMoneyPlaces is the most digits after the point that an amount of money has. A number with
	// more is taken for the result of a computation in floating point.
	maxMoneyPlaces = 8
)

// sampledColumns returns the columns of valid JSON objects, and the number of names that it leaves out.
func sampledColumns(objects [][]byte) (columns []column, omitted int) {
	all := observe(objects)
	for _, s := range all {
		if !s.mayBeData(len(objects)) {
			columns = append(columns, s.column())
		}
	}
	return columns, len(all) - len(columns)
}

// column returns the column of a sampled field, with a note where the reader of the script should
// check the type. Epoch milliseconds become a timestamp. Epoch seconds stay a number, with a hint.
func (s *seen) column() column {
	c := s.columnWith(types.Variant)
	if c.Type.Holds(types.Variant) {
		c.withoutVariant = new(s.columnWith(types.String))
	}
	return c
}

// columnWith is column with the given kind for values that have no common type; see sqlType.
func (s *seen) columnWith(mixed types.Kind) column {
	c := newColumn(s.name, s.sqlType(0, mixed))
	switch {
	case s.values == nil:
		c.note = "always null in the sample"
	case c.Type.Kind == types.Decimal:
		c.note, c.losesDigits = roundsPlaces, true
	case s.countsSince1970(time.Millisecond):
		c.Type, c.note = types.Of(types.TimestampLTZ), "from epoch milliseconds"
	case s.countsSince1970(time.Second):
		c.note = "for epoch seconds, add: event_time AS TO_TIMESTAMP_LTZ(" + syntax.QuoteName(s.name) + ", 0)"
	}
	c.forms = s.formsAs(c.Type)
	return c
}

var timeWord = regexp.MustCompile(`(^|[^a-z])(at|created|date|datetime|time|timestamp|ts|updated)(_ms|_millis)?$`)

// countsSince1970 reports whether the field has the name of a time, and all its values count the given
// unit up to a time in this century.
func (s *seen) countsSince1970(unit time.Duration) bool {
	const year = 8766 * time.Hour
	return timeWord.MatchString(snakeCase(s.name)) && !slices.ContainsFunc(s.values, func(value []byte) bool {
		n, err := strconv.ParseInt(string(value), 10, 64)
		return err != nil || n < int64(30*year/unit) || n > int64(130*year/unit)
	})
}

// sqlType returns a type that holds all sampled values. depth counts the objects and arrays around
// them. mixed is the kind for values without a common type: VARIANT, or STRING for their text.
// In kinds, b stands for a boolean, n for a number, s for a string, and o for an object or an array.
func (s *seen) sqlType(depth int, mixed types.Kind) types.Type {
	slices.Sort(s.kinds)
	switch kinds := string(s.kinds); {
	case kinds == "b":
		return types.Of(types.Boolean)
	case kinds == "n" && !s.fraction && !s.exponent && !s.huge:
		return types.Of(types.BigInt)
	case kinds == "n":
		return s.numberType(types.Double)
	// The field is an amount of money that is written in quotes, at least sometimes: its name suggests
	// money, and each of its strings is a decimal number (not words).
	case (kinds == "s" || kinds == "ns") && !s.words && isMoney(s.name):
		return s.numberType(types.String)
	case kinds == "s":
		return timeType(s.values)
	case kinds == "o" && depth < maxDepth:
		return s.nestedType(depth+1, mixed)
	case kinds == "":
		return types.Of(types.String)
	}
	return types.Of(mixed)
}

// numberType returns a DECIMAL for amounts of money and for numbers that a DOUBLE would round, or
// STRING if they have too many digits for one. For other numbers, and if any has an exponent, it
// returns the type that the parameter otherwise names.
func (s *seen) numberType(otherwise types.Kind) types.Type {
	var whole, places int
	needsAllDigits := false
	for _, value := range s.values {
		before, after, _ := bytes.Cut(bytes.Trim(value, `"-`), []byte("."))
		whole, places = max(whole, len(before)), max(places, len(after))
		digits := len(bytes.Trim(slices.Concat(before, after), "0"))
		// From 16 digits before the point, a DOUBLE does not hold every integer.
		needsAllDigits = needsAllDigits || digits > doubleDigits || len(before) >= doubleDigits-1
	}

	isAmount := isMoney(s.name) && places > 0 && places <= maxMoneyPlaces
	if isAmount {
		places = max(places, 2)
	}
	switch {
	case s.exponent, !isAmount && !needsAllDigits:
		return types.Of(otherwise)
	case whole+places > types.MaxPrecision:
		return types.Of(types.String)
	}
	return types.DecimalOf(types.MaxPrecision, places)
}

var dateAndPlaces = regexp.MustCompile(`^\d{4}-\d\d-\d\d[^.,]*[.,]?(\d*)`)

// timeType returns the type of JSON strings that are all times of one kind, and otherwise STRING.
func timeType(values [][]byte) types.Type {
	kind, digits := types.Invalid, 3
	for _, value := range values {
		text := textOf(value)
		parts := dateAndPlaces.FindStringSubmatch(text)
		at, hasOffset, ok := timetext.Parse(text)
		found := types.Timestamp
		if hasOffset {
			found = types.TimestampLTZ
		} else if len(text) == len(time.DateOnly) {
			found = types.Date
		}

		// One value rules the type out if it is no time, lies before the year 1, is finer than
		// nanoseconds, or is of another kind than the values before it.
		if parts == nil || !ok || at.UTC().Year() < 1 || len(parts[1]) > 9 || kind != types.Invalid && kind != found {
			return types.Of(types.String)
		}
		// parts[1] is the fraction of a second. Its length is rounded up to 3, 6 or 9 digits.
		kind, digits = found, max(digits, (len(parts[1])+2)/3*3)
	}

	if kind == types.Date {
		return types.Of(kind)
	}
	return types.TimestampOf(kind, digits)
}

// nestedType returns the type of values that are arrays or objects.
func (s *seen) nestedType(depth int, mixed types.Kind) types.Type {
	opening := s.values[0][0]
	if slices.ContainsFunc(s.values, func(value []byte) bool { return value[0] != opening }) {
		return types.Of(mixed)
	}
	if opening == '{' {
		return s.objectType(depth, mixed)
	}

	elements := seen{name: s.name}
	for _, array := range s.values {
		_ = lazyjson.Elements(array, func(element []byte) error { // the array is valid
			elements.add(element)
			return nil
		})
	}
	return types.ArrayOf(elements.sqlType(depth, mixed))
}

// objectType returns a ROW if the script can list the names of all members, and otherwise a MAP.
// But a MAP has one type for all values, so the result is a VARIANT if the sample shows no such type.
// Where mixed rules that out, an object with a listable name in most records is a ROW of such names.
func (s *seen) objectType(depth int, mixed types.Kind) types.Type {
	all := observe(s.values)
	isUnlisted := func(m *seen) bool { return m.mayBeData(len(s.values)) || !isColumnName(m.name) }
	listed := slices.DeleteFunc(slices.Clone(all), isUnlisted)
	if len(all) == 0 || len(all) > maxMembers || len(listed) < len(all) {
		asMap := s.mapType(all, depth, mixed)
		losesTypes := asMap.Holds(types.Variant) || s.formsAs(asMap).has(readAsText)
		isRecord := slices.ContainsFunc(listed, func(m *seen) bool { return 2*m.records > len(s.values) })
		switch {
		case mixed == types.Variant && (losesTypes || len(all) == 0):
			return types.Of(types.Variant)
		case !losesTypes || !isRecord:
			return asMap
		}
	}

	var members []types.Member
	for _, m := range listed[:min(len(listed), maxFields)] {
		members = append(members, types.Member{Name: m.name, Type: m.sqlType(depth, mixed)})
	}
	return types.Nest(types.Struct, members...)
}

// mapType returns a MAP whose value type holds the values of all members.
func (s *seen) mapType(members []*seen, depth int, mixed types.Kind) types.Type {
	entries := seen{name: s.name}
	for _, m := range members {
		for _, value := range m.values {
			entries.add(value)
		}
	}
	return types.MapOf(types.Of(types.String), entries.sqlType(depth, mixed))
}
