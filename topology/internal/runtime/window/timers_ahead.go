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
// and the trees of sealed panes. The Value of a timer is its tag. For a pane, the tag has its first
// window, the byte paneTimer, and the number of its further windows; see fixed.go.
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

// AheadOfTimers implements keyed.TimerPrefetcher. It prefetches the pack of each key, the entry
// that normally has all its panes; see pack.go. Panes that do not fit are stored outside the pack.
// Those are prefetched only if a timer has had to read a tree of sealed panes since the last call.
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
