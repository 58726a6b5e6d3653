package join

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/verb"
)

// State may be on disk, where reading one key at a time is slow. The operator therefore shows an
// interval join its next records first, and this file prefetches what they will need. For each join
// key, that is the number of stored records (type counts), and the two places where each side keeps
// those records: the root of its tree, and the ends of its append-only log (log.go).

// Ahead implements step.Ahead. It prefetches the state for a prefix of records, and returns the
// length of that prefix. It prefetches trees and logs only if the counts show that the state often
// misses the cache (tables.Fetching).
func (h *intervalJoin) Ahead(records []record.Record) int {
	n := h.counts.Warm(records, h.ctx.Group)
	if !tables.Fetching(h.counts) {
		return n
	}
	for side := range uint8(len(sideNames)) {
		// Nearly all records go to the log, so the tree is not worth prefetching, unless records
		// come unsorted (order: arrival) or the join must note which ones have matched.
		if h.arrival || h.tracksMatches(side) {
			h.trees.WarmRoots(records[:n], h.ctx.Group, []byte{side})
		}
	}
	h.warmLogs(records[:n])
	return n
}

// warmLogs prefetches the ends of the logs of records whose counts are in memory.
func (h *intervalJoin) warmLogs(records []record.Record) {
	for i := range records {
		r := &records[i]
		if r.Key == nil {
			continue
		}
		group := h.ctx.Group(r)
		// An error is ignored here. The method Record or Timer loads the counts again, and returns it.
		if n, err := h.loadCounts(group, r.Key); err == nil {
			h.log(group, r.Key, verb.Left).NoteEnds(n.logs[verb.Left].Extent)
			h.log(group, r.Key, verb.Right).NoteEnds(n.logs[verb.Right].Extent)
		}
	}
	h.logs.Warm()
}
