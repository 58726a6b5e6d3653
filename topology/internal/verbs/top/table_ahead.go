package top

import "github.com/weirstream/weir/record"

// rootsAhead is the number of trees whose roots are prefetched together.
const rootsAhead = 512

// Ahead implements step.Ahead. It prefetches the root of the tree for the key of each of the first
// records, and returns the number of those records.
func (h *retracting) Ahead(records []record.Record) int {
	records = records[:min(len(records), rootsAhead)]
	h.tree.WarmRoots(records, h.ctx.Group, nil)
	return len(records)
}
