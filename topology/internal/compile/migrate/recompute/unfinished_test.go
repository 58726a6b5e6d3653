package recompute

import (
	"testing"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/runtime/skip"
)

// A backfill continues after a restart only if pipelineText is unchanged.
func TestAShortcutIsNoChangeOfThePipeline(t *testing.T) {
	textOf := func(o blueprint.OperatorBlueprint) string {
		return pipelineText(&blueprint.Blueprint{Operators: []blueprint.OperatorBlueprint{o}})
	}

	want := textOf(blueprint.OperatorBlueprint{Name: "a"})
	for _, stored := range []blueprint.OperatorBlueprint{
		{Name: "a", SameAs: "b"},
		{Name: "a", Skips: []skip.Rows{{Side: "left", Unless: "(n::INT > 0)"}}},
		{Name: "a", Pruned: [][]string{{"n"}}},
	} {
		if got := textOf(stored); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
