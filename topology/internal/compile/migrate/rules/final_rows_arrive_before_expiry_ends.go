package rules

import (
	"cmp"

	"github.com/weirstream/weir/topology/internal/compile/migrate/action"
	"github.com/weirstream/weir/topology/internal/compile/migrate/decision"
	"github.com/weirstream/weir/topology/internal/compile/migrate/diff"
	"github.com/weirstream/weir/topology/internal/compile/migrate/inspect"
)

// When a key expires, its operator tells its table to forget the row, and to leave it in the sink.
// After an edit removes the TTL, the table no longer knows that message. If one is still waiting or
// in flight, it would delete a valid row from the sink. So the rule makes the restore fail if any
// record waits in the table.
//
// The rule also refuses the edit if the checkpoint has any in-flight records. Such a message can be
// in flight even if no channel lies between the operator and its table. Under backpressure, the
// table puts the rest of a batch into the replay queue of its chain (task/parts.go), and an
// unaligned checkpoint stores that queue as in-flight records.

// FinalRowsArriveBeforeExpiryEnds applies to the table of an operator that loses its TTL. That
// table would mistake a restored message to forget a row for a tombstone. Final is true for a
// stored table that got such messages.
func (OnInputs) FinalRowsArriveBeforeExpiryEnds(p diff.Pair, t *decision.Transition) string {
	// EndsFinalRows is true if the step is such a table, and can continue as an ordinary one. A
	// table with a sorted copy or a reader with state cannot, so it needs no check here.
	if !p.EndsFinalRows() || !inspect.StageStateOf(p.Was).Final {
		return ""
	}
	if p.Before.InFlight {
		return "final rows may be in flight to it; " + decision.NeedsStop
	}
	// Records with an Obstacle are not inherited: the restore fails if any waits in the table. If
	// the table has shared the state of another step, SameAs names the step with that queue.
	refusal := &action.WaitingRecords{Step: cmp.Or(p.Was.SameAs, p.Was.Name), Obstacle: action.LacksTTL}
	t.DoAlso(action.InheritWaiting{Records: refusal})
	return ""
}
