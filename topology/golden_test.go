package topology

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/weirstream/weir/tests/spectest"
)

// TestStoredFormsAreStable pins what instances compare in a rolling upgrade and what checkpoints
// store, for seeded pipelines of the built-in verbs. A difference in testdata/stable breaks jobs
// that exist, so -rewrite is only for new cases, and for a new form that a restore converts to.
func TestStoredFormsAreStable(t *testing.T) {
	datadriven.RunTest(t, "testdata/stable", func(t *testing.T, d *datadriven.TestData) string {
		var from, to uint64
		d.ScanArgs(t, "seeds", &from, &to)
		var out strings.Builder
		for seed := from; seed <= to; seed++ {
			text := storedForms(t, seed)
			if d.Cmd == "digest" {
				text = fmt.Sprintf("%d %.8x\n", seed, sha256.Sum256([]byte(text)))
			}
			out.WriteString(text)
		}
		return out.String()
	})
}

// storedForms returns the plans, blueprint, results and state of the pipeline of a seed, and the
// comparison with the pipeline of the next seed.
func storedForms(t *testing.T, seed uint64) string {
	var out strings.Builder
	line := func(name string, v any) {
		text, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&out, "%s %s\n", name, text)
	}
	spec, g := seededGraph(seed)
	topics := Partitions{"in": 4, "out": 2, "dead": 1}
	basic, err := NewBasicPlan(g, topics, 2, 0)
	if err != nil {
		t.Fatal(err)
	}
	p := plan(t, spec, topics, 2)
	for _, p := range []*Plan{basic, p} {
		line("plan", p.Describe())
		line("blueprint", p.Blueprint())
		for _, s := range p.Steps {
			line("takes", s.Name+s.Takes)
		}
	}
	for _, w := range Lint(spec, g, LintOptions{Members: map[string][]string{"in": {"topic"}}}) {
		line("warning", w.Path)
	}
	_, next := seededGraph(seed + 1)
	for _, tr := range Compare(p.Blueprint(), next.Blueprint(), func(string) bool { return seed%2 == 0 }) {
		for _, c := range tr.Changes {
			if c.Warning && c.Field != "" {
				continue // advice on the change before it, which has the same fate
			}
			line("change", []any{c.Operator, c.Field, c.Fate, c.Loses, tr.Empty, tr.Migration != nil})
		}
	}
	return out.String() + resultsAndState(t, p) + resultsAndState(t, restored(t, spec, g.Blueprint()))
}

func resultsAndState(t *testing.T, p *Plan) string {
	r := newRunner(t, p)
	values := []string{
		`{"a":"x","b":1.50,"c":[1,2]}`, `{"a":{"z":1,"y":2},"b":2,"c":[{"a":1}]}`, `{"a":`, "", `{"a":"x","b":1e21,"c":[]}`,
	}
	for i, v := range values {
		if err := r.feed(0, 0, fmt.Sprint("k", i%2), v); err != nil {
			t.Fatal(err)
		}
	}
	if err := r.barrier(1); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	fmt.Fprintf(&out, "dropped %d\n", r.dropped)
	for i, o := range p.Outputs {
		for _, w := range r.written[i] {
			fmt.Fprintf(&out, "%s %q %q\n", o.Topic, w.Key, w.Value)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.states)) {
		rows := r.states[name].rows
		for _, key := range slices.Sorted(maps.Keys(rows)) {
			fmt.Fprintf(&out, "state %s %q %x\n", name, key, rows[key])
		}
	}
	return out.String()
}

// seededGraph returns the first valid pipeline of a seed.
func seededGraph(seed uint64) (Spec, *Graph) {
	random := rand.New(rand.NewPCG(seed, 0))
	for {
		spec := randomSpec(random)
		if g, _ := Compile(spec); g != nil {
			return spec, g
		}
	}
}

func randomSpec(random *rand.Rand) Spec {
	pick := func(from ...string) string { return from[random.Uint64()%uint64(len(from))] }
	value := func() string {
		return pick("a", "b", "c", "key", "value", "string(b)", "value.a", "topic", "decimal(b)")
	}
	source := SourceSpec{
		Name: "in", Topic: "in", Format: pick("json", "json", "json", "string"), OnError: pick("drop", "drop", "dead_letter"),
	}
	if source.OnError == "dead_letter" {
		source.DeadLetter = "dead"
	}
	spec, streams := Spec{Job: "j", Sources: []SourceSpec{source}}, []string{"in"}
	for i := range 1 + random.Uint64()%4 {
		o := OperatorSpec{Name: fmt.Sprint("op", i), From: []string{streams[i]}, Key: pick("", "", "a", value())}
		if other := pick(streams...); other != streams[i] && pick("one", "one", "two") == "two" {
			o.From = append(o.From, other)
		}
		switch pick("filter", "filter", "map", "replace", "flat_map", "aggregate", "aggregate", "aggregate") {
		case "filter":
			o.Args = spectest.Filter(pick(`key != "k1"`, value()+" != nil"))
		case "map":
			o.Args = spectest.Map("a", value(), "b", value(), "c", value())
		case "replace":
			o.Args = spectest.MapValue(value())
		case "flat_map":
			o.Args = spectest.FlatMap(pick("c", "[value]"))
		default:
			o.Key = pick("key", "a", value())
			o.Args = spectest.With(spectest.Aggregate(),
				"emit", pick("", "every_update", "on_checkpoint"), "ttl", pick("", "", "1h"))
			for _, name := range []string{"a", "b", "c"} {
				call := pick("last", "first", "max", "count_distinct", "sum") + "(" + value() + ")"
				o.Args[0].Items = spectest.With(o.Args[0].Items, name, pick("count()", call, call, call))
			}
		}
		spec.Operators, streams = append(spec.Operators, o), append(streams, o.Name)
	}
	spec.Sinks = []SinkSpec{
		{
			Name: "out", Topic: "out", From: streams[len(streams)-1:], Key: pick("", "", "a"),
			Format: pick("", "", "json", "string", "int64", "raw"),
		},
	}
	return spec
}
