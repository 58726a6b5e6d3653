package logical

import (
	"fmt"
	"math"

	"github.com/weirstream/weir/internal/formats/numbertext"
)

const (
	wantTimestamp = "a timestamp such as 2026-01-31T13:45:00Z"
	wantLocal     = "a timestamp without a zone, such as 2026-01-31T13:45:00"
)

// ParseTimestamp is the inverse of AppendTimestamp: it returns the time since 1970 in the unit of
// scale. value is that number, an RFC 3339 string with any offset, or the string "infinity" or
// "-infinity" if the scale has numbers for those. It fails if a digit beyond scale is not 0.
func ParseTimestamp(value []byte, scale int) (int64, error) {
	if IsNumber(value) {
		return ParseInt(value, 64)
	}
	if count, ok := infiniteTimestamps.at(scale).count(value); ok {
		return count, nil
	}
	seconds, nanos, err := ParseInstant(value)
	if err != nil {
		return 0, err
	}
	return countOf(value, seconds, int64(nanos), scale)
}

// ParseInstant is the inverse of AppendInstant: it returns the time since 1970. value is an RFC
// 3339 string with any offset, or a number of nanoseconds.
func ParseInstant(value []byte) (seconds int64, nanos int32, err error) {
	return parseInstant(value, true)
}

// ParseInstantOrUTC is ParseInstant, but also takes a time without an offset, as one in UTC.
func ParseInstantOrUTC(value []byte) (seconds int64, nanos int32, err error) {
	return parseInstant(value, false)
}

func parseInstant(value []byte, needsOffset bool) (seconds int64, nanos int32, err error) {
	if IsNumber(value) {
		count, err := ParseInt(value, 64)
		seconds, fraction := floorDivide(count, 1e9)
		return seconds, int32(fraction), err
	}
	s := scanTime(value)
	seconds, fraction := s.dateTime()
	if needsOffset || len(s.text) > 0 {
		seconds -= s.offset()
	}
	if !s.done() {
		return 0, 0, Mismatch(wantTimestamp, value)
	}
	return seconds, int32(fraction), nil
}

// ParseLocalTimestamp returns the time since 1970 of a timestamp without an offset, in the unit of
// scale. It accepts Z too. Any other offset is an error, because it would be unclear whose local
// time is meant.
func ParseLocalTimestamp(value []byte, scale int) (int64, error) {
	if IsNumber(value) {
		return ParseInt(value, 64)
	}
	s := scanTime(value)
	seconds, nanos := s.dateTime()
	// Any text after the time must be an offset of zero.
	if len(s.text) > 0 && s.offset() != 0 || !s.done() {
		return 0, Mismatch(wantLocal, value)
	}
	return countOf(value, seconds, nanos, scale)
}

// ParseDate is the inverse of AppendDate: it returns the days since 1970. value is that number, a
// date, a timestamp at midnight in UTC, or the string "infinity" or "-infinity".
func ParseDate(value []byte) (int32, error) {
	if IsNumber(value) {
		days, err := ParseInt(value, 32)
		return int32(days), err
	}
	if days, ok := infiniteDays.count(value); ok {
		return int32(days), nil
	}
	s := scanTime(value)
	days := s.date()
	if s.take("Tt ") {
		seconds, nanos := s.clock(2)
		s.require(seconds == 0 && nanos == 0 && s.offset() == 0)
	}
	if !s.done() || days != int64(int32(days)) {
		return 0, Mismatch("a date such as 2026-01-31", value)
	}
	return int32(days), nil
}

// ParseTime is the inverse of AppendTime: it returns the time since midnight in the unit of scale.
// value is that number or a string. It fails if a digit beyond scale is not 0.
func ParseTime(value []byte, scale int) (int64, error) {
	const maxHourDigits = 13
	if IsNumber(value) {
		return ParseInt(value, 64)
	}
	s := scanTime(value)
	negative := s.take("-")
	seconds, nanos := s.clock(maxHourDigits)
	if !s.done() {
		return 0, Mismatch("a time such as 13:45:00", value)
	}
	if negative {
		// countOf needs nanos that are not negative: -1.25 s is -2 s and 0.75 s.
		borrowed, rest := floorDivide(-nanos, 1e9)
		seconds, nanos = borrowed-seconds, rest
	}
	return countOf(value, seconds, nanos, scale)
}

// countOf converts seconds and nanos to a count in the unit of scale. It fails if that loses a
// digit or overflows. value is only for the error.
func countOf(value []byte, seconds, nanos int64, scale int) (int64, error) {
	unit, nanosPerUnit := unitsPerSecond[scale], unitsPerSecond[9-scale]
	if nanos%nanosPerUnit != 0 {
		return 0, fmt.Errorf("%s has more than %d digits after the seconds; truncate it first", Show(value), scale)
	}
	fraction := nanos / nanosPerUnit
	count := seconds*unit + fraction
	// A count that overflowed no longer divides into its parts.
	if whole, rest := floorDivide(count, unit); whole != seconds || rest != fraction {
		return 0, fmt.Errorf("%s is outside the range of a time with %d digits after the seconds", Show(value), scale)
	}
	return count, nil
}

// timeScanner consumes the parts of a time. After a syntax error its results mean nothing, and done
// reports false.
type timeScanner struct {
	text []byte
	ok   bool
}

func scanTime(value []byte) timeScanner {
	text, ok := unquote(value)
	return timeScanner{text, ok}
}

func (s *timeScanner) done() bool { return s.ok && len(s.text) == 0 }

func (s *timeScanner) require(condition bool) { s.ok = s.ok && condition }

// take consumes the next byte if it is one of choices.
func (s *timeScanner) take(choices string) bool {
	for i := 0; i < len(choices) && len(s.text) > 0; i++ {
		if s.text[0] == choices[i] {
			s.text = s.text[1:]
			return true
		}
	}
	return false
}

func (s *timeScanner) number(minDigits, maxDigits int) (n int64) {
	var digits []byte
	digits, s.text = numbertext.CutDigits(s.text)
	s.require(len(digits) >= minDigits && len(digits) <= maxDigits)
	for _, c := range digits {
		n = n*10 + int64(c-'0')
	}
	return n
}

// pair consumes a separator and a number of two digits that is at most limit.
func (s *timeScanner) pair(separator string, limit int64) int64 {
	s.require(s.take(separator))
	n := s.number(2, 2)
	s.require(n <= limit)
	return n
}

// date consumes a date, and returns the days since 1970. A year of more than four digits needs a
// sign.
func (s *timeScanner) date() (days int64) {
	const maxYearDigits = 12
	var year int64
	switch {
	case s.take("-"):
		year = -s.number(4, maxYearDigits)
	case s.take("+"):
		year = s.number(4, maxYearDigits)
	default:
		year = s.number(4, 4)
	}
	month := s.pair("-", 12)
	day := s.pair("-", 31)
	days = daysOf(year, month, day)
	// A date that does not exist, such as February 30, converts back to another one.
	_, gotMonth, gotDay := dateOf(days)
	s.require(gotMonth == month && gotDay == day)
	return days
}

// clock consumes HH:MM:SS and an optional fraction. The hours have 2 to maxHourDigits digits, and
// the caller checks their range. Digits beyond nanoseconds must be 0.
func (s *timeScanner) clock(maxHourDigits int) (seconds, nanos int64) {
	seconds = s.number(2, maxHourDigits) * 3600
	seconds += s.pair(":", 59) * 60
	seconds += s.pair(":", 59)
	if !s.take(".") {
		return seconds, 0
	}
	var digits []byte
	digits, s.text = numbertext.CutDigits(s.text)
	s.require(len(digits) > 0)
	for i, c := range digits {
		if i < 9 {
			nanos += int64(c-'0') * unitsPerSecond[8-i]
		} else {
			s.require(c == '0')
		}
	}
	return seconds, nanos
}

// dateTime consumes a date and a time of day, but no offset. It returns the time since 1970 as if
// the text were in UTC.
func (s *timeScanner) dateTime() (seconds, nanos int64) {
	// The margin leaves room for the time of day and an offset.
	const maxDays = math.MaxInt64/secondsPerDay - 2
	days := s.date()
	s.require(s.take("Tt ") && days >= -maxDays && days <= maxDays)
	seconds, nanos = s.clock(2)
	s.require(seconds < secondsPerDay)
	return days*secondsPerDay + seconds, nanos
}

// offset consumes Z or an offset from UTC, and returns it in seconds.
func (s *timeScanner) offset() int64 {
	if s.take("Zz") {
		return 0
	}
	negative := len(s.text) > 0 && s.text[0] == '-'
	seconds := s.pair("+-", 23) * 3600
	seconds += s.pair(":", 59) * 60
	if negative {
		return -seconds
	}
	return seconds
}
