package aggregate

import (
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/step"
)

// With emit: on_checkpoint, a record only changes the entry of its key. This file emits the rows at
// the barrier, one for each key that the state store lists as changed.

// emitted and emittedBytes are the number of rows and the approximate size at which a chunk of a
// barrier's output ends. A key group is never split.
const emitted, emittedBytes = 2048, 1 << 20

// emitChanged appends the rows of keys that have changed since the last barrier, and reports
// whether there may be more of them. The next call resumes at the key group f.emitting. It does
// nothing without emit: on_checkpoint, the option that layout.Time stands for.
func (f *fold) emitChanged(b *record.Batch) (more bool, err error) {
	if !f.layout.Time {
		return false, nil
	}

	for size := 0; int(f.emitting) < f.ctx.Groups; f.emitting++ {
		if len(b.Records) >= emitted || size >= emittedBytes {
			return true, nil
		}
		before := len(b.Records)
		if err := f.emitGroup(f.emitting, b); err != nil {
			return false, err
		}
		for i := range b.Records[before:] {
			size += len(b.Records[before+i].Value)
		}
	}
	f.emitting = 0
	return false, nil
}

// emitGroup appends the rows of the changed keys of one key group to b.
//
// A key that expires by event time before the barrier must emit its pending row first, so with such
// a TTL each entry has a flag that marks its row as pending (tracksPending). emitGroup clears that
// flag, so that a later expiry does not emit the row again.
func (f *fold) emitGroup(group record.KeyGroup, b *record.Batch) error {
	var pending [][]byte
	err := f.table.Changed(group, func(key, entry []byte) error {
		r, ok, err := f.changedRow(b, group, key, entry)
		if ok {
			b.Records = append(b.Records, r)
		}
		if f.header.tracksPending {
			pending = append(pending, r.Key)
		}
		return err
	})
	if err != nil {
		return err
	}

	for _, key := range pending {
		entry, _, err := f.upsert(group, key)
		if err != nil {
			return err
		}
		f.header.clearPending(entry)
	}
	return nil
}

// changedRow returns the result of a key for emit: on_checkpoint. It reports false if the row has
// gone to on_error. The result does not come from one input record, so its offset, partition and
// source are -1.
func (f *fold) changedRow(
	b *record.Batch, group record.KeyGroup, key, entry []byte,
) (r record.Record, ok bool, err error) {
	if len(entry) < f.emptySize() {
		return r, false, tooShort(key, entry)
	}

	r = record.Record{
		Key: format.Copy(b, key), Group: group, Offset: -1, Partition: -1, Source: -1,
		Timestamp: f.header.timestamp(entry),
	}
	if r.Value, err = f.rows.row(b, entry[f.header.size:]); err != nil {
		return r, false, step.Refuse(f.ctx.Reject, new(r), fmt.Errorf("key %q: %w", key, err))
	}
	return r, true, nil
}
