package netchange

import (
	"math"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/verb"
)

// batchBytes is the size of the rows that a batch holds. It bounds the work that a barrier causes downstream.
const batchBytes = 2 << 20

// batch holds the last rows or changes of the keys that have changed most recently. It only saves work,
// so it has no state, and passes on what does not fit in memory.
type batch struct {
	*operator
	// passesInserts is the argument of NewChangeBatch.
	passesInserts bool
}

// NewRowBatch returns an operator that merges the rows of an aggregate. sources is Options.Sources.
func NewRowBatch(sources []string) verb.Operator {
	return &batch{operator: newInMemory(Options{Sources: sources})}
}

// NewChangeBatch returns an operator that merges the changes of a table whose rows are input records. A
// merged change keeps the position of the last one, which has brought its row. With passesInserts, a new
// row does not wait.
func NewChangeBatch(sources []string, passesInserts bool) verb.Operator {
	return &batch{operator: newInMemory(Options{Sources: sources, Table: true}), passesInserts: passesInserts}
}

func newInMemory(o Options) *operator {
	const neverSpills = math.MaxInt / 4
	return &operator{opts: o, held: newBuffer(neverSpills, nil, 0)}
}

// hold merges r with what is held for its key, or reports that r passes at once.
func (m *batch) hold(r *record.Record) (passes bool, err error) {
	at, err := m.held.find(r.Key)
	if err != nil {
		return false, err
	}

	when := always
	switch {
	case m.passesInserts && at.value == nil && isInsert(r):
		return true, nil
	case m.opts.Table:
		if when, err = m.combine(nil, &at, r); err != nil { // it needs a batch only for a routed table
			return false, err
		}
	case at.value != nil:
		// The row stands for several input records. An error must not blame the last one, which may be valid.
		r.Source, r.Partition, r.Offset = -1, -1, -1
	}
	return false, m.held.put(&at, m.encode(r, when))
}

func isInsert(r *record.Record) bool {
	before, _, err := change.Rows(r.Value)
	return err == nil && before == nil
}

// Process implements verb.Operator.
func (m *batch) Process(b *record.Batch) error {
	in := b.Records
	b.Records = in[:0]
	for i := range in {
		passes, err := m.hold(&in[i])
		if err != nil {
			return err
		}
		if passes {
			b.Records = append(b.Records, in[i])
		}
	}
	clear(in[len(b.Records):])

	for m.held.live > batchBytes {
		key, held := m.held.takeFromMemory()
		if err := m.release(b, key, held); err != nil {
			return err
		}
	}
	return nil
}
