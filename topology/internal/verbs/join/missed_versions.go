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
// only in memory, because storing them would add a write to each lookup. A checkpoint has their maximum.
type lookedUp struct {
	newer, older map[uint64]int64
	// forgotten is a time that no other lookup was after, or record.NoTime if there was none.
	forgotten int64
}

// begin must be called before each use. At its first call, all lookups are those of earlier attempts.
func (l *lookedUp) begin(c *keyed.Call) {
	if l.newer != nil {
		return
	}
	l.newer, l.older, l.forgotten = map[uint64]int64{}, map[uint64]int64{}, record.NoTime
	if last := c.LookedUp(); last > 0 {
		l.forgotten = last
	}
}

// note remembers a lookup of the call's key for the time t.
func (l *lookedUp) note(c *keyed.Call, t int64) {
	l.begin(c)
	c.NoteLookup(t)
	l.add(xxhash.Sum64(c.Key), t)
}

func (l *lookedUp) add(hash uint64, t int64) {
	if len(l.newer) >= maxLookedUpKeys {
		for _, last := range l.older {
			l.forgotten = max(l.forgotten, last)
		}
		l.newer, l.older = l.older, l.newer
		clear(l.newer)
	}
	if last, found := l.newer[hash]; !found || last < t {
		l.newer[hash] = t
	}
}

// since reports whether a key may have been looked up for the time t or a later one.
func (l *lookedUp) since(hash uint64, t int64) bool {
	has := func(times map[uint64]int64) bool {
		last, found := times[hash]
		return found && last >= t
	}
	return l.forgotten >= t || has(l.newer) || has(l.older)
}

// watchVersion reports the change r of the table if a lookup may have missed it. row is the new row, and
// former returns the one that it replaces.
func (o *output) watchVersion(c *keyed.Call, r *record.Record, row []byte, former func() ([]byte, error)) error {
	o.lookedUp.begin(c)
	meant, delayed := stage.MeantTime(r)
	if !delayed || !o.lookedUp.since(xxhash.Sum64(c.Key), meant) {
		return nil
	}

	old, err := former()
	if err == nil && !change.Same(old, row) {
		o.ctx.Notices.Miss(notice.DelayedJoined, r.Source, meant, c.Time)
	}
	return err
}
