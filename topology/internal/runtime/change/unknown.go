package change

import (
	"slices"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
)

// Another program may have loaded a sink's table before the job began. A source then deletes rows
// that the job has never seen. Such an unknown deletion travels as a change from nil to nil, with a
// header that has the deleted row if the source's event tells it.
//
// Only a copy may pass it on: maps and filters that lead to a sink under the source's key; see
// compile/dag/copies.go. A filter does so only if the deleted row passes, because any other row may
// belong to another job that writes the same table.

const deletedRowHeader = "deleted row.1"

// AttachDeletedRow adds the header to r, in the memory of b. row is nil if it is unknown.
func AttachDeletedRow(b *record.Batch, r *record.Record, row []byte) {
	memory := b.Alloc(len(deletedRowHeader) + len(record.InternalPrefix) + len(row) + 1)[:0]
	memory = append(append(memory, deletedRowHeader...), record.InternalPrefix...)
	memory = append(append(memory, rowMark(row)), row...)

	name, value := slices.Clip(memory[:len(deletedRowHeader)]), memory[len(deletedRowHeader):]
	r.Headers = append(slices.Clip(r.Headers), record.Header{Key: name, Value: value})
}

// rowMark returns the byte that tells an empty row from none.
func rowMark(row []byte) byte {
	if row == nil {
		return 0
	}
	return 1
}

// DetachDeletedRow removes the header of AttachDeletedRow if that is the last one of r, and returns
// its row.
func DetachDeletedRow(r *record.Record) (row []byte) {
	if !hasDeletedRow(r) {
		return nil
	}
	last := len(r.Headers) - 1
	value := r.Headers[last].Value[len(record.InternalPrefix):]
	r.Headers = r.Headers[:last:last]
	if len(value) == 0 || value[0] == rowMark(nil) {
		return nil
	}
	return value[1:]
}

func hasDeletedRow(r *record.Record) bool {
	last := len(r.Headers) - 1
	return last >= 0 && string(r.Headers[last].Key) == deletedRowHeader && r.Headers[last].Internal()
}

// IsUnknownDeletion reports whether the change in r deletes a row that its table never had.
func IsUnknownDeletion(r *record.Record) bool { return len(r.Value) == 1 && hasDeletedRow(r) }

// CountUnknownDeletion counts an unknown deletion that some sink does not get.
func CountUnknownDeletion(to *notice.Counters, r *record.Record) {
	if to.Count(notice.DeleteUnknown) {
		to.Keep(notice.DeleteUnknown, notice.Example{
			Source: r.Source, Partition: r.Partition, Offset: r.Offset, Text: "the key " + string(r.Key),
		})
	}
}

// DropUnknownDeletions is a step.Func for the readers that are no part of a copy.
type DropUnknownDeletions struct{}

// Apply implements step.Func.
func (DropUnknownDeletions) Apply(_ *record.Batch, r *record.Record) (keep bool, err error) {
	return !IsUnknownDeletion(r), nil
}

// Copying makes a lifted map or filter pass unknown deletions on.
type Copying struct {
	// Filters is true for a filter. Notices counts the deletions that it stops.
	Filters bool
	Notices *notice.Counters
}

// passUnknown applies the operator to the deleted row of an unknown deletion. If a map fails on that
// row, the deletion goes on without it.
func (l *lifted) passUnknown(b *record.Batch, r *record.Record) error {
	deletion := *r
	was, err := l.row(b, r, DetachDeletedRow(&deletion), true)
	switch copying := l.errs.Copying; {
	case err != nil:
		return err
	case was.Value == nil && copying.Filters:
		CountUnknownDeletion(copying.Notices, r)
	default:
		AttachDeletedRow(b, &deletion, was.Value)
		l.out = append(l.out, deletion)
	}
	return nil
}
