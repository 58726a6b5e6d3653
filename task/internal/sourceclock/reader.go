package sourceclock

import (
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Suppose that orders and refunds are each joined by event time with one table of rates, which
// rarely changes. The watermark of the idle table follows the slower stream, so that a change which
// is in time for that stream keeps its due time. If refunds are an hour behind, the orders would
// then wait for an hour too. So each join, called a reader, also has a watermark of its own for the
// table. It follows only the sources that meet at that join or after it.
//
// The ordinary watermark flows through the steps after the changes that it covers. A reader's
// watermark goes to the join directly, and could overtake changes that are still buffered. It
// therefore applies only once the ordinary watermark at the join has passed all changes that were
// read. A faster reader must not raise the ordinary watermark to release those changes sooner,
// because that would change the results of the slower reader.
//
// No checkpoint stores the watermark of a reader. After a restore, a change of the table may thus
// be older than the watermark that the join had before. That is harmless, because the join only
// stores a change of the table. Its results come from the records of the stream.

// Reader is the input through which a join reads a shared table by event time.
type Reader struct {
	// Step is the index of that input, and Rows is that of the step which buffers the changes.
	Step, Rows int

	group *group
	// restored is an upper bound for the due times of the changes that the step Rows has restored
	// from the checkpoint. No partition delivers those again, so progress.lastDue starts from this
	// bound. It is record.EndOfTime until Emptied has found that step empty, and until then Raise
	// raises nothing.
	restored int64
	// own is the progress in this subtask, and job is that in all subtasks.
	own, job progress
}

// progress tells how far the partitions of a table have got for one reader.
type progress struct {
	watermark int64
	// lastDue is the greatest due time of a change.
	lastDue int64
}

// unknownProgress is that of a subtask which has not reported.
var unknownProgress = progress{watermark: record.NoTime, lastDue: record.EndOfTime}

func (p progress) combine(q progress) progress {
	return progress{min(p.watermark, q.watermark), max(p.lastDue, q.lastDue)}
}

// asLead returns the form in which subtasks exchange a progress, after the leads of the groups.
func (p progress) asLead() record.Lead {
	return packLead(p.watermark, p.lastDue, record.NoTime)
}

// progressIn returns the progress that another subtask has sent as the lead with the given index.
func progressIn(w *record.Watermark, index int) progress {
	if w.Leads == nil || index >= len(*w.Leads) {
		return unknownProgress
	}

	watermark, lastDue, _ := unpackLead((*w.Leads)[index])
	return progress{watermark: watermark, lastDue: lastDue}
}

// Readers returns the joins that have a watermark of their own for a table.
func (c *Clock) Readers() []*Reader { return c.readers }

// SharedTables returns the sorted names of the tables that have a Reader.
func SharedTables(plan *topology.Plan) (names []string) {
	if !slices.ContainsFunc(plan.Steps, func(s topology.Step) bool { return s.VersionsOf != "" }) {
		return nil
	}

	const noSubtask = -1
	for _, r := range New(Options{Plan: plan, Subtask: noSubtask, Now: time.Now}).readers {
		names = append(names, plan.Steps[r.Step].VersionsOf)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Emptied notes that the step Rows of this subtask buffers nothing at the given watermark.
func (r *Reader) Emptied(watermark int64) {
	if watermark != record.NoTime {
		r.restored = min(r.restored, watermark-1)
	}
}

// Raise returns the watermark of the table for the reader. w is the one that has arrived at Step.
// It stays as it is while the table loads, and until it has passed the due times of all changes
// that were read, because those may still be on their way to the join.
func (r *Reader) Raise(w record.Watermark) record.Watermark {
	if !w.Loading && w.Time > r.job.lastDue {
		w.Time = max(w.Time, r.job.watermark)
	}
	return w
}

// findReaders adds a reader for each join that meets fewer sources than its table does. VersionsOf
// names the table of such a join, and is empty for all other steps.
func (c *Clock) findReaders() {
	plan := c.opts.Plan
	for i := range plan.Steps {
		name := plan.Steps[i].VersionsOf
		topics := c.followingSources(name)
		if len(topics) == 0 {
			continue
		}

		shared, met := topics[0].group, c.metFrom(i)
		if slices.Equal(met, shared.met) {
			continue
		}

		r := &Reader{
			Step: i, Rows: bufferOf(plan, name), restored: record.EndOfTime, job: unknownProgress,
			group: c.findGroup(&group{met: met, idle: shared.idle, table: shared.table}),
		}
		c.readers = append(c.readers, r)
		for _, s := range topics {
			s.readers = append(s.readers, r)
		}
	}
}

// bufferOf returns the step that sorts the changes of a table. There are two such steps if the plan
// runs a second, sorted copy of the table. That copy comes later in the plan, so the last match
// wins.
func bufferOf(plan *topology.Plan, table string) (step int) {
	for i := range plan.Steps {
		if st := &plan.Steps[i]; st.Role == topology.RoleRows && st.Owner.Name == table {
			step = i
		}
	}
	return step
}

// followingSources returns a source for each topic of the named one, if its idle partitions follow
// the event times of other partitions (follow: data or table). name may be empty, for a step
// without a table.
func (c *Clock) followingSources(name string) (topics []*source) {
	for i := 0; name != "" && i < len(c.sources); i++ {
		s := &c.sources[i]
		if subscription.SourceOf(s.name) == name && s.timed() && s.time.Idle > 0 && !s.time.FollowClock {
			topics = append(topics, s)
		}
	}
	return topics
}

// metFrom returns the sources with event time that reach a timed step after the given step.
func (c *Clock) metFrom(step int) (met []int) {
	plan := c.opts.Plan
	after := plan.Downstream(plan.Steps[step].Out...)
	isAfter := func(step int) bool { return slices.Contains(after, step) }

	for i := range c.sources {
		if c.sources[i].timed() && slices.ContainsFunc(plan.TimedSteps(i), isAfter) {
			met = append(met, i)
		}
	}
	return met
}

// updateReaders recomputes the progress of each reader.
func (c *Clock) updateReaders(others []*record.Watermark) {
	if len(c.readers) == 0 {
		return
	}

	for _, r := range c.readers {
		r.own = progress{watermark: record.EndOfTime, lastDue: r.restored}
	}
	for _, p := range c.partitions {
		for i, r := range p.source.readers {
			watermark := max(p.watermark(), p.shared.followers[i].watermark)
			r.own = r.own.combine(progress{watermark, p.shared.lastDue})
		}
	}

	for i, r := range c.readers {
		r.job = r.own
		for _, w := range others {
			r.job = r.job.combine(progressIn(w, len(c.groups)+i))
		}
	}
}

// sharing is the part of a partition that serves the readers of its source.
type sharing struct {
	// followers has one element for each of source.readers.
	followers []follower
	// lastDue is the greatest due time of a change that this partition has delivered.
	lastDue int64
}

// follower is how far idleness has raised a partition for one reader.
type follower struct {
	watermark int64
	offer     offer
}

func newSharing(readers int) sharing {
	start := follower{watermark: record.NoTime, offer: offer{time: record.NoTime}}
	return sharing{followers: slices.Repeat([]follower{start}, readers), lastDue: record.NoTime}
}

// stampShared gives r its due time in a table for which some joins have watermarks of their own.
func (c *Clock) stampShared(r *record.Record, hasTime bool) {
	p, written := c.current, r.Timestamp
	p.stamp(r, hasTime)

	due := r.Due()
	// A tombstone has no event time. If the source has DatesDeletes, the caller will move its due
	// time forward to its Kafka timestamp, unless it is among the initial rows. lastDue must cover
	// that later time.
	dated := !hasTime && due != record.Beginning && c.opts.Plan.Sources[p.at.Source].DatesDeletes
	if dated {
		due = max(due, written)
	}
	p.shared.lastDue = max(p.shared.lastDue, due)
}

// followReaders raises the watermarks that an idle partition has for its readers.
func (p *partition) followReaders(now time.Time) {
	for i, r := range p.source.readers {
		f := &p.shared.followers[i]
		f.watermark = max(f.watermark, p.followed(r.group, &f.offer, now))
	}
}
