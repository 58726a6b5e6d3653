package sourceclock

import (
	"testing"
	"time"
)

func TestAStillClockTicksLessOften(t *testing.T) {
	c, input := newBacklog(t, backlogRecords, fastTime)
	now := time.Now().Truncate(time.Second).Add(time.Second)
	c.opts.Now = func() time.Time { return now }
	expect := func(when string, want time.Duration) {
		t.Helper()
		if got := c.Update(nil).Sub(now); got != want {
			t.Errorf("%s, the next tick is in %v, want %v", when, got, want)
		}
	}

	expect("at the start", c.tick)
	now = now.Add(stillAfter)
	expect("after a still second", stillTick)
	input.deliver(t, c, 1, fastTime)
	expect("after a record", c.tick)
}
