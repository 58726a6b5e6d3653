// Package commits follows the committed checkpoints of a job, and keeps what views need of them.
//
// A view serves the rows of an upsert topic as of a committed checkpoint. It needs the offsets up
// to which that topic belongs to the checkpoint, which are called its cut.
package commits

import (
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/contracts/backfill"
	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/internal/formats/digest"
	"github.com/weirstream/weir/record"
)

// Commit is a committed checkpoint. Any goroutine may read it.
type Commit struct {
	// Manifest is a copy without States, the list of state files, which views do not need.
	checkpoint.Manifest
	// Epoch is a digest of the job's name and the ID of its ledger topic. Within one epoch,
	// checkpoint IDs never go back.
	Epoch string
	// Learned is when the instance read the manifest.
	Learned time.Time
	// recomputed are the sinks whose rows an edit is writing again.
	recomputed []backfill.Sink
	// confirmed is the last moment at which the job had nothing newer, in Unix milliseconds.
	confirmed atomic.Int64
	// superseded is when the instance first heard of a later commit, or nil.
	superseded atomic.Pointer[time.Time]
}

// newCommit returns the Commit of m. ledger is the name of the ledger topic. previous is the commit
// before it, or nil.
//
// While an edit writes the rows of a sink again, the plan in the manifest lists that as a backfill.
// The last of those rows can still be in flight when the plan stops listing it. The view would then
// seem complete too early, so the commit takes over the previous list of recomputed sinks.
func newCommit(m *checkpoint.Manifest, ledger string, previous *Commit) (*Commit, error) {
	c := &Commit{Manifest: *m, Learned: time.Now()}
	c.States = nil
	c.Epoch = digest.Of(fmt.Append(nil, m.Job, c.topicID(ledger)))[:12]
	c.confirm(m.Created)

	var plan struct{ Backfill *backfill.Work }
	if err := json.Unmarshal([]byte(m.Plan), &plan); err != nil {
		return nil, fmt.Errorf("the plan of checkpoint %d: %w", m.Checkpoint, err)
	}
	switch {
	case plan.Backfill != nil:
		c.recomputed = plan.Backfill.Sinks
	// The plan has no recomputation, but this checkpoint has in-flight records, and its
	// manifest names no settled checkpoint (LastSettled is 0) that would prove the rows written.
	case previous != nil && len(m.InFlight) > 0 && m.LastSettled().Checkpoint == 0:
		c.recomputed = previous.recomputed // the last rows may be in flight
	}
	return c, nil
}

// confirm notes that the job had no newer results at the given time. The noted time never goes
// back.
func (c *Commit) confirm(at time.Time) { c.confirmed.Store(max(c.confirmed.Load(), at.UnixMilli())) }

// Age returns the time since the checkpoint was last known to have all results of the job.
func (c *Commit) Age() time.Duration { return max(time.Since(time.UnixMilli(c.confirmed.Load())), 0) }

// Superseded returns how long the instance has known that a later checkpoint is committed, or 0.
func (c *Commit) Superseded() time.Duration {
	if at := c.superseded.Load(); at != nil {
		return time.Since(*at)
	}
	return 0
}

func (c *Commit) topicID(topic string) record.TopicID {
	if i := slices.IndexFunc(c.Outputs, func(t checkpoint.Topic) bool { return t.Topic == topic }); i >= 0 {
		return c.Outputs[i].ID
	}
	return record.TopicID{}
}

// Cut has the offsets up to which the topic of a view belongs to a checkpoint.
type Cut struct {
	*Commit
	TopicID record.TopicID
	// Ends has the end offset of each partition. It is empty if the checkpoint does not know the
	// topic.
	Ends []int64
	// Rekeyed is true if the encoding or the partitioning of the keys has changed. The topic can
	// then have several records for one row after compaction.
	Rekeyed bool
	// Replaying is true during the replay of a rollback or a rebuild, which holds back the results.
	// Mixed is true while the job corrects or recomputes the rows of the view, and has replaced
	// only some of them.
	Replaying, Mixed bool
}

// Cut returns the cut of a view.
func (c *Commit) Cut(v *viewdef.View) Cut {
	written := c.Written.Topic(v.Topic)
	cut := Cut{Commit: c, TopicID: c.topicID(v.Topic), Ends: written.Ends, Rekeyed: written.Rekeyed > 0}
	cut.Replaying = c.Repair.In(checkpoint.Replaying)

	corrects := func(o checkpoint.Correction) bool { return o.Topic == v.Topic }
	recomputes := func(s backfill.Sink) bool { return slices.Contains(v.Sinks, s.Name) }
	correcting := c.Repair.In(checkpoint.Correcting) && !c.Repair.Done
	cut.Mixed = correcting && slices.ContainsFunc(c.Repair.Corrected(), corrects) ||
		slices.ContainsFunc(c.recomputed, recomputes)
	return cut
}

// Position returns the sum of the ends. It orders the cuts of a topic, and equal positions have
// equal records.
func (c *Cut) Position() (sum int64) {
	for _, end := range c.Ends {
		sum += end
	}
	return sum
}
