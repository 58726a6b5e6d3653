package expression

import (
	"strings"
	"testing"
)

// Jobs already apply these functions to large records, so no release of expr may limit them further.
func TestFunctionsOnTheTextOfALargeRecord(t *testing.T) {
	value := `{"text":"` + strings.Repeat("a\\n", 1_500_000) + `"}`
	for source, want := range map[string]string{
		`len(toBase64(value.text))`:              "4000000",
		`len(replace(value.text, "\n", "\r\n"))`: "4500000",
		`len(split(value.text, "\n"))`:           "1500001",
		`len(toJSON(value.text))`:                "4500002",
		`len(join([value.text, value.text]))`:    "6000000",
	} {
		if got := outcome(source, value); got != want {
			t.Errorf("%s is %.200s, want %s", source, got, want)
		}
	}
}
