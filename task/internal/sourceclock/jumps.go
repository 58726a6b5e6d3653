package sourceclock

import "github.com/weirstream/weir/record"

// A history that a producer loads has the Kafka timestamps of the load, so they show no fast clock.
// Only the event times do: they jump forward, and then continue where they were. A partition whose
// time serves only TTLs takes such a jump back, as long as no step has seen its watermark. No record
// is late for those steps, so a wrong guess only puts a delayed record into the order of time.

// jump is a record that has advanced the clock by more than a spike's height.
type jump struct {
	offset, time int64
	// greatest and watermark are those before the record.
	greatest, watermark int64
}

func (s *source) spikeHeight() int64 { return max(s.tolerated, minSpike) }

// noteJump must precede the observation of the time t of r.
func (p *partition) noteJump(r *record.Record, t int64) {
	s, f := p.source, &p.future
	if !s.servesOnlyTTLs() || t-s.spikeHeight() <= p.clock.Greatest || p.clock.Greatest == record.NoTime {
		return
	}
	if !s.table && p.hold == nil {
		f.jumps = append(f.jumps, jump{r.Offset, t, p.clock.Greatest, p.clock.Watermark})
	}
}

// mayUndoJump reports whether the next batch may take a jump back. No watermark may leave until then.
// In a sparse history each record is a jump, so the wait ends after surveyRecords.
func (p *partition) mayUndoJump() bool {
	jumps := p.future.jumps
	if len(jumps) == 0 || p.future.survey.undelivered == 0 {
		return false
	}
	return p.offset-jumps[len(jumps)-1].offset <= maxSpikeRecords && p.offset-jumps[0].offset < surveyRecords
}

// undoJumps resets the clock if r continues the times from before a recent jump.
func (p *partition) undoJumps(r *record.Record) {
	f := &p.future
	for i := len(f.jumps) - 1; i >= 0; i-- {
		j := f.jumps[i]
		if r.Offset-j.offset > maxSpikeRecords || r.Timestamp >= j.time-p.source.spikeHeight() {
			return
		}
		if r.Timestamp >= j.watermark {
			p.clock.Greatest, p.clock.Watermark, f.last = j.greatest, j.watermark, j.greatest
			p.reportFuture(j.offset, len(f.jumps)-i)
			f.jumps = f.jumps[:i]
			return
		}
	}
}
