// Package printable makes untrusted text safe to show on a terminal.
package printable

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// unsafe reports whether a terminal may act on r, or reorder or break a line because of it.
func unsafe(r rune) bool {
	return unicode.IsControl(r) || r >= utf8.RuneSelf && unicode.In(r, unicode.Bidi_Control, unicode.Zl, unicode.Zp)
}

// Text returns s on one line, with control characters and invalid UTF-8 as Go escapes.
func Text(s string) string {
	out := make([]byte, 0, len(s))
	for len(s) > 0 {
		r, size := utf8.DecodeRuneInString(s)
		// RuneError with a size of 1 is an invalid byte, and not the character U+FFFD itself.
		if unsafe(r) || r == utf8.RuneError && size == 1 {
			quoted := strconv.Quote(s[:size])
			out = append(out, quoted[1:len(quoted)-1]...)
		} else {
			out = append(out, s[:size]...)
		}
		s = s[size:]
	}
	return string(out)
}

// JSON returns text with \u escapes for the unsafe characters that JSON allows unescaped in strings,
// such as DEL. The JSON value stays the same. text must be valid JSON in UTF-8.
func JSON(text []byte) []byte { return AppendJSON(make([]byte, 0, len(text)), text) }

// AppendJSON appends the result of JSON.
func AppendJSON(dst, text []byte) []byte {
	for {
		// Below the space, valid JSON has only white space between tokens, so all bytes below DEL stay.
		n := belowDelete(text)
		dst, text = append(dst, text[:n]...), text[n:]
		if len(text) == 0 {
			return dst
		}

		r, size := utf8.DecodeRune(text)
		text = text[size:]
		if !unsafe(r) {
			dst = utf8.AppendRune(dst, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			dst = fmt.Appendf(dst, `\u%04x`, unit)
		}
	}
}

// belowDelete returns the number of leading bytes that are below DEL. It tests eight at a time.
func belowDelete(text []byte) (n int) {
	const ones, highBits = 0x0101010101010101, 0x8080808080808080
	for ; n+8 <= len(text); n += 8 {
		if w := binary.LittleEndian.Uint64(text[n:]); (w|(w+ones))&highBits != 0 {
			break
		}
	}
	for n < len(text) && text[n] < unicode.MaxASCII {
		n++
	}
	return n
}
