package offline

import (
	"slices"
	"time"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// source implements task.Source and task.ClockedSource for one subtask.
type source struct {
	job  *Job
	plan *topology.Plan
	// partitions are those of the subtask, and next has the next offset of each.
	partitions []record.SourcePartition
	next       map[record.SourcePartition]int64
	paused     map[record.SourcePartition]bool
	// lent has the records of the batch that Poll has returned last. Release overwrites their bytes.
	lent []record.Record
}

// newSource returns the source for the partitions that the plan assigns to a subtask. Each
// continues at its position in stored, or starts at offset 0.
func newSource(j *Job, plan *topology.Plan, subtask int, stored []record.Position) *source {
	s := &source{job: j, plan: plan, next: map[record.SourcePartition]int64{}, paused: map[record.SourcePartition]bool{}}
	for i, planned := range plan.Sources {
		for number, owner := range planned.Owner {
			if int(owner) != subtask {
				continue
			}
			at := record.SourcePartition{Source: int32(i), Partition: int32(number)}
			s.partitions = append(s.partitions, at)
			if p := slices.IndexFunc(stored, func(p record.Position) bool {
				return p.Source == planned.Name && p.Partition == at.Partition
			}); p >= 0 {
				s.next[at] = stored[p].Offset
			}
		}
	}
	return s
}

func (s *source) Position(at record.SourcePartition) record.Position {
	planned := &s.plan.Sources[at.Source]
	return record.Position{Source: planned.Name, Topic: planned.Topic, Partition: at.Partition, Offset: s.next[at]}
}

// log returns the committed records of a partition, and whether it can be reached.
func (s *source) log(at record.SourcePartition) (records []record.Record, reachable bool) {
	topic := s.plan.Sources[at.Source].Topic
	records = s.job.inputs[topic][at.Partition]
	if end, open := s.openTransaction(at); open {
		records = records[:end]
	}
	return records, !s.job.stalled[topicPartition{topic, at.Partition}]
}

const batchRecords = 2048

// Poll returns a batch from the first partition with readable records, or nil. With Options.Random,
// the first partition to try and the size of the batch vary. The batch is a copy, because Release
// overwrites it.
func (s *source) Poll() *record.Batch {
	first, most := 0, batchRecords
	if random := s.job.opts.Random; random != nil {
		first, most = random.IntN(len(s.partitions)+1), 1<<random.IntN(5)
	}
	for i := range s.partitions {
		at := s.partitions[(first+i)%len(s.partitions)]
		log, reachable := s.log(at)
		readable := len(log) - s.job.held[topicPartition{s.plan.Sources[at.Source].Topic, at.Partition}]
		log = log[s.next[at]:readable]
		// The partition has nothing to read, Job.Stall has cut it off, or the subtask has paused
		// it.
		if len(log) == 0 || !reachable || s.paused[at] {
			continue
		}
		log = log[:min(len(log), most)]
		s.next[at] += int64(len(log))
		b := &record.Batch{At: at, Next: s.next[at]}
		b.KeepAll(log)
		for i := range b.Records {
			b.Records[i].Source = at.Source
		}
		s.lent = append(s.lent[:0], b.Records...)
		return b
	}
	return nil
}

// Release overwrites the bytes of the batch, so that an operator that keeps them is found out.
func (s *source) Release(b *record.Batch) {
	for _, r := range s.lent {
		clear(r.Key)
		clear(r.Value)
	}
	b.Reset()
}

// CaughtUp returns the job's clock if the partition is read to its end, and otherwise the zero
// time. A partition is not at its end while an upstream producer has an open transaction on it.
// If the job itself writes to the topic, the partition is also not at its end while some of those
// results are uncommitted, or between Job.End and the moment when Job.CommitAll ends the topic.
func (s *source) CaughtUp(at record.SourcePartition) time.Time {
	if log, reachable := s.log(at); !reachable || s.next[at] < int64(len(log)) {
		return time.Time{}
	}
	if topic := s.plan.Sources[at.Source].Topic; slices.Contains(s.job.stillOpen(), topic) || s.job.uncommitted(topic) {
		return time.Time{}
	}
	if _, open := s.openTransaction(at); open {
		return time.Time{}
	}
	return s.job.now
}

func (s *source) End(at record.SourcePartition) (offset int64, known bool) {
	log, reachable := s.log(at)
	return int64(len(log)), reachable
}

func (s *source) Pause(at record.SourcePartition, paused bool) { s.paused[at] = paused }
