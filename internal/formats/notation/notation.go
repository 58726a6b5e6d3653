// Package notation tells whether keys are written in the same way. The notation of a key is its
// JSON text without the values: brackets, member names, quotes and spaces.
//
// PostgreSQL takes [7,1], ["7",1] and {"a":7,"b":1} for one row. Such keys go to different partitions, so the
// tombstone of one could delete the row of another at any time.
package notation

import (
	"bytes"
	"encoding/json"
	"hash/crc32"
	"slices"
)

// maxNotations limits a Set, which then takes no further notation.
const maxNotations = 64

// Set has the notations of some keys, as checksums. A repair (a rebuild or a rollback) stores it,
// so the checksums must not change.
type Set []uint32

// Add adds the notation of a key.
func (s *Set) Add(key []byte) {
	if n := of(key); len(*s) < maxNotations && !slices.Contains(*s, n) {
		*s = append(*s, n)
	}
}

// Has reports whether s has the notation of a key.
func (s *Set) Has(key []byte) bool { return slices.Contains(*s, of(key)) }

// of returns the checksum of a key's notation. {"a":7,"b":"x"} and {"a":8,"b":"y"} have the same
// one, and {"a":"7","b":"x"} has another. A key that is not JSON has the same empty notation as a
// bare number, with the checksum 0.
func of(key []byte) uint32 {
	if !bytes.ContainsAny(key, `"[{`) || !json.Valid(key) {
		return 0
	}

	frame := make([]byte, 0, len(key))
	var quoted []byte
	for i := 0; i < len(key); i++ {
		switch key[i] {
		case '"':
			quoted = key[i:closingQuote(key, i)]
			i += len(quoted)
			frame = append(frame, '"')
		case ':': // the last string was a member's name, which is part of the notation
			frame = append(frame, quoted...)
		case '{', '}', '[', ']', ',', ' ', '\t', '\r', '\n':
			frame = append(frame, key[i])
		}
	}
	return crc32.ChecksumIEEE(frame)
}

// closingQuote returns the index of the quote that ends the string at text[opening]. text must be
// valid JSON.
func closingQuote(text []byte, opening int) int {
	i := opening + 1
	for ; text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return i
}
