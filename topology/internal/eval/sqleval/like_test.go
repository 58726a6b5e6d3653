package sqleval

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology/row"
)

// likeAsRegexp translates a pattern of LIKE. It returns nil if that ends with its escape character.
func likeAsRegexp(operator, pattern, escape string) *regexp.Regexp {
	source, escaped := map[string]string{"LIKE": "(?s)^", "ILIKE": "(?is)^"}[operator], false
	for _, r := range pattern {
		switch c := string(r); {
		case !escaped && c == escape:
			escaped = true
		case !escaped && r == '%':
			source += ".*"
		case !escaped && r == '_':
			source += "."
		default:
			source, escaped = source+regexp.QuoteMeta(c), false
		}
	}
	if escaped {
		return nil
	}
	return regexp.MustCompile(source + "$")
}

// likeCheckers returns a function for each form of the call, which compares it with package regexp.
func likeCheckers(t testing.TB) (checkers []func(t *testing.T, text, pattern string)) {
	for _, operator := range []string{"LIKE", "ILIKE"} {
		for _, escape := range []string{"", "!", "%", "_", "é", "a"} {
			call := "s " + operator + " p"
			if escape != "" {
				call += " ESCAPE '" + escape + "'"
			}
			run := fastPath(t, call)
			checkers = append(checkers, func(t *testing.T, text, pattern string) {
				re := likeAsRegexp(operator, pattern, escape)
				got, ok := run(columns{"s": row.OfString(text), "p": row.OfString(pattern)})
				if ok != (re != nil) || ok && got != row.OfBool(re.MatchString(text)) {
					t.Fatalf("%s is %v, %v for s = %q and p = %q, unlike %v", call, got.Go(), ok, text, pattern, re)
				}
			})
		}
	}
	return checkers
}

func TestLikeAgreesWithRegexp(t *testing.T) {
	// The characters of one group differ only in case, or look as if they did.
	groups := [][]string{
		{"a", "A"}, {"k", "K", "\u212a"}, {"s", "S", "ſ"}, {"é", "É"}, {"σ", "ς", "Σ"}, {"i", "I", "İ", "ı"}, {"ß", "ẞ"},
		{"@", "`"}, {"[", "{"}, {"!", "\x01"}, {"%", "_"}, {"\n", "*", `\`}, {"\ufffd", "\xff", "\xc3", "\xa9"}, {"😀"},
	}
	checkers := likeCheckers(t)
	for seed := range testrun.Seeds(t, 200) {
		random := rand.New(rand.NewPCG(seed, 1))
		for range 1000 {
			var few []string
			for range 1 + random.IntN(2) {
				few = append(few, groups[random.IntN(len(groups))]...)
			}
			text, pattern := randomJoin(random, few, 6), randomJoin(random, append(few, "%", "%", "%", "_"), 5)
			checkers[random.IntN(len(checkers))](t, text, pattern)
		}
	}
}

func FuzzLike(f *testing.F) {
	f.Add("a 5% K\xff", "%_!%%k_")
	f.Add("abcabd", "%ab_")
	checkers := likeCheckers(f)
	f.Fuzz(func(t *testing.T, text, pattern string) {
		for _, check := range checkers {
			check(t, text, pattern[:min(len(pattern), 100)])
		}
	})
}

func TestTheLongestPatternOfLike(t *testing.T) {
	longest := strings.Repeat("%", maxPattern)
	for text, want := range map[string]string{
		"'a' ILIKE '" + longest + "'":           "TRUE",
		"'a' ILIKE '" + longest + "%'":          "invalid: the pattern of ILIKE is longer than 4KiB",
		"'a' LIKE '" + longest + "' || x::TEXT": "error: the pattern of LIKE is longer than 4KiB",
	} {
		if got := evaluate(t, text); got != want {
			t.Errorf("%.20s is %q, want %q", text, got, want)
		}
	}
}
