package sourceclock

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Input is what the clock needs of the consumer. The subtask's goroutine calls it between batches.
type Input interface {
	// CaughtUp returns the time at which a recent fetch was sent that found the end of the partition,
	// if all records before that end have been polled. It returns zero if there is lag, if a
	// transaction before that end is open, or if no recent fetch has succeeded.
	CaughtUp(at record.SourcePartition) time.Time
	// End returns the last stable offset of the partition. It is known once a batch has been polled.
	End(at record.SourcePartition) (offset int64, known bool)
	// Pause stops or resumes the delivery of a partition's batches. Other partitions continue.
	Pause(at record.SourcePartition, paused bool)
}

// Options are what a Clock is built from.
type Options struct {
	Plan    *topology.Plan
	Subtask int
	// Stored are the positions of the whole job in the restored checkpoint.
	Stored []record.Position
	// StartingWatermarks has, by name, the watermarks at which the sources start that an edit has
	// added. If it is nil, they start at the highest watermark of the restored checkpoint.
	StartingWatermarks map[string]int64
	// Start are the positions at which the subtask's partitions start.
	Start map[record.SourcePartition]record.Position
	Input Input
	// Observer, Lookahead and Transactions may be nil.
	Observer     Observer
	Lookahead    Lookahead
	Transactions Transactions
	// Now is the wall clock. Stopwatch measures periods, and is Now if it is nil.
	Now, Stopwatch func() time.Time
	// Budget is the number of bytes that a partition may read ahead of the others.
	Budget int64
	// Feed tells whether the records come from Kafka, a simulation or an offline run.
	Feed Feed
	// Awaits, unless it is nil, reports whether streams wait for further records of a partition.
	Awaits func(record.SourcePartition) bool
}

// Clock computes the watermarks and the fronts of the partitions that one subtask reads. For each
// batch, the subtask calls Read, then Stamp for each record of a source with event time, and then
// Done. Between batches it calls Update, and gets the results from Watermark and Job.
//
// A Clock belongs to the goroutine of its subtask, except for Status.
type Clock struct {
	opts    Options
	sources []source
	// partitions are those of the subtask, and current is that of the batch being processed.
	partitions []*partition
	byAt       map[record.SourcePartition]*partition
	current    *partition
	// groups, backlogGroups, readers and relays are those of the whole plan.
	groups        []*group
	backlogGroups []*backlogGroup
	readers       []*Reader
	relays        []*relay
	// leads and surveyed are scratch memory.
	leads    record.Leads
	surveyed []record.Record
	// own is what the other subtasks need to know of this one, as of the last Update.
	own record.Watermark
	// tick is the longest time between two calls of Update, while batches arrive or watermarks
	// change. moved is the time of the stopwatch at the last batch or change of a watermark.
	tick  time.Duration
	moved time.Time
	// bounded is true if the input ends; see Bound. hasCut is true after StopAt.
	bounded, hasCut bool
	// published is when publish last stored status, on the wall clock.
	published time.Time
	status    atomic.Pointer[[]SourceStatus]
	// kafkaTimes is the memory for partition.kafkaTimes of the current batch.
	kafkaTimes []kafkaTime
}

// source is what the partitions of one source share.
type source struct {
	name string
	// time is nil for a source without a watermark.
	time     *topology.Timing
	disorder int64
	// tolerated is the number of milliseconds by which a time may be ahead and still count as
	// punctual.
	tolerated int64
	// loads is true for a table whose initial content others wait for. awaited is true for a table
	// that each attempt reads to its end before a lookup takes records of the stream.
	table, loads, awaited bool
	// filled is true if the topic has all its records before the job reads it. With event time, a
	// partition is then finished at its end, and holds no watermark back any more.
	//
	// mayBeLate is true if a record, or a result that it causes, can be late for an operator. A
	// replay then takes extra care that a fast clock does not raise the watermark (hindsight.go). If
	// it is false, the event time may serve only TTLs, which changes who waits for it (unread.go).
	filled, mayBeLate bool
	// tellsGreatest is true if the source puts its greatest Kafka timestamp into Watermark.Greatest.
	// All subtasks then expire keys by the same time, whichever records they get. It is false if the
	// source meets one with event time, because the two kinds of time must not mix.
	tellsGreatest bool
	// group is nil for a source without event time. meets lists the groups that meet the source,
	// including its own.
	group *group
	meets []*group
	// backlogGroup is nil if no step uses the front of the source. backlogGroups lists the groups
	// in whose progress the partitions of the source count.
	backlogGroup  *backlogGroup
	backlogGroups []*backlogGroup
	// readers are the joins that have a watermark of their own for this table.
	readers []*Reader
	// writers names the sources from whose records the job itself writes the topic of this source.
	// relay is nil unless the watermarks wait for those records.
	writers []string
	relay   *relay
	// initial is the stamp of preloaded rows, which sorts them before other records. With event time
	// they are due at record.Beginning, so that a join finds them for a record of any time. Without,
	// they are due at record.Initial, by which a step with a TTL recognizes them as undated.
	initial *record.Stamp
	// watermark is that of the last Update, and previous that of the one before.
	watermark, previous record.Watermark
	// raised counts the records that came behind the watermark after idleness had raised it.
	raised int64
	report report
}

// timed reports whether the source has event time.
func (s *source) timed() bool { return s.time.IsEventTime() }

// estimated reports whether the watermark of the source is an estimate from Kafka timestamps.
func (s *source) estimated() bool { return s.time != nil && s.time.Estimated }

// Needed reports whether a plan has a source with a clock.
func Needed(plan *topology.Plan) bool {
	for _, s := range plan.Sources {
		if s.Time != nil || s.Table {
			return true
		}
	}
	return false
}

// New returns the clock of a subtask.
func New(o Options) *Clock {
	c := &Clock{
		opts: o, sources: make([]source, len(o.Plan.Sources)), byAt: map[record.SourcePartition]*partition{},
		tick: time.Second,
	}
	stored := newStoredClocks(o.Stored, o.StartingWatermarks)
	for i, planned := range o.Plan.Sources {
		s := &c.sources[i]
		*s = source{
			name: planned.Name, time: planned.Time, table: planned.Table, awaited: planned.Awaited,
			initial: &record.Stamp{Due: record.Beginning}, writers: planned.Writers, filled: planned.Filled,
			mayBeLate: planned.MayBeLate,
		}
		s.tellsGreatest = s.estimated() && len(o.Plan.Meets(i)) == 0
		s.loads = s.table && (!s.timed() || s.time.Preload)
		if s.time != nil {
			s.disorder = s.time.Disorder.Milliseconds()
			s.tolerated = s.tolerance()
		}
		if s.estimated() {
			s.initial.Due = record.Initial
		}
		// Windows and streams wait for these sources, so they are updated more often.
		if s.timed() || s.loads {
			c.tick = min(c.tick, 100*time.Millisecond)
		}
	}
	// findReaders needs the groups, findRelays needs both kinds of groups, and add needs the groups,
	// the readers and the relays.
	c.formGroups()
	c.findReaders()
	c.formBacklogGroups()
	c.findRelays()
	for i, planned := range o.Plan.Sources {
		for number, owner := range planned.Owner {
			if int(owner) == o.Subtask {
				at := record.SourcePartition{Source: int32(i), Partition: int32(number)}
				c.add(at, stored.of(&c.sources[i], at.Partition), stored.lowestOf(&c.sources[i]))
			}
		}
	}
	return c
}

// now returns the time of the wall clock and of the stopwatch.
func (c *Clock) now() (wall, watch time.Time) {
	wall = c.opts.Now()
	if c.opts.Stopwatch != nil {
		return wall, c.opts.Stopwatch()
	}
	return wall, wall
}

// add adds a partition. lowest is the stored watermark of its source.
//
// The stored clock of a partition without event time has no watermark. Its field Watermark holds
// either the marker wasIdle, or the wall-clock time until which the partition must not become idle
// because its Kafka timestamps lag behind the wall clock (quiet.until); see Stored.
func (c *Clock) add(at record.SourcePartition, clock record.Clock, lowest int64) *partition {
	wall, watch := c.now()
	p := &partition{at: at, source: &c.sources[at.Source], clock: clock, offset: -1, end: -1, startEnd: -1}
	p.pacing = pacing{
		front: record.NoFront(), latest: record.NoTime, release: offer{time: record.NoTime},
		future: future{lastAheadOffset: -1}, greatestKafkaTime: record.NoTime,
	}
	if p.source.timed() {
		p.future.awaited, p.wall = clock.Ahead, wall.UnixMilli()
		p.restoreHandover()
		p.doubt(lowest, wall)
	}
	if start, ok := c.opts.Start[at]; ok {
		p.offset = start.Offset
	}
	p.quiet = quiet{silence: silence{since: watch, checked: watch}, offer: offer{time: record.NoTime}}
	p.shared = newSharing(len(p.source.readers))
	if p.source.time != nil {
		p.quiet.idle = p.source.time.Idle
	}
	for _, g := range p.source.meets {
		p.quiet.trails = append(p.quiet.trails, newTrail(g.idle, watch, p.offset, p.clock.Greatest))
	}
	if p.source.estimated() && clock.Watermark == wasIdle {
		p.resumeIdle(watch)
	} else if p.source.estimated() && clock.Greatest != record.NoTime { // see Stored
		p.clock.Watermark, p.quiet.until = clock.Greatest, time.UnixMilli(clock.Watermark)
		p.quiet.lag = max(p.quiet.until.Sub(wall), 0)
	}
	if r := p.source.relay; r != nil {
		r.add(p)
	}
	c.partitions, c.byAt[at] = append(c.partitions, p), p
	return p
}

// AddedPartitionError ends an attempt that meets a new partition of a source with event time. The
// next attempt plans with it, and starts it at the watermark that the last checkpoint has.
type AddedPartitionError struct {
	Source    string
	Partition int32
}

// Error names the partition.
func (e *AddedPartitionError) Error() string {
	return fmt.Sprintf("source %s has the new partition %d, which needs a new attempt because the source has "+
		"event time", e.Source, e.Partition)
}

// Read must be called with each batch of a source, before its records are processed. It examines
// the Kafka timestamps while the records still have them: it looks for fast clocks, and advances
// the estimate of a source without event time.
//
// A partition that the plan does not know is added, unless its source has event time. Read then
// returns an *AddedPartitionError.
func (c *Clock) Read(b *record.Batch) error {
	p := c.byAt[b.At]
	if s := &c.sources[b.At.Source]; p == nil && s.timed() {
		return &AddedPartitionError{Source: s.name, Partition: b.At.Partition}
	} else if p == nil {
		// Measured with an InitialEnd of 0: an added partition has no initial rows of a table.
		p = c.add(b.At, record.Clock{Watermark: record.NoTime, Greatest: record.NoTime, Measured: true}, record.NoTime)
	}
	c.measure(p)
	c.current, p.offset, p.first = p, b.Next, record.NoTime
	wall, watch := c.now()
	p.wall = wall.UnixMilli()
	c.moved = watch
	// Find the records of fast clocks before estimate or Stamp lets any time advance the clock.
	// survey looks for short spikes in the Kafka timestamps, and review does more in a replay.
	if p.source.time != nil {
		c.survey(p, b.Records)
		c.review(p, b.Records)
	}
	if p.source.backlogGroup != nil {
		p.raiseKafkaTime(b.Records)
	}
	if p.onKafkaTime {
		c.noteKafkaTimes(p, b.Records)
	}

	if p.source.estimated() && p.estimate(b.Records, instant{wall, watch}) {
		p.quiet.interrupt(watch)
	}
	return nil
}

// Stamp implements topology.OperatorContext.Stamp for the batch of the last Read.
func (c *Clock) Stamp(r *record.Record, hasTime bool) {
	if c.current.source.readers != nil {
		c.stampShared(r, hasTime)
		return
	}
	c.current.stamp(r, hasTime)
}

// Done must be called when the batch of the last Read is processed. bytes is its size. Done counts
// the batch against the partition's budget, and notes how far the partition is read.
func (c *Clock) Done(bytes int) {
	p := c.current
	p.kafkaTimes = nil
	// Only a batch with a believed event time ends a quiet period. The changes of a table with old
	// times do not, so that such a table can become idle (unread.go).
	if p.first != record.NoTime && p.source.timed() && !p.isTableWithOldTimes() {
		_, watch := c.now()
		p.endSilence(watch)
	}

	p.count(int64(bytes), c.opts.Budget)
	if p.offset > p.end { // the consumer has skipped a gap, or knows no end
		c.noteEnd(p, p.offset)
	}
	p.reach.noteRead(p.offset, p.end)
	for i := range p.quiet.trails {
		p.quiet.trails[i].read(p.offset, p.clock.Greatest)
	}
}

// measure asks the consumer for the end offset of a partition. The first answer becomes startEnd.
// For a table that has no stored InitialEnd, it also marks where the initial rows end.
func (c *Clock) measure(p *partition) {
	end, known := c.opts.Input.End(p.at)
	if !known {
		return
	}
	if p.source.table && !p.clock.Measured {
		p.clock.InitialEnd, p.clock.Measured = end, true
	}
	if p.startEnd < 0 {
		p.startEnd = end
	}
	if end > p.end {
		c.noteEnd(p, end)
	}
}

// noteEnd notes that the records before an offset are in Kafka now.
func (c *Clock) noteEnd(p *partition, end int64) {
	wall, watch := c.now()
	p.end = end
	p.reach.noteEnd(end, instant{wall, watch})
	for i := range p.quiet.trails {
		p.quiet.trails[i].arrived(watch, end)
	}
}

// Bound declares that no record will be added to the input. A partition that is read to its end then
// has an infinite watermark, and none is idle before that.
func (c *Clock) Bound() { c.bounded = true }

// Update recomputes the watermarks and pauses or resumes partitions. others has what Job last
// returned in each other subtask. Update returns when it must be called again at the latest.
//
// Each phase uses the results of the one before. look finds the idle partitions. The groups then
// combine the progress of all partitions of the job, and update lets each partition follow its
// groups. The readers come last, because they start from the raised watermarks.
func (c *Clock) Update(others []*record.Watermark) time.Time {
	wall, watch := c.now()
	for _, p := range c.partitions {
		c.look(p, wall, watch)
	}
	c.updateGroups(others, watch)
	c.updateBacklogGroups(others, watch)
	told := c.own
	c.own = record.LastWatermark()
	for i := range c.sources {
		s := &c.sources[i]
		s.previous = s.watermark
		s.watermark = record.LastWatermark()
	}
	for _, p := range c.partitions {
		c.update(p, instant{wall, watch})
	}
	c.updateReaders(others)
	c.own.Leads = c.ownLeads(told.Leads)
	loading := c.own.Loading || slices.ContainsFunc(others, func(w *record.Watermark) bool { return w.Loading })
	for _, p := range c.partitions {
		if paused := p.tooFarAhead(loading, c.opts.Budget) && !c.isAwaited(p); paused != p.paused {
			p.paused = paused
			// Forget the fetched records that survey has previewed. After a pause, the input may
			// fetch them again, and that fetch may have fewer records.
			p.future.survey.undelivered = 0
			c.opts.Input.Pause(p.at, paused)
		}
	}
	c.publish(wall)
	if c.own != told || c.sourceMoved() {
		c.moved = watch
	}
	return c.nextTick(instant{wall, watch})
}

// isAwaited reports whether streams wait for further records of p. Such a partition must not pause
// for being ahead of those streams, because each would then wait for the other.
func (c *Clock) isAwaited(p *partition) bool {
	return c.opts.Awaits != nil && c.opts.Awaits(p.at)
}

// LoadsLookups reports whether the table of a lookup is loading in this subtask, as of the last Update.
func (c *Clock) LoadsLookups() bool {
	for i := range c.sources {
		if s := &c.sources[i]; s.awaited && s.watermark.Loading {
			return true
		}
	}
	return false
}

// look asks the consumer how far a partition is from its end, and finds out whether it is idle. It
// measures idleness only up to the time of the last fetch, and not up to now, because a record may
// have been written since.
func (c *Clock) look(p *partition, wall, watch time.Time) {
	t := p.source.time
	if t == nil && !p.source.table {
		return
	}
	c.measure(p)

	// Ask for the time in sight first. Otherwise it could include a fetch that is later than the one
	// that CaughtUp reports.
	seen := c.seen(p)
	p.idle = false
	p.caughtUp = c.opts.Input.CaughtUp(p.at)
	if p.caughtUp.IsZero() {
		c.passOpenTransaction(p, instant{wall, watch})
		return
	}
	if end, known := c.opts.Input.End(p.at); known && !c.bounded && p.cut == nil {
		// The stored end may belong to a longer log that has since been recreated or truncated. Later
		// changes would otherwise count as initial rows, and checkpoints would show a loading table.
		// In a bounded run or a replay, End may be where the run stops, and not the end of the log.
		p.clock.InitialEnd = min(p.clock.InitialEnd, end)
	}
	// The partition is caught up, so it has passed these ends. No batch shows that if the last
	// offsets hold no records, as with transaction markers.
	p.offset = max(p.offset, p.clock.InitialEnd, p.startEnd)
	fetched := watch.Add(p.caughtUp.Sub(wall))
	p.reach.noteComplete(instant{p.caughtUp, fetched})
	if fetched.After(p.quiet.checked) {
		p.quiet.extend(fetched, seen)
		p.counted += seen
	}

	if p.cut != nil {
		p.cut.reached = true
	}
	// The partition is read to its end. If no record can be added, it is finished. Otherwise it
	// becomes idle after its quiet period, except with idle: never (Idle is 0) or before a cut.
	if c.bounded || p.source.filled && p.source.timed() {
		p.finished = true
	} else if t != nil && t.Idle > 0 && p.cut == nil {
		p.idle = p.quiet.length >= max(t.Idle, p.quiet.lag)
	}
}

// seen returns for how long p has been in sight since that time was last added to p.quiet. Without
// an Observer, a partition is always in sight.
func (c *Clock) seen(p *partition) time.Duration {
	if c.opts.Observer == nil {
		return forever
	}
	return c.opts.Observer.Seen(p.at) - p.counted
}

// update recomputes the watermark and the front of p, and lowers those of its source to them.
func (c *Clock) update(p *partition, now instant) {
	s := p.source
	if s.time == nil && !s.table {
		return
	}
	p.endAllowance(p.offset)
	p.believeLast(now.wall)
	if p.idle {
		p.follow(now.watch)
	}
	if p.atCut() {
		p.raiseToCut(now.wall)
	}
	p.updateFront(now, c.opts.Feed)
	w := record.Watermark{Time: p.watermark(), Loading: p.loading(), Greatest: record.NoTime, Front: p.front}
	w.Front.Reached = c.reached(p)
	if p.finished && s.timed() { // periodic timers end at the greatest event time of a bounded input
		w.Greatest = p.clock.Greatest
	}
	s.watermark = s.watermark.Min(w)
	if s.tellsGreatest {
		s.watermark.Greatest = max(s.watermark.Greatest, p.clock.Greatest)
	}
	c.own.Loading = c.own.Loading || w.Loading
}

// Watermark returns the minimum over the subtask's partitions of a source, as of the last Update.
func (c *Clock) Watermark(source int) record.Watermark { return c.sources[source].watermark }

// Job returns what the other subtasks need to know, as of the last Update. Only Loading and Leads are set.
func (c *Clock) Job() record.Watermark { return c.own }
