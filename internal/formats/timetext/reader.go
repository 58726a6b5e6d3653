package timetext

import (
	"encoding/binary"
	"time"
)

// Reader is the fast path for many times of the form 2026-01-31T08:00:00.123Z. The T may be a space,
// and the Z, the fraction or the whole time of day may be absent. It caches the last date, which
// consecutive times tend to share. The zero value is ready for use. It belongs to one goroutine.
type Reader struct {
	// date is the text of the last date.
	date [dateLength]byte
	// days is the number of days from 1970-01-01 to that date. isValid is false if it is no date.
	days    int64
	isValid bool
}

// Millis returns the result of Parse in milliseconds since 1970. It reports false for a text that
// needs Parse.
func (r *Reader) Millis(text []byte) (millis int64, ok bool) {
	const clockStart, clockEnd = dateLength + 1, len(time.DateTime)
	if len(text) < clockEnd && len(text) != dateLength {
		return 0, false
	}
	if r.date != [dateLength]byte(text) {
		r.date = [dateLength]byte(text)
		r.days, r.isValid = readDate(string(r.date[:]))
	}
	if len(text) == dateLength {
		return 1000 * secondsPerDay * r.days, r.isValid
	}

	seconds, isClock := secondsOf(binary.LittleEndian.Uint64(text[clockStart:]))
	millis, ok = millisOf(text[clockEnd:])
	isSeparated := text[dateLength] == ' ' || text[dateLength] == 'T'
	return 1000*(secondsPerDay*r.days+seconds) + millis, ok && isClock && isSeparated && r.isValid
}

// secondsOf returns the seconds since midnight of a text such as 15:04:05. clock holds its eight
// bytes in little-endian order, so that all of them are converted and checked at once.
func secondsOf(clock uint64) (seconds int64, ok bool) {
	// midnight is the text 00:00:00. XOR with it leaves each digit's value, and 0 for a colon. Each
	// byte of limits is 0x7f minus the greatest value allowed at that position, which is the digit
	// of 29:59:59, or 0 for a colon. Adding limits thus sets the high bit of a byte that is too
	// large.
	const midnight, limits, highBits = 0x30303a30303a3030, 0x767a7f767a7f767d, 0x8080808080808080
	digits := clock ^ midnight
	// Each byte becomes ten times itself plus the next. Bytes 0, 3 and 6 then hold the three
	// numbers.
	pairs := 10*digits + digits>>8
	hour, minute, second := pairs&0xff, pairs>>24&0xff, pairs>>48&0xff
	return int64(3600*hour + 60*minute + second), (digits|(digits+limits))&highBits == 0 && hour < 24
}

// millisOf reads what follows the seconds: an optional fraction of one to nine digits, and an
// optional Z. It returns the fraction in whole milliseconds.
func millisOf(text []byte) (millis int64, ok bool) {
	if len(text) > 0 && text[len(text)-1] == 'Z' {
		text = text[:len(text)-1]
	}
	// nanosPerUnit has ten entries, so the upper bound allows the dot and nine digits.
	if len(text) < len(".0") || len(text) > len(nanosPerUnit) || text[0] != '.' {
		return 0, len(text) == 0
	}

	nanos := number(text[1:]) * nanosPerUnit[len(text)-1]
	return nanos / 1e6, nanos >= 0
}
