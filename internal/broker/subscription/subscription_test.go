package subscription

import (
	"regexp"
	"strings"
	"testing"
)

func TestMatches(t *testing.T) {
	for _, c := range []struct {
		pattern, topic string
		want           bool
	}{
		{`orders\..*`, "orders.eu", true},
		{`orders\..*`, "old.orders.eu", false},
		{`orders`, "orders.eu", false},
		{`a|ab`, "ab", true},
		{`a.*?`, "abc", true},
		{`\Qa.b`, "a.b", true},
		{`.*`, "__consumer_offsets", false},
		{`orders.*`, "orders-weir-ledger", false},
		{`orders.*`, "orders-weir-redrive", false},
		{`orders.*`, "orders-copy-weir-checkpoints", false},
		{`.*`, "", false},
	} {
		p, err := Compile(c.pattern)
		if err != nil || p.Matches(c.topic) != c.want {
			t.Errorf("%s on %q: want %v; error %v", c.pattern, c.topic, c.want, err)
		}
	}
	for _, bad := range []string{`a)|(b`, `*`, strings.Repeat("a", maxPattern+1)} {
		if _, err := Compile(bad); err == nil {
			t.Errorf("%.20s compiles", bad)
		}
	}
}

// FuzzMatches compares a pattern with the same expression between anchors.
func FuzzMatches(f *testing.F) {
	f.Add(`a|ab`, "b")
	f.Add(`(t.)+?`, "1t2")
	f.Fuzz(func(t *testing.T, text, rest string) {
		p, err := Compile(text)
		anchored, anchoredErr := regexp.Compile(`\A(?:` + text + `)\z`)
		if topic := "t" + rest + "."; err == nil && anchoredErr == nil && p.Matches(topic) != anchored.MatchString(topic) {
			t.Errorf("%q on %q: %v", text, topic, p.Matches(topic))
		}
	})
}
