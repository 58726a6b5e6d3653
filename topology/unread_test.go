package topology

import (
	"fmt"
	"slices"
	"testing"

	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology/internal/compile/physical"
)

// keepingSpec has an aggregate that keeps texts, with operators behind it of which the last one goes to the sink.
func keepingSpec(behind ...OperatorSpec) Spec {
	latest := OperatorSpec{
		Name: "latest", From: []string{"in"}, Key: "key", Args: spectest.Aggregate(
			"text", "last(value)", "n", "count()", "first", "first(value)",
		),
	}
	operators := append([]OperatorSpec{latest}, behind...)
	return Spec{Job: "job", Sources: []SourceSpec{{Name: "in", Topic: "in", Format: "string"}}, Operators: operators,
		Sinks: []SinkSpec{{Name: "out", From: []string{operators[len(operators)-1].Name}, Topic: "out"}}}
}

func mapOf(name, from, text string) OperatorSpec {
	return OperatorSpec{Name: name, From: []string{from}, Args: spectest.MapValue(text)}
}

// TestRowsHaveWhatIsRead: the text that an aggregate keeps is in its rows only where something
// behind it reads that, and the results are the same.
func TestRowsHaveWhatIsRead(t *testing.T) {
	twin := keepingSpec().Operators[0]
	twin.Name = "twin"
	for name, c := range map[string]struct {
		spec   Spec
		unread []string
	}{
		"a count":            {keepingSpec(mapOf("out", "latest", "n")), []string{"text", "first"}},
		"the key":            {keepingSpec(mapOf("out", "latest", "key")), []string{"text", "first"}},
		"a text":             {keepingSpec(mapOf("out", "latest", `text + "!"`)), []string{"first"}},
		"all in a sink":      {keepingSpec(), nil},
		"all by name":        {keepingSpec(mapOf("out", "latest", "len(value)")), nil},
		"a part of all":      {keepingSpec(mapOf("out", "latest", "value.text")), nil},
		"what never matters": {keepingSpec(mapOf("out", "latest", `text != "" or true`)), []string{"first"}},
		"in a closure":       {keepingSpec(mapOf("out", "latest", `let a = [1, 2]; map(a, first)`)), []string{"text"}},
		"another reader": {
			keepingSpec(mapOf("more", "latest", "first"), mapOf("out", "latest", "n")), []string{"text"},
		},
		"what is behind a filter": {
			keepingSpec(OperatorSpec{Name: "some", From: []string{"latest"}, Args: spectest.Filter(`first != "x"`)},
				mapOf("out", "some", "n")), []string{"text"},
		},
		"a sink behind a filter": {
			keepingSpec(OperatorSpec{Name: "some", From: []string{"latest"}, Args: spectest.Filter("n > 1")}), nil,
		},
		"a new key": {
			keepingSpec(OperatorSpec{
				Name: "out", From: []string{"latest"}, Key: "text", Args: spectest.Aggregate("n", "count()"),
			}), []string{"first"},
		},
		"streams that become one": {
			keepingSpec(twin, OperatorSpec{Name: "out", From: []string{"latest", "twin"}, Args: spectest.MapValue("n")}), nil,
		},
		"rows of each checkpoint":  {emittedLater(keepingSpec(mapOf("out", "latest", "n"))), []string{"text", "first"}},
		"dead letters have it all": {withDeadLetters(keepingSpec(mapOf("out", "latest", "n"))), nil},
	} {
		g := compile(t, c.spec)
		var unread []string
		for _, column := range g.Operators[0].Out.Fields.Columns {
			if column.Unread {
				unread = append(unread, column.Name)
			}
		}
		if !slices.Equal(unread, c.unread) {
			t.Errorf("%s: unread are %v, want %v", name, unread, c.unread)
		}
		got := writtenBy(t, g)
		for i := range g.Operators[0].Out.Fields.Columns {
			g.Operators[0].Out.Fields.Columns[i].Unread = false
		}
		if want := writtenBy(t, g); got != want {
			t.Errorf("%s: the results are %s, want %s", name, got, want)
		}
	}
}

func emittedLater(s Spec) Spec {
	s.Operators[0].Args = spectest.With(s.Operators[0].Args, "emit", "on_checkpoint")
	return s
}

func withDeadLetters(s Spec) Spec {
	s.Sources[0].OnError, s.Sources[0].DeadLetter = "dead_letter", "dead"
	return s
}

// writtenBy feeds some records, and returns what reaches the output.
func writtenBy(t *testing.T, g *Graph) (out string) {
	t.Helper()
	r := newRunner(t, newKeepingPlan(t, g))
	for i, text := range []string{"a", "b", "x", "c", "a"} {
		if err := r.feed(0, int32(i%2), fmt.Sprint("k", i%2), text); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.barrier(1); err != nil {
		t.Fatal(err)
	}
	for _, rec := range r.written[0] {
		out += fmt.Sprintf("%s=%q ", rec.Key, rec.Value)
	}
	if out == "" {
		t.Fatal("there are no results")
	}
	return out
}

func newKeepingPlan(t *testing.T, g *Graph) *Plan {
	t.Helper()
	p, err := NewPlan(g, Partitions{"in": 2, "out": 2, "dead": 1}, 2)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// TestRowsOnTheirWayHaveWhatIsReadNow: a changed pipeline goes on with rows unless it reads what
// has been left out of them.
func TestRowsOnTheirWayHaveWhatIsReadNow(t *testing.T) {
	takes := func(text string) *Plan {
		return newKeepingPlan(t, compile(t, keepingSpec(mapOf("out", "latest", text))))
	}
	name := func(p *Plan) string {
		i := slices.IndexFunc(p.Steps, func(s Step) bool { return s.Name == "out" })
		return p.Destinations([]Target{{Kind: ToStep, Index: i}})[0]
	}
	for _, c := range []struct {
		was, is string
		fits    bool
	}{
		{"n", "n", true}, {"n", "n + 1", true}, {"text", "n", true}, {"n", "text", false}, {"text", "first", false},
		{"value", "text", true},
	} {
		was, is := name(takes(c.was)), name(takes(c.is))
		if got := physical.Fits(was, is); got != c.fits {
			t.Errorf("from %s to %s: %v, want %v", was, is, got, c.fits)
		}
	}
}

// TestNamesThatLookLikeAMark are none.
func TestNamesThatLookLikeAMark(t *testing.T) {
	for _, c := range []struct {
		was, is string
		fits    bool
	}{
		{"operator unread (text string unread, n int)", "operator unread (text string, n int)", false},
		{"operator unread (text string, n int)", "operator unread (text string unread, n int)", true},
		{"operator a by f(x, unread)", "operator a by f(x, unread)", true},
		{"operator a by f(x, y) (n int, text string)", "operator a by f(x, y) (n int, text string unread)", true},
		{"operator a by x unread", "operator a by x", false},
	} {
		if got := physical.Fits(c.was, c.is); got != c.fits {
			t.Errorf("from %s to %s: %v", c.was, c.is, got)
		}
	}
}
