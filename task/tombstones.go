package task

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/report/notice"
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
// writes its oldest tombstones.
const maxTombstoneBytes = 16 << 20

// heldTombstones has the tombstones that one chain holds back for an output. Rows pass at once. An
// unsettled checkpoint stores the tombstones as in-flight records for the output.
type heldTombstones struct {
	chain, output int
	hold          deletion.Hold
	// writers has the entries of all chains that write the output, including this one.
	writers tombstoneHolders
	queue   tombstoneQueue
	// limit is the share of maxTombstoneBytes.
	limit int
	// stored is true if the last barrier has left tombstones in the queue.
	stored bool
	// passing is scratch memory.
	passing []record.Record
}

// tombstoneHolders are the heldTombstones of a chain or a subtask.
type tombstoneHolders []*heldTombstones

// of returns the first entry for an output, or nil.
func (all tombstoneHolders) of(output int) *heldTombstones {
	for _, h := range all {
		if h.output == output {
			return h
		}
	}
	return nil
}

func (all tombstoneHolders) bytes() (n int) {
	for _, h := range all {
		n += h.queue.bytes
	}
	return n
}

// filling reports whether an early checkpoint would free much memory. An output does not count if
// the last barrier could not release its tombstones.
func (all tombstoneHolders) filling() bool {
	return slices.ContainsFunc(all, func(h *heldTombstones) bool { return h.queue.bytes > h.limit/4 && !h.stored })
}

// addHeldTombstones gives c a heldTombstones for an output that it writes, if the tombstones of
// that output must wait. It is not for a netted output, which holds back all its changes
// (netted.go).
func addHeldTombstones(s *Subtask, c *chain, output int) {
	hold := s.opts.Plan.Outputs[output].Tombstones
	if hold == deletion.HoldNone || c.tombstones.of(output) != nil {
		return
	}

	h := &heldTombstones{chain: c.index, output: output, hold: hold}
	h.writers = tombstoneHolders{h}
	for _, other := range s.tombstones {
		if other.output == output {
			other.writers = append(other.writers, h)
			h.writers = append(h.writers, other)
		}
	}
	c.tombstones = append(c.tombstones, h)
	s.tombstones = append(s.tombstones, h)

	alike := slices.DeleteFunc(slices.Clone(s.tombstones), func(other *heldTombstones) bool { return other.hold != hold })
	for _, other := range alike {
		other.limit = maxTombstoneBytes / len(alike)
	}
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

// holdsAll reports whether every tombstone must wait, because the query may bring back any deleted
// row.
func (h *heldTombstones) holdsAll() bool { return h.hold == deletion.HoldAll }

// selects reports whether r is a tombstone that must wait. Unless the output holds all of them,
// those are the tombstones of rows on which an expression has failed.
func (h *heldTombstones) selects(r *record.Record) bool {
	return r.Value == nil && r.Key != nil && (h.holdsAll() || deletion.IsFailed(r))
}

// isUnaffectedBy reports whether records neither add nor cancel a tombstone.
func (h *heldTombstones) isUnaffectedBy(records []record.Record) bool {
	for i := range records {
		if h.selects(&records[i]) {
			return false
		}
	}
	return h.writers.bytes() == 0
}

// add writes records, except for the tombstones that wait. Any record cancels an earlier tombstone
// of its row, in every chain that writes the output. If the output announces deletions, a waiting
// tombstone is also written at once, marked as provisional. Beyond the memory limit, add writes the
// oldest tombstones early.
func (h *heldTombstones) add(s *Subtask, records []record.Record) error {
	if h.isUnaffectedBy(records) {
		return s.write(h.chain, h.output, records)
	}

	// The dead letter of a refused record can cause a nested call, which must not reuse the buffer.
	passing := h.passing
	h.passing = nil
	for i := range records {
		r := &records[i]
		if r.Key != nil {
			topology.EnsureGroup(r, s.opts.Plan.Groups)
			for _, w := range h.writers {
				w.queue.cancel(r)
			}
		}
		if !h.selects(r) {
			passing = append(passing, *r)
			continue
		}

		h.queue.push(r)
		if o := &s.opts.Plan.Outputs[h.output]; o.Announces {
			passing = append(passing, deletion.Provisional(*r, o.Topic))
		}
	}

	err := s.write(h.chain, h.output, passing)
	h.passing = slices.Delete(passing, 0, len(passing))
	if excess := h.queue.bytes - h.limit; err == nil && excess > 0 {
		return h.writeEarly(s, h.queue.take(excess))
	}
	return err
}

// writeEarly writes tombstones whose rows may still return.
func (h *heldTombstones) writeEarly(s *Subtask, tombstones []record.Record) error {
	countAtOutput(s, h.output, notice.DeletedEarly, int64(len(tombstones)))
	return h.release(s, tombstones)
}

// release writes tombstones that have left the queue. If they were announced as provisional, they
// are marked as the confirmation of that.
func (h *heldTombstones) release(s *Subtask, tombstones []record.Record) error {
	if o := &s.opts.Plan.Outputs[h.output]; o.Announces {
		for i := range tombstones {
			tombstones[i] = deletion.Repeated(tombstones[i], o.Topic)
		}
	}
	return s.write(h.chain, h.output, tombstones)
}

// pass writes the tombstones if the barrier of cp is settled. Otherwise they stay, and cp stores them.
func (h *heldTombstones) pass(s *Subtask, cp *checkpoint, unsettled bool) error {
	wasStored := h.stored
	h.stored = false
	switch {
	case h.queue.bytes == 0:
		return nil
	case !unsettled:
		return h.release(s, h.queue.takeAll())
	// In these two cases the checkpoint cannot store the tombstones. If several chains write the
	// output, a restored tombstone could follow a newer row from another chain. And chain 0 cannot
	// take in-flight records for an output after a restore.
	case len(h.writers) > 1 || h.chain == 0:
		cp.asksToSettle = true
		return h.writeEarly(s, h.queue.takeAll())
	}

	held := h.queue.all()
	if wasStored {
		countAtOutput(s, h.output, notice.UnsettledHeld, int64(len(held)))
	}
	cp.hold(s.opts.Index, topology.Target{Kind: topology.ToOutput, Index: h.output}, held)
	cp.asksToSettle = true
	h.stored = true
	return nil
}
