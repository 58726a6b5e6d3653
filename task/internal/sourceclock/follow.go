package sourceclock

import (
	"time"

	"github.com/weirstream/weir/record"
)

// This file raises the watermarks of idle partitions, and keeps this promise: a record that is in
// order in its partition becomes late only if it reaches Kafka more than the idle period after a
// later record reached a partition that it meets.
//
// An idle partition rises to the event time X, less its disorder, only after these three events:
//
//  1. A record with an event time of at least X has been in Kafka for the idle period (trail).
//  2. This subtask has learned that, from its own partitions or from another subtask (updateGroups).
//  3. A fetch that was sent after that has found the partition at its end (confirm).
//
// Whatever the partition delivers later has reached Kafka after that fetch was sent. Each step
// compares times of one process, so the clocks of the instances need not agree.

// quiet is the part of a partition that serves idleness. Its times are those of the stopwatch.
type quiet struct {
	// since is when the partition last had records, or when the attempt began.
	since time.Time
	// trails has one element for each of source.meets.
	trails []trail
	offer  offer
	// lag is how far a partition without event time is behind the wall clock; see noteLag. until is
	// when that period ends on the wall clock, which checkpoints store.
	lag   time.Duration
	until time.Time
}

// offer is an event time that an idle partition may follow once a fetch sent at or after made finds its end.
type offer struct {
	time int64
	made time.Time
}

// lead returns how far the partition has got, for the group to which t belongs. The partition is
// active if it has unread records, or has delivered some within the group's idle period.
//
// A partition that has just resumed has no record of that age but its old ones. If those counted
// alone, a topic with many sparse partitions would always have one that holds the others far back.
func (p *partition) lead(t *trail, now time.Time) record.Lead {
	t.advance(now)
	lead := noLead()
	if lead.Furthest = t.greatest; !p.idle {
		lead.Watermark = p.watermark()
	}
	unread := p.caughtUp.IsZero() && (p.end < 0 || p.offset < p.end)
	if unread || now.Sub(p.quiet.since) < t.age {
		lead.Slowest = max(t.greatest, t.resumed)
	}
	return lead
}

// follow raises the watermark of an idle partition.
func (p *partition) follow(now time.Time) {
	s := p.source
	reached := p.caughtUp.Add(-s.time.Idle).UnixMilli() // a record from the future raises no partition beyond this
	if !s.time.FollowClock {
		// Going beyond the slowest active partition would close no window, and could make records late.
		reached = min(reached, p.confirm(offer{min(s.group.job.Slowest, s.group.job.Furthest), now}))
	}
	if reached != record.NoTime {
		p.clock.Watermark = max(p.clock.Watermark, reached-s.disorder)
	}
}

// confirm returns the event time of the newest offer that the last fetch confirms, or record.NoTime.
// An offer stays until then: if each update replaced it, no fetch would ever be recent enough.
func (p *partition) confirm(latest offer) (confirmed int64) {
	switch waiting := p.quiet.offer; {
	case !p.fetched.Before(latest.made):
		confirmed = latest.time
	case !p.fetched.Before(waiting.made):
		confirmed = min(waiting.time, latest.time)
	default:
		return record.NoTime
	}
	p.quiet.offer = latest
	return confirmed
}

// Continue takes over the idleness of the partitions that previous has too. That clock must be of a
// plan with the same sources, and is of no further use.
func (c *Clock) Continue(previous *Clock) {
	for _, old := range previous.partitions {
		if p := c.byAt[old.at]; p != nil {
			if p.quiet, p.end, p.startEnd = old.quiet, old.end, old.startEnd; p.source.estimated() {
				p.clock = old.clock
			}
		}
	}
}
