package render

import (
	"testing"

	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology"
)

func TestATableThatLosesItsOnlyStepIsKept(t *testing.T) {
	names := &scriptnames.Names{Items: map[string]scriptnames.Item{"res": {View: "res"}}}
	names = names.WithFormer(map[string]scriptnames.Place{"res-select": {View: "res"}, "old-select": {View: "old"}})

	for step, want := range map[string]topology.Fate{"res-select": topology.Kept, "old-select": topology.Dropped} {
		changes := []topology.Change{{Operator: step, Fate: topology.Dropped, Stateless: true}}
		if got := summarize(changes, names).Fate; got != want {
			t.Errorf("%s: got %s, want %s", step, got, want)
		}
	}
}
