package join

import (
	"bytes"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

// An interval join stores a record until nothing can match it any more. The record then leaves the
// state. In a tree, each record needs a timer of its own for that. So each key and side also has a
// log, which is an append-only list with the same kind of entries. It takes the records that leave
// in the order in which they came, and that have no result when they leave. It needs only one timer,
// for its first record. The tag of that timer is the side.
//
// The tree keeps the other records: those that may still be emitted as unmatched, and those that are
// out of order. It also takes new records if an edit has narrowed join.between, because the log
// would keep them for the former, longer time.

// logName separates logs from trees in the state. A byte after the join key names each of them. It is
// the side (0 or 1) for a tree, and logName + side for a log.
const logName = 2

// logHead describes the log of one key and side. The zero value is an empty log.
type logHead struct {
	btree.Extent
	records uint64
	// newest is the event time of the last record.
	newest int64
	// wait is the number of milliseconds for which the records stay after their event times.
	wait int64
}

func (h *intervalJoin) log(group record.KeyGroup, key []byte, side uint8) *btree.Log {
	return h.logs.SelectKey(group, key, []byte{logName + side})
}

// waitOf returns the number of milliseconds after its event time in which a record can be matched.
func (h *intervalJoin) waitOf(side uint8) int64 {
	if side == verb.Left {
		return h.Upper
	}
	return -h.Lower
}

// fitsLog reports whether r can wait in the log l of its key and side. r must need no handling as
// unmatched when it leaves, and must not leave before the last record of the log. It would if its
// event time is earlier, or if the log's records wait longer than join.between now demands.
func (h *intervalJoin) fitsLog(l *logHead, r *record.Record, matched bool) bool {
	return (matched || !h.tracksMatches(r.Side)) &&
		h.waitOf(r.Side) >= l.wait && (l.records == 0 || r.Timestamp >= l.newest)
}

// waitInLog appends e, the entry of r, to the log l.
func (h *intervalJoin) waitInLog(c *keyed.Call, l *logHead, r *record.Record, e btree.Entry) error {
	l.records, l.newest, l.wait = l.records+1, r.Timestamp, h.waitOf(r.Side)
	if err := h.log(c.Group, c.Key, r.Side).Append(&l.Extent, e); err != nil || l.records > 1 {
		return err
	}
	return c.SetTimer(r.Timestamp+l.wait, []byte{r.Side})
}

// maxDropped is the most segments that one timer removes, so that a very long log does not hold up
// the subtask in a single call. A segment is one entry of the state with consecutive records of a
// log; see btree.Log.
const maxDropped = 256

// trimLog handles the timer of a log. It removes a short log that has expired as a whole, and
// otherwise at most one segment, so the next timer may be due at once. A log is short if it has at
// most maxDropped segments, which are numbered from l.First up to l.End. The key's count of waiting
// records (counts.go) includes those in the log, so the removed records are subtracted there too.
func (h *intervalJoin) trimLog(c *keyed.Call, side uint8) error {
	n, err := h.loadCounts(c.Group, c.Key)
	if err != nil {
		return err
	}
	l := &n.logs[side]
	l.wait = max(l.wait, h.waitOf(side)) // join.between may have grown
	// The key gets no further record up to the time QuietUntil.
	// So the records with event times up to expired can match no further record of the key.
	expired := c.QuietUntil() - l.wait
	if l.records > 0 && l.newest <= expired && l.End-l.First <= maxDropped {
		if err := h.log(c.Group, c.Key, side).Drop(&l.Extent); err != nil {
			return err
		}
		n.waiting[side], l.records = n.waiting[side]-l.records, 0
		return h.storeCounts(c, n)
	}
	h.key = record.AppendTime(h.key[:0], expired+1)
	removed, first, err := h.log(c.Group, c.Key, side).Trim(&l.Extent, h.key)
	switch {
	case err != nil:
		return err
	// Records remain, and the first of them gets the timer.
	case removed < l.records && len(first) == entryKeySize:
		if err := c.SetTimer(record.ReadTime(first)+l.wait, []byte{side}); err != nil {
			return err
		}
	// The log and its count disagree about whether it is empty.
	case removed != l.records || first != nil:
		return errCorrupt
	}
	l.records -= removed
	n.waiting[side] -= removed
	return h.storeCounts(c, n)
}

// scan passes the entries of the tree and of the log of a side to f, merged in the order of their
// keys. It begins at the key from, and stops when f returns false.
func (h *intervalJoin) scan(c *keyed.Call, n *counts, side uint8, from []byte,
	f func(e btree.Entry, inTree bool) (more bool, err error)) error {
	logged, err := h.log(c.Group, c.Key, side).From(n.logs[side].Extent, from)
	more := true
	// scanLog passes the entries of the log below a key to f, and all of them for nil.
	scanLog := func(below []byte) (err error) {
		for more && err == nil && logged.Key != nil && (below == nil || bytes.Compare(logged.Key, below) < 0) {
			more, err = f(logged, false)
			if more && err == nil {
				logged, err = h.logs.Next()
			}
		}
		return err
	}
	if err == nil && n.inTree(side) {
		err = h.tree(c, side).Scan(from, func(e btree.Entry) (_ bool, err error) {
			err = scanLog(e.Key)
			if more && err == nil {
				more, err = f(e, true)
			}
			return more, err
		})
	}
	if err != nil {
		return err
	}
	return scanLog(nil)
}
