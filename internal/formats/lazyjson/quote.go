package lazyjson

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"unicode/utf16"
	"unicode/utf8"
)

// Unquote appends the characters of the JSON string quoted, which includes its quotes, to dst.
func Unquote(dst, quoted []byte) ([]byte, error) {
	if len(quoted) < 2 || quoted[0] != '"' || quoted[len(quoted)-1] != '"' {
		return nil, &SyntaxError{Want: "a string"}
	}
	text := quoted[1 : len(quoted)-1]
	for {
		n := bytes.IndexByte(text, '\\')
		if n < 0 {
			return append(dst, text...), nil
		}
		dst = append(dst, text[:n]...)
		var size int
		dst, size = unescape(dst, text[n:])
		if size == 0 {
			return nil, &SyntaxError{Offset: len(quoted) - 1 - len(text) + n, Want: "a known escape sequence"}
		}
		dst, text = unescapeQuotes(dst, text[n+size:])
	}
}

// unescapeQuotes is a fast path for a string that holds JSON, and so has a \" every few bytes. It
// unescapes text eight bytes at a time, and stops at any other escape sequence or near the end. It
// returns the extended dst and the rest of text.
func unescapeQuotes(dst, text []byte) (_, rest []byte) {
	// The loop always writes eight bytes to dst, and may keep fewer. Text of this length unescapes to
	// at least eight bytes, so the excess never reaches beyond the end of the final result.
	const least = 8 * len(`\u0000`)
	for len(text) >= least {
		w := binary.LittleEndian.Uint64(text)
		// n is the number of bytes before the first backslash in w, or 8 without one.
		others := w ^ ones*'\\'
		n := bits.TrailingZeros64((others-ones)&^others&highBits) / 8
		dst, text = binary.LittleEndian.AppendUint64(dst, w)[:len(dst)+n], text[n:]
		if n == 8 {
			continue
		}
		if text[1] != '"' {
			break
		}
		dst, text = append(dst, '"'), text[2:]
	}
	return dst, text
}

// unescape appends the character for the escape sequence at the start of text. It also returns the
// length of that sequence, or 0 if the sequence is invalid.
func unescape(dst, text []byte) ([]byte, int) {
	if len(text) < 2 {
		return dst, 0
	}
	if text[1] == '"' {
		return append(dst, '"'), 2
	}
	if r, ok := unicodeEscape(text); ok {
		return unescapeUnicode(dst, text, r)
	}
	const from, to = `\/bfnrt`, "\\/\b\f\n\r\t"
	if i := bytes.IndexByte([]byte(from), text[1]); i >= 0 {
		return append(dst, to[i]), 2
	}
	return dst, 0
}

// unescapeUnicode appends r, the value of the \uXXXX at the start of text, and returns the number of
// bytes that it has read. It joins a surrogate pair.
func unescapeUnicode(dst, text []byte, r rune) ([]byte, int) {
	if utf16.IsSurrogate(r) {
		if low, ok := unicodeEscape(text[6:]); ok {
			if pair := utf16.DecodeRune(r, low); pair != utf8.RuneError {
				return utf8.AppendRune(dst, pair), 12
			}
		}
	}
	return utf8.AppendRune(dst, r), 6
}

// unicodeEscape returns the code unit of the \uXXXX that text starts with, or false if there is
// none.
func unicodeEscape(text []byte) (rune, bool) {
	if len(text) < 6 || text[0] != '\\' || text[1] != 'u' {
		return 0, false
	}
	var r rune
	for _, c := range text[2:6] {
		switch letter := c | 0x20; {
		case c >= '0' && c <= '9':
			r = r<<4 | rune(c-'0')
		case letter >= 'a' && letter <= 'f':
			r = r<<4 | rune(letter-'a'+10)
		default:
			return 0, false
		}
	}
	return r, true
}

const hexDigits = "0123456789abcdef"

// AppendQuoted appends text as a JSON string. Bytes that are not UTF-8 become the replacement character, as in
// encoding/json; nothing else is escaped that need not be.
func AppendQuoted(dst, text []byte) []byte {
	dst = append(dst, '"')
	start := 0
	for i := skipPlain(text, 0); i < len(text); {
		c := text[i]
		if c < utf8.RuneSelf {
			if c < ' ' || c == '"' || c == '\\' {
				dst = appendEscape(append(dst, text[start:i]...), c)
				start = i + 1
			}
			i = skipPlain(text, i+1)
			continue
		}
		r, size := utf8.DecodeRune(text[i:])
		if r == utf8.RuneError && size == 1 {
			dst = append(append(dst, text[start:i]...), "\ufffd"...)
			start = i + 1
		}
		i += size
	}
	return append(append(dst, text[start:]...), '"')
}

func appendEscape(dst []byte, c byte) []byte {
	switch c {
	case '"', '\\':
		return append(dst, '\\', c)
	case '\n':
		return append(dst, '\\', 'n')
	case '\r':
		return append(dst, '\\', 'r')
	case '\t':
		return append(dst, '\\', 't')
	}
	return append(dst, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&15])
}

// SkipUnescaped returns the end of the valid string that starts at data[at] and has no escape
// sequence. It returns -1 for any other text.
func SkipUnescaped(data []byte, at int) int {
	if at >= len(data) || data[at] != '"' {
		return -1
	}

	for at = skipPlain(data, at+1); at < len(data); at = skipPlain(data, at) {
		if data[at] == '"' {
			return at + 1
		}
		_, size := utf8.DecodeRune(data[at:])
		if size == 1 { // a backslash, a control character or invalid UTF-8
			break
		}
		at += size
	}
	return -1
}
