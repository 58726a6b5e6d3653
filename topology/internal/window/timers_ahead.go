package window

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/keyed"
	"github.com/weirstream/weir/topology/internal/tables"
)

// AheadOfTimers implements keyed.TimerPrefetcher. It prefetches the cells of the panes that close,
// and the trees of sealed panes.
func (h *fixed) AheadOfTimers(timers []record.Record, keys *tables.Keys) {
	for i := range timers {
		if t := &timers[i]; len(t.Value) > numberSize && t.Value[numberSize] == paneTimer {
			first := record.ReadTime(t.Value)
			further, _ := binary.Uvarint(t.Value[numberSize+1:])
			h.choose(&keyed.Call{Key: t.Key, Group: t.Group}, first, first+int64(further))
			keys.Add(t.Group, h.key)
		}
	}
	keys.Warm(h.cells)
	if h.sealed != nil {
		h.sealed.WarmRoots(timers, h.ctx.Group, nil)
	}
}
