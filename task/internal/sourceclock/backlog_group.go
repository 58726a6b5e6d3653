package sourceclock

import (
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

// backlogGroup tracks how far the sources of the same TTL operators have been read. Suppose that
// orders and payments feed one join with a TTL. A quiet partition of payments can then advance its
// front only by the times of other partitions, which may belong to orders, and to another subtask.
// The group collects those times.
//
// Two sources share a group if each meets the same set of sources in steps that use the front.
type backlogGroup struct {
	// met has the indexes of the sources in that set, including those that share the group.
	met []int
	// hasEstimates is true if one of them has no event time. A partition that reads too far ahead
	// of the others then also pauses for the slowest partition with a backlog (job.slowestBacklog),
	// because watermarks alone do not show how far such a source has been read.
	hasEstimates bool
	// own covers the partitions of this subtask, and job covers those of all subtasks.
	own, job readProgress
	// sightings is the history of the field job.
	sightings sightings
	// lastBacklog is when a partition of the job last had a backlog.
	lastBacklog time.Time
}

// readProgress tells how far a set of partitions has been read. Its times are event times, or Kafka
// timestamps for a source without event time.
type readProgress struct {
	// arrivals is a counter. It rises whenever a record is read that was not known to be in Kafka
	// before, and so stays the same while a known backlog is read. Only a rise starts a new
	// sighting, because the records of a known backlog were in Kafka at the previous one already.
	arrivals int64
	// greatest is the greatest time of any record. greatestOfStreams leaves out a table without event
	// time until that table has changed, because its timestamps may be those of a snapshot.
	greatest, greatestOfStreams int64
	// slowestActive is the time that all partitions have reached, apart from the quiet ones and those
	// of such a table.
	slowestActive int64
	// slowestBacklog is the time that all partitions with a backlog have reached. It is
	// record.EndOfTime if none has a backlog.
	slowestBacklog int64
	// greatestKafkaTime is the greatest Kafka timestamp of any record.
	greatestKafkaTime int64
}

// leadsPerProgress is the number of leads in which a subtask sends the progress of one group.
const leadsPerProgress = 2

// noReadProgress returns the progress of an empty set of partitions.
func noReadProgress() readProgress {
	return readProgress{
		greatest: noRecords, greatestOfStreams: noRecords, greatestKafkaTime: record.NoTime,
		slowestActive: record.EndOfTime, slowestBacklog: record.EndOfTime,
	}
}

// combine returns the progress of two sets of partitions together.
func (r readProgress) combine(other readProgress) readProgress {
	return readProgress{
		arrivals:          r.arrivals + other.arrivals,
		greatest:          max(r.greatest, other.greatest),
		greatestOfStreams: max(r.greatestOfStreams, other.greatestOfStreams),
		slowestActive:     min(r.slowestActive, other.slowestActive),
		slowestBacklog:    min(r.slowestBacklog, other.slowestBacklog),
		greatestKafkaTime: max(r.greatestKafkaTime, other.greatestKafkaTime),
	}
}

// appendLeads appends r in the form that is sent to the other subtasks.
func (r readProgress) appendLeads(leads record.Leads) record.Leads {
	return append(leads,
		packLead(r.slowestBacklog, r.slowestActive, r.greatestOfStreams),
		packLead(r.arrivals, r.greatestKafkaTime, r.greatest))
}

// readProgressIn returns the progress that another subtask has sent in the leads from the given
// index on. A subtask that has not reported yet counts as having a backlog.
func readProgressIn(w *record.Watermark, index int) readProgress {
	r := noReadProgress()
	if w.Leads == nil || index+leadsPerProgress > len(*w.Leads) {
		r.slowestActive, r.slowestBacklog = record.NoTime, record.NoTime
		return r
	}

	r.slowestBacklog, r.slowestActive, r.greatestOfStreams = unpackLead((*w.Leads)[index])
	r.arrivals, r.greatestKafkaTime, r.greatest = unpackLead((*w.Leads)[index+1])
	return r
}

// formBacklogGroups gives a group to each source that needs a front. Every subtask gets the same
// groups in the same order. The front of a source follows its one backlogGroup, whereas its
// partitions count in all of its backlogGroups, which are those that have it in met.
func (c *Clock) formBacklogGroups() {
	for i, met := range c.opts.Plan.Fronts() {
		if met == nil {
			continue
		}

		known := slices.IndexFunc(c.backlogGroups, func(g *backlogGroup) bool { return slices.Equal(g.met, met) })
		if known < 0 {
			g := &backlogGroup{met: met}
			known = len(c.backlogGroups)
			c.backlogGroups = append(c.backlogGroups, g)
			for _, other := range met {
				c.sources[other].backlogGroups = append(c.sources[other].backlogGroups, g)
				g.hasEstimates = g.hasEstimates || c.sources[other].estimated()
			}
		}
		c.sources[i].backlogGroup = c.backlogGroups[known]
		// Front.Current advances in steps of currentStep, so the clock is updated at least that often.
		c.tick = min(c.tick, currentStep)
	}
}

// updateBacklogGroups recomputes the progress of each group, from the partitions of this subtask
// and the watermarks of the other subtasks.
func (c *Clock) updateBacklogGroups(others []*record.Watermark, watch time.Time) {
	for _, g := range c.backlogGroups {
		g.own = noReadProgress()
	}
	for _, p := range c.partitions {
		for _, g := range p.source.backlogGroups {
			g.own = g.own.combine(p.readProgress(watch))
		}
	}

	// The leads of the backlog groups come after those of the three other kinds; see leads.go.
	first := len(c.groups) + len(c.readers) + len(c.relays)
	for i, g := range c.backlogGroups {
		g.job = g.own
		for _, w := range others {
			g.job = g.job.combine(readProgressIn(w, first+i*leadsPerProgress))
		}
		g.sightings.note(g.job, watch)
		if g.job.slowestBacklog != record.EndOfTime {
			g.lastBacklog = watch
		}
	}
}
