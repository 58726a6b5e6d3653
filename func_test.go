package weir

import (
	"strings"
	"testing"
)

func TestWithFunc(t *testing.T) {
	fn := func(*Context[int, int], Event[int]) error { return nil }
	for _, c := range []struct {
		options []Option
		status  int
		want    string
	}{
		{[]Option{WithFunc("visit", fn)}, 0, "visits: process visit"},
		{nil, 2, `this binary has no functions; build one whose main function calls weir.Main(weir.WithFunc("visit", fn))`},
		{[]Option{WithFunc("a", fn), WithFunc("b", fn)}, 2, `"visit" is not a registered function (expected a, b)`},
		{[]Option{WithFunc("a", fn), WithFunc("a", fn)}, 2, "registered twice"},
		{[]Option{WithFunc("a b", fn)}, 2, "not a valid function name"},
		{[]Option{WithFunc[int, int, int]("a", nil)}, 2, "is nil"},
	} {
		var out strings.Builder
		status := Run(t.Context(), []string{"plan", "testdata/visits.yaml", "--partitions", "clicks=1,visits=1"}, &out, &out, c.options...)
		if status != c.status || !strings.Contains(out.String(), c.want) {
			t.Errorf("status %d, want %d and %q in:\n%s", status, c.status, c.want, &out)
		}
	}
}
