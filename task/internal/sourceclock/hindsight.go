package sourceclock

import (
	"cmp"
	"slices"

	"github.com/weirstream/weir/record"
)

// A running job does not let a record from a fast clock raise the watermark, and it recognizes one
// by the wall clock (future.go). The replay of a rebuild should do the same, but it has only the
// Kafka timestamps, such as 10:00:00, 10:00:31, 10:00:02. Either the second record is from a fast
// clock, or the third one was delayed. The replay assumes the fast clock. Otherwise the second
// record would raise the watermark, and the third one could be dropped as late although the job had
// counted it.
//
// So a jump of the timestamps counts as a fast clock if later records fall back again. Until enough
// later records are seen, the records from the jump on are undecided. A review is one pass that
// judges a batch, together with the fetched records that follow it. A jump or a fall counts only if
// it exceeds the tolerance (source.tolerated), the milliseconds by which a punctual record may be
// ahead.

// hindsight finds the records of a partition that were ahead when the job read them.
type hindsight struct {
	// end is the offset at which the replay ends, and cut has the job's watermark there.
	end int64
	cut *cutEnd
	// next is the first offset that has not been reviewed.
	next int64
	// level is the greatest Kafka timestamp before the undecided records, without those of fast
	// clocks. It is 0 at first.
	level int64
	// suspects has the records of fast clocks, and then, from the index undecided on, the undecided
	// records, which the next review judges again. They are in the order of their offsets. They are
	// all from one review, so there are at most a batch plus twice surveyRecords (the lookahead).
	suspects  []reviewed
	undecided int
}

// reviewed is what a review knows about one record.
type reviewed struct {
	offset, kafkaTime int64
	// written is the Kafka timestamp that a right clock would have given the record.
	written int64
	// fast is true if a later record has shown that this one came from a fast clock.
	fast bool
	// withheld is the event time if it has not advanced the clock, and otherwise 0.
	withheld int64
}

// ReplayTo declares that this run is a replay: an earlier run of the job has already read the input
// up to the positions in ends. It must be called before the first Read. It must follow any StopAt,
// because it uses the cut that StopAt gives each partition.
func (c *Clock) ReplayTo(ends []record.Position) {
	byName := map[partitionName]record.Position{}
	for _, end := range ends {
		byName[partitionName{end.Source, end.Partition}] = end
	}

	for _, p := range c.partitions {
		end := byName[partitionName{p.source.name, p.at.Partition}]
		// Hindsight matters only where a raised watermark can make a record late, and only for a
		// partition that has records left to replay.
		if p.source.timed() && p.source.mayBeLate && p.offset < end.Offset {
			p.future.hindsight = &hindsight{end: end.Offset, cut: cmp.Or(p.cut, &cutEnd{clock: end.Clock})}
		}
	}
}

// review judges a batch of a replay and the records that follow it, unless an earlier call has. The
// field Timestamp of the records must still be the Kafka timestamp, and not yet the event time.
//
// It sorts the records into three kinds. Those of a fast clock stay in suspects, where wasAhead
// finds them. The undecided ones stay there too, and are reviewed again with the next batch. The
// others are punctual, and if the time of one was withheld while it was undecided, that time now
// advances the clock.
func (c *Clock) review(p *partition, records []record.Record) {
	h := p.future.hindsight
	// A batch that ends before h.next was already reviewed together with an earlier batch.
	if h == nil || len(records) == 0 || records[len(records)-1].Offset < h.next {
		return
	}
	if records[0].Offset >= h.end {
		p.future.hindsight = nil
		return
	}

	// Judge the undecided records again. Of the fast ones, keep only those that are yet to be read.
	unread, _ := h.find(records[0].Offset)
	list := slices.Clone(h.suspects[h.undecided:])
	h.suspects = h.suspects[min(unread, h.undecided):h.undecided]
	for _, r := range c.withFollowing(records) {
		// Skip a record that is already reviewed or has no timestamp. One that is still ahead of
		// the wall clock needs no hindsight, because future.go recognizes it.
		if r.Offset >= h.next && r.Timestamp > 0 && r.Timestamp <= p.wall+p.source.tolerated {
			list = append(list, reviewed{offset: r.Offset, kafkaTime: r.Timestamp})
		}
		h.next = max(h.next, r.Offset+1)
	}
	if h.level == 0 {
		h.level = lowestKafkaTime(list, p.clock.Watermark)
		if p.clock.Greatest > 0 { // the first records after a restore may all be from a fast clock
			h.level = min(h.level, p.clock.Greatest)
		}
	}

	decided := h.decide(list, p.source.tolerated)
	joinFastRuns(list, decided)
	for _, r := range list[:decided] {
		if r.fast {
			h.suspects = append(h.suspects, r)
		} else if r.withheld != 0 {
			// reach tells future.go that the time is believed, and observe raises the watermark.
			p.future.reach(r.withheld)
			p.observe(r.withheld)
		}
	}
	h.undecided = len(h.suspects)
	h.suspects = append(h.suspects, list[decided:]...)
}

// lowestKafkaTime returns the lowest Kafka timestamp in list that is not behind the watermark, or 0
// if there is none.
func lowestKafkaTime(list []reviewed, watermark int64) (lowest int64) {
	for _, r := range list {
		if r.kafkaTime >= watermark && (lowest == 0 || r.kafkaTime < lowest) {
			lowest = r.kafkaTime
		}
	}
	return lowest
}

// decide marks the records of fast clocks. It returns the number of records before the first
// undecided one.
func (h *hindsight) decide(list []reviewed, tolerance int64) (decided int) {
	decided, level := len(list), h.level
	for i := 0; i < len(list); i++ {
		if level > 0 && list[i].kafkaTime > level+tolerance {
			run, open := fastRun(list[i:], level, tolerance)
			for k := range run {
				list[i+k].fast, list[i+k].written = true, list[i+run].kafkaTime
			}
			if run > 0 {
				i += run - 1
				continue
			}
			if open {
				decided = min(decided, i)
			}
		}

		level = max(level, list[i].kafkaTime)
		if i < decided {
			h.level = level
		}
		list[i].fast, list[i].written = false, h.level
	}
	return decided
}

// joinFastRuns corrects the field written where one run of fast records directly follows another.
// decide has dated each run by the record that ended it, but that record may be from a second fast
// clock, or be undecided. The earlier date of that record then applies to the run too.
func joinFastRuns(list []reviewed, decided int) {
	for next := len(list) - 1; next > 0; next-- {
		if r := &list[next-1]; r.fast && (list[next].fast || next >= decided) {
			r.written = min(r.written, list[next].written)
		}
	}
}

// fastRun finds the end of a run of records from a fast clock. list begins with a record whose
// timestamp jumps up from level. The run ends at the first record that falls back again, but not
// below level: with the level 10:00:00 and the list 10:00:31, 10:00:32, 10:00:02, its length is 2.
// The length is 0 if no record falls back, and open is then true if one may still follow.
func fastRun(list []reviewed, level, tolerance int64) (length int, open bool) {
	top := list[0].kafkaTime
	greatest := top
	for i, r := range list {
		if level-tolerance <= r.kafkaTime && r.kafkaTime < greatest-tolerance {
			return i, false
		}
		greatest = max(greatest, r.kafkaTime)

		// Once the timestamps have advanced from top by the size of the jump, a correct clock would
		// have reached top too, so the jump counts as real. Two consecutive records must show that,
		// because a single one may be from a clock that is faster still.
		if i > 0 && min(r.kafkaTime, list[i-1].kafkaTime)-top >= top-level {
			return 0, false
		}
	}
	// Stop waiting for a fall after surveyRecords records, or once the timestamps have advanced by
	// more than longRunMillis.
	return 0, len(list) <= surveyRecords && list[len(list)-1].kafkaTime-top <= longRunMillis
}

// find returns the index of the first suspect at or after an offset, and whether it has that
// offset.
func (h *hindsight) find(offset int64) (index int, found bool) {
	return slices.BinarySearchFunc(h.suspects, offset, func(r reviewed, offset int64) int {
		return cmp.Compare(r.offset, offset)
	})
}

// wasAhead reports whether r must not advance the clock, although the wall clock has reached it.
// That holds for a suspect whose event time lies beyond the timestamp that a right clock would have
// given it. r.Timestamp is the event time here, and is then kept as withheld.
//
// At the end of the replay, no further record can decide about an undecided suspect. It then
// advances the clock if the watermark that the job had there shows that it also did so in the
// original run (cutEnd.allows).
func (p *partition) wasAhead(r *record.Record) bool {
	h := p.future.hindsight
	if h == nil {
		return false
	}
	i, found := h.find(r.Offset)
	if !found || r.Timestamp <= h.suspects[i].written+p.source.tolerated {
		return false
	}

	isLast := h.end <= h.next+1 // +1, because a transaction's marker may take the last offset
	if h.suspects[i].fast {
		p.reportFuture(r.Offset, 1) // counts one record in the notice future_time
	} else if isLast && h.cut.allows(r.Timestamp-p.source.disorder) {
		return false
	}
	h.suspects[i].withheld = r.Timestamp
	return true
}
