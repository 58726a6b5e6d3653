// Package combine pre-aggregates records before the exchange, like the local phase of Flink's
// local-global aggregation.
//
// A combiner replaces the records that one key has in one batch by a partial result, which the
// aggregate merges into its state. It keeps nothing from one batch to the next, so it has nothing to
// flush at a barrier or a watermark. It rejects no record: whatever it cannot fold continues
// unchanged, and the aggregate applies on_error or on_late.
package combine

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/step"
)

// Folder builds one partial result at a time.
type Folder interface {
	// Pane tells which records of a key may share a partial result. ok is false for a record that
	// must reach the aggregate unchanged.
	Pane(r *record.Record) (pane int64, ok bool)
	// Read evaluates a record. After an error, the record reaches the aggregate unchanged.
	Read(r *record.Record) error
	// Add adds the record of the last Read, and returns the size of the partial result in bytes. An
	// error ends the attempt.
	Add() (size int, err error)
	// Take returns the partial result, which is valid until the next Add, and starts an empty one.
	Take() []byte
}

const (
	// minRepeats is the smallest group that is folded. Fewer records are cheaper to send as they
	// are.
	minRepeats = 4
	// maxRecords bounds the records that are indexed together.
	maxRecords = 4096
	// maxBytes bounds the partial results of one batch. The record that reaches it is the last one
	// to be folded.
	maxBytes = 1 << 20
	// If a batch shrinks by less than 1/minSaving, the next batches pass unexamined. Their number
	// doubles with each such batch in a row, up to maxPause.
	minSaving, maxPause = 16, 64
)

// folded is the record.Record.Side of a record that has gone into the partial result of a later
// record. It never leaves Process.
const folded = record.PartialSide - 1

// Operator is a combiner. It implements verb.Operator.
type Operator struct {
	folder    Folder
	validator *step.Validator
	index     index
	// room is what is left of maxBytes in the current batch.
	room int
	// pause is the length of the last pause in batches, and skip is what is left of it.
	pause, skip int
}

// New returns a combiner. validator is the aggregate's check for valid JSON, and may be nil. The
// combiner must apply it, because the aggregate never sees the records that are folded.
func New(folder Folder, validator *step.Validator) *Operator {
	return &Operator{folder: folder, validator: validator, index: newIndex()}
}

// Folder returns the argument of New.
func (o *Operator) Folder() Folder { return o.folder }

// Process implements verb.Operator. It folds each group of at least minRepeats records with the
// same key and pane into a partial result. If that hardly shrinks the batch, as with mostly
// distinct keys, the combiner pauses: it passes the next batches on unexamined.
func (o *Operator) Process(b *record.Batch) error {
	before := len(b.Records)
	if before < minRepeats {
		return nil
	}
	if o.skip > 0 {
		o.skip--
		return nil
	}
	o.room = maxBytes
	for records := range slices.Chunk(b.Records, maxRecords) {
		for _, g := range o.index.build(records, o.folder) {
			if g.count < minRepeats {
				continue
			}
			if err := o.fold(b, records, g.first); err != nil {
				return err
			}
		}
	}
	removeFolded(b)
	if saved := before - len(b.Records); saved*minSaving >= before {
		o.pause = 0
	} else {
		o.pause = min(max(1, 2*o.pause), maxPause)
	}
	o.skip = o.pause
	return nil
}

// fold folds the group whose first record has the index first. The partial result takes the place
// of the last folded record, and removeFolded later drops the other folded ones. A record that
// cannot be read stays as it is.
//
// Folding stops once the batch has maxBytes of partial results. It also stops at a record of
// another source. A restore drops the in-flight records of a source that an edit has removed, and
// it could not take those out of a partial result that mixes sources. The remaining records of the
// group then follow the partial result.
func (o *Operator) fold(b *record.Batch, records []record.Record, first int32) (err error) {
	var last *record.Record
	for i, size := first, 0; i != none && size < o.room; i = o.index.next[i] {
		r := &records[i]
		if r.Source != records[first].Source {
			break
		}
		if o.read(r) != nil {
			continue
		}
		if size, err = o.folder.Add(); err != nil {
			return err
		}
		r.Side, last = folded, r
	}
	if last != nil {
		last.Value, last.Headers, last.Side = format.Copy(b, o.folder.Take()), nil, record.PartialSide
		o.room -= len(last.Value)
	}
	return nil
}

func (o *Operator) read(r *record.Record) (err error) {
	defer step.Recover(&err)
	if err := o.validator.Validate(r); err != nil {
		return err
	}
	return o.folder.Read(r)
}

func removeFolded(b *record.Batch) {
	kept := 0
	for i := range b.Records {
		if b.Records[i].Side == folded {
			continue
		}
		if kept != i {
			b.Records[kept] = b.Records[i]
		}
		kept++
	}
	clear(b.Records[kept:])
	b.Records = b.Records[:kept]
}

// Barrier implements verb.Operator. Nothing is held back.
func (*Operator) Barrier(record.CheckpointID, *record.Batch) (more bool, err error) {
	return false, nil
}
