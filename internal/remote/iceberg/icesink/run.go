package icesink

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/remote/iceberg/keyindex"
	"github.com/weirstream/weir/internal/remote/iceberg/spool"
	"github.com/weirstream/weir/internal/remote/iceberg/table"
	"github.com/weirstream/weir/record"
)

// rejectsGroup is the group of the spool with the refused records. It is no partition's key,
// because its length is incomplete.
const rejectsGroup = "\xff"

// run is the delivery from one Resume to the next.
type run struct {
	sink *Sink
	// tableID is the table's UUID, and topicID is the ID of the topic that is read.
	tableID string
	topicID record.TopicID
	// isUsed is true after the first Write or Flush. moved is set once the run cannot go on.
	isUsed bool
	moved  error

	// stored are the offsets that the table has, and next are those after the taken records. durable
	// is what the writers report. It passes stored only over records that need no commit.
	stored, next, durable table.Offsets
	// format is that of the rows in spool, which is nil until a record arrives after a commit.
	format *format
	spool  *spool.Spool

	// due is the time of the next commit, and committed is that of the last one.
	due, committed time.Time
	boundary       boundary
	// pending is nil unless a commit has begun. No record is taken until it is done.
	pending *pending
}

func newRun(s *Sink, t *table.Table, f *format, topicID record.TopicID) *run {
	r := &run{sink: s, tableID: t.UUID, topicID: topicID, stored: t.Offsets, format: f, committed: s.Now()}
	if !topicID.Replaces(t.Offsets.TopicID) {
		r.next, r.durable = t.Offsets.Clone(), t.Offsets.Clone()
	}
	// The first Write finds due passed, and so maintains the table, even if no run lasts an interval.
	return r
}

// resume returns the stored position in the partition of first.
func (r *run) resume(first record.Position) record.Position {
	start := r.next.Or(first)
	start.TopicID = first.TopicID
	stored, isRecreated := r.stored.Or(first), r.topicID.Replaces(r.stored.TopicID)
	// After a recreation of the topic, package deliver either halts or begins at first. That must
	// include the partitions that the former topic lacked, whose commit would erase its offsets.
	if isRecreated {
		stored.TopicID = r.stored.TopicID
	}
	if !isRecreated || consent.Given(r.sink.AcceptLoss, consent.Replaced(r.sink.Topic, r.topicID)) {
		r.next.Set(start)
		r.durable.Set(start)
	}
	return stored
}

func (r *run) isEmpty() bool { return r.spool == nil || r.spool.IsEmpty() }

// hasAdvanced reports whether the offsets alone are worth a commit. Those of an empty table are
// not.
func (r *run) hasAdvanced() bool { return len(r.stored.Next) > 0 && !r.next.Equal(r.stored) }

// clear drops the records that are not committed.
func (r *run) clear() {
	if r.spool != nil {
		r.spool.Close()
	}
	r.spool, r.pending, r.boundary.ends = nil, nil, nil
}

// makeRoom creates the spool, or moves its buffer to the disk.
func (r *run) makeRoom() error {
	if r.spool == nil {
		f, err := r.sink.workspace.TempFile()
		if err != nil {
			return err
		}
		// Each partition becomes a file, whose metrics for each column are in memory until the commit.
		const maxMetrics, minPartitions, maxPartitions = 50_000, 512, 8192
		r.spool = spool.New(f, min(max(maxMetrics/len(r.format.layout.Leaves), minPartitions), maxPartitions))
	}
	if !r.spool.MustSpill() {
		return nil
	}
	if err := r.spool.Spill(); err != nil {
		return fmt.Errorf("%w; free space in state.dir", err)
	}
	return nil
}

// take spools the first records of b. It fails only if it has taken none.
func (r *run) take(b destination.Batch) (done destination.Progress, _ error) {
	records := r.boundary.before(b)
	if len(b.Records) > 0 {
		if len(records) == 0 {
			// Markers or aborted records may lie between the last taken record and the checkpoint's end.
			reached := b.Next
			reached.Offset = b.Records[0].Offset
			r.next.Set(reached)
			return done, destination.ErrWaiting
		}
		if err := r.makeRoom(); err != nil {
			return done, err
		}
	}

	for ; done.Taken < len(records) && (done.Taken == 0 || !r.spool.IsFull()); done.Taken++ {
		next := &records[done.Taken]
		cause := b.Undecodable[next.Offset]
		if cause == nil {
			cause = r.add(next)
		}
		if cause == nil {
			continue
		}
		if r.sink.Target.Reject {
			r.reject(b.Next.Partition, next, cause)
			done.Rejected++
			continue
		}
		if done.Taken == 0 {
			cause = fmt.Errorf("%w (iceberg.on_refused: reject sets such records aside)", cause)
			return done, &destination.Error{Cause: cause, Refused: true}
		}
		break // the next call fails
	}

	r.boundary.noteTaken(b.Next.Partition, records[:done.Taken])
	r.next.Set(b.After(done.Taken))
	if r.isEmpty() {
		r.durable.Set(b.After(done.Taken))
	}
	return done, nil
}

// add puts a record into the spool, or returns the reason to refuse it.
func (r *run) add(change *record.Record) error {
	index, f := r.sink.workspace.Index, r.format
	// Another record of the same key follows a provisional tombstone.
	if change.Value == nil && (index == nil || deletion.IsProvisional(change, r.sink.Topic)) {
		return nil
	}
	var hash keyindex.Hash
	if index != nil {
		key, err := f.shredder.Key(change.Key)
		if err != nil {
			return err
		}
		hash = index.Hash(key)
		if change.Value == nil {
			r.spool.Delete(hash)
			return nil
		}
	}

	row, err := f.shredder.Row(change.Value)
	if err != nil {
		return err
	}
	group, err := f.partitioner.Key(f.shredder.Value)
	if err != nil {
		return err
	}
	if index == nil {
		r.spool.Append(group, row)
	} else {
		r.spool.Upsert(hash, group, row)
	}
	return nil
}

func (r *run) reject(partition int32, refused *record.Record, cause error) {
	s := r.sink
	line, _ := json.Marshal(map[string]any{ // these types cannot fail
		"topic": s.Topic, "partition": partition, "offset": refused.Offset, "error": cause.Error(),
		"key": refused.Key, "value": refused.Value,
	})
	r.spool.Append([]byte(rejectsGroup), append(line, '\n'))
	s.rejecting.Warn(s.Logger, "a refused record goes to _rejects in the table's location",
		"topic", s.Topic, "partition", partition, "offset", refused.Offset, "error", cause)
}
