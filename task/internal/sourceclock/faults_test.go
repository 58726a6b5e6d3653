package sourceclock

import (
	"testing"
	"time"

	"github.com/weirstream/weir/internal/broker/sight"
)

// These values of logged.time mark the records without an event time. Only a tombstone is stamped.
const (
	tombstone = -1 - iota
	dropped
	aborted
)

// faultKind is what hides a partition from the consumer.
type faultKind int

const (
	healthy faultKind = iota
	// outage fails fetches, and hang delays them.
	outage
	hang
	// committing and aborting are open transactions.
	committing
	aborting
)

// fault lasts from from until to. The producer then delivers what it has kept, at recovered.
type fault struct {
	kind                faultKind
	from, to, recovered int64
}

func (p *simPartition) lastFault() fault {
	if len(p.faults) == 0 {
		return fault{}
	}
	return p.faults[len(p.faults)-1]
}

func (p *simPartition) faultAt(now int64) faultKind {
	if f := p.lastFault(); now < f.to {
		return f.kind
	}
	return healthy
}

// accepts reports whether a producer can write records that will be read.
func (p *simPartition) accepts(now int64) bool {
	f := p.lastFault()
	return f.kind == committing || now >= f.recovered
}

// hide begins a fault, after which the producer needs the period recovery.
func (s *simulation) hide(p *simPartition, kind faultKind, length, recovery int64) {
	p.faults = append(p.faults, fault{kind, s.now, s.now + length, s.now + length + recovery})
	p.stable = int64(len(p.log))
	if kind == aborting {
		s.write(p, aborted)
	}
}

// disturb begins faults and writes records without an event time, at random.
func (s *simulation) disturb() {
	for _, p := range s.partitions {
		if s.now > p.lastFault().recovered+3*s.roundTrip() && s.random.IntN(600) == 0 {
			s.hide(p, outage+faultKind(s.random.IntN(4)), s.random.Int64N(4*simIdle), s.random.Int64N(simIdle/2))
		}
		if p.accepts(s.now) && s.random.IntN(60) == 0 {
			s.write(p, tombstone-s.random.Int64N(2))
		}
	}
}

// roundTrip is the longest time between two fetches that meet no rough delay.
func (s *simulation) roundTrip() int64 { return 2*s.latency + 200 + 2*simStep }

// hidden returns how much of a period must not count towards the idleness of p. A consumer can
// place a fault only to within a round trip.
func (s *simulation) hidden(p *simPartition, from, to int64) (sum int64) {
	for _, f := range p.faults {
		sum += max(min(f.to, to)-max(f.from, from)-s.roundTrip()-sight.Jitter.Milliseconds(), 0)
	}
	return sum
}

// TestTimeOutOfSightDoesNotCount checks each late record against Kafka and its partition's faults.
func TestTimeOutOfSightDoesNotCount(t *testing.T) {
	late := 0
	eachSeed(t, 30, false, func(_ *testing.T, s *simulation) {
		s.rough = s.random.IntN(2) == 0
		s.latency = s.random.Int64N(2) * s.random.Int64N(2000)
		a, b := s.producer(9, 2*simIdle, 0), s.producer(9, 2*simIdle, 1)

		s.run(300_000, func() { s.disturb(); a.produce(); b.produce() })
		late += s.late
	})

	if late == 0 {
		t.Error("no record was late, so the promise was never checked")
	}
}

func TestOrderedInputSurvivesFaults(t *testing.T) {
	eachSeed(t, 30, false, func(t *testing.T, s *simulation) {
		s.latency = s.random.Int64N(2) * s.random.Int64N(1300)
		p := s.producer(9, 1000, 0, 1)

		s.run(300_000, func() { s.disturb(); p.produce() })
		s.run(18*simIdle, p.deliver)

		if behind := p.time - s.watermark(p.partitions); s.late > 0 || behind != simDisorder {
			t.Errorf("%d records were late, and the watermark is %d ms behind the last record", s.late, behind)
		}
	})
}

// worstDelay writes live records to one partition, and calls quiet for each partition that it
// meets. It returns how far the watermark was behind at most, after a warm-up.
func (s *simulation) worstDelay(quiet func(*simPartition)) (worst int64) {
	partitions := s.of(0, 1)
	warm := 3*simIdle + 8*s.roundTrip()

	s.run(warm+6*simIdle, func() {
		if s.now%500 == 0 {
			s.write(partitions[0], simEpoch+s.now)
		}
		for _, p := range partitions[1:] {
			quiet(p)
		}
		if s.now > warm {
			worst = max(worst, simEpoch+s.now-max(s.watermark(partitions), 0))
		}
	})
	return worst
}

func TestRecordsWithoutEventTimeCountAsSilence(t *testing.T) {
	for seed := range uint64(6) {
		silent := newSimulation(t, seed, false).worstDelay(func(*simPartition) {})

		for _, every := range []int64{simStep, 3000} {
			s := newSimulation(t, seed, false)
			got := s.worstDelay(func(p *simPartition) {
				if s.now%every == 0 {
					s.write(p, tombstone-s.random.Int64N(3))
				}
			})

			if got > silent+s.roundTrip() {
				t.Errorf("seed %d, every %d ms: the watermark is %d ms behind, and %d in silence",
					seed, every, got, silent)
			}
			for _, sub := range s.subtasks {
				if n := sub.clock.sources[0].raised; n > 0 {
					t.Errorf("seed %d: %d tombstones count as delayed by idleness", seed, n)
				}
			}
		}
	}
}

func TestFrequentShortFaultsDoNotStopTheWatermark(t *testing.T) {
	eachSeed(t, 8, false, func(t *testing.T, s *simulation) {
		got := s.worstDelay(func(p *simPartition) {
			if s.now%3000 == 0 {
				s.write(p, tombstone)
				s.hide(p, outage+faultKind(s.random.IntN(4)), 300, 0)
			}
		})

		if got > 2*simIdle {
			t.Errorf("the watermark is %d ms behind", got)
		}
	})
}

func TestAPartitionBecomesIdleAtAnyRoundTripTime(t *testing.T) {
	for seed, latency := range []int64{300, 1300, 4000, simIdle, 3 * simIdle} {
		s := newSimulation(t, uint64(seed), false)
		s.latency = latency

		if got := s.worstDelay(func(*simPartition) {}); got > simIdle+2*simDisorder+6*s.roundTrip() {
			t.Errorf("with round trips of %d ms, the watermark is %d ms behind", 2*latency, got)
		}
	}
}

func TestFollowingTheClockLeavesOutAnOutage(t *testing.T) {
	s := newSimulation(t, 0, false)
	s.plan.Sources[2].Time.FollowClock = true
	partitions := s.of(2)
	s.run(2*simIdle, nil)

	began := simEpoch + s.now
	s.hide(partitions[0], outage, 3*simIdle, 0)
	s.run(4*simIdle-1000, nil)
	if got := s.watermark(partitions); got > began-simDisorder {
		t.Errorf("the watermark is %d ms into the outage", got-began)
	}

	s.run(2000, nil)
	if behind := simEpoch + s.now - s.watermark(partitions); behind > simIdle+2*simDisorder {
		t.Errorf("the watermark is still %d ms behind", behind)
	}
}

func TestContinueSuspendsTheSilence(t *testing.T) {
	s := newSimulation(t, 0, false)
	s.moves = true
	s.run(simIdle-3000, nil)
	s.now += 5 * simIdle
	s.restart()

	p := s.partitions[0]
	for _, want := range []bool{false, true} {
		s.run(2500, nil)
		if got := s.subtasks[p.owner].clock.byAt[p.at].idle; got != want {
			t.Errorf("idle is %t at %d", got, s.now)
		}
	}
}

func TestViewsAreBounded(t *testing.T) {
	for _, idle := range []time.Duration{0, time.Minute} {
		s := silence{idle: idle}
		for i := range 100_000 {
			s.extend(s.checked.Add(time.Second), time.Duration(i%3)*time.Millisecond)
			if s.views.Len() > 2*viewsPerIdle {
				t.Fatalf("%d views with the idle period %v", s.views.Len(), idle)
			}
		}
	}
}
