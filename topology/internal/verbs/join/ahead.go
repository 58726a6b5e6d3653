package join

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/tables"
	"github.com/weirstream/weir/topology/verb"
)

// Ahead implements step.Ahead.
func (h *intervalJoin) Ahead(records []record.Record) int {
	n := h.counts.Warm(records, h.ctx.Group)
	if tables.Fetching(h.counts) {
		h.trees.WarmRoots(records[:n], h.ctx.Group, []byte{verb.Left})
		h.trees.WarmRoots(records[:n], h.ctx.Group, []byte{verb.Right})
	}
	return n
}
