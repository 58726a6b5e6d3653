package txsink

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// The job publishes its offsets in a consumer group, so that ordinary tools can show its lag. If
// another application uses the same group, those commits would move its offsets. So Weir marks each
// offset that it commits, and stops publishing once it finds members or offsets without the mark.

// GroupHistory is the durable knowledge of a job about its consumer group. It outlives the
// process, and all instances of the job share it.
type GroupHistory interface {
	// Checkpointed returns the positions of each retained checkpoint, and of the savepoint that the
	// job starts from.
	Checkpointed(ctx context.Context) ([][]record.Position, error)
	// NoteForeign records that another application was seen using the group.
	NoteForeign(ctx context.Context) error
	// WasForeign reports whether NoteForeign was ever called for the group.
	WasForeign(ctx context.Context) (bool, error)
}

// movedHistory is an optional method of a GroupHistory. With --seek, an administrator can move a
// job to the offsets that its consumer group has. The job may then overwrite those offsets,
// although they lack its mark. Transactions.movedTo tests for the method. Without it, such offsets
// are judged like any other unmarked ones.
type movedHistory interface {
	// MovedTo reports whether --seek has made this attempt start at offset, which is one of the
	// group's committed offsets.
	MovedTo(offset record.Position) bool
}

// movedTo reports whether an administrator has handed all these offsets to the job.
func (t *Transactions) movedTo(offsets []record.Position) bool {
	h, ok := t.opts.GroupHistory.(movedHistory)
	return ok && !slices.ContainsFunc(offsets, func(p record.Position) bool { return !h.MovedTo(p) })
}

// offsetMark returns the metadata that identifies a committed offset as Weir's. The mark contains
// the offset, so that a client that carries old metadata into its own commits does not forge it.
func offsetMark(offset int64) string { return "weir:" + strconv.FormatInt(offset, 10) }

// foreignGroupError is the evidence that another application uses the group.
type foreignGroupError string

// Error returns the evidence as words that can follow "consumer group NAME" in a sentence.
func (e foreignGroupError) Error() string { return string(e) }

const (
	errGroupHasMembers foreignGroupError = "has members"
	errGroupHadMembers foreignGroupError = "has had members"
)

// groupOwnership is what an attempt knows about whether the group belongs to the job.
type groupOwnership struct {
	// warning is set once another application was seen. No offsets are written afterwards.
	warning atomic.Pointer[string]
	mu      struct {
		sync.Mutex // serializes checkGroup
		// adopted are the offsets that this job has committed without a mark. They remain visible until
		// the first transaction with marked offsets has committed.
		adopted []record.Position
		// checked is true once a check has passed. Unmarked offsets that appear later are foreign.
		checked bool
		// wasForeign caches GroupHistory.WasForeign. It is nil until the first use.
		wasForeign *bool
	}
}

// GroupWarning explains why the job does not publish its offsets in the consumer group. It returns
// "" unless another application was seen using the group. Any goroutine may call it.
func (t *Transactions) GroupWarning() string {
	if warning := t.ownership.warning.Load(); warning != nil {
		return *warning
	}
	return ""
}

// InheritGroupWarning takes over the GroupWarning of an earlier attempt without logging it again.
func (t *Transactions) InheritGroupWarning(earlier *Transactions) {
	t.ownership.warning.Store(earlier.ownership.warning.Load())
}

// leaveGroup stops the publishing of offsets and logs the reason once.
func (t *Transactions) leaveGroup(ctx context.Context, evidence foreignGroupError) {
	warning := fmt.Sprintf(
		"consumer group %s %v, so the job does not publish its offsets there; results are not affected; "+
			"set kafka.group to a group that only this job uses, or, if no other application uses this one, "+
			"delete it and restart the job",
		t.opts.Group, evidence)
	if !t.ownership.warning.CompareAndSwap(nil, &warning) {
		return
	}
	t.opts.Logger.Warn(warning)
	if t.opts.GroupHistory == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, offsetsPatience)
	defer cancel()
	if err := t.opts.GroupHistory.NoteForeign(ctx); err != nil {
		t.opts.Logger.Warn("could not record that another application uses the consumer group",
			"group", t.opts.Group, "error", err)
	}
}

// checkGroup fails with a foreignGroupError if another application uses the group. It runs before
// every offset commit, because an application may start to use the group at any time. It returns
// the unmarked offsets that belong to the job, which the commit must mark.
func (t *Transactions) checkGroup(ctx context.Context) (adopted []record.Position, err error) {
	known := &t.ownership.mu
	known.Lock()
	defer known.Unlock()
	state, err := t.readGroup(ctx)
	switch {
	case err != nil:
		return nil, err
	case state.members:
		return nil, errGroupHasMembers
	case len(state.unmarked) > 0:
		err = t.checkUnmarked(ctx, state)
	case state.joined:
		err = t.checkJoined(ctx, state)
	}
	if err != nil {
		return nil, err
	}
	known.checked, known.adopted = true, state.unmarked
	return state.unmarked, nil
}

// checkJoined judges an empty group that has had members and has only marked offsets, if any. The
// only sign of former members is that the group has a protocol type (state.joined). Another
// implementation of the Kafka protocol may report one for every group. So a group with Weir's
// offsets counts as foreign only if the job has seen another application in it before.
func (t *Transactions) checkJoined(ctx context.Context, state groupState) error {
	// A group that has had members and has no offset of Weir's is foreign. That does not hold once
	// a check has passed, because this attempt's first commit may just not be visible yet.
	if state.marked == 0 && !t.ownership.mu.checked {
		return errGroupHadMembers
	}
	foreign, err := t.wasForeign(ctx)
	if foreign {
		return errGroupHadMembers
	}
	return err
}

// checkUnmarked judges a group with unmarked offsets. Earlier versions of Weir wrote no marks, so
// the offsets are adopted if they are exactly those of one of the job's checkpoints. An application
// that has read to the end of the same topics has the same offsets, so the group must also have no
// trace of members, and the job must never have seen another application in it.
func (t *Transactions) checkUnmarked(ctx context.Context, state groupState) error {
	first := slices.MinFunc(state.unmarked, func(a, b record.Position) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	evidence := foreignGroupError(fmt.Sprintf("has offsets that Weir did not write (%v at offset %d)",
		partitionOf(first), first.Offset))
	known := &t.ownership.mu
	switch {
	case state.joined:
		return evidence
	// An earlier check has adopted these offsets, and the commit that marks them is not visible
	// yet. Any other unmarked offset has appeared since that check, and so is foreign.
	case known.checked && containsOffsets(known.adopted, state.unmarked):
		return nil
	case known.checked:
		return evidence
	case t.movedTo(state.unmarked):
		return nil
	}
	if foreign, err := t.wasForeign(ctx); foreign || err != nil {
		return cmp.Or[error](err, evidence)
	}
	if ours, err := t.checkpointed(ctx, state.unmarked); ours || err != nil {
		return err
	}
	return evidence
}

// wasForeign reports whether the job has ever seen another application in the group. It asks
// GroupHistory until it has an answer, and then keeps that. The caller holds t.ownership.mu.
func (t *Transactions) wasForeign(ctx context.Context) (bool, error) {
	known := &t.ownership.mu
	if known.wasForeign == nil && t.opts.GroupHistory != nil {
		foreign, err := t.opts.GroupHistory.WasForeign(ctx)
		if err != nil {
			return false, err
		}
		known.wasForeign = &foreign
	}
	return known.wasForeign != nil && *known.wasForeign, nil
}

// checkpointed reports whether offsets are those of a retained checkpoint or a recent witness. With
// a short interval, the group can lag by more checkpoints than the store retains.
func (t *Transactions) checkpointed(ctx context.Context, offsets []record.Position) (bool, error) {
	matches := func(positions []record.Position) bool { return sameOffsets(positions, offsets) }
	if t.opts.GroupHistory != nil {
		retained, err := t.opts.GroupHistory.Checkpointed(ctx)
		if err != nil || slices.ContainsFunc(retained, matches) {
			return err == nil, err
		}
	}
	if len(t.slots) == 0 { // at-least-once has no ledger
		return false, nil
	}
	recent, err := t.recentPositions(ctx)
	return slices.ContainsFunc(recent, matches), err
}

// recentPositions returns the positions of the witnesses in the last ledgerStep offsets of the
// ledger. With a short checkpoint interval, the group's offsets are committed only once a second,
// and that range holds a second's worth of witnesses even at the shortest interval.
func (t *Transactions) recentPositions(ctx context.Context) (recent [][]record.Position, err error) {
	tp := t.ledgerPartition()
	starts, err := t.cluster.ListOffsets(ctx, []kafka.TopicPartition{tp}, kafka.Earliest, sarama.ReadUncommitted)
	if err != nil {
		return nil, err
	}
	ends, err := t.cluster.ListOffsets(ctx, []kafka.TopicPartition{tp}, kafka.Latest, sarama.ReadCommitted)
	if err != nil {
		return nil, err
	}
	d := &wire.Decompressor{Limit: witnessBytes}
	tail := offsetRange{TopicPartition: tp, from: max(starts[tp], ends[tp]-ledgerStep), end: ends[tp]}
	err = t.eachBatch(ctx, tail, func(b *wire.Batch, _ bool) error {
		found, err := t.witnessesIn(b, d, tail)
		for _, w := range found {
			recent = append(recent, w.Positions)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return recent, nil
}

func partitionOf(p record.Position) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: p.Topic, Partition: p.Partition}
}

// sameOffsets reports whether a commit of positions results in exactly the group's offsets. If
// several sources read a partition, the group keeps one of their positions.
func sameOffsets(positions, group []record.Position) bool {
	partitions := map[kafka.TopicPartition]bool{}
	for _, p := range positions {
		if p.Offset >= 0 {
			partitions[partitionOf(p)] = true
		}
	}
	return len(partitions) == len(group) && containsOffsets(positions, group)
}

// containsOffsets reports whether positions has the partition, offset and leader epoch of each of
// the group's offsets.
func containsOffsets(positions, group []record.Position) bool {
	has := map[record.Position]bool{}
	for _, p := range positions {
		has[record.Position{Topic: p.Topic, Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch}] = true
	}
	return !slices.ContainsFunc(group, func(p record.Position) bool { return !has[p] })
}
