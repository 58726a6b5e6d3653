package sourceclock

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/broker/sight"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// The simulation runs real clocks against a model of Kafka, the consumer and the network. Its times
// are milliseconds since the start.
const (
	simStep     = 50
	simIdle     = 10_000
	simDisorder = 1000
	// simEpoch is the wall clock at the start.
	simEpoch = 1_800_000_000_000
	// recordBytes is the size of each record, and simBudget the read-ahead.
	recordBytes, simBudget = 100, 20_000
)

// logged is a record in Kafka. Its time may also be tombstone, dropped or aborted.
type logged struct{ time, arrived int64 }

// simPartition is a partition in Kafka, and the consumer's view of it.
type simPartition struct {
	at    record.SourcePartition
	owner int
	log   []logged
	// polled and fetched are offsets. end is the end offset of the last response, or -1.
	polled, fetched, end int64
	// caughtUp is the send time of the last fetch that reached the end, or -1.
	caughtUp int64
	paused   bool
	request  *simFetch
	// greatest is the greatest event time that was polled.
	greatest int64
	meter    sight.Meter
	// faults are in the order of time. stable is the offset of the last transaction.
	faults []fault
	stable int64
}

// simFetch is sent, then served by the broker, and then answered. end is -1 until it is served.
type simFetch struct {
	sent, served, answered, end int64
	// met is the fault at the time served.
	met faultKind
}

// simMessage is the watermark of a subtask on its way to another one.
type simMessage struct {
	due       int64
	watermark record.Watermark
}

// simSubtask implements Input.
type simSubtask struct {
	sim   *simulation
	clock *Clock
	// skew is the error of its wall clock.
	skew   int64
	others []*record.Watermark
	// inbox holds the messages from each subtask.
	inbox [][]simMessage
	// frozenUntil is the end of a pause of the process.
	frozenUntil int64
}

type simulation struct {
	t          *testing.T
	random     *rand.Rand
	plan       *topology.Plan
	now        int64
	partitions []*simPartition
	// first has the index of each source's first partition.
	first    []int
	subtasks []*simSubtask
	// rough adds long delays, pauses of subtasks and restarts.
	rough bool
	// late counts the records that were in order in their partitions, and late.
	late int
	// latency is added to each direction of a fetch.
	latency int64
	// moves makes a restart continue the idleness of the previous attempt.
	moves bool
}

// simPlan has the sources a, b and c. Only a and b share an operator. They have an idle timeout, and so
// follow each other.
func simPlan(t *testing.T, partitions topology.Partitions, subtasks int) *topology.Plan {
	t.Helper()
	return planWithTime(t, partitions, subtasks, verb.Arg{Name: "idle", Text: "10s"})
}

// planWithTime is simPlan with other options of the section time.
func planWithTime(t *testing.T, partitions topology.Partitions, subtasks int, options ...verb.Arg) *topology.Plan {
	t.Helper()
	spec := topology.Spec{
		Job: "j", Sinks: []topology.SinkSpec{{Name: "out", Topic: "out", From: []string{"shared", "apart"}}},
	}
	for _, name := range []string{"a", "b", "c"} {
		spec.Sources = append(spec.Sources, topology.SourceSpec{
			Name: name, Topic: name, Format: "raw",
			Time: verb.Arg{Name: "time", Items: append([]verb.Arg{{Name: "disorder", Text: "1s"}}, options...)},
		})
	}
	within := []verb.Arg{{Name: "deduplicate", Items: []verb.Arg{{Name: "within", Text: "1ms"}}}}
	spec.Operators = []topology.OperatorSpec{
		{Name: "shared", From: []string{"a", "b"}, Key: "key", Args: within},
		{Name: "apart", From: []string{"c"}, Key: "key", Args: within},
	}
	graph, faults := topology.Compile(spec)
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	partitions["out"] = 1
	plan, err := topology.NewPlan(graph, partitions, subtasks)
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

func newSimulation(t *testing.T, seed uint64, rough bool) *simulation {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 0))
	plan := simPlan(t, topology.Partitions{"a": 2 + random.IntN(3), "b": 1 + random.IntN(2), "c": 1 + random.IntN(2)},
		1+random.IntN(4))
	s := &simulation{t: t, random: random, rough: rough}
	s.use(plan)
	return s
}

// use starts a job with empty partitions.
func (s *simulation) use(plan *topology.Plan) {
	s.plan, s.partitions, s.subtasks, s.first = plan, nil, nil, nil
	for i, source := range plan.Sources {
		s.first = append(s.first, len(s.partitions))
		for number, owner := range source.Owner {
			at := record.SourcePartition{Source: int32(i), Partition: int32(number)}
			s.partitions = append(s.partitions, &simPartition{at: at, owner: int(owner), greatest: record.NoTime})
		}
	}
	s.restart()
}

// restart begins a new attempt from a checkpoint of all that was read.
func (s *simulation) restart() {
	var stored []record.Position
	start := map[record.SourcePartition]record.Position{}
	for _, p := range s.partitions {
		start[p.at] = record.Position{Source: s.plan.Sources[p.at.Source].Name, Partition: p.at.Partition, Offset: p.polled}
		if position := start[p.at]; s.subtasks != nil {
			position.Clock = s.subtasks[p.owner].clock.Stored(p.at)
			stored = append(stored, position)
		}
		p.fetched, p.end, p.caughtUp, p.paused, p.request = p.polled, -1, -1, false, nil
		p.meter = sight.Meter{}
	}
	previous := s.subtasks
	s.subtasks = nil
	for i := range s.plan.Subtasks {
		sub := &simSubtask{sim: s, inbox: make([][]simMessage, s.plan.Subtasks)}
		if s.rough {
			sub.skew = s.random.Int64N(120_000) - 60_000
		}
		for range s.plan.Subtasks - 1 {
			sub.others = append(sub.others, new(record.NoWatermark()))
		}
		sub.clock = New(Options{
			Plan: s.plan, Subtask: i, Stored: stored, Start: start, Input: sub, Observer: sub, Budget: simBudget,
			Now: func() time.Time { return sub.wall(s.now) },
		})
		if s.moves {
			sub.clock.Continue(previous[i].clock)
		}
		s.subtasks = append(s.subtasks, sub)
	}
}

func (sub *simSubtask) wall(at int64) time.Time { return time.UnixMilli(simEpoch + at + sub.skew) }

func (s *simulation) partition(at record.SourcePartition) *simPartition {
	return s.partitions[s.first[at.Source]+int(at.Partition)]
}

func (sub *simSubtask) CaughtUp(at record.SourcePartition) time.Time {
	if p := sub.sim.partition(at); p.caughtUp >= 0 && p.polled == p.fetched && !p.paused {
		return sub.wall(p.caughtUp)
	}
	return time.Time{}
}

func (sub *simSubtask) Seen(at record.SourcePartition) time.Duration {
	return sub.sim.partition(at).meter.Seen()
}

func (sub *simSubtask) End(at record.SourcePartition) (int64, bool) {
	end := sub.sim.partition(at).end
	return end, end >= 0
}

func (sub *simSubtask) Pause(at record.SourcePartition, paused bool) {
	sub.sim.partition(at).paused = paused
}

// delay returns how long a request or message takes. A few take longer than the idle period.
func (s *simulation) delay() int64 {
	if s.rough && s.random.IntN(200) == 0 {
		return s.random.Int64N(2 * simIdle)
	}
	return s.random.Int64N(100)
}

// fetch advances the request of a partition. A response has at most 500 records.
func (s *simulation) fetch(p *simPartition) {
	if p.request == nil && !p.paused && p.fetched-p.polled < 500 {
		served := s.now + s.latency + s.delay()
		p.request = &simFetch{sent: s.now, served: served, answered: served + s.latency + s.delay(), end: -1}
	}
	r := p.request
	if r == nil || p.faultAt(s.now) == hang {
		return
	}

	if r.end < 0 && s.now >= r.served {
		r.end = int64(len(p.log))
		r.met = p.faultAt(s.now)
		if r.met == committing || r.met == aborting {
			r.end = p.stable
		}
	}
	if s.now >= r.answered {
		p.receive(r)
	}
}

// receive handles a response as the consumer does.
func (p *simPartition) receive(r *simFetch) {
	p.request, p.caughtUp = nil, -1
	if r.met != outage {
		p.end, p.fetched = r.end, min(r.end, p.fetched+500)
	}
	if r.met != healthy {
		p.meter.Lose()
		return
	}

	p.meter.See(time.UnixMilli(r.sent))
	if p.fetched == r.end {
		p.caughtUp = r.sent
	}
}

// poll passes one batch of a partition through the clock.
func (s *simulation) poll(p *simPartition) {
	n := min(p.fetched-p.polled, 1+s.random.Int64N(100))
	if n == 0 || p.paused {
		return
	}
	b := &record.Batch{At: p.at, Next: p.polled + n, Records: make([]record.Record, n)}
	clock := s.subtasks[p.owner].clock
	if err := clock.Read(b); err != nil {
		s.t.Fatal(err)
	}
	for i := range b.Records {
		r, written := &b.Records[i], p.log[p.polled]
		r.Timestamp, r.Offset = written.time, p.polled
		if written.time >= tombstone {
			clock.Stamp(r, written.time != tombstone)
		}
		if written.time > tombstone && r.Due() > written.time && written.time+simDisorder >= p.greatest {
			s.late++
			s.checkPromise(p, written, r.Due())
		}
		p.polled, p.greatest = p.polled+1, max(p.greatest, written.time)
	}
	clock.Done(int(n) * recordBytes)
}

// meets restates simPlan: the sources are a, b and c, in that order.
func meets(p, q *simPartition) bool { return (p.at.Source == 2) == (q.at.Source == 2) }

// checkPromise looks in Kafka for the record that justifies the due time of a late one.
func (s *simulation) checkPromise(p *simPartition, late logged, due int64) {
	justifies := func(r logged) bool {
		return r.time-simDisorder >= due && r.arrived+simIdle+s.hidden(p, r.arrived, late.arrived) <= late.arrived
	}
	for _, q := range s.partitions {
		if meets(p, q) && slices.ContainsFunc(q.log, justifies) {
			return
		}
	}
	s.t.Fatalf("%+v of partition %v is due at %d, and no record that it meets justifies that", late, p.at, due)
}

// turn lets a subtask receive watermarks, read, and tell the others.
func (s *simulation) turn(i int) {
	sub := s.subtasks[i]
	if s.rough && s.random.IntN(2000) == 0 {
		sub.frozenUntil = s.now + s.random.Int64N(3*simIdle)
	}
	if s.now < sub.frozenUntil {
		return
	}
	for from, other := range sub.others {
		if from >= i {
			from++
		}
		for ; len(sub.inbox[from]) > 0 && sub.inbox[from][0].due <= s.now; sub.inbox[from] = sub.inbox[from][1:] {
			*other = sub.inbox[from][0].watermark
		}
	}
	for _, p := range s.partitions {
		if p.owner == i {
			s.poll(p)
		}
	}
	sub.clock.Update(sub.others)
	for to, other := range s.subtasks {
		if to != i {
			other.inbox[i] = append(other.inbox[i], simMessage{s.now + s.delay(), sub.clock.Job()})
		}
	}
}

// run simulates a period. produce, which may be nil, is called in each step.
func (s *simulation) run(period int64, produce func()) {
	for end := s.now + period; s.now < end; s.now += simStep {
		for _, p := range s.partitions {
			s.fetch(p)
		}
		if produce != nil {
			produce()
		}
		for i := range s.subtasks {
			s.turn(i)
		}
		if s.rough && s.random.IntN(1500) == 0 {
			s.restart()
		}
	}
}

// of returns the partitions of some sources.
func (s *simulation) of(sources ...int32) []*simPartition {
	return slices.DeleteFunc(slices.Clone(s.partitions), func(p *simPartition) bool {
		return !slices.Contains(sources, p.at.Source)
	})
}

func (s *simulation) write(p *simPartition, time int64) { p.log = append(p.log, logged{time, s.now}) }

// watermark returns the lowest watermark of some partitions.
func (s *simulation) watermark(partitions []*simPartition) int64 {
	lowest := record.EndOfTime
	for _, p := range partitions {
		lowest = min(lowest, s.subtasks[p.owner].clock.Watermark(int(p.at.Source)).Time)
	}
	return lowest
}

// producer writes records in time order to some partitions, with outages, bursts, and phases in which
// it uses only one of them. Each record reaches Kafka up to spread after those that were sent with it.
type producer struct {
	sim        *simulation
	partitions []*simPartition
	spread     int64
	// time is the event time of the last record.
	time int64
	// until is the end of the phase, in which it writes rate records per step, each stride after the other.
	until, rate, stride int64
	only                *simPartition
	// sent holds the records that have not reached Kafka, with their arrival times.
	sent map[*simPartition][]logged
}

func (p *producer) produce() {
	s := p.sim
	if s.now >= p.until {
		p.until, p.rate, p.stride, p.only = s.now+s.random.Int64N(4*simIdle), s.random.Int64N(2), simStep, nil
		if kind := s.random.IntN(4); kind == 0 {
			p.until, p.rate, p.stride = s.now+s.random.Int64N(2000), 40, 500
		} else if kind == 1 {
			p.only = p.partitions[s.random.IntN(len(p.partitions))]
		}
	}
	for range p.rate {
		to := p.only
		if to == nil {
			to = p.partitions[s.random.IntN(len(p.partitions))]
		}
		p.time += p.stride
		p.sent[to] = append(p.sent[to], logged{p.time, s.now + s.random.Int64N(p.spread)})
	}
	p.deliver()
}

func (p *producer) deliver() {
	for to, waiting := range p.sent {
		if !to.accepts(p.sim.now) {
			continue
		}
		for ; len(waiting) > 0 && waiting[0].arrived <= p.sim.now; waiting = waiting[1:] {
			p.sim.write(to, waiting[0].time)
		}
		p.sent[to] = waiting
	}
}

// producer returns a producer that starts the given number of days in the past.
func (s *simulation) producer(days, spread int64, sources ...int32) *producer {
	return &producer{
		sim: s, partitions: s.of(sources...), spread: spread, time: simEpoch - days*86_400_000,
		sent: map[*simPartition][]logged{},
	}
}

func eachSeed(t *testing.T, seeds uint64, rough bool, test func(*testing.T, *simulation)) {
	t.Helper()
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { test(t, newSimulation(t, seed, rough)) })
	}
}

// TestIdlenessKeepsItsPromise has producers that are far apart, so records do become late. The
// simulation checks each of them against the contents of Kafka.
func TestIdlenessKeepsItsPromise(t *testing.T) {
	late := 0
	eachSeed(t, 20, true, func(_ *testing.T, s *simulation) {
		a, b, c := s.producer(9, 2*simIdle, 0), s.producer(9, 2*simIdle, 1), s.producer(2, 2*simIdle, 2)
		s.run(300_000, func() { a.produce(); b.produce(); c.produce() })
		late += s.late
	})
	if late == 0 {
		t.Error("no record was late, so the promise was never checked")
	}
}

// TestOrderedInputIsNeverLateAndItsWindowsClose has a source that is a week ahead of the others and
// shares no operator with them.
func TestOrderedInputIsNeverLateAndItsWindowsClose(t *testing.T) {
	eachSeed(t, 20, true, func(t *testing.T, s *simulation) {
		producers := []*producer{s.producer(9, simIdle-simStep, 0, 1), s.producer(2, simIdle-simStep, 2)}
		s.run(300_000, func() { producers[0].produce(); producers[1].produce() })
		s.rough = false
		s.run(9*simIdle, func() { producers[0].deliver(); producers[1].deliver() })
		if s.late > 0 {
			t.Errorf("%d records were late", s.late)
		}
		for _, p := range producers {
			written := slices.ContainsFunc(p.partitions, func(q *simPartition) bool { return len(q.log) > 0 })
			if got := s.watermark(p.partitions); written && got != p.time-simDisorder {
				t.Errorf("the watermark is %d ms behind the last record, want the disorder", p.time-got)
			}
		}
	})
}

// TestSparseLiveInputClosesWindowsInTime has partitions that keep changing between idle and active.
func TestSparseLiveInputClosesWindowsInTime(t *testing.T) {
	const gap = 4000
	eachSeed(t, 10, false, func(t *testing.T, s *simulation) {
		s.use(simPlan(t, topology.Partitions{"a": 2 + s.random.IntN(30), "b": 1, "c": 1}, s.plan.Subtasks))
		partitions := s.of(0, 1)
		s.run(120_000, func() {
			if s.now%gap == 0 {
				s.write(partitions[s.random.IntN(len(partitions))], simEpoch+s.now)
			}
			if behind := simEpoch + s.now - s.watermark(partitions); s.now > 4*simIdle && behind > 2*simIdle+2*gap+simDisorder {
				t.Fatalf("the watermark is %d ms behind at %d", behind, s.now)
			}
		})
	})
}

// TestABackfillBesideEmptyPartitionsBuffersLittle also has live records behind the backlog.
func TestABackfillBesideEmptyPartitionsBuffersLittle(t *testing.T) {
	const backlog, first = 60_000, simEpoch - 86_400_000
	eachSeed(t, 10, false, func(t *testing.T, s *simulation) {
		partitions := s.of(0, 1)
		full := partitions[0]
		for i := range int64(backlog) {
			s.write(full, first+1000*i)
		}
		// The subtask reads about 1,000 records a second, so the idle period would be 10,000.
		s.run(simIdle+45_000, func() {
			s.write(full, first+1000*int64(len(full.log)))
			if buffered := full.polled - (max(s.watermark(partitions), first)-first)/1000; buffered > 1500 {
				t.Fatalf("%d records are beyond the watermark at %d", buffered, s.now)
			}
		})
		if full.polled < backlog/2 {
			t.Errorf("only %d records were read", full.polled)
		}
	})
}

// TestAnIdlePartitionFollowsTheSlowestActiveOne has a mirror that is five minutes behind a live
// source. Its second partition gets the first record long after it has become idle.
func TestAnIdlePartitionFollowsTheSlowestActiveOne(t *testing.T) {
	eachSeed(t, 10, false, func(t *testing.T, s *simulation) {
		mirror, live := s.of(0), s.of(1)
		s.run(6*simIdle, func() {
			if s.now%1000 == 0 {
				s.write(live[0], simEpoch+s.now)
				s.write(mirror[s.now/(5*simIdle)], simEpoch+s.now-300_000)
			}
		})
		if got := s.watermark(mirror) - simEpoch; s.late > 0 || got < 3*simIdle-300_000 {
			t.Errorf("%d records were late, and the mirror's watermark is %d", s.late, got)
		}
	})
}

func TestABackfillDoesNotPauseASourceThatItDoesNotMeet(t *testing.T) {
	s := newSimulation(t, 1, false)
	live, old := s.of(0, 1), s.of(2)
	for i := range int64(50_000) {
		s.write(old[0], simEpoch-86_400_000+i)
	}
	s.run(3*simIdle, func() {
		for _, p := range live {
			s.write(p, simEpoch+s.now)
		}
	})
	if behind := simEpoch + s.now - s.watermark(live); behind > 2*simDisorder || old[0].polled == 50_000 {
		t.Errorf("the live watermark is %d ms behind, after %d records of the backfill", behind, old[0].polled)
	}
}
