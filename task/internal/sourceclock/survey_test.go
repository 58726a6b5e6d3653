package sourceclock

import (
	"iter"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// fetch is an Input and a Lookahead with one backlog.
type fetch struct{ unread []record.Record }

func (*fetch) CaughtUp(record.SourcePartition) time.Time { return time.Time{} }
func (*fetch) End(record.SourcePartition) (int64, bool)  { return 1 << 20, true }
func (*fetch) Pause(record.SourcePartition, bool)        {}

func (f *fetch) Following() iter.Seq[*record.Record] {
	return func(yield func(*record.Record) bool) {
		for i := range f.unread {
			if !yield(&f.unread[i]) {
				return
			}
		}
	}
}

const backlogStart, backlogRecords = 1_000_000_000, 100

// fastTime returns the time of an offset. Three records have a clock that is ten minutes fast.
func fastTime(offset int64) int64 {
	if 30 <= offset && offset < 33 {
		offset += 600_000
	}
	return backlogStart + offset
}

func newBacklog(t *testing.T, records int64, kafkaTime func(int64) int64) (*Clock, *fetch) {
	input := new(fetch)
	for offset := range records {
		input.unread = append(input.unread, record.Record{Offset: offset, Timestamp: kafkaTime(offset)})
	}
	plan := simPlan(t, topology.Partitions{"a": 1, "b": 1, "c": 1}, 1)
	c := New(Options{Plan: plan, Input: input, Lookahead: input, Now: time.Now, Budget: 1 << 20})
	c.ReportTo(new(notice.Registry))
	return c, input
}

// deliver passes one batch through c. eventTime is nil for a source without event time.
func (f *fetch) deliver(t *testing.T, c *Clock, size int, eventTime func(int64) int64) {
	records := f.unread[:min(size, len(f.unread))]
	f.unread = f.unread[len(records):]
	if err := c.Read(&record.Batch{Records: records, Next: records[len(records)-1].Offset + 1}); err != nil {
		t.Fatal(err)
	}
	if eventTime != nil {
		for i := range records {
			records[i].Timestamp = eventTime(records[i].Offset)
			c.Stamp(&records[i], true)
		}
	}
	c.Done(0)
	c.Update(nil)
}

func onlyForTTL(s *source) {
	s.time.KeepsInvalid, s.mayBeLate, s.backlogGroup = true, false, new(backlogGroup)
}

// highestWatermark reads a backlog in batches of a size. It also counts the watermarks of checkpoints.
func highestWatermark(t *testing.T, size int) (highest int64) {
	c, input := newBacklog(t, backlogRecords, fastTime)

	for len(input.unread) > 0 {
		input.deliver(t, c, size, fastTime)
		highest = max(highest, c.Watermark(0).Time, c.Stored(c.current.at).Watermark)
	}
	return highest
}

func TestAFastClockIsFoundWithBatchesOfAnySize(t *testing.T) {
	const want = backlogStart + backlogRecords - 1 - 1000

	for size := 1; size <= backlogRecords; size++ {
		if got := highestWatermark(t, size); got != want {
			t.Errorf("a spike, in batches of %d: watermark %d, want %d", size, got, want)
		}
	}
}

func TestAnEstimateIgnoresAFastClockAtTheEndOfAFetch(t *testing.T) {
	const firstFast = backlogRecords - 5
	kafkaTime := func(offset int64) int64 { return backlogStart + offset + offset/firstFast*600_000 }

	for size := 1; size <= backlogRecords; size++ {
		c, input := newBacklog(t, backlogRecords, kafkaTime)
		c.sources[0].time.Estimated = true
		for len(input.unread) > 0 {
			input.deliver(t, c, size, nil)
		}
		if got, want := c.current.clock.Greatest, kafkaTime(firstFast-1); got != want {
			t.Fatalf("batches of %d: estimate %d, want %d", size, got, want)
		}
	}
}

// hourly makes each record a jump.
func hourly(offset int64) int64 { return backlogStart + offset*time.Hour.Milliseconds() }

func TestJumpsInARowDoNotHoldTheWatermark(t *testing.T) {
	const size = 100
	c, input := newBacklog(t, 3*surveyRecords, hourly)
	onlyForTTL(&c.sources[0])

	for len(input.unread) > 0 {
		input.deliver(t, c, size, hourly)
		if old := c.current.offset - surveyRecords - 2*size; old > 0 && c.Watermark(0).Time < hourly(old) {
			t.Fatalf("at offset %d, the watermark has not reached offset %d", c.current.offset, old)
		}
	}
}

func TestAJumpDoesNotWaitForRecordsThatVanishedInAPause(t *testing.T) {
	c, input := newBacklog(t, backlogRecords, hourly)
	onlyForTTL(&c.sources[0])
	input.deliver(t, c, 1, hourly)

	c.Done(2 * int(c.opts.Budget))
	loading := record.NoWatermark()
	loading.Loading = true
	c.Update([]*record.Watermark{&loading})
	if !c.current.paused {
		t.Fatal("the partition does not pause while a table loads")
	}

	input.unread = input.unread[backlogRecords-2:] // compaction has left the last record
	input.deliver(t, c, 1, hourly)
	if got, want := c.Watermark(0).Time, hourly(backlogRecords-1)-1000; got != want {
		t.Errorf("watermark %d, want %d", got, want)
	}
}

func TestALongBurstKeepsTheSteadyLagOfAMirror(t *testing.T) {
	c, input := newBacklog(t, backlogRecords, hourly)
	c.sources[0].time.Estimated = true
	c.partitions[0].steadyLag = time.Hour

	input.deliver(t, c, 1, nil)
	if got := c.current.steadyLag; got != time.Hour {
		t.Errorf("the first record of a burst changes the steady lag to %v", got)
	}
}

func TestABatchWithAJumpEndsTheSilence(t *testing.T) {
	c, input := newBacklog(t, backlogRecords, hourly)
	onlyForTTL(&c.sources[0])
	input.deliver(t, c, 1, hourly)

	c.current.quiet.length = time.Hour
	input.deliver(t, c, 1, hourly)
	if got := c.current.quiet.length; got != 0 {
		t.Errorf("the partition counts as quiet for %v after a record", got)
	}
}
