package weir

import (
	"context"
	"os"
	"path/filepath"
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

func TestDevEndsWhateverAFunctionDoes(t *testing.T) {
	input := filepath.Join(t.TempDir(), "clicks.jsonl")
	if err := os.WriteFile(input, []byte(`{"user":"ann"}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		do     func(interrupt func())
		status int
		want   string
	}{
		{func(func()) {}, 0, "visits  ann  7\n"},
		{func(func()) { panic("boom") }, 3, "clicks.jsonl:1: the job ended"},
		{func(interrupt func()) { interrupt(); <-t.Context().Done() }, 1, "interrupted"},
	} {
		ctx, interrupt := context.WithCancel(t.Context())
		visit := WithFunc("visit", func(to *Context[int, int], _ Event[struct{}]) error {
			c.do(interrupt)
			to.Emit(7)
			return nil
		})
		var out strings.Builder
		status := Run(ctx, []string{"dev", "testdata/visits.yaml", "--input", "clicks=" + input}, &out, &out, visit)
		interrupt()
		if status != c.status || !strings.Contains(out.String(), c.want) {
			t.Errorf("status %d, want %d and %q in:\n%s", status, c.status, c.want, &out)
		}
	}
}
