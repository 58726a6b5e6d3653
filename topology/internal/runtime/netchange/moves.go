package netchange

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/verb"
)

// moves is the step of NewMoves. It holds only the deletions with the mark of change.MarkMoved.
type moves struct {
	*operator
	// spare is the memory for the next results.
	spare []record.Record
}

// NewMoves returns the step for a table whose rows can be absent for a moment. Suppose that a table
// upstream is keyed by city, and the sink by shop. If a shop relocates, its row moves to another
// key upstream, and the sink gets a deletion and an insertion of the same shop. The deletion has
// the mark of change.MarkMoved.
//
// The step merges such a deletion with the next change of its key, and passes all other changes at
// once. Both changes of a move arrive before the next aligned barrier. A deletion that is still
// held at that barrier therefore has no insertion, and is released.
func NewMoves(o Options) verb.Operator { return &moves{operator: newOperator(o)} }

// Process implements verb.Operator.
func (m *moves) Process(b *record.Batch) error {
	in := b.Records
	b.Records = m.spare[:0]
	for i := range in {
		if err := m.apply(b, &in[i]); err != nil {
			return err
		}
	}

	clear(in)
	m.spare = in
	return nil
}

// apply holds r if it is a marked deletion. Any other change goes to b at once, after it was merged
// with the held deletion of its key if there is one.
func (m *moves) apply(b *record.Batch, r *record.Record) error {
	_, after, err := change.Rows(r.Value)
	switch {
	case err != nil:
		return err
	case after == nil && change.IsMoved(r):
		return m.merge(b, r)
	case m.held.isEmpty():
		b.Records = append(b.Records, *r)
		return nil
	}

	at, err := m.held.find(r.Key)
	if err != nil {
		return err
	}
	if at.value == nil {
		b.Records = append(b.Records, *r)
		return nil
	}

	when, err := m.combine(b, &at, r)
	if err != nil {
		return err
	}
	if err := m.held.drop(&at); err != nil {
		return err
	}
	return m.release(b, r.Key, m.encode(r, when))
}
