package txsink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
)

// This file publishes the job's input offsets in its consumer group, so that ordinary tools can
// show the lag. group_ownership.go decides whether the job may write to that group. Weir never joins
// the group, so any member of it is another application, whose offsets Weir must not overwrite.
// Weir recognizes its own offsets by a mark in their metadata; see offsetMark.

// sentinelMember is the member ID of transactional offset commits. A broker refuses it with
// UNKNOWN_MEMBER_ID if the group has members. That protects the offsets of an application that joins
// between checkGroup and the commit. A commit with an empty member ID would overwrite them.
const sentinelMember = "weir"

// offsetsPatience limits how long a commit waits for the group's offsets, which matter less than
// the results.
const offsetsPatience = 2 * time.Second

// addOffsets makes the group's offsets part of the slot's transaction.
func (t *Transactions) addOffsets(ctx context.Context, s *slot) error {
	req := &sarama.AddOffsetsToTxnRequest{
		Version: 3, TransactionalID: s.id, ProducerID: s.last.ProducerID, ProducerEpoch: s.last.Epoch, GroupID: t.opts.Group,
	}
	return s.coordinator.Do(ctx, kafka.AddOffsetsToTxn, "add the group's offsets to the transaction", t.tried,
		func(b *sarama.Broker) (sarama.KError, error) {
			resp, err := b.AddOffsetsToTxn(req)
			if err != nil {
				return 0, err
			}
			return resp.Err, nil
		})
}

// CommitOffsets adds the positions of a checkpoint to its open transaction, for lag monitoring. If
// id is zero, it commits them without a transaction. Weir never resumes from these offsets, and
// writes none to a group that another application uses: see GroupWarning.
//
// All partitions are committed each time, because each offset expires on its own. Call it before
// Commit: a broker verifies the first writes of a transaction one at a time, so a concurrent
// ledger write would get NOT_ENOUGH_REPLICAS and be retried.
func (t *Transactions) CommitOffsets(ctx context.Context, id record.Identity, positions []record.Position) error {
	s := t.slotOf(id)
	if !id.IsZero() && (s == nil || s.last != id) {
		return fmt.Errorf("%v is not an open transaction of this attempt", id)
	}
	// There is nothing to publish, or another application was seen in the group.
	if t.opts.Group == "" || len(positions) == 0 || t.GroupWarning() != "" {
		return nil
	}
	defer t.took(StepOffsets, time.Now())
	within, cancel := context.WithTimeout(ctx, offsetsPatience)
	defer cancel()
	// The check also proves that the group's partition of __consumer_offsets has a leader. After
	// addOffsets, the transaction cannot end without a marker in that partition, so a missing leader
	// would hold it up. adopted are the job's offsets that were committed without the mark. They are
	// committed again, so that they get it.
	adopted, err := t.checkGroup(within)
	if err != nil {
		return t.notShown(ctx, kafka.FindCoordinator, err)
	}
	positions = withMissing(positions, adopted)
	if id.IsZero() {
		return t.notShown(ctx, kafka.TxnOffsetCommit, t.offsetCommit(within, positions))
	}
	if err := t.addOffsets(within, s); err != nil {
		return t.notShown(ctx, kafka.AddOffsetsToTxn, err)
	}
	return t.notShown(ctx, kafka.TxnOffsetCommit, t.commitAsSentinel(within, s, positions))
}

// withMissing returns positions plus the entries of more whose partitions positions lacks.
func withMissing(positions, more []record.Position) []record.Position {
	if len(more) == 0 {
		return positions
	}
	has := map[kafka.TopicPartition]bool{}
	for _, p := range positions {
		has[partitionOf(p)] = true
	}
	all := slices.Clone(positions)
	for _, p := range more {
		if !has[partitionOf(p)] {
			all = append(all, p)
		}
	}
	return all
}

// notShown handles the outcome of a request about the group's offsets; err may be nil. After a
// failure, the group does not show the new offsets, but the transaction can still commit. So the
// error is only logged, unless it means that the producer is fenced. If it reveals another
// application in the group, the job stops publishing its offsets there.
func (t *Transactions) notShown(ctx context.Context, r kafka.Request, err error) error {
	if err == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	if foreign := foreignGroupError(""); errors.As(err, &foreign) {
		t.leaveGroup(ctx, foreign)
		return nil
	}
	if kafka.Classify(r, err) == kafka.Fenced {
		return fenced(r, err)
	}
	t.hidden.Warn(t.opts.Logger, "the job's offsets are not shown in the consumer group this time",
		"group", t.opts.Group, "error", err)
	return nil
}

// commitAsSentinel commits the positions with sentinelMember as the member ID. Some brokers, such as
// franz-go's fake broker kfake, refuse that ID even if the group has no members. After a refusal,
// checkGroup therefore looks for members again. If it finds none, the broker is of that kind, and
// this commit and all later ones use an empty member ID.
func (t *Transactions) commitAsSentinel(ctx context.Context, s *slot, positions []record.Position) error {
	if t.asNobody.Load() {
		return t.txnOffsetCommit(ctx, s, positions, "")
	}
	err := t.txnOffsetCommit(ctx, s, positions, sentinelMember)
	if !errors.Is(err, sarama.ErrUnknownMemberId) {
		return err
	}
	if _, err := t.checkGroup(ctx); err != nil {
		return err
	}
	t.asNobody.Store(true)
	return t.txnOffsetCommit(ctx, s, positions, "")
}

// offsetCommit commits without a transaction. A broker refuses that with UNKNOWN_MEMBER_ID if the
// group has members.
func (t *Transactions) offsetCommit(ctx context.Context, positions []record.Position) error {
	req := &sarama.OffsetCommitRequest{Version: 7, ConsumerGroup: t.opts.Group, ConsumerGroupGeneration: -1}
	for _, p := range positions {
		req.AddBlockWithLeaderEpoch(p.Topic, p.Partition, p.Offset, p.LeaderEpoch, 0, offsetMark(p.Offset))
	}
	var answer refusal
	err := t.group.Do(ctx, kafka.TxnOffsetCommit, "commit the group's offsets", t.tried,
		func(b *sarama.Broker) (sarama.KError, error) {
			resp, err := b.CommitOffset(req)
			if err != nil {
				return 0, err
			}
			answer = refusal{}
			for topic, parts := range resp.Errors {
				for _, code := range parts {
					if code != sarama.ErrNoError {
						answer = refusal{code: code, topic: topic}
					}
				}
			}
			return answer.code, nil
		})
	if errors.Is(err, sarama.ErrUnknownMemberId) {
		return errGroupHasMembers
	}
	return answer.named(err)
}

// txnOffsetCommit commits the positions within the open transaction of s, under the given member
// ID. Each offset carries Weir's mark. The generation is -1, because Weir never joins the group.
func (t *Transactions) txnOffsetCommit(ctx context.Context, s *slot, positions []record.Position, member string) error {
	req := &sarama.TxnOffsetCommitRequest{
		Version: 3, TransactionalID: s.id, GroupID: t.opts.Group, ProducerID: s.last.ProducerID, ProducerEpoch: s.last.Epoch,
		GenerationID: -1, MemberID: member, Topics: map[string][]*sarama.PartitionOffsetMetadata{},
	}
	for _, p := range positions {
		req.Topics[p.Topic] = append(req.Topics[p.Topic], &sarama.PartitionOffsetMetadata{
			Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: new(offsetMark(p.Offset)),
		})
	}
	var answer refusal
	err := t.group.Do(ctx, kafka.TxnOffsetCommit, "commit the group's offsets", t.tried,
		func(b *sarama.Broker) (sarama.KError, error) {
			resp, err := b.TxnOffsetCommit(req)
			if err != nil {
				return 0, err
			}
			answer = refusalIn(resp.Topics)
			return answer.code, nil
		})
	return answer.named(err)
}
