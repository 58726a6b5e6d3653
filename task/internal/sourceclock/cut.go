package sourceclock

import (
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

// A rebuild or a rollback replays the input up to the offsets that the job had reached, which are
// called the cut. Two runs that reach the same cut must have made the same results, so the results
// must not depend on how long a partition has been quiet. A partition that is read to its end
// instead takes the watermark that the job had for it at the cut, and the front passes all records.
//
// The command weir rebuild also replays beside the running job, and stops at interim cuts while it
// catches up. Where it stops must not affect the results of the replay. At an interim cut, a
// partition that still gets records therefore holds the front back.

// cutEnd is the part of a partition that serves a cut.
type cutEnd struct {
	// clock is that of the cut. It is not Timed if the cut has no watermark for the partition.
	clock record.Clock
	// reached is true once the partition is read up to the cut. Only then do raiseToCut and
	// frontAtCut apply.
	reached bool
	// active is true if the partition still gets records after an interim cut. It then follows no
	// other partition, in its watermark or in its front. interim is true if any partition is active.
	active, interim bool
}

// follows reports whether the partition follows the times of other partitions at the cut. It does
// if it was idle when the cut was made, which the cut marks with the watermark record.EndOfTime.
func (e *cutEnd) follows() bool { return e.clock.Watermark == record.EndOfTime }

// allows reports whether the last record before the cut may raise the partition to a watermark,
// although the time of that record may be ahead. The replay does what the running job did, so the
// answer is yes if the job's own watermark had got that far. If the cut has no watermark, the
// answer is yes for a quiet partition.
func (e *cutEnd) allows(watermark int64) bool {
	if e.clock.Timed && !e.follows() {
		return watermark <= e.clock.Watermark
	}
	return !e.active
}

// StopAt declares that the input ends at a cut. It must be called before the first Update.
//
// active lists the partitions that still get records at an interim cut. It is empty otherwise.
func (c *Clock) StopAt(cut, active []record.Position) {
	c.hasCut = true
	clocks := newStoredClocks(cut, nil).clocks
	actives := newStoredClocks(active, nil).clocks
	for _, p := range c.partitions {
		if p.source.time != nil {
			name := partitionName{p.source.name, p.at.Partition}
			_, isActive := actives[name]
			p.cut = &cutEnd{clock: clocks[name], active: isActive, interim: len(active) > 0}
		}
	}
}

// AtCut reports whether the last Update has given all partitions their last watermarks.
//
// Each partition must be read up to the cut. If a step uses its front, that front must also have
// passed all records, which happens once the other subtasks are at the cut too. An active partition
// is exempt from the second condition, because it holds its front back on purpose.
func (c *Clock) AtCut() bool {
	return !slices.ContainsFunc(c.partitions, func(p *partition) bool {
		awaitsOthers := p.source.backlogGroup != nil && p.front.Released != record.EndOfTime
		return p.cut != nil && (!p.cut.reached || awaitsOthers && !p.cut.active)
	})
}

func (p *partition) atCut() bool { return p.cut != nil && p.cut.reached }

// leadToCut returns the progress that a partition reports to its groups if its input ends at a cut.
// Once it has reached the cut it cannot advance, so Lead.Watermark is record.EndOfTime, and no other
// partition pauses for it.
//
// A partition that follows the others rises to the lower of two times: the lowest Lead.Slowest and
// the greatest Lead.Furthest of its group. If it is such a follower itself, it leaves Slowest once
// it is at the cut, or its own old time would keep it from rising.
func (p *partition) leadToCut() record.Lead {
	lead := record.Lead{Watermark: p.watermark(), Slowest: p.clock.Greatest, Furthest: p.clock.Greatest}
	if p.cut.reached {
		lead.Watermark = record.EndOfTime
	}
	if p.cut.reached && p.cut.follows() {
		lead.Slowest = record.EndOfTime
	}
	return lead
}

// readProgressToCut adjusts the progress (backlog_group.go) of a partition whose input ends at a
// cut. slowestActive is normally the time that all partitions have reached, apart from the quiet
// ones. Here even a quiet partition counts in it until it is at the cut. The job's slowestActive
// therefore becomes record.EndOfTime only when all partitions are there, which frontAtCut tests.
func (p *partition) readProgressToCut(r readProgress) readProgress {
	r.slowestActive = p.greatest()
	if p.cut.reached {
		r.slowestActive, r.slowestBacklog = record.EndOfTime, record.EndOfTime
	}
	return r
}

// raiseToCut raises the watermarks of a partition that has reached the cut.
//
// A partition with event time takes the watermark that the cut has for it. If it was idle then, or
// has no event time, it follows the other partitions instead, unless it is active. With event time
// it rises as leadToCut describes. Without, it rises to the greatest time in its backlog group,
// leaving out the tables without event time that have only their initial rows (greatestOfStreams).
func (p *partition) raiseToCut(wall time.Time) {
	s, followed := p.source, record.NoTime
	switch {
	case s.timed() && p.cut.follows():
		followed = min(s.group.job.Slowest, s.group.job.Furthest)
	case s.timed() && p.cut.clock.Timed:
		p.raise(p.cut.clock.Watermark)
	case s.estimated() && s.backlogGroup != nil:
		followed = s.backlogGroup.job.greatestOfStreams
	}
	// A time of noRecords or below means that the other partitions have no record to follow.
	if followed > noRecords && !p.cut.active {
		p.raise(min(followed, wall.UnixMilli()) - s.disorder)
	}

	if p.cut.interim {
		return
	}
	// A table that several joins read has a further watermark for each join (reader.go). No
	// checkpoint stores those, so every run raises them fully, as if the table had been quiet.
	for i, r := range s.readers {
		f := &p.shared.followers[i]
		if !s.time.FollowTable {
			f.watermark = record.MaxTime
		} else if furthest := r.group.job.Furthest; furthest != record.NoTime {
			f.watermark = furthest - s.disorder
		}
	}
}

// frontAtCut returns the front that a partition would have after a long quiet period. It applies
// the rules of front.go without their waiting periods. next has the partition's own time, at which
// an active partition stays. The caller has checked that the source has a backlog group.
//
//   - Settled passes the partition's own records, and follows the other partitions as far as the
//     slowest one that is not at the cut. It does so only if the settings of the source let a quiet
//     partition follow the others (followsData).
//   - Released stays with Settled until all partitions are at the cut. No record can come then, so
//     it lets all queued records go.
//   - Read passes the greatest time of the group, because this partition has nothing left to read.
//
// A front passes only the records before it, so 1 is added to a time that it must pass.
func (p *partition) frontAtCut(next record.Front) record.Front {
	if p.cut.active {
		return next
	}

	job := &p.source.backlogGroup.job
	if p.source.followsData() {
		reached := min(job.slowestActive, job.greatestOfStreams, p.source.frontLimit())
		next.Settled = max(next.Settled, reached+1, p.greatest()+1)
	}

	next.Released = next.Settled
	if job.slowestActive == record.EndOfTime {
		next.Released = record.EndOfTime
	}
	next.Read = max(next.Released, job.greatest+1)
	return next
}
