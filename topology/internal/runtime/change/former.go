package change

import (
	"bytes"
	"container/list"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/report/failing"
	"github.com/weirstream/weir/record"
)

// Suppose that a step computes with a price, which goes from 5 to "ten" and on to 10 between two
// barriers. The step fails on "ten", which would normally delete the results of the row. But the
// next change cancels that error before on_error applies to it (Errors.Failing), so the readers of
// the step should get one change, from 5 to 10.
//
// With Errors.KeepsFormer, the step therefore puts off the deletion of a row that begins to fail,
// and remembers the last good row, 5, as the key's former row. At each barrier it emits the
// deletions of the rows that still fail, so no checkpoint needs to store former rows. Each such
// deletion is marked as the result of an error, so that a sink can hold its tombstone back.

const (
	// maxFormerBytes is the memory for the former rows of a step. Further deletions pass at once.
	maxFormerBytes = 8 << 20
	// formerBytes is the memory of a formerRow besides its contents.
	formerBytes = 640
	// formerPerPart is the number of rows that one call of Barrier deletes.
	formerPerPart = 1024
)

// formerRow is an input row whose results the readers still have, although it was replaced.
type formerRow struct {
	key string
	// good is the last version of the row that had no error.
	good []byte
	// deletions are the results of the change from good to the failing row.
	deletions record.Batch
}

func (f *formerRow) size() int {
	return formerBytes + len(f.key) + len(f.good) + f.deletions.Bytes
}

// formerRows has at most one formerRow for each key, oldest first.
type formerRows struct {
	order list.List
	byKey map[string]*list.Element
	bytes int
}

func (all *formerRows) add(f *formerRow) {
	if all.byKey == nil {
		all.byKey = map[string]*list.Element{}
	}
	all.byKey[f.key] = all.order.PushBack(f)
	all.bytes += f.size()
}

func (all *formerRows) take(e *list.Element) *formerRow {
	f := all.order.Remove(e).(*formerRow)
	delete(all.byKey, f.key)
	all.bytes -= f.size()
	return f
}

// resumeFormer continues from the former row of r's key, if the key has one. It turns the change
// from "ten" to 10 into one from 5 to 10, discards the deletions that were put off, and cancels the
// error of "ten".
func (l *lifted) resumeFormer(b *record.Batch, r *record.Record) error {
	e := l.former.byKey[string(r.Key)]
	if e == nil {
		return nil
	}
	before, after, err := Rows(r.Value)
	if err != nil || before == nil { // an insertion, as from a backfill, does not replace the failing row
		return err
	}

	f := l.former.take(e)
	l.errs.Failing.Retract(r, failing.ID{Key: r.Key, Row: before})
	r.Value = Pack(b, f.good, after)
	return nil
}

// putOff is called when the new row of r has an error that waits for the barrier. l.out[first:]
// then has the deletions of the old row's results. putOff marks them as caused by an error, and
// moves them from l.out into a formerRow. They stay in l.out, and so pass at once, without
// Errors.KeepsFormer or if the memory for former rows is full.
func (l *lifted) putOff(r *record.Record, first int) {
	results := l.out[first:]
	for i := range results {
		deletion.MarkFailed(&results[i])
	}
	if !l.errs.KeepsFormer || len(results) == 0 || l.former.bytes >= maxFormerBytes {
		return
	}

	before, _, _ := Rows(r.Value) // cannot fail: apply has decoded this change already
	f := &formerRow{key: string(r.Key), good: bytes.Clone(before)}
	f.deletions.KeepAll(results)
	l.former.add(f)
	l.out = l.out[:first]
}

// Barrier implements verb.Operator. It emits the deletions that were put off, for up to
// formerPerPart rows in one call. The wrapped operator has no state, so its Barrier is not called.
func (l *lifted) Barrier(_ record.CheckpointID, b *record.Batch) (more bool, err error) {
	for range min(l.former.order.Len(), formerPerPart) {
		b.KeepAll(l.former.take(l.former.order.Front()).deletions.Records)
	}
	return l.former.order.Len() > 0, nil
}
