package consumer

import (
	"testing"
	"time"
)

func TestOnlyAnIdleJobLetsTheBrokerWaitLonger(t *testing.T) {
	c := &Consumer{opts: Options{MaxWait: DefaultMaxWait}}
	due := time.Unix(100, 0)
	if got := c.maxWait(due); got != DefaultMaxWait {
		t.Errorf("before the first barrier, the broker may wait for %v", got)
	}

	c.ExpectBarrier(due)
	for overdue, want := range map[time.Duration]time.Duration{
		-time.Second: DefaultMaxWait, idleAfter / 2: DefaultMaxWait, idleAfter: idleWait,
	} {
		if got := c.maxWait(due.Add(overdue)); got != want {
			t.Errorf("%v after the barrier was due, the broker may wait for %v, want %v", overdue, got, want)
		}
	}

	c.opts.MaxWait = time.Millisecond
	if got := c.maxWait(due.Add(time.Hour)); got != time.Millisecond {
		t.Errorf("a chosen wait has become %v", got)
	}
}
