package accumulate

import (
	"strings"
	"testing"
)

func TestAWarningOmitsAGeneratedName(t *testing.T) {
	for name, want := range map[string]string{"low": "here, low = min(x) ", "min$9dac62ce8162": "here, min(x) "} {
		if got := (Field{Name: name, Function: "min", Argument: "x"}).Incomplete("here"); !strings.HasPrefix(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
