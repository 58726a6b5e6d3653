package lazyjson

import (
	"encoding/binary"
	"math/bits"
	"unicode/utf8"
)

// str steps over a string, quotes included, and checks its escape sequences and its encoding.
func (s *scanner) str() error {
	start := s.at
	for s.at++; ; {
		s.at = skipPlain(s.data, s.at)
		if s.at >= len(s.data) {
			s.at = start
			return s.fault("a closing quote for the string")
		}
		if s.data[s.at] == '"' {
			s.at++
			return nil
		}
		size, want := special(s.data[s.at:])
		if want != "" && !s.lenient {
			return s.fault(want)
		}
		s.at += size
	}
}

// skipPlain returns the index of the next quote, backslash, control character or non-ASCII byte,
// or len(data). It tests eight bytes at a time.
func skipPlain(data []byte, at int) int {
	const ones, highBits = 0x0101010101010101, 0x8080808080808080
	for ; at+8 <= len(data); at += 8 {
		w := binary.LittleEndian.Uint64(data[at:])
		// A byte borrows from its neighbour only if it matches, so the lowest match is exact.
		matches := (w | (w - ones*' ') | ((w ^ ones*'"') - ones) | ((w ^ ones*'\\') - ones)) & highBits
		if matches != 0 {
			return at + bits.TrailingZeros64(matches)/8
		}
	}
	for ; at < len(data); at++ {
		if c := data[at]; c < ' ' || c == '"' || c == '\\' || c >= utf8.RuneSelf {
			break
		}
	}
	return at
}

// special returns the size of the escape sequence or the run of non-ASCII characters that text
// starts with. If text starts with something invalid, the size is 1 and want names what is expected.
func special(text []byte) (size int, want string) {
	switch {
	case text[0] == '\\':
		return escapeSize(text)
	case text[0] < ' ':
		return 1, `an escape sequence such as \n in place of the control character`
	}
	for size < len(text) && text[size] >= utf8.RuneSelf {
		_, n := utf8.DecodeRune(text[size:])
		if n == 1 {
			break
		}
		size += n
	}
	if size == 0 {
		return 1, "UTF-8"
	}
	return size, ""
}

func escapeSize(text []byte) (size int, want string) {
	if len(text) > 1 {
		switch text[1] {
		case '"', '\\', '/', 'b', 'f', 'n', 'r', 't':
			return 2, ""
		}
	}
	if _, ok := unicodeEscape(text); ok {
		return 6, ""
	}
	return 1, `a known escape sequence (a backslash is written \\)`
}
