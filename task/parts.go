package task

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// partBytes is the approximate size of the results between two checks for backpressure. A few
// records can produce results from state that are thousands of times their own size.
const partBytes = 1 << 20

// processParts is process for an operator with chunked output. Under backpressure, the unprocessed
// records go to the chain's replay queue. While a barrier passes, all records are processed,
// because their results belong before it. Chain 0 also processes all, because nothing replays its
// queue.
func (s *Subtask) processParts(i int, b *record.Batch) error {
	st := &s.opts.Plan.Steps[i]
	c := s.chains[st.Chain]
	for waiting := len(c.ahead); ; {
		rest, err := s.processPart(i, b)
		if err != nil || len(rest) == 0 {
			return err
		}
		if r := s.steps[i].retrier; r.Paused() {
			s.stats.Steps[i].RecordsIn.Add(-int64(len(rest))) // they come again
			r.hold(rest)
			return nil
		}
		if c.index == 0 {
			s.pace.notePart()
		}
		clear(b.Records[:cap(b.Records)]) // rest shares this array and would retain all that it refers to
		// Entries that a later operator of the chain has queued come from earlier records, so they
		// stay in front.
		if later := len(c.ahead) - waiting; later > 0 ||
			c.index > 0 && c.phase != passingBarrier && !c.scanning && !c.hasCapacity() {
			var own record.Batch // never reset; see chain.ahead
			own.KeepAll(rest)
			s.stats.Steps[i].RecordsIn.Add(-int64(len(rest))) // they come again
			c.aheadRecords.Add(int64(len(rest)))
			c.ahead = slices.Insert(c.ahead, later, Restored{
				Chain: st.Chain, Target: topology.Target{Kind: topology.ToStep, Index: i}, From: s.opts.Index, Records: own.Records,
			})
			return nil
		}
		b.Records = rest
	}
}

// processPart processes the first records of b, emits their results, and returns the other records.
// The results use a separate batch that is reset at once, because b would retain the memory of all
// chunks.
func (s *Subtask) processPart(i int, b *record.Batch) (rest []record.Record, err error) {
	part := &s.steps[i].part
	part.Records = b.Records
	err = s.steps[i].call(func(topology.Operator) (err error) {
		rest, err = s.steps[i].parted.ProcessPart(part, partBytes)
		return err
	})
	if err == nil {
		err = s.emit(i, part)
	}
	b.Records, part.Records = part.Records, nil
	part.Reset()
	return rest, err
}
