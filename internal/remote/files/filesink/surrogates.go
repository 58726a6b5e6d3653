package filesink

import (
	"bytes"
	"regexp"
)

// escapes matches a surrogate pair, half of one, or an escaped backslash. Matching the backslash
// keeps the text after it, as in \\ud800, from being taken for an escape.
var escapes = regexp.MustCompile(`(?i)\\(?:ud[89ab]..\\ud[c-f]..|ud[89a-f]..|\\)`)

// replaceLoneSurrogates replaces each half of a surrogate pair that stands alone in valid JSON by
// U+FFFD, which is how expressions read it. DuckDB and pyarrow would refuse the whole file.
func replaceLoneSurrogates(text []byte) []byte {
	const replacement = `\ufffd`
	if !bytes.Contains(text, []byte(`\ud`)) && !bytes.Contains(text, []byte(`\uD`)) {
		return text
	}
	return escapes.ReplaceAllFunc(text, func(escape []byte) []byte {
		// Only a lone half has six bytes.
		if len(escape) == len(replacement) {
			return []byte(replacement)
		}
		return escape
	})
}
