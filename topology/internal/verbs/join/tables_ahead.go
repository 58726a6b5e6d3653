package join

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/verb"
)

// State may be on disk, where reading one key at a time is slow. The operator therefore shows a
// join of two tables its next records first, and this file prefetches the rows that they will need.

// Ahead implements step.Ahead. A record from the queue has no side yet, so both rows are prefetched.
func (h *primaryKeyJoin) Ahead(records []record.Record) int {
	n := h.rows[verb.Left].Warm(records, h.ctx.Group)
	tables.WarmAll(h.rows[verb.Right], records[:n], h.ctx.Group)
	return n
}

// Ahead implements step.Ahead. It prefetches the right rows. The trees of the left rows are
// prefetched only while the state often misses the cache.
func (h *foreignKeyJoin) Ahead(records []record.Record) int {
	n := h.right.Warm(records, h.ctx.Group)
	if tables.Fetching(h.right) {
		h.referrers.WarmRoots(records[:n], h.ctx.Group, nil)
		h.referrers.WarmLeaves(records[:n], h.ctx.Group, referrerKey)
	}
	return n
}

// referrerKey returns the primary key of a left change. It is nil for a right one, which visits all
// referrers.
func referrerKey(r *record.Record) []byte {
	var e envelope
	if !isLeft(r) || e.read(r.Key, r.Value) != nil {
		return nil
	}
	return e.key
}
