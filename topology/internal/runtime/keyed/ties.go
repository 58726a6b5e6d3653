package keyed

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/queue"
)

// ties restores the order of arrival among the results of a backlog (backlog.go) that belong to the
// same millisecond. The queue sorts records of equal time by key, which would reorder even the
// records of a single partition. In this file, a run is a series of records that leave the queue
// one after another with the same time.
type ties struct {
	// time is that of the current run of records, whose results begin at the index start.
	time  int64
	start int
	// results has the sequence number of the record for each result of the run.
	results []tiedResult
	scratch []record.Record
}

// tiedResult is a result of a run. sequence numbers its record by arrival, and index is its
// position in the operator's results.
type tiedResult struct {
	sequence uint64
	index    int
}

// continuesAt reports whether a part should take a further item with the given time, so that it
// does not end within a run. A run is cut anyway at partItems results, or if the part has twice its
// usual size.
func (t *ties) continuesAt(time int64, outBytes int) bool {
	return len(t.results) > 0 && time == t.time && len(t.results) < partItems && outBytes < 2*partBytes
}

// note adds the results out[from:] of an item that has just left the queue to the run. A record
// with another time finishes the run and starts a new one. A timer finishes the run without
// starting one. So does a record queued at record.Beginning, which is no real time but a marker for
// the head of the queue.
func (t *ties) note(it *queue.Item, out []record.Record, from int) {
	_, order := it.Parts()
	ofRecord := isRecord(order) && it.Time != record.Beginning
	if !ofRecord || it.Time != t.time {
		t.finish(out)
	}
	if !ofRecord {
		return
	}

	if len(t.results) == 0 {
		t.time, t.start = it.Time, from
	}
	// In a backlog, a record's order begins with one byte for its class, and then its sequence
	// number.
	for i := from; i < len(out); i++ {
		t.results = append(t.results, tiedResult{binary.BigEndian.Uint64(order[1:]), i})
	}
}

// finish sorts the results of the run.
func (t *ties) finish(out []record.Record) {
	if len(t.results) > 1 {
		slices.SortStableFunc(t.results, func(a, b tiedResult) int { return cmp.Compare(a.sequence, b.sequence) })
		for _, result := range t.results {
			t.scratch = append(t.scratch, out[result.index])
		}
		copy(out[t.start:], t.scratch)
		clear(t.scratch)
	}
	t.results, t.scratch = t.results[:0], t.scratch[:0]
}
