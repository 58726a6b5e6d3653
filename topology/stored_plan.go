package topology

import (
	"slices"
	"sync"

	"github.com/weirstream/weir/internal/formats/cutoff"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/compile/blueprint"
)

// PlanTexts gives the checkpoints of one attempt their stored plan, which is too costly to derive for
// each. The zero value is ready for use by any goroutine. It is for Weir's own packages.
type PlanTexts struct {
	// Seeks is the JSON that checkpoint.SeeksIn reads. It must be set before the first use.
	Seeks string

	mu sync.Mutex
	// settled is the text without a backfill, or empty.
	settled string
}

// Next is Plan.CheckpointBlueprint, with the blueprint as text. p and cutoffs must be the same in all calls.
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
	blueprint.NoteSeeks(b, []byte(t.Seeks))
	text := b.Text()
	if !backfilling {
		t.settled = text
	}
	return text, states
}
