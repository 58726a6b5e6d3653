// Package netchange is the step of a sink with net changes. It holds the last change of each key
// until the barrier. If a row goes from 5 to 6 and on to 7 between two barriers, the sink gets one
// change, from 5 to 7. If the row returns to 5, the sink usually gets nothing. NewMoves and Batch
// hold only some changes.
//
// The step passes everything on before the subtask takes its snapshot, so no checkpoint holds an
// entry of it. It is therefore not in the blueprint, the description of the pipeline in a
// checkpoint, and a job can gain or lose it at any restart.
//
// A change is a record whose value has the old and the new row of a key; see package change. To
// release a held change is to pass it downstream.
package netchange

import (
	"encoding/binary"

	"github.com/weirstream/weir/internal/contracts/traced"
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
	// Backfills is true if the step may get scanned rows: stored rows that a table sends again
	// after an edit. Such a row overwrites whatever the topic has for its key, which the step does
	// not know. It has a negative record.Record.Source.
	Backfills bool
	// OutputsAhead is true if the topic may have rows from a checkpoint that has failed or was
	// rolled back. A change is then written even if its old and its new row are equal.
	OutputsAhead bool
	// AdoptsRows is true for the copy of a source in a table that another program may have loaded. A
	// row that comes and goes between two barriers is then deleted, because the table may have had it.
	AdoptsRows bool
	// CarriesUnions is change.Errors.CarriesUnions.
	CarriesUnions bool
	// Routed is true if each row of the table chooses its topic. Some changes of a key must then
	// not be merged; see combine.
	Routed bool
	// Sources are the names of the job's sources, indexed by record.Record.Source.
	Sources []string
	// Spill takes the changes that do not fit in memory, all in the key group SpillGroup.
	Spill      verb.Table
	SpillGroup record.KeyGroup
}

// operator is the step that New returns. Batch and moves embed it for its buffer and its merging.
type operator struct {
	opts Options
	held *buffer
	// merged and encoded are scratch memory.
	merged, encoded []byte
}

// New returns the step. All records of a key must reach the same subtask.
func New(o Options) verb.Operator { return newOperator(o) }

func newOperator(o Options) *operator {
	return &operator{opts: o, held: newBuffer(memoryBytes, o.Spill, o.SpillGroup)}
}

// Process implements verb.Operator. A record without a key replaces no other, and passes at once. A
// final change is dropped: it only says that a row has left the state of its table, and the topic
// keeps that row as it is.
func (o *operator) Process(b *record.Batch) (err error) {
	in := b.Records
	b.Records = in[:0] // each record adds at most one
	for i, r := range in {
		if i%prefetchKeys == 0 {
			o.held.prefetch(in[i:])
		}

		switch {
		case r.Key == nil:
			b.Records = append(b.Records, r)
		case !o.opts.Table:
			err = o.replace(&r)
		case !change.IsFinal(r.Value):
			err = o.merge(b, &r)
		}
		if err != nil {
			return err
		}
	}

	clear(in[len(b.Records):])
	return nil
}

// A held record has one of these bytes after its key group. It tells whether the record is written
// even if its old and its new row are equal. A merged change has the greater of the two bytes.
const (
	// ifChanged marks a change whose old row is the one that the topic has.
	ifChanged byte = iota
	always
)

// replace holds r in place of the held record of its key.
func (o *operator) replace(r *record.Record) error {
	at, err := o.held.find(r.Key)
	if err != nil {
		return err
	}
	return o.held.put(&at, o.encode(r, always))
}

// encode returns r as it is held. The result is valid until the next call.
func (o *operator) encode(r *record.Record, when byte) []byte {
	o.encoded = binary.BigEndian.AppendUint32(o.encoded[:0], uint32(r.Group))
	o.encoded = keyed.AppendRecord(append(o.encoded, when), r, o.opts.Sources)
	return o.encoded
}

// merge holds r together with the held change of its key.
func (o *operator) merge(b *record.Batch, r *record.Record) error {
	at, err := o.held.find(r.Key)
	if err != nil {
		return err
	}
	when, err := o.combine(b, &at, r)
	if err != nil {
		return err
	}
	return o.held.put(&at, o.encode(r, when))
}

// combine merges the change r with the one that is held for its key, if the slot has one: r gets
// the old row of the held change. If one change cannot stand for both, it releases the held one to
// b instead. It returns ifChanged or always for the change in r.
func (o *operator) combine(b *record.Batch, at *slot, r *record.Record) (when byte, err error) {
	when = ifChanged
	// The topic may have another row than the old row of r: one from a failed checkpoint, or one
	// that a scanned row replaces, or one that the job has never seen. The change must then be
	// written even if it has no net effect.
	if o.opts.OutputsAhead || o.opts.Backfills && r.Source < 0 || change.IsUnknownDeletion(r) {
		when = always
	}
	earlier := at.value
	if earlier == nil {
		return when, nil
	}

	first, last, err := heldRows(earlier)
	if err != nil {
		return when, err
	}
	before, after, err := change.Rows(r.Value)
	if err != nil {
		return when, err
	}

	// With routing, the rows a, b and c of the changes a->b and b->c may each belong to another
	// topic. A merged change a->c would write nothing to the topic of b, which is wrong in two
	// cases. If the held change is marked always, that topic may have b already, and needs its
	// deletion. And if b has become final, that topic must get b and keep it. The second case shows
	// in that r does not start from b.
	if o.opts.Routed && (earlier[groupBytes] == always || !change.Same(last, before)) {
		return when, o.release(b, r.Key, earlier)
	}

	o.merged = change.Append(o.merged[:0], first, after)
	r.Value = o.merged
	return max(when, earlier[groupBytes]), nil
}

// heldRows returns the old and the new row of a change that encode has written.
func heldRows(held []byte) (before, after []byte, err error) {
	_, value, err := keyed.ReadValue(held[groupBytes+1:])
	if err != nil {
		return nil, nil, err
	}
	return change.Rows(value)
}

// Barrier implements verb.Operator. It releases the oldest held changes, a limited number in each
// call, and reports whether more are left.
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
		// release allocates in b even for a change that it drops. The caller resets only a batch
		// that has records, so free that memory here.
		b.Reset()
	}
	return !o.held.isEmpty(), nil
}

// release appends a held record to b, unless it is marked ifChanged and its old and its new row are
// equal, with no union whose branch may differ.
func (o *operator) release(b *record.Batch, key, held []byte) error {
	r, err := keyed.ReadRecord(format.Copy(b, held[groupBytes+1:]), o.opts.Sources)
	if err != nil {
		return err
	}
	if held[groupBytes] == ifChanged {
		before, after, err := change.Rows(r.Value)
		mayDiffer := after == nil && o.opts.AdoptsRows || after != nil && o.opts.CarriesUnions && traced.Has(&r)
		if err != nil || change.Same(before, after) && !mayDiffer {
			return err
		}
	}

	r.Key = append(b.Alloc(len(key))[:0], key...)
	r.Group = record.KeyGroup(binary.BigEndian.Uint32(held))
	b.Records = append(b.Records, r)
	return nil
}
