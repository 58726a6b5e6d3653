package task

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// A query can delete a row and bring it back a moment later, while one change is still on its way
// through the plan. A consumer that acted on the tombstone would lose the row. So such tombstones
// wait for a settled barrier (see doc.go), and a later row with the same key cancels them. The plan
// gives each output a deletion.Hold, which says whether all of its tombstones wait, none, or only
// those of rows on which an expression has failed.
//
// A database that is fed from the topic may need the order between different keys, which a delayed
// tombstone would break. Such an output announces its deletions: it also writes each waiting
// tombstone at once, marked as provisional, and writes it again when the wait is over.

// maxTombstoneBytes is the memory that the outputs of a subtask with the same deletion.Hold divide
// among themselves. At a quarter of its share, an output asks for a checkpoint. Beyond its share, it
// moves its tombstones to its log; see held_output.go.
const maxTombstoneBytes = 16 << 20

// heldTombstones has the tombstones that an output holds back. Rows pass at once.
type heldTombstones struct {
	planned *topology.Output
	queue   tombstoneQueue
	// limit is the share of maxTombstoneBytes.
	limit int
	// passing is scratch memory.
	passing []record.Record
}

// makePlain removes the headers that mark a tombstone as provisional, or as the repetition of a
// provisional one (package deletion). Those headers name their topic. If the job reads a topic with
// the same name as the output, a result can inherit one from its input. Consumers of the output
// might then skip a real deletion.
func makePlain(s *Subtask, output int, records []record.Record) {
	for i := range records {
		if r := &records[i]; r.Value == nil && len(r.Headers) > 0 {
			*r = deletion.Plain(*r, s.opts.Plan.Outputs[output].Topic)
		}
	}
}

// selects reports whether r is a tombstone that must wait. Unless the output holds all of them,
// those are the tombstones of rows on which an expression has failed.
func (t *heldTombstones) selects(r *record.Record) bool {
	return r.Value == nil && r.Key != nil && (t.planned.Tombstones == deletion.HoldAll || deletion.IsFailed(r)) &&
		!deletion.IsProvisional(r, t.planned.Topic)
}

// isUnaffectedBy reports whether records neither add nor cancel a tombstone.
func (t *heldTombstones) isUnaffectedBy(records []record.Record) bool {
	for i := range records {
		if t.selects(&records[i]) {
			return false
		}
	}
	return t.queue.bytes == 0
}

// add writes records to the output h, except for the tombstones that wait. Any record cancels an
// earlier tombstone of its row. If the output announces deletions, a waiting tombstone is also
// written at once, marked as provisional.
func (t *heldTombstones) add(s *Subtask, h *heldOutput, records []record.Record) error {
	if t.isUnaffectedBy(records) {
		return s.write(h.chain, h.index, records)
	}

	// The dead letter of a refused record can cause a nested call, which must not reuse the buffer.
	passing := t.passing
	t.passing = nil
	for i := range records {
		r := &records[i]
		if r.Key != nil {
			topology.EnsureGroup(r, s.opts.Plan.Groups)
			t.queue.cancel(r)
		}
		if !t.selects(r) {
			passing = append(passing, *r)
			continue
		}

		t.queue.push(r)
		if t.planned.Announces {
			passing = append(passing, deletion.Provisional(*r, t.planned.Topic))
		}
	}

	err := s.write(h.chain, h.index, passing)
	t.passing = slices.Delete(passing, 0, len(passing))
	return err
}

// excess returns by how many bytes the queue exceeds its memory.
func (t *heldTombstones) excess() int { return t.queue.bytes - t.limit }

// take removes the oldest tombstones, until it has freed size bytes. If they were announced as
// provisional, they are marked as the confirmation of that.
func (t *heldTombstones) take(size int) (tombstones []record.Record) {
	if size >= t.queue.bytes {
		tombstones = t.queue.takeAll()
	} else {
		tombstones = t.queue.take(size)
	}

	if t.planned.Announces {
		for i := range tombstones {
			tombstones[i] = deletion.Repeated(tombstones[i], t.planned.Topic)
		}
	}
	return tombstones
}
