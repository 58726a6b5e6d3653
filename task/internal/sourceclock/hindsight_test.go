package sourceclock

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/record"
)

// replayOf returns the offsets of the late records. The times are those of Kafka and of the events.
func replayOf(t *testing.T, times []int64, fetched, batch int) (late []int64) {
	c, input := newBacklog(t, int64(len(times)), func(offset int64) int64 { return backlogStart + times[offset] })
	c.sources[0].mayBeLate = true
	c.ReplayTo([]record.Position{{Source: "a", Offset: int64(len(times)) + 1000}})

	all := input.unread
	for part := range slices.Chunk(all, fetched) {
		input.unread = part
		for len(input.unread) > 0 {
			input.deliver(t, c, batch, func(offset int64) int64 { return backlogStart + times[offset] })
		}
	}
	for _, r := range all {
		if r.Stamp != nil {
			late = append(late, r.Offset)
		}
	}
	return late
}

func TestOneFastClockMakesNoRecordOfAReplayLate(t *testing.T) {
	for seed := range uint64(400) {
		random := rand.New(rand.NewPCG(seed, 0))
		pick := func(values ...int) int { return values[random.IntN(len(values))] }
		step, fast, burst := pick(10, 100, 1000, 10_000), int64(pick(3000, 30_000, 2_700_000)), pick(1, 3, 200)
		alone := min(int(fast), longRunMillis) // the job too follows a clock that writes alone for longer
		burst = max(min(burst, alone/step), 1)

		var times []int64
		var now int64
		add := func(count int, ahead int64) {
			for range count {
				now += int64(random.IntN(step))
				times = append(times, now+ahead)
			}
		}
		for range 30 {
			add(1+random.IntN(pick(2, 100)), 0)
			add(1+random.IntN(burst), fast)
		}
		if late := replayOf(t, times, pick(7, 500, 10_000), pick(1, 50, 1000)); len(late) > 0 {
			t.Errorf("seed %d: %d records are late, first the last of %v", seed, len(late), times[max(late[0]-5, 0):late[0]+1])
		}
	}
}

func TestAReplayMayBeginWithAFastClock(t *testing.T) {
	if late := replayOf(t, []int64{30_000, 30_100, 200, 1000}, 4, 1); len(late) > 0 {
		t.Errorf("the offsets %v are late", late)
	}
}

func TestOneFastClockDoesNotConfirmAnother(t *testing.T) {
	for fetched := 1; fetched <= 5; fetched++ {
		if late := replayOf(t, []int64{0, 30_000, 40_000, 31_000, 2000}, fetched, 1); len(late) > 0 {
			t.Errorf("fetches of %d: the offsets %v are late", fetched, late)
		}
	}
}

func TestAReplayMayContinueWithAFastClock(t *testing.T) {
	l := newLivePartition(t)
	first := l.now.Add(-time.Hour).UnixMilli()
	l.clock.sources[0].mayBeLate = true
	l.send(t, -time.Hour)

	l.clock.ReplayTo([]record.Position{{Source: "a", Offset: 1000}})
	l.send(t, -time.Hour+30*time.Second)
	if got := l.clock.Stored(record.SourcePartition{}); got.Greatest != first {
		t.Errorf("the clock has advanced by %d ms", got.Greatest-first)
	}
}

func TestADelayedRecordStaysLateInAReplay(t *testing.T) {
	for _, step := range []int64{500, 5000} {
		var times []int64
		for i := range int64(40) {
			times = append(times, i*step)
		}
		times[30] = times[20]
		for fetched := 1; fetched <= len(times); fetched++ {
			if late := replayOf(t, times, fetched, 3); !slices.Equal(late, []int64{30}) {
				t.Errorf("steps of %d ms, fetches of %d: the offsets %v are late", step, fetched, late)
			}
		}
	}
}

func TestTheCutTellsWhetherTheLastRecordWasAhead(t *testing.T) {
	for _, lagOfJob := range []time.Duration{time.Hour, time.Hour - 30*time.Second} {
		l := newLivePartition(t)
		greatest := l.now.Add(-lagOfJob).UnixMilli()
		l.clock.sources[0].mayBeLate = true
		ofJob := record.Clock{Timed: true, Watermark: greatest - 1000}
		cut := []record.Position{{Source: "a", Offset: 2, Clock: ofJob}}
		l.clock.StopAt(cut, nil)
		l.clock.ReplayTo(cut)

		l.send(t, -time.Hour)
		l.send(t, -time.Hour+30*time.Second)
		l.pass(20)
		if got := l.clock.Stored(record.SourcePartition{}); got.Greatest != greatest || got.Watermark != ofJob.Watermark {
			t.Errorf("the replay ends with %+v, and the job with %+v", got, ofJob)
		}
	}
}
