package task

import (
	"testing"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/verb"
)

// sleeper counts the calls of Advance, and asks for one at its alarm.
type sleeper struct {
	count
	now   *time.Time
	alarm time.Time
	calls int
}

func (o *sleeper) Advance(w record.Watermark, _ *record.Batch) (verb.Progress, error) {
	o.calls++
	if !o.now.Before(o.alarm) {
		o.alarm = time.Time{}
	}
	return verb.Progress{Watermark: w, Alarm: o.alarm}, nil
}

func TestAChainRestsUntilSomethingHappensToIt(t *testing.T) {
	start := time.Unix(100, 0)
	now, alarm, tick := start, start.Add(30*time.Millisecond), start.Add(100*time.Millisecond)
	state := mapState{&tableMap{m: map[string][]byte{}}}
	op := &sleeper{count: count{state}, now: &now, alarm: alarm}
	s := timedSubtask(t, op, state, &now)
	s.time.tick = tick
	c := s.chains[1]

	expect := func(after string, calls int, wakes time.Time) {
		t.Helper()
		op.calls = 0
		for range 10 {
			s.time.now, s.time.alarm = now, time.Time{}
			if _, err := s.drain(c); err != nil {
				t.Fatal(err)
			}
		}
		if op.calls != calls || !s.time.alarm.Equal(wakes) {
			t.Errorf("after %s: %d calls and the alarm %v, want %d and %v", after, op.calls, s.time.alarm, calls, wakes)
		}
	}
	expect("the start", 1, alarm)
	expect("nothing", 0, alarm)

	c.inputs[0].channel.SendWatermark(record.Watermark{Time: 5})
	expect("a watermark", 2, alarm)

	if err := s.process(0, &record.Batch{Records: []record.Record{{Key: []byte("k")}}}); err != nil {
		t.Fatal(err)
	}
	expect("a record", 2, alarm)

	now = alarm
	expect("the alarm", 1, tick)

	now, s.time.tick = tick, tick.Add(time.Second)
	expect("a tick", 1, s.time.tick)
}
