package window

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/verb"
)

// When many windows close at once, each timer would wait for its own read of the state. These
// methods prefetch the state of a run of timers together, as ahead.go does for records.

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

// AheadOfTimers implements keyed.TimerPrefetcher. It prefetches the packs of the keys, and their
// other panes too if a timer has needed one since the last call.
func (h *packed) AheadOfTimers(timers []record.Record, keys *tables.Keys) {
	if h.usedTree {
		h.usedTree = false
		h.fixed.AheadOfTimers(timers, keys)
	}
	for i := range timers {
		h.packKey = verb.AppendKey(h.packKey[:0], timers[i].Key, nil)
		keys.Add(timers[i].Group, h.packKey)
	}
	keys.Warm(h.packs)
}
