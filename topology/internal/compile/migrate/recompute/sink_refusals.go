package recompute

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
	"github.com/weirstream/weir/topology/verb"
)

// An edit of a query over a table can keep all state, and still spoil an output. If the sink of
// the accounts now reads the table of owners, its topic keeps the accounts beside the owners. A
// rebuild would delete them, so the edit needs the user's consent.
//
// ../../doc.go defines "backfill".

// After a backfill, a topic has no row of the former query, and its service has got no row twice.
const outputsGetOnlyTheNewRows decision.Rule = "OutputsGetOnlyTheNewRows"

// refuse reports harm to the output of a sink as a loss. A sink has no transition, so that of its
// table gets the loss, and keeps its actions.
func (p *planner) refuse(in sinkInput, reason string, args ...any) {
	p.list.To(in.table).Break(outputsGetOnlyTheNewRows, decision.Change{
		Operator: in.Name, Fate: verb.Kept, Loses: true,
		Reason: fmt.Sprintf(reason, args...) + "; --drop-state accepts that, and keeps the stored rows",
	})
}

// checkFormerInput refuses the edit if another input has written the topic before, and no scan knows
// its keys. In a shared topic, the keys of other inputs are expected.
func (p *planner) checkFormerInput(in sinkInput) {
	former := inspect.WrittenTo(p.before, in.Topic)
	if !in.replaces && !in.inherits && !in.refills && len(former) > 0 && !in.shared {
		p.refuseFormerKeys(in, former[0])
	}
}

// refuseFormerKeys reports that nothing deletes the keys which a stored stream has written to the topic.
func (p *planner) refuseFormerKeys(in sinkInput, former string) {
	p.refuse(in, "the topic %s keeps the keys that only its former input %s had; "+rebuildOrMove, in.Topic, p.name(former))
	changes := p.list.To(in.table).Changes
	changes[len(changes)-1].FormerKeys = true
}

// reportDeliveries handles a backfill of a topic whose records go to a service. That is harmful only
// if the service has got the rows before.
func (p *planner) reportDeliveries(in sinkInput) {
	const effect = "the job delivers every row of %s with a new id; to avoid that, "
	had := func(was blueprint.SinkBlueprint) bool { return was.Deliver && was.Topic == in.Topic }
	switch {
	case !in.delivered:
	case slices.ContainsFunc(p.before.Sinks, had):
		p.refuse(in, effect+"use weir rebuild, which delivers only the rows that differ", p.name(in.stream))
	default:
		p.warn(in, effect+"remove deliver until the recomputation has ended", p.name(in.stream))
	}
}
