// Package groupstart finds the positions of a source that starts at the offsets of a consumer group,
// or at a time relative to its first start. In both cases the result depends on when it is looked
// up, and all instances must use the same one.
//
// Only the coordinator reads the group, and it sends the positions to all instances. They become
// durable with the first checkpoint. An attempt that ends earlier has committed no results, so the
// next attempt reads the group again. The group is never written.
package groupstart

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/contracts/consent"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/topology"
)

// pollInterval is the time between two reads of a group.
const pollInterval = 500 * time.Millisecond

// Reader reads consumer groups.
type Reader struct {
	Kafka *kafka.Cluster
	// Timeout bounds each exchange with the brokers, but not the wait for the group.
	Timeout time.Duration
	// Shutdown ends the wait when it is closed.
	Shutdown <-chan struct{}
	// Waiting receives the reason for the wait whenever the reason changes.
	Waiting func(reason string)
	Logger  *slog.Logger
}

// Source is a source of the pipeline that needs new positions.
type Source struct {
	Name  string
	Start topology.Start
	// Topics has one source of the plan for each topic that this source reads.
	Topics []topology.Source
	// AcceptLoss has the values of --accept-loss. One can permit offsets that are out of range, and the
	// consumer then skips the gap.
	AcceptLoss []string
}

// Partitions returns the partitions of all topics of s. A topic's Owner has an element for each.
func (s *Source) Partitions() (all []kafka.TopicPartition) {
	for _, t := range s.Topics {
		for p := range int32(len(t.Owner)) { //nolint:gosec // the number of partitions fits
			all = append(all, kafka.TopicPartition{Topic: t.Topic, Partition: p})
		}
	}
	return all
}

// Positions waits until the group of s has stopped, and returns its offsets. For a partition in
// which the group has no offset, Start.Otherwise decides. With "latest" it starts at its end. With
// "earliest" it gets no position, and so is read from its beginning. Without the setting, Positions
// fails.
func (r *Reader) Positions(ctx context.Context, s *Source) ([]record.Position, error) {
	group, err := r.awaitStopped(ctx, s)
	if err != nil {
		return nil, err
	}
	if len(group.Offsets) == 0 {
		return r.withoutOffsets(ctx, s, group.Topics)
	}
	missing := slices.DeleteFunc(s.Partitions(), func(p kafka.TopicPartition) bool {
		_, committed := group.Offsets[p]
		return committed
	})
	if len(missing) > 0 && s.Start.Otherwise == "" {
		return nil, incompleteError(s, missing)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, r.Timeout, failure.ErrStartTimeout)
	defer cancel()
	if err := r.checkRange(ctx, s, group.Offsets); err != nil {
		return nil, err
	}
	if s.Start.Otherwise == "latest" {
		ends, err := r.Kafka.ListOffsets(ctx, missing, kafka.Latest, kafka.ReadCommitted)
		if err != nil {
			return nil, fmt.Errorf("source %s: %w", s.Name, err)
		}
		if err := r.checkUnread(ctx, s, group.Offsets, ends); err != nil {
			return nil, err
		}
		maps.Copy(group.Offsets, ends)
	}
	r.Logger.Info("starting at the offsets of a consumer group", "source", s.Name, "group", s.Start.Group,
		"partitions", len(s.Partitions()), "without_offset", len(missing))
	return r.positionsAt(ctx, s, group.Offsets)
}

// Offsets waits until the group of s has stopped, and returns the offsets that it has committed.
func (r *Reader) Offsets(ctx context.Context, s *Source) (map[kafka.TopicPartition]int64, error) {
	group, err := r.awaitStopped(ctx, s)
	if err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeoutCause(ctx, r.Timeout, failure.ErrStartTimeout)
	defer cancel()
	return group.Offsets, r.checkRange(ctx, s, group.Offsets)
}

// withoutOffsets decides where s starts if its group has no offsets for it at all. That is usually
// a wrong group name, so it fails unless the start is optional. others are the topics in which the
// group has offsets.
func (r *Reader) withoutOffsets(ctx context.Context, s *Source, others []string) ([]record.Position, error) {
	if !s.Start.Optional {
		return nil, noOffsetsError(s, others)
	}

	r.Logger.Warn("the consumer group has no offsets for the source; starting as a new group would",
		"source", s.Name, "group", s.Start.Group, "start", s.Start.Otherwise)
	if s.Start.Otherwise == "latest" {
		return r.PositionsFrom(ctx, s, kafka.Latest)
	}
	return nil, nil
}

// PositionsSince returns the positions of the first records of s from a time on.
func (r *Reader) PositionsSince(ctx context.Context, s *Source, since time.Time) ([]record.Position, error) {
	r.Logger.Info("starting at a relative time",
		"source", s.Name, "start", duration.Shorten(s.Start.String()), "time", since)
	return r.PositionsFrom(ctx, s, max(since.UnixMilli(), 0))
}

// PositionsFrom returns the positions of s at kafka.Earliest, at kafka.Latest, or at a time in milliseconds.
func (r *Reader) PositionsFrom(ctx context.Context, s *Source, at int64) ([]record.Position, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, r.Timeout, failure.ErrStartTimeout)
	defer cancel()
	offsets, err := r.Kafka.StartOffsets(ctx, s.Partitions(), at)
	if err != nil {
		return nil, fmt.Errorf("source %s: %w", s.Name, err)
	}
	return r.positionsAt(ctx, s, offsets)
}

// awaitStopped returns the group once two reads in a row find the same offsets and no activity.
// The second read catches a member that joined during the first, and a consumer that commits
// frequently without joining.
func (r *Reader) awaitStopped(ctx context.Context, s *Source) (kafka.Group, error) {
	// stopped is the previous read, if that found neither members nor an open transaction.
	var stopped *kafka.Group
	for reported := ""; ; {
		group, err := r.read(ctx, s)
		if err != nil {
			return group, err
		}
		reason := activity(&group, stopped)
		if reason == "" && stopped != nil {
			return group, nil
		}
		stopped = &group
		if group.Active || group.Pending {
			stopped = nil
		}
		if reason != "" && reason != reported {
			reported = reason
			r.Waiting(fmt.Sprintf("source %s waits for consumer group %s, %s", s.Name, s.Start.Group, reason))
		}
		select {
		case <-time.After(pollInterval):
		case <-r.Shutdown:
			return group, fmt.Errorf("shutdown was requested during the wait for consumer group %s", s.Start.Group)
		case <-ctx.Done():
			return group, context.Cause(ctx)
		}
	}
}

func (r *Reader) read(ctx context.Context, s *Source) (kafka.Group, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, r.Timeout, failure.ErrStartTimeout)
	defer cancel()
	group, err := r.Kafka.Group(ctx, s.Start.Group, s.Partitions())
	if errors.Is(err, kafka.ErrGroupDenied) {
		return group, deniedError(s)
	}
	if err != nil {
		return group, fmt.Errorf("source %s: %w", s.Name, err)
	}
	return group, nil
}

// activity explains why the offsets of a group are not final, or returns "". before may be nil.
func activity(group, before *kafka.Group) string {
	switch {
	case group.Active:
		return "which has members: stop them, or both would process the same records"
	case group.Pending:
		return "which has offsets in an open transaction (UNSTABLE_OFFSET_COMMIT): the transaction must commit, " +
			"abort or time out"
	case before != nil && !maps.Equal(before.Offsets, group.Offsets):
		return "whose offsets still change: stop the application that commits them"
	}
	return ""
}

// checkRange fails if an offset of the group is before the first offset of its partition or after
// its end, unless the loss is accepted.
func (r *Reader) checkRange(ctx context.Context, s *Source, offsets map[kafka.TopicPartition]int64) error {
	logs, err := r.Kafka.Extents(ctx, slices.Collect(maps.Keys(offsets)))
	if err != nil {
		return fmt.Errorf("source %s: %w", s.Name, err)
	}
	for _, p := range s.Partitions() {
		if offset, committed := offsets[p]; committed && (offset < logs[p].First || offset > logs[p].End) {
			return r.refuseRange(ctx, s, offsets, rangeError(s, p, offset, logs[p]), p)
		}
	}
	return nil
}

// refuseRange returns e, which is about the partition at, unless the loss is accepted. The value of
// the flag is that which the consumer expects at the same positions.
func (r *Reader) refuseRange(
	ctx context.Context, s *Source, offsets map[kafka.TopicPartition]int64, e *Error, at kafka.TopicPartition,
) error {
	positions, err := r.positionsAt(ctx, s, offsets)
	if err != nil {
		return err
	}
	for _, p := range positions {
		if consent.Given(s.AcceptLoss, consumer.LossAt(p)) {
			return nil
		}
		if p.Topic == at.Topic && p.Partition == at.Partition {
			e.loss = consumer.LossAt(p)
		}
	}
	return e
}

// checkUnread fails if a start at ends would skip the records of a topic in which the group has no
// offset at all. A pattern can match such a topic by mistake, or because the group never read it.
func (r *Reader) checkUnread(ctx context.Context, s *Source, offsets, ends map[kafka.TopicPartition]int64) error {
	read := map[string]bool{}
	for p := range offsets {
		read[p.Topic] = true
	}
	unread := slices.DeleteFunc(s.Partitions(), func(p kafka.TopicPartition) bool { return read[p.Topic] })
	if len(unread) == 0 {
		return nil
	}
	logs, err := r.Kafka.Extents(ctx, unread)
	if err != nil {
		return fmt.Errorf("source %s: %w", s.Name, err)
	}
	var skipped []string
	for _, p := range unread {
		if logs[p].First < ends[p] {
			skipped = append(skipped, p.Topic)
		}
	}
	if len(skipped) > 0 {
		return unreadError(s, slices.Compact(skipped))
	}
	return nil
}

// positionsAt turns offsets into positions, with the present IDs of their topics. A partition
// without an offset gets no position. The leader epoch is -1, for unknown, even if the group has
// one. Some clients commit an epoch other than that of the last record, which would look like a
// truncated log.
func (r *Reader) positionsAt(
	ctx context.Context, s *Source, offsets map[kafka.TopicPartition]int64,
) (all []record.Position, _ error) {
	for _, planned := range s.Topics {
		topic, err := r.Kafka.Topic(ctx, planned.Topic)
		if err != nil {
			return nil, fmt.Errorf("source %s: %w", s.Name, err)
		}
		for _, p := range topic.Partitions {
			if offset, found := offsets[kafka.TopicPartition{Topic: topic.Name, Partition: p.ID}]; found {
				all = append(all, record.Position{
					Source: planned.Name, Topic: topic.Name, TopicID: record.TopicID(topic.ID), Partition: p.ID,
					Offset: offset, LeaderEpoch: -1,
				})
			}
		}
	}
	return all, nil
}
