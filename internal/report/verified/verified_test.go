package verified

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/verification"
)

type memoryNotes map[string]string

func (n memoryNotes) Get(_ context.Context, key string) (string, error) { return n[key], nil }

func (n memoryNotes) Create(_ context.Context, key, text string) error {
	n[key] = text
	return nil
}

func (n memoryNotes) Remove(_ context.Context, key string) error {
	delete(n, key)
	return nil
}

// add stores a run in which each output, such as "table a", has the given verdict.
func add(t *testing.T, notes Notes, tablesOnly bool, outputs ...string) []verification.Outcome {
	r := &verification.Report{Began: time.Date(2026, 3, 1, 3, 0, 0, 0, time.UTC), TablesOnly: tablesOnly}
	for _, text := range outputs {
		words := strings.Fields(text)
		o := verification.Output{Kind: verification.Kind(words[0]), Name: words[1]}
		switch words[2] {
		case "differs":
			o.Count(verification.Missing)
		case "unchecked":
			o.Skip("no reason")
		case "doubted":
			o.CountInDoubt(verification.Missing, "no reason")
		case "partly_differs":
			o.Count(verification.Missing)
			fallthrough
		case "partly_equal":
			o.Skip("no reason")
			o.Compared = true
		}
		r.Outputs = append(r.Outputs, o)
	}
	r.Conclude()

	withRun := func(o []verification.Outcome) []verification.Outcome { return verification.Add(o, r) }
	if err := Update(t.Context(), notes, withRun); err != nil {
		t.Fatal(err)
	}
	outcomes, _ := Read(t.Context(), notes)
	return outcomes
}

func TestADifferenceLastsUntilARunFindsItsOutputRight(t *testing.T) {
	notes := memoryNotes{noteKey: "damaged"}
	for _, step := range []struct {
		tablesOnly bool
		outputs    []string
		want       string
	}{
		{false, []string{"topic a differs", "table a differs"}, "1 [table a topic a]"},
		{true, []string{"table a unchecked"}, "2 [table a topic a]"},
		{true, []string{"table a right"}, "2 [topic a]"},
		{false, []string{"topic a unchecked", "table a right"}, "1 [topic a]"},
		{false, []string{"topic a right", "table a right"}, "1 []"},
		{false, []string{"topic a doubted", "table a partly_differs"}, "1 [table a topic a]"},
		{false, []string{"topic a partly_equal", "table a unchecked"}, "1 [table a topic a]"},
		{true, []string{"table a partly_equal"}, "2 [topic a]"},
	} {
		outcomes := add(t, notes, step.tablesOnly, step.outputs...)
		if got := fmt.Sprint(len(outcomes), " ", verification.StillDiffering(outcomes)); got != step.want {
			t.Fatalf("after %v: got %s, want %s", step.outputs, got, step.want)
		}
	}
}

func TestTheStoredFormat(t *testing.T) {
	golden, err := os.ReadFile("testdata/outcomes-1.json")
	if err != nil {
		t.Fatal(err)
	}
	notes := memoryNotes{}
	add(t, notes, false, "topic totals differs", "topic sales unchecked")
	if outcomes := add(t, notes, true, "table totals right"); len(outcomes) != 2 {
		t.Errorf("got %v", outcomes)
	}
	if got := notes["outcomes-1"]; got != strings.TrimSpace(string(golden)) {
		t.Errorf("got %s", got)
	}
}

func TestTheStoredFormatOfDoubts(t *testing.T) {
	golden, err := os.ReadFile("testdata/outcomes-1-doubts.json")
	if err != nil {
		t.Fatal(err)
	}
	notes := memoryNotes{}
	outcomes := add(t, notes, false, "topic totals doubted", "table totals partly_differs")
	if got := notes["outcomes-1"]; got != strings.TrimSpace(string(golden)) {
		t.Errorf("got %s", got)
	}
	const want = "wrong rows in table totals, and rows that may be wrong in topic totals"
	if got := verification.Findings(outcomes...); got != want {
		t.Errorf("got %s", got)
	}
}
