package worker

import (
	"context"
	"log/slog"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/topiclimits"
)

// outputConfigs keeps the limits of the output topics, such as the largest record batch, in step
// with the topics' configuration in Kafka.
type outputConfigs struct {
	cluster *kafka.Cluster
	topics  []string
	limits  *topiclimits.Registry
	logger  *slog.Logger
}

// describeTimeout bounds one DescribeConfigs request. The job can run without the response.
const describeTimeout = 5 * time.Second

// load reads the configuration once, and reports whether it got that of any topic. A topic that
// cannot be described keeps the limits that it has.
func (o outputConfigs) load(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, describeTimeout)
	defer cancel()
	all, err := o.cluster.TopicSettings(ctx, o.topics, topiclimits.ConfigNames()...)
	if err != nil {
		o.logger.Debug("the limits of some output topics are unknown; a refused batch will cost a restart", "error", err)
	}
	for topic, settings := range all {
		o.limits.Topic(topic).Configure(settings)
	}
	return len(all) > 0
}

// refreshEvery is the longest time for which a limit that was raised still rejects records.
const refreshEvery = 5 * time.Second

// watch reads the configuration every refreshEvery until ctx ends. After a failure it waits for at
// least the duration retry, because the cause is most often a missing ACL, and brokers log each
// denial.
func (o outputConfigs) watch(ctx context.Context, retry time.Duration) {
	for wait := refreshEvery; sleep.For(ctx, wait) == nil; {
		wait = refreshEvery
		if !o.load(ctx) {
			wait = max(retry, refreshEvery)
		}
	}
}
