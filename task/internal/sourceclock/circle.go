package sourceclock

import (
	"slices"
	"time"

	"github.com/weirstream/weir/record"
)

// circle is shared by the sources whose records meet those of the same sources in steps that use the front.
type circle struct {
	// met has the indexes of those sources, including the circle's own.
	met []int
	// estimates is true if one of them has no event time, and so belongs to no group.
	estimates bool
	// own is the reading of this subtask, and job is that of all subtasks.
	own, job  reading
	sightings sightings
	// behind is when a partition last had a backlog.
	behind time.Time
}

// reading tells how far the partitions of a circle are read.
type reading struct {
	// arrivals rises whenever a record is read that was not known to be in Kafka before.
	arrivals int64
	// greatest is the greatest time. ofStreams leaves out a table without event time until it has
	// changed, because its timestamps may be those of a snapshot.
	greatest, ofStreams int64
	// slowest is the time that all active streams have reached.
	slowest int64
	// lowest is the time that all partitions with a backlog have reached.
	lowest int64
	// written is the greatest Kafka timestamp.
	written int64
}

// leadsPerCircle is the number of leads in which subtasks exchange a reading.
const leadsPerCircle = 2

func noReading() reading {
	return reading{
		greatest: noRecords, ofStreams: noRecords, slowest: record.EndOfTime, lowest: record.EndOfTime,
		written: record.NoTime,
	}
}

func (r reading) combine(other reading) reading {
	return reading{
		arrivals: r.arrivals + other.arrivals, greatest: max(r.greatest, other.greatest),
		ofStreams: max(r.ofStreams, other.ofStreams), slowest: min(r.slowest, other.slowest),
		lowest: min(r.lowest, other.lowest), written: max(r.written, other.written),
	}
}

func (r reading) appendLeads(leads record.Leads) record.Leads {
	return append(leads,
		record.Lead{Watermark: r.lowest, Slowest: r.slowest, Furthest: r.ofStreams},
		record.Lead{Watermark: r.arrivals, Slowest: r.written, Furthest: r.greatest})
}

// readingIn returns the reading that another subtask has sent in the leads from the given index on.
func readingIn(w *record.Watermark, index int) reading {
	if w.Leads == nil || index+leadsPerCircle > len(*w.Leads) {
		unknown := noReading()
		unknown.slowest, unknown.lowest = record.NoTime, record.NoTime
		return unknown
	}

	first, second := (*w.Leads)[index], (*w.Leads)[index+1]
	return reading{
		lowest: first.Watermark, slowest: first.Slowest, ofStreams: first.Furthest,
		arrivals: second.Watermark, written: second.Slowest, greatest: second.Furthest,
	}
}

// formCircles gives each source that needs a front its circle, in the same order in every subtask.
func (c *Clock) formCircles() {
	for i, met := range c.opts.Plan.Fronts() {
		if met == nil {
			continue
		}

		known := slices.IndexFunc(c.circles, func(k *circle) bool { return slices.Equal(k.met, met) })
		if known < 0 {
			known = len(c.circles)
			c.circles = append(c.circles, &circle{met: met})
			for _, other := range met {
				c.sources[other].circles = append(c.sources[other].circles, c.circles[known])
				c.circles[known].estimates = c.circles[known].estimates || c.sources[other].estimated()
			}
		}
		c.sources[i].circle = c.circles[known]
		c.tick = min(c.tick, currentStep)
	}
}

// updateCircles recomputes the readings.
func (c *Clock) updateCircles(others []*record.Watermark, watch time.Time) {
	for _, k := range c.circles {
		k.own = noReading()
	}
	for _, p := range c.partitions {
		for _, k := range p.source.circles {
			k.own = k.own.combine(p.reading(watch))
		}
	}

	first := len(c.groups) + len(c.readers) + len(c.relays)
	for i, k := range c.circles {
		k.job = k.own
		for _, w := range others {
			k.job = k.job.combine(readingIn(w, first+i*leadsPerCircle))
		}
		k.sightings.note(k.job, watch)
		if k.job.lowest != record.EndOfTime {
			k.behind = watch
		}
	}
}
