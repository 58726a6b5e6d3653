package migrate

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/formats/stepname"
	"github.com/weirstream/weir/topology/internal/blueprint"
	"github.com/weirstream/weir/topology/internal/stage"
	"github.com/weirstream/weir/topology/verb"
)

// checkPrimaryKeys makes the restore check the keys of each table whose source has gained, lost or
// changed its primary_key. Only the stored rows tell whether their Kafka keys had those columns.
func checkPrimaryKeys(before, now *blueprint.Blueprint, list []Transition) {
	graph := blueprint.GraphOf(now)
	if graph == nil {
		return
	}

	for _, t := range continuing(list) {
		source := graph.Source(stepname.Owner(t.To))
		if source == nil || before.Operator(t.From).Does == now.Operator(t.To).Does {
			continue
		}
		if slices.Contains(before.Unconverted, t.From) {
			t.giveUp("its primary_key has changed, so the stored rows may have other keys")
			continue
		}

		t.note("the start checks that the stored rows keep their keys")
		t.checks = true
		t.migrate = func(_, _ time.Time) verb.Migration { // the JSON of a source has no other migration
			return stage.CheckKeys(source.Name, source.Decoding.PrimaryKey())
		}
	}
}
