package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/internal/verbs/join"
	"github.com/weirstream/weir/topology/verb"
)

// LookupCopies restores the lookups that store their whole table once in each subtask. Unlike other
// state, such a table does not follow its key groups when a job is rescaled.
type LookupCopies struct {
	stored *Blueprint
	// lanes and groups are those of the new plan.
	lanes  []string
	groups int
}

// NewLookupCopies returns the LookupCopies for a plan that restores state with the given blueprint.
func NewLookupCopies(p *Plan, stored *Blueprint) *LookupCopies {
	return &LookupCopies{stored: stored, lanes: join.StoringLanes(p.Owners), groups: p.Groups}
}

// Move reports whether the entries of t must pass through Place, even if t.Rewrites is false.
func (c *LookupCopies) Move(t *Transition) bool { return HasEntries(t, c.hadOtherLanes) }

func (c *LookupCopies) hadOtherLanes(step string) bool {
	was := c.stored.Operator(step)
	inLanes := func(rows skip.Rows) bool { return rows.InLanes }
	return was != nil && slices.ContainsFunc(was.Skips, inLanes) && !slices.Equal(was.Lanes, c.lanes)
}

// Place returns the function that takes the converted entries of t, and emits those to restore.
func (c *LookupCopies) Place(t *Transition, emit func(verb.Entry) error) func(verb.Entry) error {
	if !c.Move(t) {
		return emit
	}
	return func(e verb.Entry) error { return join.CopyEntry(e, c.lanes, c.groups, emit) }
}
