package restore

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
)

// lookForTopic is the interval between checks for a missing topic.
const lookForTopic = time.Second

// topicFinder looks up topics, and shows in the status which one it waits for.
type topicFinder struct {
	settings *settings.Settings
	kafka    *kafka.Cluster
	status   *status.Tracker
}

// await returns a topic's metadata. It waits up to Timeouts.Missing for a missing topic.
func (f topicFinder) await(ctx context.Context, name string) (*kafka.Topic, error) {
	for begin := time.Now(); ; {
		exists, err := f.kafka.Exists(ctx, name)
		switch {
		case err != nil:
			return nil, err
		case exists:
			return f.kafka.Topic(ctx, name)
		case time.Since(begin) > f.settings.Timeouts.Missing:
			return nil, &failure.TopicGoneError{Topic: name}
		}
		f.status.SetState(f.status.State(), fmt.Sprintf("topic %s does not exist; waiting for it", name))
		if err := sleep.For(ctx, min(lookForTopic, f.settings.Timeouts.Missing/4)); err != nil {
			return nil, err
		}
	}
}

// inputs returns the topics to read. It waits for a pattern without a match as it would for a
// missing topic.
func (f topicFinder) inputs(ctx context.Context) ([]string, error) {
	s := f.settings
	for begin := time.Now(); ; {
		topics, err := inputs.Discover(ctx, f.kafka, s.Graph, s.Ledger)
		// Only a pattern without a match is worth waiting for, and only until the timeout.
		if e, ok := errors.AsType[*inputs.PatternError](err); !ok || !e.NoMatch || time.Since(begin) > s.Timeouts.Missing {
			return topics, err
		}
		f.status.SetState(f.status.State(), err.Error())
		if err := sleep.For(ctx, min(lookForTopic, s.Timeouts.Missing/4)); err != nil {
			return nil, err
		}
	}
}
