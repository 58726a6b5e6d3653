package topology

import (
	"slices"
	"testing"

	"github.com/weirstream/weir/topology/internal/compile/dag"
	"github.com/weirstream/weir/topology/verb"
)

// The test edits the definition of a built-in verb, so it must not be parallel.
func TestTheStateOfAnAggregateDependsOnAFurtherOption(t *testing.T) {
	aggregate := (*dag.Registry)(nil).Find("aggregate")
	options := aggregate.Options
	aggregate.Options = append([]verb.Property{{Name: "fold", Doc: "A later option."}}, options...)
	t.Cleanup(func() { aggregate.Options = options })

	now := compiled(t, withOptions(1, "fold", "true"))
	got := transitionTo(Compare(compiled(t, nil), now, noSameKeys), "per_page").Changes[0]
	if !got.Loses || got.Reason != `fold was absent and is now "true"` {
		t.Error(got)
	}
}

// These verbs judge the changes of most keys themselves. The test must not be parallel either.
func TestTheStateOfAJoinOrAMatchDependsOnAFurtherKey(t *testing.T) {
	for name, given := range map[string][]verb.Arg{
		"join": {
			{Name: "with", Text: "in"}, {Name: "key", Text: "k"},
			{Name: "between", Items: []verb.Arg{{Text: "0s"}, {Text: "1s"}}},
		},
		"match": {
			{Name: "pattern", Text: "A"}, {Name: "within", Text: "1m"},
			{Name: "define", Items: []verb.Arg{{Name: "A", Text: "true"}}},
			{Name: "select", Items: []verb.Arg{{Name: "n", Text: "count()"}}},
		},
	} {
		definition := (*dag.Registry)(nil).Find(name)
		keys := definition.Keys
		definition.Keys = append([]verb.Property{{Name: "fold", Doc: "A later key."}}, keys...)
		t.Cleanup(func() { definition.Keys = keys })

		with := func(further ...verb.Arg) *Blueprint {
			args := []verb.Arg{{Name: name, Items: slices.Concat(given, further)}}
			return compile(t, Spec{
				Job: "job",
				Sources: []SourceSpec{{
					Name: "in", Topic: "in", Format: "json", OnLate: "drop",
					Time: section("time", "from", "t", "disorder", "0s", "idle", "never"),
				}},
				Operators: []OperatorSpec{{Name: "o", From: []string{"in"}, Key: "k", Args: args}},
				Sinks:     []SinkSpec{{Name: "out", Topic: "out", From: []string{"o"}}},
			}).Blueprint()
		}
		got := transitionTo(Compare(with(), with(verb.Arg{Name: "fold", Text: "true"}), noSameKeys), "o").Changes[0]
		if !got.Loses || got.Reason != name+`.fold was absent and is now "true"` {
			t.Error(got)
		}
	}
}
