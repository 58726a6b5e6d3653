package restore

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/txsink"
)

// formerOutputsInDoubt returns the former outputs that may lack the marker of the last commit or of a prepared
// checkpoint. hint may be nil.
func (a *attempt) formerOutputsInDoubt(
	ctx context.Context, hint *txsink.Witness, prepared []txsink.Witness,
) ([]txsink.Output, error) {
	if hint != nil {
		prepared = append(slices.Clip(prepared), *hint)
	}

	var topics []checkpoint.Topic
	for _, w := range prepared {
		m, err := a.Catalog.Read(ctx, w.Manifest.Name, w.Manifest.Digest)
		err = failure.WrapCheckpoint(err, a.Settings.Job, w.Checkpoint, w.Manifest.Name)
		switch {
		case errors.As(err, new(*failure.LostCheckpointError)): // recover reports that if it needs the checkpoint
		case err != nil:
			return nil, err
		case m.Written != nil:
			topics = append(topics, m.Written.Former...)
		}
	}
	return a.remaining(ctx, topics)
}

// remaining leaves out the topics that the user has deleted, or has closed to the job.
func (a *attempt) remaining(ctx context.Context, topics []checkpoint.Topic) (list []txsink.Output, _ error) {
	for _, was := range topics {
		exists, err := a.Kafka.Exists(ctx, was.Topic)
		if err != nil && !errors.Is(err, kafka.ErrTopicDenied) {
			return nil, err
		}
		if !exists {
			a.Settings.Logger.Warn("cannot check the last commit in a former output, which is deleted or denied",
				"topic", was.Topic)
			continue
		}

		is, err := a.Kafka.Topic(ctx, was.Topic)
		if err != nil {
			return nil, err
		}
		if isSame(was, is) {
			list = append(list, outputOf(was))
		}
	}
	return list, nil
}
