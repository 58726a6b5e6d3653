package recompute

import (
	"fmt"
	"slices"

	"github.com/weirstream/weir/topology/internal/compile/blueprint"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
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
