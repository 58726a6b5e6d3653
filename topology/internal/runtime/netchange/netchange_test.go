package netchange

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
)

// parseChange reads OLD>NEW, scan:>ROW or final:ROW.
func parseChange(text string) record.Record {
	r := record.Record{Key: []byte("k")}
	if row, ok := strings.CutPrefix(text, "final:"); ok {
		r.Value = change.AppendFinal(nil, []byte(row))
		return r
	}

	text, scanned := strings.CutPrefix(text, "scan:")
	if scanned {
		r.Source = -1
	}
	before, after, _ := strings.Cut(text, ">")
	r.Value = change.Append(nil, append([]byte(nil), before...), append([]byte(nil), after...))
	return r
}

func TestTheChangesOfOneCheckpoint(t *testing.T) {
	for name, c := range map[string]struct {
		opts     Options
		in, want string
	}{
		"undone":                  {Options{}, "a>b b>a", ""},
		"undone at least once":    {Options{OutputsAhead: true}, "a>b b>a", "a>a"},
		"transient at least once": {Options{OutputsAhead: true}, ">a a>", ">"},
		"scanned first":           {Options{Backfills: true}, "scan:>a a>", ">"},
		"scanned last":            {Options{Backfills: true}, ">a a> scan:>", ">"},
		"final":                   {Options{}, "a>b final:b", "a>b"},
		"returned":                {Options{}, "a>b final:b >c", "a>c"},
		"routed":                  {Options{Routed: true}, "a>b b>c", "a>c"},
		"routed and returned":     {Options{Routed: true}, "a>b final:b >c c>d", "a>b >d"},
		"routed and scanned":      {Options{Routed: true, Backfills: true}, "scan:>a a>b b>c", ">a a>c"},
	} {
		t.Run(name, func(t *testing.T) {
			c.opts.Table, c.opts.Sources = true, []string{"t"}
			op := New(c.opts)
			var passed, owed record.Batch
			for text := range strings.FieldsSeq(c.in) {
				passed.Records = append(passed.Records, parseChange(text))
			}

			if err := op.Process(&passed); err != nil {
				t.Fatal(err)
			}
			if more, err := op.Barrier(1, &owed); more || err != nil {
				t.Fatal(more, err)
			}

			var got []string
			for _, r := range append(passed.Records, owed.Records...) {
				before, after, err := change.Rows(r.Value)
				if err != nil {
					t.Fatal(err)
				}
				got = append(got, fmt.Sprintf("%s>%s", before, after))
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("%s: got %q, want %q", c.in, got, c.want)
			}
		})
	}
}
