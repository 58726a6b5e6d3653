package csvtext

import (
	"bytes"
	"unicode/utf8"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// maxBareKey is the most characters that a string in a key has without quotes.
const maxBareKey = 24

// AppendKey appends a key, given as valid JSON, as a CSV row. An object gives a cell for each
// member, in their order, and any other value gives one cell. The bytes choose the partition, so
// the rules for quotes must not change.
func AppendKey(dst, key []byte) ([]byte, error) {
	if key[0] != '{' {
		return appendKeyCell(dst, key)
	}

	separator := ""
	err := lazyjson.Members(key, func(_, value []byte) (err error) {
		dst, err = appendKeyCell(append(dst, separator...), value)
		separator = ","
		return err
	})
	return dst, err
}

// appendKeyCell appends one JSON value as a cell. Null is an empty cell, and numbers and booleans
// are copied. A string gives its text, and an object or a list its JSON, in quotes if needed.
func appendKeyCell(dst, value []byte) (_ []byte, err error) {
	start := len(dst)
	switch value[0] {
	case 'n':
		return dst, nil
	case '"':
		dst, err = lazyjson.Unquote(dst, value)
	case '{', '[':
		dst = append(dst, value...)
	default:
		return append(dst, value...), nil
	}
	if err != nil || !needsQuotesInKey(dst[start:]) {
		return dst, err
	}

	escaped := bytes.ReplaceAll(dst[start:], []byte(`"`), []byte(`""`))
	dst = append(dst[:start], '"')
	dst = append(dst, escaped...)
	return append(dst, '"'), nil
}

// needsQuotesInKey reports whether a text in a key gets quotes. It does if it is long, or has a
// byte order mark or a character up to the comma in ASCII, such as a space, a quote or a line
// break. That follows Flink, except that the empty string gets quotes to differ from null.
func needsQuotesInKey(text []byte) bool {
	isSpecial := func(r rune) bool { return r <= ',' || r == '\ufeff' }
	return len(text) == 0 || utf8.RuneCount(text) > maxBareKey || bytes.ContainsFunc(text, isSpecial)
}
