package netchange

import (
	"math"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/verb"
)

// changeBytes is the most bytes of a table's changes that a Batch holds. It bounds the work that a
// barrier causes downstream.
const changeBytes = 2 << 20

// Batch holds the last record of each key that has changed recently. That saves the work of
// processing the earlier ones downstream. The owner must release the oldest records while the Batch
// is full, and all of them at a barrier, because no checkpoint stores a Batch.
type Batch struct {
	operator
	limit int
}

// NewBatch returns an empty Batch that is full beyond limit bytes. sources has the names of the
// job's sources, indexed by record.Record.Source.
func NewBatch(sources []string, limit int) *Batch {
	const neverSpills = math.MaxInt / 4 // not MaxInt, because the buffer doubles its limit in a comparison
	return &Batch{operator{opts: Options{Sources: sources}, held: newBuffer(neverSpills, nil, 0)}, limit}
}

// Hold keeps a copy of r in place of the record of its key. A record of the same size keeps its
// place in the order, so that frequent keys stay in the processor's cache.
func (m *Batch) Hold(r *record.Record) error {
	at, err := m.held.find(r.Key)
	if err != nil {
		return err
	}
	encoded := m.encode(r, always) // with always, release passes r on without comparing rows
	if len(encoded) == len(at.value) {
		copy(at.value, encoded)
		return nil
	}
	return m.held.put(&at, encoded)
}

// IsFull reports whether the records exceed the memory of the Batch.
func (m *Batch) IsFull() bool { return m.held.live > m.limit }

// IsEmpty reports whether the Batch has no record.
func (m *Batch) IsEmpty() bool { return m.held.isEmpty() }

// Release moves the oldest record to the end of b. The Batch must not be empty.
func (m *Batch) Release(b *record.Batch) error {
	key, held, err := m.held.take()
	if err != nil {
		return err
	}
	return m.release(b, key, held)
}

// changeBatch is a Batch of the changes of a table, as an operator.
type changeBatch struct {
	*Batch
	// passesInserts is true if the insertion of a key without a held change passes at once.
	passesInserts bool
}

// NewChangeBatch returns an operator that merges the successive changes of each key of a table.
// Each row of that table must be one input record, as in a table that a source reads. A merged
// change keeps the partition and offset of the last change, since its new row is that record.
// The operator holds at most limit bytes, and never more than changeBytes.
//
// With passesInserts, a new row does not wait. That serves the right side of a join, whose left
// rows would otherwise first be joined without the new row. Of o, only Sources and CarriesUnions count.
func NewChangeBatch(o Options, limit int, passesInserts bool) verb.Operator {
	m := NewBatch(o.Sources, min(limit, changeBytes))
	m.opts.CarriesUnions = o.CarriesUnions
	return &changeBatch{m, passesInserts}
}

// hold merges r with the change that is held for its key, or reports that r passes at once.
func (m *changeBatch) hold(r *record.Record) (passes bool, err error) {
	at, err := m.held.find(r.Key)
	if err != nil {
		return false, err
	}
	if m.passesInserts && at.value == nil && isInsert(r) {
		return true, nil
	}

	// combine writes to its batch only if Options.Routed is set, which it never is here. when tells
	// release whether to pass the change on even if its old and its new row are equal.
	when, err := m.combine(nil, &at, r)
	if err != nil {
		return false, err
	}
	return false, m.held.put(&at, m.encode(r, when))
}

func isInsert(r *record.Record) bool {
	before, _, err := change.Rows(r.Value)
	return err == nil && before == nil
}

// Process implements verb.Operator.
func (m *changeBatch) Process(b *record.Batch) error {
	in := b.Records
	b.Records = in[:0]
	for i := range in {
		if i%prefetchKeys == 0 {
			m.held.prefetch(in[i:])
		}
		passes, err := m.hold(&in[i])
		if err != nil {
			return err
		}
		if passes {
			b.Records = append(b.Records, in[i])
		}
	}
	clear(in[len(b.Records):])

	for m.IsFull() {
		if err := m.Release(b); err != nil {
			return err
		}
	}
	return nil
}
