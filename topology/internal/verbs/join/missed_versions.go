package join

import (
	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
)

// A version that is behind the watermark of its table is valid only from that watermark on. That is
// harmless unless its key has been looked up for a time in between, so a join with at: as_of
// remembers the greatest time for which it has looked up each key.

// maxLookedUpKeys is the number of keys in one generation of lookedUp.
const maxLookedUpKeys = 1 << 15

// lookedUp has those times by the hash of the key, for the most recent keys of one attempt. They are
// only in memory, because storing them would add a write to each lookup.
type lookedUp struct{ newer, older map[uint64]int64 }

// set notes a lookup for the time t, which must not be before the last one of its key.
func (l *lookedUp) set(key []byte, t int64) {
	if l.newer == nil || len(l.newer) >= maxLookedUpKeys {
		l.newer, l.older = l.older, l.newer
		clear(l.newer)
	}
	if l.newer == nil {
		l.newer = map[uint64]int64{}
	}
	l.newer[xxhash.Sum64(key)] = t
}

// since reports whether the key is known to have been looked up for the time t or a later one.
func (l *lookedUp) since(key []byte, t int64) bool {
	hash := xxhash.Sum64(key)
	last, found := l.newer[hash]
	if !found {
		last, found = l.older[hash]
	}
	return found && last >= t
}

// watchVersion reports the change r of the table if a lookup has missed it. row is the new row, and
// former returns the one that it replaces.
func (o *output) watchVersion(c *keyed.Call, r *record.Record, row []byte, former func() ([]byte, error)) error {
	meant, delayed := stage.MeantTime(r)
	if !delayed || !o.lookedUp.since(c.Key, meant) {
		return nil
	}

	old, err := former()
	if err == nil && !change.Same(old, row) {
		o.ctx.Notices.Miss(notice.DelayedJoined, r.Source, meant, c.Time)
	}
	return err
}
