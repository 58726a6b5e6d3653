package sourceclock

import (
	"slices"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// group is shared by the sources with event time that meet the same sources and have the same idle
// period. A partition's watermark may follow other partitions while it is idle, and a partition may
// pause for others that are behind. In both cases, only the partitions that it meets count.
//
// The topics of a source with follow: table share their group with no other source.
type group struct {
	// met has the indexes of the sources that the group meets, including its own.
	met  []int
	idle time.Duration
	// table, unless it is nil, identifies the source whose event times alone can raise an idle
	// partition of the group. All topics of a source share one Timing.
	table *topology.Timing
	// buffers is true if the records reach a step that stores them until the watermark passes them,
	// such as a window. Otherwise reading ahead costs nothing, and needs no pause.
	buffers bool
	// own is the lead of this subtask and job is that of all subtasks, as of the last updateGroups.
	own, job record.Lead
}

// formGroups gives each source with event time its group. Every subtask gets the same groups in the
// same order.
func (c *Clock) formGroups() {
	// A topic pattern may give thousands of sources. They share one Timing (their time options), so
	// their group is looked up only once.
	known := map[*topology.Timing]*group{}
	for i := range c.sources {
		s := &c.sources[i]
		if !s.timed() {
			continue
		}
		if known[s.time] == nil {
			met := append(c.opts.Plan.Meets(i), i)
			slices.Sort(met)
			g := &group{met: met, idle: s.time.Idle, buffers: len(c.opts.Plan.TimedSteps(i)) > 0}
			if s.time.FollowTable {
				g.table = s.time
			}
			known[s.time] = c.findGroup(g)
		}
		s.group = known[s.time]
	}
}

// findGroup returns the group that equals g, and adds g if there is none. It need not compare
// buffers: two sources with the same met share a step that waits for the watermark, so it is true
// for both.
func (c *Clock) findGroup(g *group) *group {
	for _, other := range c.groups {
		if other.idle == g.idle && other.table == g.table && slices.Equal(other.met, g.met) {
			return other
		}
	}
	for _, i := range g.met {
		c.sources[i].meets = append(c.sources[i].meets, g)
	}
	c.groups = append(c.groups, g)
	return g
}

// noLead is the lead of a subtask without partitions.
func noLead() record.Lead {
	return record.Lead{Watermark: record.EndOfTime, Slowest: record.EndOfTime, Furthest: record.NoTime}
}

// combine returns the lead of two sets of partitions together.
func combine(a, b record.Lead) record.Lead {
	return record.Lead{
		Watermark: min(a.Watermark, b.Watermark), Slowest: min(a.Slowest, b.Slowest), Furthest: max(a.Furthest, b.Furthest),
	}
}

// updateGroups recomputes the leads of each group, from the partitions of this subtask and the
// watermarks of the other subtasks.
func (c *Clock) updateGroups(others []*record.Watermark, now time.Time) {
	for _, g := range c.groups {
		g.own = noLead()
	}
	for _, p := range c.partitions {
		// The partition has one trail for each group in meets, in the same order.
		for i, g := range p.source.meets {
			g.own = combine(g.own, p.leadFor(g, &p.quiet.trails[i], now))
		}
	}
	for i, g := range c.groups {
		g.job = g.own
		for _, w := range others {
			g.job = combine(g.job, leadIn(w, i))
		}
	}
}

// ownLeads returns the leads of this subtask, in the order that leads.go describes. told is the
// previous result. It is returned again if nothing has changed, so that the caller can compare
// pointers.
func (c *Clock) ownLeads(told *record.Leads) *record.Leads {
	c.leads = c.leads[:0]
	for _, g := range c.groups {
		c.leads = append(c.leads, g.own)
	}
	for _, r := range c.readers {
		c.leads = append(c.leads, r.own.asLead())
	}
	for _, r := range c.relays {
		c.leads = append(c.leads, r.asLead())
	}
	for _, g := range c.backlogGroups {
		c.leads = g.own.appendLeads(c.leads)
	}

	if len(c.leads) == 0 || told != nil && slices.Equal(*told, c.leads) {
		return told
	}
	return new(slices.Clone(c.leads))
}

// leadIn returns the lead with the given index in the watermark of another subtask.
func leadIn(w *record.Watermark, index int) record.Lead {
	if w.Leads == nil || index >= len(*w.Leads) { // the subtask has not reported yet
		return record.Lead{Watermark: record.NoTime, Slowest: record.NoTime, Furthest: record.NoTime}
	}
	return (*w.Leads)[index]
}
