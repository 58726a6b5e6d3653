package duration

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestParse(t *testing.T) {
	for text, hours := range map[string]time.Duration{
		"7d": 168, "1d12h": 36, "2w": 336, "1w1d": 192, "1.5d": 36, "12h1d": 36, "-1d": -24, "+1d": 24,
		"0d": 0, "0": 0, "120m": 2, "106751d": 106751 * 24,
	} {
		if got, err := Parse(text); err != nil || got.Hours() != float64(hours) {
			t.Errorf("Parse(%q) = %v, %v, want %d hours", text, got, err, hours)
		}
	}
	for _, text := range []string{
		"", "-", "d", "7", "7 d", "7days", "7D", "1d12", "1d-1h", "--1d", "x1d", "1..5d", "1y", "106752d",
		"106751d24h", "99999999999999999999w",
	} {
		if got, err := Parse(text); err == nil {
			t.Errorf("Parse(%q) = %v, want an error", text, got)
		}
	}
}

func TestDaysAndWeeksEqualTheirHours(t *testing.T) {
	pattern := regexp.MustCompile(Pattern)
	rapid.Check(t, func(t *rapid.T) {
		w, d := rapid.IntRange(0, 16000).Draw(t, "weeks"), rapid.IntRange(0, 9000).Draw(t, "days")
		s := rapid.IntRange(0, 1e6).Draw(t, "seconds")
		text := fmt.Sprintf("%dw%dd%ds", w, d, s)
		want, wantErr := time.ParseDuration(fmt.Sprintf("%dh%ds", w*168+d*24, s))
		if got, err := Parse(text); got != want || (err == nil) != (wantErr == nil) || !pattern.MatchString(text) {
			t.Fatalf("Parse(%q) = %v, %v, want %v, %v", text, got, err, want, wantErr)
		}
	})
}

func FuzzParse(f *testing.F) {
	f.Add("1w2.5d3h4ms")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := Parse(text)
		if err == nil && got != 0 && (got < 0) != strings.HasPrefix(text, "-") {
			t.Fatalf("Parse(%q) = %v has the wrong sign", text, got)
		}
		// With hours in place of days and weeks, the standard parser judges the syntax.
		if _, syntax := time.ParseDuration(strings.NewReplacer("d", "h", "w", "h").Replace(text)); err == nil &&
			syntax != nil {
			t.Fatalf("Parse(%q) = %v, want an error like %v", text, got, syntax)
		}
	})
}

func TestFlagKeepsItsValueOnError(t *testing.T) {
	var d time.Duration
	f := NewFlag(&d, time.Minute)
	if err := f.Set("soon"); err == nil || d != time.Minute {
		t.Errorf("value %v, error %v", d, err)
	}
	if err := f.Set("1d"); err != nil || f.String() != "1d" {
		t.Errorf("value %v, error %v", d, err)
	}
}
