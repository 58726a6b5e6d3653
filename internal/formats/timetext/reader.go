package timetext

import (
	"encoding/binary"
	"time"
)

// Reader reads a stream of times in the usual spellings, and remembers the last date. The zero value is
// ready for use. It belongs to one goroutine.
type Reader struct {
	date [dateLength]byte
	// days are those of date since 1970, if isValid is true.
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

// secondsOf reads the eight bytes of 15:04:05.
func secondsOf(clock uint64) (seconds int64, ok bool) {
	// Adding limits sets the high bit of each byte that exceeds its place in 29:59:59.
	const midnight, limits, highBits = 0x30303a30303a3030, 0x767a7f767a7f767d, 0x8080808080808080
	digits := clock ^ midnight
	pairs := 10*digits + digits>>8
	hour, minute, second := pairs&0xff, pairs>>24&0xff, pairs>>48&0xff
	return int64(3600*hour + 60*minute + second), (digits|(digits+limits))&highBits == 0 && hour < 24
}

// millisOf reads an optional fraction and an optional Z.
func millisOf(text []byte) (millis int64, ok bool) {
	if len(text) > 0 && text[len(text)-1] == 'Z' {
		text = text[:len(text)-1]
	}
	if len(text) < len(".0") || len(text) > len(nanosPerUnit) || text[0] != '.' {
		return 0, len(text) == 0
	}

	nanos := number(text[1:]) * nanosPerUnit[len(text)-1]
	return nanos / 1e6, nanos >= 0
}
