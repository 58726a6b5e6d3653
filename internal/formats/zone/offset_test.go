package zone

import (
	"strings"
	"testing"
)

func TestOffsetsAreZones(t *testing.T) {
	for name, minutes := range map[string]int64{
		"GMT+08:00": 480, "GMT+8": 480, "Etc/GMT+8": -480, "UTC-03:30": -210, "+0545": 345, "-00:30": -30, "+18": 1080,
	} {
		rules, err := Load(name)
		if err != nil {
			t.Fatal(err)
		}
		if got := Instant(rules, 0); got != -minutes*60_000 {
			t.Errorf("%s: midnight is at %d, want an offset of %d minutes", name, got, minutes)
		}
	}
}

func TestNoOtherOffsetIsSuggested(t *testing.T) {
	for _, name := range []string{"PST", "CST", "GMT+19", "GMT+18:01", "GMT+08:60", "GMT+"} {
		if _, err := Load(name); err == nil || strings.Contains(err.Error(), "did you mean") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
