package netchange

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/verb"
)

// parseChange reads OLD>NEW, scan:>ROW, moved:OLD>NEW or final:ROW.
func parseChange(text string) record.Record {
	r := record.Record{Key: []byte("k")}
	if row, ok := strings.CutPrefix(text, "final:"); ok {
		r.Value = change.AppendFinal(nil, []byte(row))
		return r
	}

	text, moved := strings.CutPrefix(text, "moved:")
	if moved {
		change.MarkMoved(&r)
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
			if got := strings.Join(slices.Concat(run(t, New, c.opts, c.in)), " "); got != c.want {
				t.Errorf("%s: got %q, want %q", c.in, got, c.want)
			}
		})
	}
}

func TestOnlyTheDeletionOfAMovedRowWaits(t *testing.T) {
	for name, c := range map[string]struct {
		opts                  Options
		in, atOnce, atBarrier string
	}{
		"unmarked":      {Options{}, ">a a>b b> >b", ">a a>b b> >b", ""},
		"updated":       {Options{}, "moved:a>b", "a>b", ""},
		"moved twice":   {Options{}, "moved:a> >b moved:b> moved:>c c>", "a>b b>c c>", ""},
		"unchanged":     {Options{}, "moved:a> >a", "", ""},
		"at least once": {Options{OutputsAhead: true}, "moved:a> >a", "a>a", ""},
		"filtered":      {Options{}, "moved:a> >b moved:b>", "a>b", "b>"},
		"routed":        {Options{Routed: true, OutputsAhead: true}, "moved:a> >b", "a> >b", ""},
	} {
		t.Run(name, func(t *testing.T) {
			passed, owed := run(t, NewMoves, c.opts, c.in)
			if strings.Join(passed, " ") != c.atOnce || strings.Join(owed, " ") != c.atBarrier {
				t.Errorf("%s: got %q and %q, want %q and %q", c.in, passed, owed, c.atOnce, c.atBarrier)
			}
		})
	}
}

// run returns the changes that a step passes on at once, and those at the barrier.
func run(t *testing.T, build func(Options) verb.Operator, o Options, in string) (atOnce, atBarrier []string) {
	o.Table, o.Sources = true, []string{"t"}
	op := build(o)
	var passed, owed record.Batch
	for text := range strings.FieldsSeq(in) {
		passed.Records = append(passed.Records, parseChange(text))
	}

	if err := op.Process(&passed); err != nil {
		t.Fatal(err)
	}
	if more, err := op.Barrier(1, &owed); more || err != nil {
		t.Fatal(more, err)
	}
	return formatChanges(t, passed.Records), formatChanges(t, owed.Records)
}

func formatChanges(t *testing.T, records []record.Record) (texts []string) {
	for _, r := range records {
		before, after, err := change.Rows(r.Value)
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, fmt.Sprintf("%s>%s", before, after))
	}
	return texts
}
