package rules

import (
	"cmp"

	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// FinalRowsArriveBeforeExpiryEnds applies to the table of an operator that loses its TTL. That
// table would take a restored record with stage.Forget for a tombstone.
func (OnInputs) FinalRowsArriveBeforeExpiryEnds(p diff.Pair, t *decision.Transition) string {
	if !p.EndsFinalRows() || !inspect.StageStateOf(p.Was).Final {
		return ""
	}
	if p.Before.InFlight && inspect.RanksSeveral(p.Before, p.Was.Name) {
		return "final rows may be in flight to it; " + decision.NeedsStop
	}
	refusal := &action.WaitingRecords{Step: cmp.Or(p.Was.SameAs, p.Was.Name), Obstacle: action.LacksTTL}
	t.DoAlso(action.InheritWaiting{Records: refusal})
	return ""
}
