package render

import (
	"testing"

	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

func TestATableThatLosesItsOnlyStepIsKept(t *testing.T) {
	names := &scriptnames.Names{Items: map[string]scriptnames.Item{"res": {View: "res"}}}
	names = names.WithFormer(map[string]scriptnames.Place{"res-select": {View: "res"}, "old-select": {View: "old"}})

	for step, want := range map[string]verb.Fate{"res-select": verb.Kept, "old-select": verb.Dropped} {
		changes := []topology.Change{{Operator: step, Fate: verb.Dropped, Stateless: true}}
		if got := summarize(changes, names).Fate; got != want {
			t.Errorf("%s: got %s, want %s", step, got, want)
		}
	}
}
