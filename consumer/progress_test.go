package consumer

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/broker/sight"
	"github.com/weirstream/weir/internal/broker/wire"
)

// fetchFor completes fetches one after the other for a period, each with the same response.
func fetchFor(p *partition, period, roundTrip time.Duration, got *wire.Fetched) {
	for range period / roundTrip {
		sent := time.Now()
		time.Sleep(roundTrip)
		p.noteProgress(got, sent)
	}
}

func TestSeenLeavesOutWhatHidesAPartition(t *testing.T) {
	const quick, long = DefaultMaxWait, 30 * time.Second
	atEnd := &wire.Fetched{}

	for name, c := range map[string]struct {
		during func(*fetcher, *partition)
		want   time.Duration
	}{
		"silence": {func(_ *fetcher, p *partition) { fetchFor(p, long, quick, atEnd) }, long + quick},
		"lag": {func(_ *fetcher, p *partition) {
			fetchFor(p, long, quick, &wire.Fetched{HighWatermark: 1, LastStable: 1})
		}, long + quick},
		"aborted transaction": {func(_ *fetcher, p *partition) {
			fetchFor(p, long, quick, &wire.Fetched{HighWatermark: 1})
			fetchFor(p, quick, quick, &wire.Fetched{Aborted: []wire.Aborted{{}}})
		}, quick},
		"hanging transaction": {func(_ *fetcher, p *partition) {
			fetchFor(p, long, quick, &wire.Fetched{HighWatermark: 1})
		}, 2*quick + sight.Jitter},
		"lost connection": {func(f *fetcher, p *partition) {
			f.leave(map[*partition]bool{p: true})
			time.Sleep(long)
		}, 0},
		"hanging fetch": {func(_ *fetcher, p *partition) { fetchFor(p, long, long, atEnd) }, 4*quick + sight.Jitter},
		"follower without a leader": {func(_ *fetcher, p *partition) {
			p.replica.following = true
			p.progress.leaderEnd.Store(&leaderEnd{0, time.Now()})
			fetchFor(p, long, quick, atEnd)
			p.replica.following = false
		}, 4*quick + sight.Jitter},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, lane := brokerless(1, 1<<20)
				p := f.holding()[0]
				fetchFor(p, time.Second, quick, atEnd)
				before := lane.Seen(p.at)

				c.during(f, p)
				fetchFor(p, quick, quick, atEnd)

				if got := lane.Seen(p.at) - before; got != c.want {
					t.Errorf("the partition was seen for %v, want %v", got, c.want)
				}
			})
		})
	}
}

func TestTransactionsWithoutAGapAreInSightUnlessTheyAbort(t *testing.T) {
	const quick, length, count = DefaultMaxWait, 10 * time.Second, 10

	for _, aborted := range [][]wire.Aborted{nil, {{}}} {
		synctest.Test(t, func(t *testing.T) {
			f, lane := brokerless(1, 1<<20)
			p := f.holding()[0]

			var previous time.Time // when the last committed transaction was first seen
			for range count {
				began := time.Now()
				p.next += 2
				fetchFor(p, quick, quick, &wire.Fetched{LastStable: p.next, HighWatermark: p.next + 1, Aborted: aborted})
				if got := lane.CaughtUp(p.at); !got.Equal(previous) {
					t.Fatalf("aborted %v: caught up at %v, want %v", aborted, got, previous)
				}

				fetchFor(p, length-quick, quick, &wire.Fetched{LastStable: p.next, HighWatermark: p.next + 1})
				if !lane.CaughtUp(p.at).IsZero() {
					t.Fatal("caught up long after the last commit")
				}
				if aborted == nil {
					previous = began
				}
			}

			// The first two transactions set the pace, and the last two are not proven yet.
			want := (count-4)*length + 2*(p.progress.sight.Wait+sight.Jitter)
			if aborted != nil {
				want = 0
			}
			if got := lane.Seen(p.at); got != want {
				t.Errorf("aborted %v: seen for %v, want %v", aborted, got, want)
			}
		})
	}
}

func TestASlowLinkStaysCaughtUpAndInSight(t *testing.T) {
	for _, roundTrip := range []time.Duration{time.Second, 2600 * time.Millisecond, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			f, lane := brokerless(1, 1<<20)
			p := f.holding()[0]
			fetchFor(p, 10*roundTrip, roundTrip, &wire.Fetched{})
			time.Sleep(roundTrip)

			if lane.CaughtUp(p.at).IsZero() || lane.Seen(p.at) < 7*roundTrip {
				t.Errorf("round trips of %v: caught up at %v, seen for %v",
					roundTrip, lane.CaughtUp(p.at), lane.Seen(p.at))
			}
		})
	}
}

func TestAnOpenTransactionBlocksOnlyAPartitionThatIsReadUpToIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, lane := brokerless(1, 1<<20)
		p := f.holding()[0]
		for _, c := range []struct {
			stable, end int64
			want        bool
		}{{0, 0, false}, {0, 1, true}, {0, 2, true}, {2, 3, false}} {
			fetchFor(p, time.Second, DefaultMaxWait, &wire.Fetched{LastStable: c.stable, HighWatermark: c.end})
			if got := !lane.Blocked(p.at).IsZero(); got != c.want {
				t.Errorf("last stable offset %d, high watermark %d: blocked is %t", c.stable, c.end, got)
			}
		}
	})
}
