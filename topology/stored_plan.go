package topology

import (
	"slices"
	"sync"

	"github.com/weirstream/weir/internal/contracts/cutoff"
	"github.com/weirstream/weir/record"
)

// PlanTexts caches the blueprint that each checkpoint of one attempt stores, because deriving it is
// costly. The zero value is ready for use by any goroutine.
type PlanTexts struct {
	// Seeks is the JSON list of the values of --seek that the job has applied, which the blueprint
	// carries along. It must be set before the first use.
	Seeks string

	mu sync.Mutex
	// settled is the cached text, or empty. It serves only checkpoints without a backfill (a
	// recomputation from stored tables), because the blueprint changes when a backfill ends.
	settled string
}

// Next returns the text of the blueprint for the next checkpoint, and the state handles for its
// manifest. reported has the handles as the subtasks sent them. Their flag Backfilling is cleared
// in the result, because the blueprint records the backfill instead. cutoffs tells which windows
// lack input, and goes into the blueprint. p and cutoffs must be the same in all calls.
func (t *PlanTexts) Next(
	p *Plan, cutoffs cutoff.ByOperator, reported []record.StateHandle,
) (string, []record.StateHandle) {
	t.mu.Lock()
	defer t.mu.Unlock()

	backfilling := slices.ContainsFunc(reported, func(h record.StateHandle) bool { return h.Backfilling })
	if !backfilling && t.settled != "" {
		return t.settled, reported
	}

	b, states := p.CheckpointBlueprint(reported)
	b.Cutoffs = cutoffs
	b.NoteSeeks([]byte(t.Seeks))
	text := b.Text()
	if !backfilling {
		t.settled = text
	}
	return text, states
}
