package retryafter

import (
	"testing"
	"time"
)

func TestParse(t *testing.T) {
	now := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	for value, want := range map[string]time.Duration{
		"": 0, "-1": 0, "soon": 0, "2": 2 * time.Second, "99999999999999999999999": time.Hour,
		"Thu, 01 Jan 2026 12:00:30 GMT": 30 * time.Second, "Thu, 01 Jan 2026 11:00:00 GMT": 0,
	} {
		if got := Parse(value, now, time.Hour); got != want {
			t.Errorf("Parse(%q) = %v, want %v", value, got, want)
		}
	}
}
