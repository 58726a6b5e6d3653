package sourceclock

import (
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

// This file raises the watermarks of idle partitions, and keeps this promise: a record that is in
// order in its partition becomes late only if it reaches Kafka more than the idle period after a
// later record reached a partition that it meets. Only time in which the partition was in sight
// counts towards that period (silence).
//
// An idle partition rises to the event time X, less its disorder, only after these three events:
//
//  1. A record with an event time of at least X has been in Kafka for the idle period (trail).
//  2. This subtask has learned that, from its own partitions or from another subtask (updateGroups).
//  3. A fetch that was sent after that has found the partition at its end (confirm). If the
//     partition was out of sight during the period, the fetch must be later by as much.
//
// Whatever the partition delivers later has reached Kafka after that fetch was sent. Each step
// compares times of one process, so the clocks of the instances need not agree.
//
// With follow: table, only the records of the partition's own source count in step 1. A producer
// that stops writing to all partitions at once then makes no record late, however long it pauses.

// quiet is the part of a partition that serves idleness. Its times are those of the stopwatch.
type quiet struct {
	silence
	// trails has one element for each group whose records reach the same steps as those of this
	// source (source.meets). A trail (trail.go) finds the greatest event time that has been in Kafka
	// for its age, which is the idle period of its group.
	trails []trail
	offer  offer
	// lag is how far a partition without event time is behind the wall clock; see noteLag. The
	// partition becomes idle only after it has been quiet for that long. until is the end of that
	// wait on the wall clock. Checkpoints store it.
	lag   time.Duration
	until time.Time
}

// offer is an event time that was in Kafka at the time arrived. An idle partition may follow it
// once it has been in sight for the idle period since then.
type offer struct {
	time    int64
	arrived time.Time
}

// endSilence notes that the last batch had an event time. If the partition had been without one for
// at least the age of a trail, that trail notes the first event time after the silence; see lead.
// The age is subtracted because a trail stands for the times of one idle period ago.
func (p *partition) endSilence(now time.Time) {
	gap := now.Sub(p.quiet.since)
	p.quiet.interrupt(now)

	for i := range p.quiet.trails {
		if t := &p.quiet.trails[i]; gap >= t.age {
			t.resumed = p.first - t.age.Milliseconds()
		}
	}
}

// briefQuiet is how long a partition with follow: table can be without records before other sources
// stop pausing for it.
const briefQuiet = time.Second

// leadFor returns what the partition contributes to the lead of g. t is its trail for that group.
func (p *partition) leadFor(g *group, t *trail, now time.Time) record.Lead {
	lead, own := p.lead(t, now), p.source.time
	if g.table == own {
		return lead
	}

	if g.table != nil {
		lead.Furthest = record.NoTime
	}
	// The wait for a quiet source has no end that the job could bring about, and other queries may
	// read the sources of g. So those go on, and their records wait in the state.
	if own.FollowTable && p.isQuietFor(briefQuiet) {
		lead.Watermark = record.EndOfTime
	}
	return lead
}

// lead returns how far the partition has got, for the group to which t belongs. The partition is
// active if it has delivered an event time within the group's idle period. It is also active while
// it has unread records, unless it was already silent for that whole period. Those records may have
// no event time, so they cannot end the silence before they are read.
//
// t.greatest counts only records that have been in Kafka for the idle period. In a partition that
// has just resumed after a silence, those are the records from before the silence, so t.resumed
// counts as well. Otherwise a topic with many sparse partitions would always have one that holds
// the others far back.
func (p *partition) lead(t *trail, now time.Time) record.Lead {
	t.advance(now)
	if p.cut != nil { // in a replay, the result must not depend on periods of silence (cut.go)
		return p.leadToCut()
	}

	lead := noLead()
	lead.Furthest = t.greatest
	// Other partitions pause when they are far beyond lead.Watermark. They must not pause for a
	// partition that has nothing to read.
	if !p.idle && !p.cannotCatchUp() {
		lead.Watermark = p.watermark()
	}
	// An unknown end (-1) counts as unread records. Only an active partition sets lead.Slowest.
	unread := p.caughtUp.IsZero() && (p.end < 0 || p.offset < p.end)
	if unread && p.quiet.length < t.age || now.Sub(p.quiet.since) < t.age {
		lead.Slowest = max(t.greatest, t.resumed)
	}
	return lead
}

// follow raises the watermark of an idle partition. It also raises the separate watermarks that the
// partition has for joins that read it as a table (reader.go).
//
// If the job writes the topic itself (p.hold is set), each rise needs a round of the relay
// (relay.go), which waits for checkpoints. The estimate of such a topic therefore stops at the
// greatest time of any record, instead of following the wall clock forever. Such a source has a
// backlogGroup, because findRelays gives a source without event time a relay only then.
func (p *partition) follow(now time.Time) {
	followed := p.followed(p.source.group, &p.quiet.offer, now)
	if p.hold != nil && p.source.estimated() { // each rise costs checkpoints
		followed = min(followed, p.source.backlogGroup.job.greatest)
	}
	p.raise(followed)
	p.followReaders(now)
}

// followed returns the watermark to which an idle partition may follow g, or record.NoTime. waiting
// holds the earlier offer of g that no fetch has confirmed yet; see confirm.
func (p *partition) followed(g *group, waiting *offer, now time.Time) int64 {
	s := p.source

	// The horizon is the moment since which the partition has been in sight for the idle period.
	// reached is that moment on the wall clock. It limits the rise, so that a record with an event
	// time in the future cannot raise the watermark beyond it.
	reached := p.caughtUp.Add(p.quiet.horizon().Sub(p.quiet.checked)).UnixMilli()
	if !s.time.FollowClock {
		// Going beyond the slowest active partition would close no window, and could make records late.
		// The group's times come from trails, so they were in Kafka one idle period ago.
		latest := offer{time: min(g.job.Slowest, g.job.Furthest), arrived: now.Add(-s.time.Idle)}
		reached = min(reached, p.confirm(waiting, latest))
	}
	if reached == record.NoTime {
		return record.NoTime
	}
	return reached - s.disorder
}

// confirm returns the event time of the newest offer that the last fetch confirms, or
// record.NoTime. The fetch confirms an offer if the partition had by then been in sight for the
// idle period since the offer arrived.
//
// latest is the offer of this update, and waiting is an earlier one. latest replaces waiting only
// once one of them is confirmed. If each update replaced it, no fetch would ever be recent enough.
func (p *partition) confirm(waiting *offer, latest offer) (confirmed int64) {
	horizon := p.quiet.horizon()

	switch {
	case !horizon.Before(latest.arrived):
		confirmed = latest.time
	case !horizon.Before(waiting.arrived):
		confirmed = min(waiting.time, latest.time)
	default:
		return record.NoTime
	}
	*waiting = latest
	return confirmed
}

// Continue copies what the clock previous knows about idleness, for the partitions that both clocks
// have. An offline run calls it after a restart, so that the restart does not change which records
// are late. The watermark of a source with event time is not copied, because the checkpoint has
// restored it. For a source without event time, the checkpoint has no watermark.
//
// previous must belong to a plan with the same sources, and must not be used afterwards. The time
// between the two clocks counts as an outage, because the new clock's Observer (silence.go) did not
// have the partitions in sight then.
func (c *Clock) Continue(previous *Clock) {
	for i, old := range previous.backlogGroups[:min(len(previous.backlogGroups), len(c.backlogGroups))] {
		c.backlogGroups[i].sightings.list = slices.Clone(old.sightings.list)
	}
	for _, old := range previous.partitions {
		if p := c.byAt[old.at]; p != nil {
			p.quiet, p.end, p.startEnd = old.quiet, old.end, old.startEnd
			p.pacing = old.pacing
			if p.source.estimated() {
				p.clock = old.clock
			}
		}
	}
}
