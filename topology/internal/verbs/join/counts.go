package join

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// An interval join keeps each record until no later record of the other side can match it. For each
// join key, it also stores how many records wait, which enforces join.max_per_key and spares it the
// search of an empty side. This file encodes those counts.
//
// A waiting record is stored either in the tree of its key and side, or in a log: a cheaper queue
// for records that leave in the order in which they came (log.go). A log is stored in numbered
// segments. The counts also hold a logHead for each log, which tells its range of segments.

// counts is stored as three uvarints: the waiting records of each side, and the next sequence
// number. Since version 2 of the stored bytes (intervalForm), each log with records follows as its
// side (1 byte) and the fields of logHead (uvarints).
type counts struct {
	// waiting includes the records in logs.
	waiting [2]uint64
	// next is the sequence number for the key's next waiting record, which makes its entry key
	// unique.
	next uint64
	logs [2]logHead
}

// inTree reports whether the tree of a side has records.
func (n *counts) inTree(side uint8) bool { return n.waiting[side] > n.logs[side].records }

func (n *counts) append(dst []byte) []byte {
	dst = appendUvarints(dst, n.waiting[verb.Left], n.waiting[verb.Right], n.next)
	for side := range n.logs {
		if l := &n.logs[side]; l.records > 0 {
			dst = appendUvarints(append(dst, byte(side)), l.records, l.First, l.End, uint64(l.newest), uint64(l.wait))
		}
	}
	return dst
}

// decode sets n from its stored form. A log counts as corrupt if it has no segment, more segments
// than records, or more records than wait on its side.
func (n *counts) decode(stored []byte) error {
	var v [5]uint64
	stored, ok := cutUvarints(stored, v[:3])
	*n = counts{waiting: [2]uint64{v[0], v[1]}, next: v[2]}
	for ok && len(stored) > 0 && stored[0] <= verb.Right {
		l, waiting := &n.logs[stored[0]], n.waiting[stored[0]]
		stored, ok = cutUvarints(stored[1:], v[:])
		l.records, l.First, l.End, l.newest, l.wait = v[0], v[1], v[2], int64(v[3]), int64(v[4])
		ok = ok && l.First < l.End && l.End-l.First <= l.records && l.records <= waiting
	}
	if !ok || len(stored) > 0 {
		return errCorrupt
	}
	return nil
}

func appendUvarints(dst []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		dst = binary.AppendUvarint(dst, n)
	}
	return dst
}

// cutUvarints fills numbers from the beginning of stored. It reports false if stored is too short.
func cutUvarints(stored []byte, numbers []uint64) (rest []byte, ok bool) {
	for i := range numbers {
		var size int
		numbers[i], size = binary.Uvarint(stored)
		if size <= 0 {
			return nil, false
		}
		stored = stored[size:]
	}
	return stored, true
}

// loadCounts returns the counts of a key, which are all zero if none are stored. The result is
// valid until loadCounts is called again.
func (h *intervalJoin) loadCounts(group record.KeyGroup, key []byte) (*counts, error) {
	stored, found, err := h.counts.Get(group, key)
	if err != nil || !found {
		h.loaded = counts{}
		return &h.loaded, step.Fatal(err)
	}
	return &h.loaded, h.loaded.decode(stored)
}

func (h *intervalJoin) storeCounts(c *keyed.Call, n *counts) error {
	if n.waiting == [2]uint64{} {
		return step.Fatal(h.counts.Delete(c.Group, c.Key))
	}
	h.buf = n.append(h.buf[:0])
	return step.Fatal(h.counts.Put(c.Group, c.Key, h.buf))
}
