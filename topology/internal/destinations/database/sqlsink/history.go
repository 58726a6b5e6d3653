package sqlsink

import (
	"context"
	"crypto/sha256"
	"encoding/hex"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/record"
)

// A redrive writes rejected records to the table again. It must not overwrite a newer value of the
// same key, so it first reads the topic to see whether such a value exists.

// history finds the last record of some keys in the topic.
//
// Retention and compaction remove the records of a key from its oldest on. So if a rejected record
// is still there and none of its key follows, the sink has written nothing newer.
type history struct {
	log   sqltable.Log
	table *table
	// start is the place of the first rejected record, before which nothing needs to be read. read
	// has the offset up to which each partition is read.
	start place
	read  map[int32]int64
	// last has an entry for the row of each rejected record. The entry is nil until a record of
	// that row is found.
	last map[string]*version
	// guarded has the places of those records in last that are the tombstones of a repair. The table
	// of rejects does not store their header.
	guarded map[place]bool
	scratch batch
}

// place locates a record in the topic.
type place struct {
	partition int32
	offset    int64
}

// follows reports whether the record at p is newer than the record of the same key at other. A key
// changes its partition only when the topic gains partitions, and then moves to a higher one; see
// growth.go.
func (p place) follows(other place) bool {
	return p.partition > other.partition || p.partition == other.partition && p.offset > other.offset
}

// version is a record of a key.
type version struct {
	place
	// digest is the SHA-256 of the value in hexadecimal, and "" for a tombstone.
	digest string
}

// newHistory returns a history of the keys of rejects, which are sorted by place.
func newHistory(log sqltable.Log, t *table, rejects []reject) *history {
	h := &history{log: log, table: t, start: rejects[0].place, last: map[string]*version{}}
	h.read, h.guarded = map[int32]int64{h.start.partition: h.start.offset}, map[place]bool{}
	for _, r := range rejects {
		if row, ok := h.rowOf(r.key); ok {
			h.last[row] = nil
		}
	}
	return h
}

// rowOf identifies the row of a key. It reports false for an invalid key, and if the sink only
// inserts, so that no record replaces another.
func (h *history) rowOf(key []byte) (string, bool) {
	if !h.table.target.Upserts() {
		return "", false
	}
	return h.scratch.rowOf(h.table, key)
}

// readUpTo continues reading to the given offset of each partition. It skips the partitions below
// that of h.start, which cannot have a newer record of a key; see place.follows.
func (h *history) readUpTo(ctx context.Context, ends map[int32]int64) error {
	for partition, end := range ends {
		if len(h.last) == 0 || partition < h.start.partition || end <= h.read[partition] {
			continue
		}

		err := h.log.Read(ctx, partition, h.read[partition], end, func(r *record.Record) { h.note(partition, r) })
		if err != nil {
			return err
		}
		h.read[partition] = end
	}
	return nil
}

// note makes r the last version of its row, if that row has a rejected record and no later version
// is known. Partitions are read in any order, so a later version may have been seen first.
func (h *history) note(partition int32, r *record.Record) {
	row, _ := h.rowOf(r.Key)
	at := place{partition, r.Offset}
	last, wanted := h.last[row]
	if !wanted || last != nil && last.follows(at) {
		return
	}

	if last != nil {
		delete(h.guarded, last.place)
	}
	if deletion.IsOfRepair(r, h.table.topic) {
		h.guarded[at] = true
	}

	found := &version{place: at}
	if r.Value != nil {
		sum := sha256.Sum256(r.Value)
		found.digest = hex.EncodeToString(sum[:])
	}
	h.last[row] = found
}
