package consumer

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/virtual"
)

// brokerless returns a fetcher that holds n partitions of one lane.
func brokerless(n int32, limit int64) (*fetcher, *Lane) {
	c := &Consumer{
		opts: Options{Wake: func(int) {}, Owner: func(_, _ int32) int { return 0 }}, failure: make(chan error, 1),
	}
	c.opts.setDefaults()
	c.mu.byAt, c.lanes = map[record.SourcePartition]*partition{}, []*Lane{{consumer: c, limit: limit}}
	f := newFetcher(c, "")
	for i := range n {
		f.give(c.add(0, record.Position{Partition: i}))
	}
	return f, c.lanes[0]
}

// respond handles the response for one partition as fetcher.fetch does.
func (f *fetcher) respond(t *testing.T, p *partition, got *wire.Fetched) {
	t.Helper()
	sent := time.Now()
	p.noteEnd(got)
	if _, err := f.take(t.Context(), p, got); err != nil {
		t.Fatal(err)
	}
	p.noteProgress(got, sent)
}

func drain(l *Lane) {
	for b := l.Poll(); b != nil; b = l.Poll() {
		l.Release(b)
	}
}

func TestCaughtUpNeedsProofOfTheEnd(t *testing.T) {
	atEnd := &wire.Fetched{HighWatermark: 0}
	for name, c := range map[string]struct {
		then func(*testing.T, *fetcher, *partition)
		want bool
	}{
		"nothing happens": {func(*testing.T, *fetcher, *partition) {}, true},
		"open transaction": {
			func(t *testing.T, f *fetcher, p *partition) { f.respond(t, p, &wire.Fetched{HighWatermark: 1}) }, false,
		},
		"not in the response": {func(t *testing.T, f *fetcher, p *partition) { f.respond(t, p, nil) }, false},
		"full lane":           {func(_ *testing.T, _ *fetcher, p *partition) { p.lane.bytes.Store(p.lane.limit) }, false},
		"paused":              {func(_ *testing.T, _ *fetcher, p *partition) { p.lane.Pause(p.at, true) }, false},
		"connection lost": {
			func(_ *testing.T, f *fetcher, p *partition) { f.leave(map[*partition]bool{p: true}) }, false,
		},
		"no further response": {func(*testing.T, *fetcher, *partition) { time.Sleep(3 * time.Second) }, false},
		"records are unpolled": {func(t *testing.T, f *fetcher, p *partition) {
			f.respond(t, p, &wire.Fetched{HighWatermark: 2, Records: encode(t, 0, 2)})
		}, false},
		"records are polled": {func(t *testing.T, f *fetcher, p *partition) {
			f.respond(t, p, &wire.Fetched{HighWatermark: 2, Records: encode(t, 0, 2)})
			drain(p.lane)
		}, true},
		"follower is behind the leader": {func(t *testing.T, f *fetcher, p *partition) {
			p.replica.following = true
			p.progress.leaderEnd.Store(&leaderEnd{1, time.Now()})
			f.respond(t, p, atEnd)
		}, false},
		"follower is level with the leader": {func(t *testing.T, f *fetcher, p *partition) {
			p.replica.following = true
			p.progress.leaderEnd.Store(&leaderEnd{0, time.Now()})
			time.Sleep(time.Second)
			f.respond(t, p, atEnd)
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, lane := brokerless(1, 1<<20)
				p, start := f.holding()[0], time.Now()
				f.respond(t, p, atEnd)
				c.then(t, f, p)
				if got := lane.CaughtUp(p.at); c.want && !got.Equal(start) || !c.want && !got.IsZero() {
					t.Errorf("CaughtUp returns %v; want the time of the first request: %v", got, c.want)
				}
			})
		})
	}
}

// TestPausingLosesNothingAndIsBounded interleaves requests, responses, polls and pauses at random.
func TestPausingLosesNothingAndIsBounded(t *testing.T) {
	const partitions, end, limit = 4, 30_000, 1 << 20
	rewinds := 0
	for seed := range uint64(5) {
		rng := rand.New(rand.NewPCG(seed, 0))
		f, lane := brokerless(partitions, limit)
		var next [partitions]int64
		var paused [partitions]bool
		var asked []*partition
		for step := 0; next != [partitions]int64{end, end, end, end}; step++ {
			i := rng.Int32N(partitions)
			at := record.SourcePartition{Partition: i}
			switch op := rng.IntN(6); {
			case step > 100_000:
				t.Fatalf("seed %d: stuck at %v", seed, next)
			case op < 2:
				paused[i] = op == 0
				lane.Pause(at, paused[i])
			case op < 4:
				for _, p := range asked {
					got := &wire.Fetched{HighWatermark: end, LastStable: end}
					if p.next < end {
						got.Records = encode(t, p.next-p.next%3000, 3000)
					}
					f.respond(t, p, got)
				}
				f.resume()
				asked, _ = f.wanted()
			default:
				pollInOrder(t, lane, next[:], paused[:])
			}
			if lane.asideBytes > limit || !lane.CaughtUp(at).IsZero() && next[i] != end {
				t.Fatalf("seed %d: %d bytes set aside; caught up at %v with offset %d",
					seed, lane.asideBytes, lane.CaughtUp(at), next[i])
			}
		}
		drain(lane)
		if lane.bytes.Load() != 0 || lane.asideBytes != 0 {
			t.Errorf("seed %d: %d bytes are held and %d set aside at the end", seed, lane.bytes.Load(), lane.asideBytes)
		}
		rewinds += f.holding()[0].flow.rewound
	}
	if rewinds == 0 {
		t.Error("no run has exceeded the limit")
	}
}

func pollInOrder(t *testing.T, lane *Lane, next []int64, paused []bool) {
	t.Helper()
	b := lane.Poll()
	if b == nil {
		return
	}
	i := b.At.Partition
	for _, r := range b.Records {
		if r.Offset != next[i] || paused[i] {
			t.Fatalf("partition %d delivers offset %d, want %d; paused: %v", i, r.Offset, next[i], paused[i])
		}
		next[i]++
	}
	lane.Release(b)
}

func TestAPausedPartitionDoesNotBlockItsLane(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFixture(t)
		const n = 2000
		f.produce(t, n)
		c, err := New(t.Context(), f.cluster, f.options(nil))
		if err != nil {
			t.Fatal(err)
		}
		f.run(t, c)
		lane, first := c.Lane(0), record.SourcePartition{}
		for lane.partition(first).progress.unpolled.Load() == 0 && !lane.Full() {
			<-f.woken
		}
		lane.Pause(first, true)
		if got := f.read(t, c, map[int32]int64{1: n}); len(got[0]) != 0 || len(got[1]) != n {
			t.Fatalf("read %d records of the paused partition and %d of the other", len(got[0]), len(got[1]))
		}
		lane.Pause(first, false)
		if got := f.read(t, c, map[int32]int64{0: n}); len(got[0]) != n {
			t.Fatalf("read %d records after the pause", len(got[0]))
		}
		for lane.CaughtUp(first).IsZero() {
			<-f.woken
		}
		if end, known := lane.End(first); end != n || !known {
			t.Errorf("End returns %d, %v", end, known)
		}
	})
}
