package timetext

import (
	"strings"
	"time"
)

// parseUsual is the fast path of Parse, which avoids the layouts of package time. It reads a date,
// optionally followed by a time with seconds, a fraction and Z. ok is false for any other text,
// which may still be valid. text must be at least as long as a date.
func parseUsual(text string) (t time.Time, hasOffset, ok bool) {
	days, ok := readDate(text)
	if !ok || len(text) == dateLength {
		return time.Unix(days*secondsPerDay, 0).UTC(), false, ok
	}

	clock, hasOffset := strings.CutSuffix(text[dateLength+1:], "Z")
	seconds, nanos, ok := readClock(clock)
	isSeparated := text[dateLength] == ' ' || text[dateLength] == 'T'
	return time.Unix(days*secondsPerDay+seconds, nanos).UTC(), hasOffset, ok && isSeparated
}

const secondsPerDay = 24 * 60 * 60

// daysBefore has the days of a common year before each month, and those of the whole year.
var daysBefore = [...]int64{0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365}

// readDate returns the days since 1970 of the date at the start of text. It refuses the year 0.
func readDate(text string) (days int64, ok bool) {
	year, month, day := number(text[:4]), number(text[5:7]), number(text[8:10])
	if text[4] != '-' || text[7] != '-' || year < 1 || month < 1 || month > 12 || day < 1 {
		return 0, false
	}

	// first and next count the days of the year before this month and before the next one.
	first, next := daysBefore[month-1], daysBefore[month]
	if isLeap := year%4 == 0 && (year%100 != 0 || year%400 == 0); isLeap && month >= 2 {
		next++
		if month > 2 {
			first++
		}
	}

	// before1970 is the number of days from 0001-01-01 to 1970-01-01.
	const before1970 = 719_162
	past := year - 1
	return 365*past + past/4 - past/100 + past/400 - before1970 + first + day - 1, first+day <= next
}

// nanosPerUnit has the value of the last digit for each length of a fraction.
var nanosPerUnit = [...]int64{0, 1e8, 1e7, 1e6, 1e5, 1e4, 1e3, 100, 10, 1}

// readClock reads 15:04:05, which may have a fraction of up to nine digits.
func readClock(text string) (seconds, nanos int64, ok bool) {
	const size = len(time.TimeOnly)
	if len(text) < size || text[2] != ':' || text[5] != ':' {
		return 0, 0, false
	}

	if len(text) > size {
		fraction := text[size+1:]
		if text[size] != '.' || fraction == "" || len(fraction) >= len(nanosPerUnit) {
			return 0, 0, false
		}
		nanos = number(fraction) * nanosPerUnit[len(fraction)]
	}

	hour, minute, second := number(text[:2]), number(text[3:5]), number(text[6:8])
	ok = min(hour, minute, second, nanos) >= 0 && hour < 24 && minute < 60 && second < 60
	return 3600*hour + 60*minute + second, nanos, ok
}

// number returns the value of decimal digits, or -1 if text has any other byte.
func number[T string | []byte](text T) (n int64) {
	for i := range len(text) {
		digit := text[i] - '0'
		if digit > 9 {
			return -1
		}
		n = 10*n + int64(digit)
	}
	return n
}
