package duration

import (
	"math"
	"testing"
	"time"
)

func TestFormat(t *testing.T) {
	for given, want := range map[string]string{
		"0": "0s", "1500ms": "1.5s", "60s": "1m", "90m": "1h30m", "3601s": "1h1s", "-36h": "-1d12h", "876000h": "36500d",
	} {
		if d, err := time.ParseDuration(given); err != nil || Format(d) != want {
			t.Errorf("%s became %s, want %s", given, Format(d), want)
		}
	}
}

func TestShortenLeavesQuotedTexts(t *testing.T) {
	const rest = `, if x == "1h0m0s" or a1m0s == '1m0s'`
	if got := Shorten("the record's time, 48h0m0s ahead" + rest); got != "the record's time, 2d ahead"+rest {
		t.Errorf("got %s", got)
	}
}

func FuzzParseReadsFormat(f *testing.F) {
	for _, n := range []int64{1, 60e9 + 1, -86400e9 - 5e8, math.MaxInt64, -math.MaxInt64} {
		f.Add(n)
	}
	f.Fuzz(func(t *testing.T, n int64) {
		d := time.Duration(max(n, -math.MaxInt64))
		if back, err := Parse(Format(d)); back != d || err != nil {
			t.Errorf("%d became %s and then %d, %v", n, Format(d), back, err)
		}
	})
}
