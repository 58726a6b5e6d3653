package logical

import "strconv"

const secondsPerDay = 24 * 60 * 60

// unitsPerSecond is indexed by the scale: the number of digits after the seconds, 0 to 9.
var unitsPerSecond = [...]int64{1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9}

// AppendTimestamp appends an RFC 3339 string in UTC with scale digits after the seconds. count is
// the time since 1970 in the unit of the last digit. A year outside 0000 to 9999 has a sign, as in
// ISO 8601.
func AppendTimestamp(dst []byte, count int64, scale int) []byte {
	seconds, fraction := floorDivide(count, unitsPerSecond[scale])
	return append(appendDateTime(dst, seconds, fraction, scale), 'Z', '"')
}

// AppendInstant appends an RFC 3339 string in UTC with nine digits after the seconds. It is for
// times whose nanoseconds since 1970 may not fit into an int64. nanos is between 0 and 999,999,999.
func AppendInstant(dst []byte, seconds int64, nanos int32) []byte {
	return append(appendDateTime(dst, seconds, int64(nanos), 9), 'Z', '"')
}

// AppendLocalTimestamp appends a timestamp as AppendTimestamp does, but without the final Z.
func AppendLocalTimestamp(dst []byte, count int64, scale int) []byte {
	seconds, fraction := floorDivide(count, unitsPerSecond[scale])
	return append(appendDateTime(dst, seconds, fraction, scale), '"')
}

// AppendDate appends the date that is days after 1970-01-01.
func AppendDate(dst []byte, days int32) []byte {
	return append(appendDate(append(dst, '"'), int64(days)), '"')
}

// AppendTime appends the time of day that is count units after midnight. Databases also have times
// outside a day, such as 24:00:00 and -838:59:59, so the hours are not limited.
func AppendTime(dst []byte, count int64, scale int) []byte {
	dst = append(dst, '"')
	abs, unit := uint64(count), uint64(unitsPerSecond[scale])
	if count < 0 {
		dst, abs = append(dst, '-'), -abs
	}
	return append(appendClock(dst, abs/unit, abs%unit, scale), '"')
}

// appendDateTime appends an opening quote, the date and the time. The caller adds any Z and the
// closing quote.
func appendDateTime(dst []byte, seconds, fraction int64, scale int) []byte {
	days, seconds := floorDivide(seconds, secondsPerDay)
	dst = append(appendDate(append(dst, '"'), days), 'T')
	return appendClock(dst, uint64(seconds), uint64(fraction), scale)
}

func appendDate(dst []byte, days int64) []byte {
	year, month, day := dateOf(days)
	switch {
	case year < 0:
		dst, year = append(dst, '-'), -year
	case year > 9999:
		dst = append(dst, '+')
	}
	dst = appendPadded(dst, uint64(year), 4)
	return appendPair(appendPair(dst, '-', uint64(month)), '-', uint64(day))
}

func appendClock(dst []byte, seconds, fraction uint64, scale int) []byte {
	dst = appendPadded(dst, seconds/3600, 2)
	dst = appendPair(appendPair(dst, ':', seconds/60%60), ':', seconds%60)
	if scale == 0 {
		return dst
	}
	return appendPadded(append(dst, '.'), fraction, scale)
}

func appendPair(dst []byte, separator byte, n uint64) []byte {
	return append(dst, separator, '0'+byte(n/10), '0'+byte(n%10))
}

// appendPadded appends n with at least width digits. width is at most 9.
func appendPadded(dst []byte, n uint64, width int) []byte {
	if n >= uint64(unitsPerSecond[width]) {
		return strconv.AppendUint(dst, n, 10)
	}
	dst = append(dst, "000000000"[:width]...)
	for at := len(dst) - 1; n > 0; at, n = at-1, n/10 {
		dst[at] = '0' + byte(n%10)
	}
	return dst
}

// floorDivide returns a remainder that is not negative.
func floorDivide(n, divisor int64) (quotient, remainder int64) {
	quotient, remainder = n/divisor, n%divisor
	if remainder < 0 {
		return quotient - 1, remainder + divisor
	}
	return quotient, remainder
}

// The Gregorian calendar repeats after an era of 400 years. The functions below start each year
// in March, so that a leap day is its last day. Unlike package time, they hold for every count.
const (
	daysPerEra = 146097
	// epochDay is the number of days from 0000-03-01 to 1970-01-01.
	epochDay = 719468
)

// dateOf returns the date that is days after 1970-01-01.
//
// The divisions by 1460, 36524 and daysPerEra-1 apply the leap rules of 4, 100 and 400 years.
// Months count from March as 0 until the last line, so month/10 is 1 for January and February,
// which belong to the next calendar year.
func dateOf(days int64) (year, month, day int64) {
	era, day := floorDivide(days+epochDay, daysPerEra)
	year = (day - day/1460 + day/36524 - day/(daysPerEra-1)) / 365
	day -= daysBeforeYear(year)
	month = (5*day + 2) / 153
	return era*400 + year + month/10, (month+2)%12 + 1, day - daysBeforeMonth(month) + 1
}

// daysOf is the inverse of dateOf. It does not check that the date exists.
func daysOf(year, month, day int64) int64 {
	month = (month + 9) % 12
	era, year := floorDivide(year-month/10, 400)
	return era*daysPerEra + daysBeforeYear(year) + daysBeforeMonth(month) + day - 1 - epochDay
}

func daysBeforeYear(yearOfEra int64) int64 { return yearOfEra*365 + yearOfEra/4 - yearOfEra/100 }

// daysBeforeMonth uses the fact that, from March on, the lengths of months repeat after five months
// of 153 days.
func daysBeforeMonth(sinceMarch int64) int64 { return (153*sinceMarch + 2) / 5 }
