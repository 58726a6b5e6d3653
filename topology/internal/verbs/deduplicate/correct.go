package deduplicate

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// A step with another key can let the second record of a key arrive before the first. If the results
// go only to upserts with the same key, the planner sets verb.Context.Positions. The first record then
// passes too, and replaces the row of the second.

// markOf returns the value of passage.mark for r.
func (h *handler) markOf(r *record.Record) string {
	if h.ctx.Positions == nil {
		return ""
	}
	h.buf = h.ctx.Positions.Of(r).Append(h.buf[:0])
	return string(h.buf)
}

// correct handles a duplicate, whose passage is next. It passes r if that precedes the record of last
// in their partition. The period of the key still counts from last.
func (h *handler) correct(c *keyed.Call, r *record.Record, last, next passage) error {
	if h.ctx.Positions == nil || !h.ctx.Positions.Of(r).Precedes([]byte(last.mark)) {
		return nil
	}

	c.Pass(r.Value)
	last.mark = next.mark
	h.buf = last.append(h.buf[:0])
	return h.table.Put(c.Group, c.Key, h.buf)
}
