package synthetic

import (
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Start is an event time in the past, in milliseconds, at which an Input may begin.
const Start = 1_700_000_000_000

// Input sets the key, value and timestamp of r, whose source, partition and offset are set.
type Input func(r *record.Record)

// source implements task.Source and task.ClockedSource. It reads its partitions in turn.
type source struct {
	fill       Input
	plan       *topology.Plan
	partitions []record.SourcePartition
	// next has the next offset of each partition, and paused marks those that may not be read.
	next   map[record.SourcePartition]int64
	paused map[record.SourcePartition]bool
	// turn counts the partitions that Poll has tried, and so selects the next one.
	turn int
	// batch is reused for each Poll.
	batch record.Batch
	// offered is the number of batches that may still be read, and size the records in each.
	offered, size atomic.Int64
}

func newSource(o Options) *source {
	s := &source{
		fill: o.Input, plan: o.Plan, next: map[record.SourcePartition]int64{}, paused: map[record.SourcePartition]bool{},
	}
	for i, planned := range o.Plan.Sources {
		for partition, owner := range planned.Owner {
			if int(owner) == o.Index {
				s.partitions = append(s.partitions, record.SourcePartition{Source: int32(i), Partition: int32(partition)})
			}
		}
	}
	return s
}

func (s *source) start() map[record.SourcePartition]record.Position {
	positions := map[record.SourcePartition]record.Position{}
	for _, at := range s.partitions {
		positions[at] = s.Position(at)
	}
	return positions
}

func (s *source) Position(at record.SourcePartition) record.Position {
	planned := &s.plan.Sources[at.Source]
	return record.Position{Source: planned.Name, Topic: planned.Topic, Partition: at.Partition}
}

// Poll returns a batch of the next partition that is not paused. It returns nil if all are paused,
// or if the batches that Subtask.Offer has allowed are used up.
func (s *source) Poll() *record.Batch {
	if s.offered.Load() == 0 {
		return nil
	}
	for range s.partitions {
		at := s.partitions[s.turn%len(s.partitions)]
		s.turn++
		if !s.paused[at] {
			s.offered.Add(-1)
			return s.read(at)
		}
	}
	return nil
}

// read generates the next batch of a partition.
func (s *source) read(at record.SourcePartition) *record.Batch {
	b, first, size := &s.batch, s.next[at], s.size.Load()
	for i := range size {
		b.Records = append(b.Records, record.Record{
			Source: at.Source, Partition: at.Partition, Offset: first + i, Group: record.NoGroup,
		})
		r := &b.Records[i]
		s.fill(r)
		b.Bytes += len(r.Key) + len(r.Value)
	}
	b.At, b.Next = at, first+size
	s.next[at] = b.Next
	return b
}

func (*source) Release(b *record.Batch)                        { b.Reset() }
func (*source) CaughtUp(record.SourcePartition) time.Time      { return time.Time{} }
func (*source) End(record.SourcePartition) (int64, bool)       { return 0, false }
func (s *source) Pause(at record.SourcePartition, paused bool) { s.paused[at] = paused }
