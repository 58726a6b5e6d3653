package kafka

import "testing"

func TestLimitsOfRetention(t *testing.T) {
	for text, want := range map[string]int64{
		"": 0, "-1": 0, "9223372036854775807": 0, "0": 1, "1000": 1000, "20000000000000": 20e12,
	} {
		if got := limit(text, maxBytes); got != want {
			t.Errorf("%q gives %d, want %d", text, got, want)
		}
	}
}
