package task

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// partBytes is the approximate size of the results between two checks for backpressure. A few
// records can produce results from state that are thousands of times their own size.
const partBytes = 1 << 20

// processParts runs step i, whose operator emits its results in parts of about partBytes, and
// passes each part downstream. Under backpressure, the unprocessed records go to the chain's replay
// queue. In three cases they cannot wait there, and all are processed:
//
//   - They are the pending output of a barrier, so their results belong before it.
//   - They are stored rows of a table that a recomputation is scanning (backfill.go). Changes of
//     the same rows follow at once, and must not overtake them.
//   - They are in chain 0, whose queue nothing replays.
func (s *Subtask) processParts(i int, b *record.Batch) error {
	c := s.chains[s.opts.Plan.Steps[i].Chain]
	for waiting := len(c.ahead); ; {
		rest, err := s.processPart(i, b)
		if err != nil || len(rest) == 0 {
			return err
		}
		if r := s.steps[i].retrier; r.Paused() {
			s.stats.Steps[i].RecordsIn.Add(-int64(len(rest))) // counted again when they are processed
			r.hold(rest)
			return nil
		}
		if c.index == 0 {
			s.pace.parts++ // many parts make the next batch of the source smaller; see pace.go
		}
		clear(b.Records[:cap(b.Records)]) // rest shares this array and would retain all that it refers to
		mayWait := c.index > 0 && !c.flushing() && !c.scanning
		// Stop if the chain has no capacity. Also stop if the replay queue has grown since the call
		// began, because a later step has then had to queue the results of this part. A later
		// step that is paused would have to hold all further results.
		if mayWait && (len(c.ahead) > waiting || !c.hasCapacity() || c.awaitsRetry()) {
			s.stats.Steps[i].RecordsIn.Add(-int64(len(rest))) // counted again when they are processed
			entry := s.replayEntry(i, rest)
			first, _ := slices.BinarySearchFunc(c.ahead, entry, furtherFirst)
			c.enqueue(first, entry)
			return nil
		}
		b.Records = rest
	}
}

// queueBehind adds records to the replay queue of c if older ones wait there for the same step, and
// reports whether it did. Without that, they would overtake the older ones when the step before
// emits again ahead of the next replay, as in a self-join or at an unaligned barrier. Scanned rows
// of a table are never queued; see processParts.
func (s *Subtask) queueBehind(c *chain, t topology.Target, records []record.Record) bool {
	if t.Kind != topology.ToStep || c.scanning {
		return false
	}
	at, found := slices.BinarySearchFunc(c.ahead, Restored{Target: t}, furtherFirst)
	if !found {
		return false
	}
	for at < len(c.ahead) && c.ahead[at].Target == t {
		at++
	}

	entry := s.replayEntry(t.Index, records)
	c.enqueue(at, entry)
	// The barrier that is passing has already copied the queue into its checkpoint. These records
	// belong before that barrier too, so they are added as in-flight records.
	if c.flushing() {
		c.passing.overtake(Overtaken{NoEdge, entry.From, s.opts.Index, []topology.Target{t}, slices.Clone(entry.Records)})
	}
	return true
}

// replayEntry returns an entry for step i with copies of records.
func (s *Subtask) replayEntry(i int, records []record.Record) Restored {
	var own record.Batch // never reset; see chain.ahead
	own.KeepAll(records)
	target := topology.Target{Kind: topology.ToStep, Index: i}
	return Restored{Chain: s.opts.Plan.Steps[i].Chain, Target: target, From: s.opts.Index, Records: own.Records}
}

// enqueue inserts an entry into the replay queue, which must stay in the order of furtherFirst.
func (c *chain) enqueue(at int, entry Restored) {
	c.ahead = slices.Insert(c.ahead, at, entry)
	c.aheadRecords.Add(int64(len(entry.Records)))
}

// processPart processes the first records of b, emits their results, and returns the other records.
// The results use a separate batch that is reset at once, because b would retain the memory of all
// chunks.
func (s *Subtask) processPart(i int, b *record.Batch) (rest []record.Record, err error) {
	part := &s.steps[i].part
	part.Records = b.Records
	rest, err = emitPart(s, i, part)
	b.Records, part.Records = part.Records, nil
	part.Reset()
	return rest, err
}

// emitPart processes the first records of part, emits their results, and returns the other records.
// The results use the memory of part itself. If step i begins a fused run, which is several steps that
// process each record together, the whole run processes the part.
func emitPart(s *Subtask, i int, part *record.Batch) (rest []record.Record, err error) {
	if run := s.steps[i].fused; run != nil && run.parted != nil {
		return run.processPart(s, part)
	}

	err = s.steps[i].call(func(verb.Operator) (err error) {
		rest, err = s.steps[i].parted.ProcessPart(part, partBytes)
		return err
	})
	if err == nil {
		err = s.emit(i, part)
	}
	return rest, err
}
