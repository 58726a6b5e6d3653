package sourceclock

import (
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// livePartition is an Input without lag. Its source has a disorder of 1s, and is idle after 10s.
type livePartition struct {
	clock *Clock
	now   time.Time
	end   int64
}

func (l *livePartition) CaughtUp(record.SourcePartition) time.Time { return l.now }
func (l *livePartition) End(record.SourcePartition) (int64, bool)  { return l.end, true }
func (*livePartition) Pause(record.SourcePartition, bool)          {}

func newLivePartition(t *testing.T) *livePartition {
	l := &livePartition{now: time.UnixMilli(backlogStart)}
	l.start(t, nil)
	return l
}

func (l *livePartition) start(t *testing.T, stored []record.Position) {
	plan := simPlan(t, topology.Partitions{"a": 1, "b": 1, "c": 1}, 1)
	l.clock = New(Options{Plan: plan, Input: l, Stored: stored, Now: func() time.Time { return l.now }, Budget: 1 << 20})
	l.clock.ReportTo(new(notice.Registry))
}

// send delivers a record that is dated relative to the wall clock, and reports whether it is late.
func (l *livePartition) send(t *testing.T, ahead time.Duration) (late bool) {
	records := []record.Record{{Offset: l.end, Timestamp: l.now.Add(ahead).UnixMilli()}}
	l.end++
	if err := l.clock.Read(&record.Batch{Records: records, Next: l.end}); err != nil {
		t.Fatal(err)
	}
	l.clock.Stamp(&records[0], true)
	l.clock.Done(0)
	l.clock.Update(nil)
	return records[0].Stamp != nil
}

func (l *livePartition) pass(seconds int) {
	for range seconds {
		l.now = l.now.Add(time.Second)
		l.clock.Update(nil)
	}
}

func (l *livePartition) wantLag(t *testing.T, source int, want time.Duration) {
	t.Helper()
	if got := l.now.Sub(time.UnixMilli(l.clock.Watermark(source).Time)); got != want {
		t.Errorf("the watermark of source %d is %v behind the wall clock, want %v", source, got, want)
	}
}

func TestTheWatermarkFollowsTheWallClockUpToALastRecord(t *testing.T) {
	l := newLivePartition(t)
	l.send(t, 0)
	l.send(t, time.Minute)

	l.pass(5)
	l.wantLag(t, 0, time.Second)
	l.pass(25)
	l.wantLag(t, 0, time.Second)
	l.wantLag(t, 1, 11*time.Second) // an idle partition follows
	l.pass(50)
	l.wantLag(t, 0, 21*time.Second)
}

func TestALastRecordClosesThePastAfterARestart(t *testing.T) {
	l := newLivePartition(t)
	l.send(t, -time.Hour)
	l.send(t, time.Minute)

	l.start(t, []record.Position{{Source: "a", Offset: l.end, Clock: l.clock.Stored(record.SourcePartition{})}})
	l.pass(10)
	l.wantLag(t, 0, time.Second)
}

func TestAFastClockMakesNoRecordOfAMirrorLate(t *testing.T) {
	l := newLivePartition(t)
	l.send(t, -time.Hour)
	l.pass(20)
	l.send(t, time.Minute)
	l.pass(9)

	if l.send(t, -time.Hour) {
		t.Error("the record after that of the fast clock is late")
	}
	l.pass(20)
	l.wantLag(t, 0, time.Hour+21*time.Second)
}
