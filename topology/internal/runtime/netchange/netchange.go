// Package netchange is the step of a sink with emit: on_checkpoint. It holds the last change of each
// key until the barrier.
//
// The step passes everything on before its state is frozen, so no checkpoint holds an entry of it.
// It is therefore not in the blueprint, and a job can gain or lose it at any restart.
package netchange

import (
	"encoding/binary"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/verb"
)

const (
	// memoryBytes is the size of the held changes in memory. Further ones go to Options.Spill.
	memoryBytes = 4 << 20
	// One call of Barrier takes at most partRecords changes, and ends once they have partBytes.
	partRecords, partBytes = 1024, 1 << 20
	// groupBytes is the size of the key group, with which a held record begins.
	groupBytes = 4
)

// Options are what the step of one subtask is built from.
type Options struct {
	// Table is true if the records are the changes of a table. Otherwise they are rows and tombstones.
	Table bool
	// Backfills is true if the step may get scanned rows, which replace unknown rows in the topic.
	Backfills bool
	// Sources are the names behind record.Record.Source.
	Sources []string
	// Spill takes the changes that do not fit in memory, all in the key group SpillGroup.
	Spill      verb.Table
	SpillGroup record.KeyGroup
}

type operator struct {
	opts Options
	held buffer
	// merged and encoded are scratch memory.
	merged, encoded []byte
}

// New returns the step. All records of a key must reach the same subtask.
func New(o Options) verb.Operator {
	return &operator{opts: o, held: newBuffer(memoryBytes, o.Spill, o.SpillGroup)}
}

// Process implements verb.Operator. A record without a key replaces no other, and passes at once.
func (o *operator) Process(b *record.Batch) error {
	passed := b.Records[:0]
	for i := range b.Records {
		switch r := &b.Records[i]; {
		case r.Key == nil:
			passed = append(passed, *r)
		case o.opts.Table && change.IsFinal(r.Value): // the topic keeps its row
		default:
			if err := o.hold(r); err != nil {
				return err
			}
		}
	}

	clear(b.Records[len(passed):])
	b.Records = passed
	return nil
}

// A held record has one of these bytes after its key group.
const (
	// ifChanged marks a change whose old row is the one that the topic has.
	ifChanged byte = iota
	always
)

func (o *operator) hold(r *record.Record) (err error) {
	when := always
	if o.opts.Table {
		if when, err = o.merge(r); err != nil {
			return err
		}
	}

	o.encoded = binary.BigEndian.AppendUint32(o.encoded[:0], uint32(r.Group))
	o.encoded = keyed.AppendRecord(append(o.encoded, when), r, o.opts.Sources)
	return o.held.put(r.Key, o.encoded)
}

// merge gives r the old row of its key's first change since the barrier.
func (o *operator) merge(r *record.Record) (when byte, err error) {
	earlier, err := o.held.get(r.Key)
	switch {
	case err != nil:
		return 0, err
	case earlier == nil && o.opts.Backfills && r.Source < 0:
		return always, nil
	case earlier == nil:
		return ifChanged, nil
	}

	_, first, err := keyed.ReadValue(earlier[groupBytes+1:])
	if err != nil {
		return 0, err
	}
	before, _, err := change.Rows(first)
	if err != nil {
		return 0, err
	}

	_, after, err := change.Rows(r.Value)
	o.merged = change.Append(o.merged[:0], before, after)
	r.Value = o.merged
	return earlier[groupBytes], err
}

// Barrier implements verb.Operator.
func (o *operator) Barrier(_ record.CheckpointID, b *record.Batch) (more bool, err error) {
	for taken, size := 0, 0; taken < partRecords && size < partBytes && !o.held.isEmpty(); taken++ {
		key, held, err := o.held.take()
		if err != nil {
			return false, err
		}

		size += len(key) + len(held)
		if err := o.release(b, key, held); err != nil {
			return false, err
		}
	}

	if len(b.Records) == 0 {
		b.Reset() // the caller resets only a batch with records
	}
	return !o.held.isEmpty(), nil
}

// release appends a held record to b, unless its row has ended as it began.
func (o *operator) release(b *record.Batch, key, held []byte) error {
	r, err := keyed.ReadRecord(format.Copy(b, held[groupBytes+1:]), o.opts.Sources)
	if err != nil {
		return err
	}
	if held[groupBytes] == ifChanged {
		if before, after, err := change.Rows(r.Value); err != nil || change.Same(before, after) {
			return err
		}
	}

	r.Key = append(b.Alloc(len(key))[:0], key...)
	r.Group = record.KeyGroup(binary.BigEndian.Uint32(held))
	b.Records = append(b.Records, r)
	return nil
}
