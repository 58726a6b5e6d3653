package netchange

import (
	"math"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// batchBytes is the size of the rows that a batch holds. It bounds the work that a barrier causes downstream.
const batchBytes = 2 << 20

// batch holds the last rows of the keys that have changed most recently.
type batch struct{ *operator }

// NewBatch returns the step that merges the rows of an aggregate. It only saves work, so it has no
// state, and passes on the rows that do not fit in memory. sources is Options.Sources.
func NewBatch(sources []string) verb.Operator {
	const neverSpills = math.MaxInt / 4
	return &batch{operator: &operator{opts: Options{Sources: sources}, held: newBuffer(neverSpills, nil, 0)}}
}

// hold is replace, but a row that stands for several input records names none of them. An error would
// otherwise blame the last record, which may be valid.
func (m *batch) hold(r *record.Record) error {
	at, err := m.held.find(r.Key)
	if err != nil {
		return err
	}
	if at.value != nil {
		r.Source, r.Partition, r.Offset = -1, -1, -1
	}
	return m.held.put(&at, m.encode(r, always))
}

// Process implements verb.Operator.
func (m *batch) Process(b *record.Batch) error {
	in := b.Records
	for i := range in {
		if err := m.hold(&in[i]); err != nil {
			return err
		}
	}
	clear(in)

	b.Records = in[:0]
	for m.held.live > batchBytes {
		key, held := m.held.takeFromMemory()
		if err := m.release(b, key, held); err != nil {
			return err
		}
	}
	return nil
}
