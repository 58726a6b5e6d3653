package topology

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/spectest"
)

// TestDestinationsOutliveEdges: with two subtasks an output shares the edge of an operator, with
// three it has its own. In-flight records find both in either plan, in the subtask that may take
// them.
func TestDestinationsOutliveEdges(t *testing.T) {
	graph, faults := Compile(Spec{
		Job:     "j",
		Sources: []SourceSpec{{Name: "src", Topic: "in", Format: "raw"}},
		Operators: []OperatorSpec{{Name: "count", From: []string{"src"}, Key: "key",
			Args: spectest.Aggregate("count", "count()")}},
		Sinks: []SinkSpec{
			{Name: "counts", Topic: "counts", From: []string{"count"}, Format: "int64"},
			{Name: "copies", Topic: "copies", From: []string{"src"}},
		},
	})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	var edges []int
	for _, subtasks := range []int{2, 3} {
		p, err := NewPlanWithGroups(graph, Partitions{"in": 4, "counts": 4, "copies": 2}, subtasks, 128)
		if err != nil {
			t.Fatal(err)
		}
		edges = append(edges, len(p.Edges))
		names := p.Destinations(p.Sources[0].Out)
		slices.Sort(names)
		if !slices.Contains(names, "topic copies") || len(names) != 2 {
			t.Fatalf("%d subtasks: records of the source go to %q", subtasks, names)
		}
		for _, name := range names {
			d, ok := p.Destination(name)
			if !ok {
				t.Fatalf("%d subtasks: %s is not there", subtasks, name)
			}
			for g := range record.KeyGroup(128) {
				want := p.Owners[g]
				if d.Target.Kind == ToOutput {
					want = p.Outputs[d.Target.Index].Owner[int32(g)%p.Outputs[d.Target.Index].Partitions]
				}
				if to, _ := d.Subtask(&record.Record{Group: g, Source: -1}); to != int(want) {
					t.Errorf("%d subtasks: group %d reaches %s in subtask %d, its owner is %d", subtasks, g, name, to, want)
				}
			}
		}
	}
	if edges[0] == edges[1] {
		t.Errorf("both plans have %d edges: the test needs two that differ", edges[0])
	}
	if _, ok := (&Plan{}).Destination("topic copies"); ok {
		t.Error("an empty plan has a topic")
	}
}

// TestDestinationsOfAChangedPipeline checks that a changed step is another destination if it would
// misread the in-flight records, or cannot have any.
func TestDestinationsOfAChangedPipeline(t *testing.T) {
	plan := func(change func(*Spec)) *Plan {
		t.Helper()
		spec := Spec{
			Job: "j",
			Sources: []SourceSpec{
				{
					Name: "in", Topic: "in", Format: "json",
					Fields: []NamedText{{Name: "user", Text: "string"}, {Name: "item", Text: "string"}},
				},
			},
			Operators: []OperatorSpec{
				{
					Name: "sums", From: []string{"in"}, Key: "user",
					Args: spectest.Aggregate("n", "count()", "last", "last(item)"),
				},
				{Name: "all", From: []string{"in"}, Key: "user", Args: spectest.Map("n", "0", "last", "item")},
				{Name: "both", From: []string{"sums", "all"}, Args: spectest.Filter("n < 100")},
				{Name: "items", From: []string{"in"}, Args: spectest.MapValue("item")},
				{Name: "popular", From: []string{"items"}, Key: "value", Args: spectest.Aggregate("n", "count()")},
			},
			Sinks: []SinkSpec{
				{Name: "popular", Topic: "popular", From: []string{"popular"}, Format: "json"},
				{Name: "out", Topic: "out", From: []string{"sums"}, Format: "json"},
				{Name: "rest", Topic: "rest", From: []string{"both"}, Format: "json"},
			},
		}
		change(&spec)
		graph, faults := Compile(spec)
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		// One partition has a route of its own.
		p, err := NewPlan(graph, Partitions{"in": 4, "out": 1, "rest": 1, "popular": 4}, 2)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	before := plan(func(*Spec) {})
	var names []string
	for _, e := range before.Edges {
		names = append(names, before.Destinations(e.Out)...)
	}
	for what, c := range map[string]struct {
		change func(*Spec)
		gone   []string
	}{
		"the same":       {func(*Spec) {}, nil},
		"another filter": {func(s *Spec) { s.Operators[2].Args[0].Text = "n < 200" }, nil},
		"no edge before": {
			func(s *Spec) { s.Operators[2].From = []string{"all"} }, []string{"operator both (n int, last string)"},
		},
		"another key": {
			func(s *Spec) { s.Operators[0].Key, s.Operators[1].Key = "item", "item" }, []string{"operator sums by user"},
		},
		"values of another type": {
			func(s *Spec) { s.Operators[3].Args[0].Text = "0" }, []string{"operator popular by value (item) (string values)"},
		},
		"another order of columns": {func(s *Spec) {
			slices.Reverse(s.Operators[0].Args[0].Items)
			slices.Reverse(s.Operators[1].Args[0].Items)
		}, []string{
			"operator both (n int, last string)", "operator out.encode (n int, last string)",
			"operator rest.encode (n int, last string)",
		}},
	} {
		p := plan(c.change)
		gone := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			_, ok := p.Destination(name)
			return ok
		})
		slices.Sort(gone)
		gone = slices.Compact(gone)
		if !slices.Equal(gone, c.gone) {
			t.Errorf("%s: gone are %q, want %q", what, gone, c.gone)
		}
	}
}
