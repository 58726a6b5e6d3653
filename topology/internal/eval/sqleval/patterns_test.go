package sqleval

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/weirstream/weir/sql/syntax"
)

// FuzzPatterns gives a text and a pattern to each function that parses a pattern.
func FuzzPatterns(f *testing.F) {
	f.Add("404 é", "(4|5)[[:DIGIT:]!-]{2}_%")
	f.Add("thé", "%-5.2s %+,09d %.3f %2$X %%%n")
	f.Add(`{"a":[{"b c":1}]}`, `lax $.a[0]["b c"]`)
	f.Add("2026-01-02 03:04:05.678", "uuuu-MM-dd HH:mm:ss.SSSSSS")
	f.Add("a=1,b", "YYYY'w'ww D")
	f.Add("http://u@[::1]:80/p?q=1#r", "HOST")

	f.Fuzz(func(t *testing.T, text, pattern string) {
		if len(text)+len(pattern) > 500 || !utf8.ValidString(text) || !utf8.ValidString(pattern) {
			t.Skip()
		}

		for _, form := range []string{
			"%s SIMILAR TO %s", "%s SIMILAR TO %s ESCAPE '!'", "PRINTF(%[2]s, %[1]s, -1234, 1.5, 2e0, NULL)",
			"JSON_VALUE(%s, %s DEFAULT 'a' ON EMPTY)", "JSON_QUERY(%s, %s WITH CONDITIONAL WRAPPER)",
			"JSON_EXISTS(%s, %s ERROR ON ERROR)", "DATE_FORMAT(x::TIMESTAMP, %[2]s)", "TO_TIMESTAMP_LTZ(%s, %s)",
			"STR_TO_MAP(%s, %s)", "REGEXP_EXTRACT_ALL(%s, %s)", "PARSE_URL(%s, %s)",
		} {
			expression := fmt.Sprintf(form, syntax.QuoteString(text), syntax.QuoteString(pattern))
			if got := evaluate(t, expression); !utf8.ValidString(got) {
				t.Errorf("%s gives %q, which is not UTF-8", expression, got)
			}
		}

		var escaped strings.Builder
		for _, r := range text {
			escaped.WriteString("!" + string(r))
		}
		itself, err := compileSimilar(escaped.String(), "!")
		if err != nil || !itself.MatchString(text) || itself.MatchString(text+"\n") {
			t.Errorf("the pattern %q does not match exactly %q (%v)", escaped.String(), text, err)
		}
	})
}
