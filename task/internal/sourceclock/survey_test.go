package sourceclock

import (
	"iter"
	"slices"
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

// highestWatermark reads a backlog in batches of a size. It also counts the watermarks of checkpoints.
func highestWatermark(t *testing.T, size int, prepare func(*source), kafkaTime func(int64) int64) (highest int64) {
	input := new(fetch)
	for offset := range int64(backlogRecords) {
		input.unread = append(input.unread, record.Record{Offset: offset, Timestamp: kafkaTime(offset)})
	}
	plan := simPlan(t, topology.Partitions{"a": 1, "b": 1, "c": 1}, 1)
	c := New(Options{Plan: plan, Input: input, Lookahead: input, Now: time.Now, Budget: 1 << 20})
	c.ReportTo(new(notice.Registry))
	prepare(&c.sources[0])

	for records := range slices.Chunk(input.unread, size) {
		input.unread = input.unread[len(records):]
		b := &record.Batch{Records: records, Next: records[len(records)-1].Offset + 1}
		if err := c.Read(b); err != nil {
			t.Fatal(err)
		}
		for i := range records {
			records[i].Timestamp = fastTime(records[i].Offset)
			c.Stamp(&records[i], true)
		}
		c.Done(0)
		c.Update(nil)
		highest = max(highest, c.Watermark(0).Time, c.Stored(b.At).Watermark)
	}
	return highest
}

func TestAFastClockIsFoundWithBatchesOfAnySize(t *testing.T) {
	const want = backlogStart + backlogRecords - 1 - 1000
	loaded := func(int64) int64 { return 2 * backlogStart }
	onlyForTTL := func(s *source) { s.time.KeepsInvalid, s.mayBeLate, s.circle = true, false, new(circle) }

	for size := 1; size <= backlogRecords; size++ {
		if got := highestWatermark(t, size, func(*source) {}, fastTime); got != want {
			t.Errorf("a spike, in batches of %d: watermark %d, want %d", size, got, want)
		}
		if got := highestWatermark(t, size, onlyForTTL, loaded); got != want {
			t.Errorf("a jump, in batches of %d: watermark %d, want %d", size, got, want)
		}
	}
}
