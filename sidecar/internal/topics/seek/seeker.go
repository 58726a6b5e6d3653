package seek

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/subscription"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/topics/groupstart"
	"github.com/weirstream/weir/topology"
)

// Seeker applies requests to the positions of one attempt.
type Seeker struct {
	Settings *settings.Settings
	Reader   *groupstart.Reader
	// Sources has the topics that the pipeline reads, each with the name of its source.
	Sources []topology.Source
	// Positions starts as the positions that the attempt has restored. A request that moves a
	// source replaces the slice with one that has the new positions.
	Positions []record.Position
	// Translated collects the new positions that come from the job's own consumer group. Usually a
	// mirroring tool has committed those offsets, translated for its copy of the topic. The list
	// tells package txsink that the job may overwrite them, although Weir has not written them.
	Translated []record.Position

	// moved has the names of the Sources that a request has moved.
	moved []string
}

// Result describes an applied request.
type Result struct {
	checkpoint.Seek
	// Summary is one line for the status. Details has a line for each partition that has moved.
	Summary string
	Details []string
}

// Apply carries out one request. It only reads from Kafka.
func (s *Seeker) Apply(ctx context.Context, r Request) (Result, error) {
	source, err := s.sourceOf(r)
	if err != nil {
		return Result{}, err
	}

	apply := s.move
	if r.Kind == Skip {
		apply = s.skip
	}
	result, err := apply(ctx, r, source)
	if errors.As(err, new(*groupstart.Error)) {
		err = fmt.Errorf("%w: %w", r.Refuse("the group cannot be used"), err)
	}
	result.Request, result.Applied = r.String(), time.Now().UTC()
	result.Summary = fmt.Sprintf("--seek %s %s", r, result.Summary)
	return result, err
}

// sourceOf returns the entries of s.Sources that r applies to, as a groupstart.Source. If r names a
// consumer group, the result starts at the offsets of that group. sourceOf refuses a request that
// applies to no topic, such as one for a source that reads a file.
func (s *Seeker) sourceOf(r Request) (*groupstart.Source, error) {
	source := &groupstart.Source{
		Name: r.Source, Start: topology.Start{Group: r.Group}, AcceptLoss: s.Settings.AcceptLoss,
	}
	var names []string
	for _, planned := range s.Sources {
		if planned.Topic == "" {
			continue
		}
		names = append(names, planned.Name)
		if r.Covers(planned.Name, planned.Topic) {
			source.Topics = append(source.Topics, planned)
		}
	}

	if len(source.Topics) == 0 {
		return nil, r.Refuse("the pipeline has no such source in Kafka, expected one of %s", groupstart.List(names))
	}
	return source, nil
}

func (s *Seeker) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, s.Reader.Timeout, failure.ErrStartTimeout)
}

// skip carries out a request to skip one record. It checks that the partition reaches that offset,
// and names the record in the result. It leaves the positions as they are, because the records
// before the skipped one may be unread.
func (s *Seeker) skip(ctx context.Context, r Request, source *groupstart.Source) (result Result, _ error) {
	tp := kafka.TopicPartition{Topic: source.Topics[0].Topic, Partition: r.Partition}
	if len(source.Topics) > 1 {
		return result, r.Refuse("the source has several topics; name one, as in %s", subscription.Name(r.Source, tp.Topic))
	}
	if !slices.Contains(source.Partitions(), tp) {
		return result, r.Refuse("topic %s has no partition %d", tp.Topic, tp.Partition)
	}

	ctx, cancel := s.withTimeout(ctx)
	defer cancel()
	logs, err := s.Reader.Kafka.Extents(ctx, []kafka.TopicPartition{tp})
	if err != nil {
		return result, err
	}
	if r.Offset >= logs[tp].End {
		return result, r.Refuse("%v ends before offset %d; name a record that exists", tp, logs[tp].End)
	}
	topic, err := s.Reader.Kafka.Topic(ctx, tp.Topic)
	if err != nil {
		return result, err
	}

	result.Skipped = 1
	result.Record = record.Position{
		Source: subscription.SourceOf(r.Source), Topic: tp.Topic, TopicID: record.TopicID(topic.ID),
		Partition: r.Partition, Offset: r.Offset, LeaderEpoch: -1,
	}
	result.Summary = fmt.Sprintf("skips the record at offset %d of %v", r.Offset, tp)
	// If the job has read the record already, its results may be committed. Unless r.Force is set,
	// a replay then drops the record only where processing it fails (IfFailing).
	if was, found := s.stored(r).inLogOf(result.Record); found && was.Offset > r.Offset {
		result.IfFailing = !r.Force
		result.Summary += "; the job has read that record already, so it is dropped only where it fails"
		if r.Force {
			result.Summary += " or is read again"
		}
	}
	return result, nil
}
