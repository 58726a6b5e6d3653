package topology

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	"github.com/weirstream/weir/tests/spectest"
)

// With value.shop, the operator all would take its key form 0 to the operator distinct.
func TestRespellingKeepsKeyForms(t *testing.T) {
	planOf := func(key string) *Plan {
		return plan(t, Spec{
			Job: "job",
			Sources: []SourceSpec{
				{
					Name: "in", Topic: "in", Format: "json",
					Fields: []NamedText{{Name: "shop", Text: "string"}, {Name: "item", Text: "any"}},
				},
			},
			Operators: []OperatorSpec{
				{Name: "keyed", From: []string{"in"}, Key: key, Args: spectest.Filter("true")},
				{Name: "all", From: []string{"keyed"}, Key: "key", Args: countAll},
				{Name: "distinct", From: []string{"keyed"}, Key: "key", Args: spectest.Aggregate("n", "count_distinct(item)")},
			},
			Sinks: []SinkSpec{{Name: "out", Topic: "out", From: []string{"all", "distinct"}}},
		}, Partitions{"in": 1, "out": 1}, 1)
	}
	for key, continues := range map[string]bool{"(shop)": true, "value.shop": false} {
		p := planOf(key)
		list := Compare(planOf("shop").Blueprint(), p.Blueprint(), noSameKeys)
		p.KeepKeyForms(list)
		got := transitionTo(list, "distinct")
		if got.Empty == continues || continues && !slices.Contains(p.CanonicalKeys(), "distinct") {
			t.Errorf("by %s: %v, and %v have canonical keys", key, got.Changes, p.CanonicalKeys())
		}
	}
}

// An old blueprint may lack the meaning and the form of a key.
func TestRespellingWithoutKeyMeans(t *testing.T) {
	was := compiled(t, nil)
	was.Operators[1].KeyMeans = ""
	for key, continues := range map[string]bool{`value["page"]`: true, `value["ms"]`: false} {
		now := compiled(t, func(s *Spec) { s.Operators[1].Key = key })
		text := now.Text()
		if got := Compare(was, now, noSameKeys)[1]; got.Empty == continues || now.Text() != text {
			t.Errorf("by %s: %v, with the blueprint %s", key, got.Changes, now.Text())
		}
	}
}

// Each column changes its type, so none is only respelled. Allocations measure the work.
func TestFailedRespellingsTakeLimitedWork(t *testing.T) {
	blueprintOf := func(prefix string) *Blueprint {
		var columns []string
		for i := range 100 {
			columns = append(columns, fmt.Sprint("c", i), prefix+"fee")
		}
		return compile(t, Spec{
			Job:     "job",
			Sources: []SourceSpec{{Name: "in", Topic: "in", Format: "json", Fields: []NamedText{{Name: "fee", Text: "int"}}}},
			Operators: []OperatorSpec{
				{Name: "wide", From: []string{"in"}, Args: spectest.Map(columns...)},
				{Name: "total", From: []string{"in"}, Key: prefix + "fee", Args: countAll},
			},
			Sinks: []SinkSpec{{Name: "a", Topic: "a", From: []string{"wide"}}, {Name: "b", Topic: "b", From: []string{"total"}}},
		}).Blueprint()
	}
	allocations := func() uint64 {
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return stats.Mallocs
	}
	before, start := blueprintOf(""), allocations()
	now, compiled := blueprintOf("value."), allocations()
	if got := transitionTo(Compare(before, now, noSameKeys), "total"); got.Empty || got.From == "" {
		t.Error(got.Changes)
	}
	if ratio := (allocations() - compiled) / (compiled - start); ratio > 2 {
		t.Errorf("the comparison costs as much as %d compilations", ratio)
	}
}

func noSameKeys(string) bool { return false }

func transitionTo(list []Transition, name string) Transition {
	return list[slices.IndexFunc(list, func(t Transition) bool { return t.To == name })]
}
