package join

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/verb"
)

// State may be on disk, where reading one key at a time is slow. The operator therefore shows a
// join of two tables its next records first, and this file prefetches the rows that they will need.

// Ahead implements step.Ahead. It prefetches both the left and the right row of each key. The
// records that wait in the operator's queue are shown to Ahead without their Side, so it cannot
// tell which row they need.
func (h *primaryKeyJoin) Ahead(records []record.Record) int {
	n := h.rows[verb.Left].Warm(records, h.ctx.Group)
	tables.WarmAll(h.rows[verb.Right], records[:n], h.ctx.Group)
	return n
}

// Ahead implements step.Ahead. It prefetches the right rows, and the nodes of the trees of left
// rows. That pays for state in memory too, because each node costs several misses of the CPU cache.
func (h *foreignKeyJoin) Ahead(records []record.Record) int {
	n := h.right.Warm(records, h.ctx.Group)
	wanted := firstReferrerKey
	if tables.Fetching(h.right) {
		wanted = referrerKey
	}
	h.referrers.WarmRoots(records[:n], h.ctx.Group, nil)
	h.referrers.WarmLeaves(records[:n], h.ctx.Group, wanted)
	return n
}

// referrerKey returns the entry of the tree of referrers that r will need: for a change of a left
// row, that row's primary key. A change of a right row needs all its referrers, and the result is
// nil.
func referrerKey(r *record.Record) []byte {
	var e envelope
	if !isLeft(r) || e.read(r.Key, r.Value) != nil {
		return nil
	}
	return e.key
}

// firstReferrerKey is referrerKey for state in memory. For a change of a right row, it selects only
// the first leaf, because a whole tree would not stay in the CPU cache.
func firstReferrerKey(r *record.Record) []byte { return present(referrerKey(r)) }
