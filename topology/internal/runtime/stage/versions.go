package stage

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// Suppose that offset 7 sets a price as of 10:05, and offset 8 sets it as of 10:00. The row of
// offset 7 is then called overtaken, because a row with a higher offset has an earlier event time.
// The current row is the one with the highest offset, as in the compacted topic and in the
// database. With SourceOptions.Versions, a join by event time still gets the overtaken row, as the
// price from 10:05 on.
//
// So there are two kinds of readers: joins by event time, and those that want the current row.
// While they have different rows for a key, the table emits a change for each kind, and names the
// kind in a header. A step before each reader selects its changes. A backfill scans only the
// current rows, because it never fills a join by event time.

// Readers is a kind of readers. It is also the step.Func that selects the changes for that kind.
type Readers string

// The kinds of readers.
const (
	OfCurrentRows Readers = "current rows"
	OfVersions    Readers = "versions by event time"
)

// Apply implements step.Func. A record whose last header comes from mark is kept only if that
// header names this kind, and the header is removed. All other records are for both kinds.
func (kind Readers) Apply(_ *record.Batch, r *record.Record) (keep bool, err error) {
	last := len(r.Headers) - 1
	if last < 0 || string(r.Headers[last].Value) != record.InternalPrefix {
		return true, nil
	}

	keep = string(r.Headers[last].Key) == string(kind)
	r.Headers = r.Headers[:last:last]
	return keep, nil
}

// mark returns the headers of a change that only this kind of readers gets.
func (kind Readers) mark(headers []record.Header) []record.Header {
	return append(slices.Clip(headers), record.Header{Key: []byte(kind), Value: []byte(record.InternalPrefix)})
}

// noteOvertaken updates the overtaken row after the change r. newer is true if r has replaced the
// current row. rows.advance decides that, usually by the higher offset. No overtaken row remains
// after a newer change, for a deleted key, or after a deletion with a higher offset than the
// overtaken row. Otherwise a row in r becomes the overtaken one, unless it is due at
// record.Beginning, and so has no time from which a join could see it.
func (h *rows) noteOvertaken(c *keyed.Call, r *record.Record, s *storedRow, newer bool) {
	switch {
	case newer, s.row == nil, r.Value == nil && r.Offset > s.overtakenOffset:
		s.overtaken = nil
	case h.versions && r.Value != nil && c.Time != record.Beginning:
		s.overtaken, s.overtakenOffset = r.Value, r.Offset
	}
}

// diverges reports whether the two kinds of readers have different rows before or after the key's
// changes with the current due time, which are applied together.
func (s *storedRow) diverges() bool { return s.overtaken != nil || s.emittedOvertaken != nil }

// emitDiverging emits the changes of a row that diverges.
func (h *rows) emitDiverging(c *keyed.Call, r *record.Record, s *storedRow) {
	headers := r.Headers
	emit := func(kind Readers, before, after []byte) {
		if !change.Same(before, after) {
			r.Headers = kind.mark(headers)
			h.pass(c, r, before, after)
		}
	}

	emit(OfCurrentRows, s.emitted, s.row)
	emit(OfVersions, rowOr(s.emittedOvertaken, s.emitted), rowOr(s.overtaken, s.row))
	r.Headers = headers
}

func rowOr(row, otherwise []byte) []byte {
	if row == nil {
		return otherwise
	}
	return row
}
