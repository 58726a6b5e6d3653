package join

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/verb"
)

// State may be on disk, where reading one key at a time is slow. The operator therefore shows an
// interval join its next records first, and this file prefetches what they will need: the counts of
// their keys, the roots of their trees and the ends of their logs.

// Ahead implements step.Ahead.
func (h *intervalJoin) Ahead(records []record.Record) int {
	n := h.counts.Warm(records, h.ctx.Group)
	if !tables.Fetching(h.counts) {
		return n
	}
	for side := range uint8(len(sideNames)) {
		if h.arrival || h.tracksMatches(side) { // otherwise trees are rare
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
		if n, err := h.loadCounts(group, r.Key); err == nil { // Record or Timer reports an error
			h.log(group, r.Key, verb.Left).NoteEnds(n.logs[verb.Left].Extent)
			h.log(group, r.Key, verb.Right).NoteEnds(n.logs[verb.Right].Extent)
		}
	}
	h.logs.Warm()
}
