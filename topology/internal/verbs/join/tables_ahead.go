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

// Ahead implements step.Ahead. It prefetches the right rows. Prefetching the trees of the left rows
// takes extra work to compute their keys, which pays only while the state often misses the cache.
func (h *foreignKeyJoin) Ahead(records []record.Record) int {
	n := h.right.Warm(records, h.ctx.Group)
	if tables.Fetching(h.right) {
		h.referrers.WarmRoots(records[:n], h.ctx.Group, nil)
		h.referrers.WarmLeaves(records[:n], h.ctx.Group, referrerKey)
	}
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
