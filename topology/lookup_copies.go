package topology

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/runtime/skip"
	"github.com/weirstream/weir/topology/internal/verbs/join"
	"github.com/weirstream/weir/topology/verb"
)

// LookupCopies restores the lookups that store their whole table once in each subtask. Unlike other
// state, such a table does not follow its key groups when a job is rescaled.
//
// Each copy is stored under a fixed key, called a lane, that belongs to one subtask. (These are
// unrelated to the lanes of calls to a service.) If a job grows from two subtasks to four, it needs
// four copies under other lanes. The restore then writes each stored row to all of those.
type LookupCopies struct {
	// stored is the blueprint of the checkpoint.
	stored *Blueprint
	// lanes are the keys under which the new plan stores the copies. groups is its number of key
	// groups.
	lanes  []string
	groups int
}

// NewLookupCopies returns the LookupCopies for a plan that restores state with the given blueprint.
func NewLookupCopies(p *Plan, stored *Blueprint) *LookupCopies {
	return &LookupCopies{stored: stored, lanes: join.StoringLanes(p.Owners), groups: p.Groups}
}

// Move reports whether the step of t has stored its copies under other lanes. Its entries must then
// pass through Place, even if the edit does not rewrite them.
func (c *LookupCopies) Move(t *Transition) bool { return HasEntries(t, c.hadOtherLanes) }

// hadOtherLanes reports whether a stored step kept copies of a table in lanes, and the new plan
// uses other lanes, as after a change of the parallelism. A stored lookup records that it kept such
// copies in Skips, with InLanes.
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
