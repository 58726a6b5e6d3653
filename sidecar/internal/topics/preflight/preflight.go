package preflight

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/txsink"
)

// Pauses between two tries. The wait can last for hours, and each check makes several requests.
const (
	minPause = 5 * time.Millisecond
	maxPause = time.Second
	// remindEvery is the time between two log lines about one wait.
	remindEvery = time.Minute
)

// wait repeats a step of the start until kafka.start_timeout ends its context.
type wait struct {
	settings *settings.Settings
	// what describes the problem, such as "no broker is reachable yet". It begins each log line,
	// and each reason that is passed to report.
	what   string
	report func(reason string)
	// again reports whether the step is repeated after an error.
	again func(error) bool
}

// until calls try until it succeeds, fails with an error that w.again rejects, or ctx ends. It
// pauses between the calls, reports each failure, and logs one every remindEvery.
func (w wait) until(ctx context.Context, try func() error) error {
	var last error
	var logged time.Time
	for delay := (backoff.Delay{Min: minPause, Max: maxPause}); ; {
		err := try()
		switch {
		case err != nil && ctx.Err() != nil && last != nil: // err only tells that the try was interrupted
			return w.ended(ctx, last)
		case err == nil, ctx.Err() != nil, !w.again(err):
			return err
		}
		last = err
		w.report(w.what + ": " + err.Error())
		if time.Since(logged) >= remindEvery {
			logged = time.Now()
			w.settings.Logger.Warn(w.what+"; retrying", "for", w.settings.Timeouts.Start, "error", err)
		}
		if delay.Sleep(ctx) != nil {
			return w.ended(ctx, last)
		}
	}
}

// ended returns the error for a wait whose context has ended. last is the error of the last
// complete try.
func (w wait) ended(ctx context.Context, last error) error {
	cause := context.Cause(ctx)
	if errors.Is(cause, failure.ErrStartTimeout) && errors.Is(last, kafka.ErrTopicMissing) {
		return fmt.Errorf("a topic is still missing after kafka.start_timeout: %w", last)
	}
	return fmt.Errorf("%w: %w", cause, last)
}

// Connect connects to Kafka and retries until ctx ends, because a sidecar may start before the
// brokers, or before the proxy in front of them. report is told why it waits.
func Connect(
	ctx context.Context, s *settings.Settings, report func(reason string),
) (cluster *kafka.Cluster, err error) {
	w := wait{settings: s, what: "no broker is reachable yet", report: report, again: func(err error) bool {
		return errors.As(err, new(*kafka.ConnectError)) && kafka.MayPass(err)
	}}
	err = w.until(ctx, func() (err error) {
		cluster, err = kafka.Open(ctx, s.Kafka)
		return err
	})
	return cluster, err
}

// inputTopics returns the topics to read. It retries while the brokers do not respond.
func inputTopics(ctx context.Context, cluster *kafka.Cluster, s *settings.Settings) (topics []string, err error) {
	err = kafka.Repeat(ctx, "match the topic patterns", func() (err error) {
		topics, err = inputs.Discover(ctx, cluster, s.Graph, s.Ledger)
		return err
	}, func(err error) bool { return !failure.IsFinal(err) })
	return topics, err
}

// awaitReady checks topics, ACLs and broker settings. It retries after transient errors, because
// brokers may be restarting. It waits for a missing topic while awaitsTopic returns true.
func awaitReady(
	ctx context.Context, cluster *kafka.Cluster, s *settings.Settings, report func(string), awaitsTopic func() bool,
) error {
	read, err := inputTopics(ctx, cluster, s)
	if err != nil {
		return err
	}
	_, outputs := s.Graph.Topics()
	// A topic that the job both writes and reads is checked as an output, and is listed in ReadBack
	// so that reading it is checked too. That includes the topic of a sink with a destination
	// (ReadingBack), which the job reads in order to deliver its records.
	read = slices.DeleteFunc(read, func(topic string) bool { return slices.Contains(outputs, topic) })
	o := txsink.PreflightOptions{
		Inputs: read, Outputs: outputs, Ledger: s.Ledger, TransactionTimeout: s.Timeouts.Transaction,
		Transactional:   s.ExactlyOnce(),
		AllowUnverified: s.AllowUnverified, ReadBack: s.Graph.IntermediateTopics(),
	}
	for _, sink := range s.Graph.ReadingBack() {
		o.ReadBack = append(o.ReadBack, sink.Topic)
	}
	if kafka.IsDevelopment(cluster.Brokers()) {
		s.Logger.Info("Kafka is a single development broker, so its failure can lose results and checkpoints; " +
			"in production, use three replicas and min.insync.replicas=2")
	}
	unready := func(err error) bool { return errors.As(err, new(*txsink.UnreadyError)) }
	w := wait{settings: s, what: "the cluster is not ready", report: report, again: func(err error) bool {
		return unready(err) && (!errors.Is(err, kafka.ErrTopicMissing) || awaitsTopic())
	}}
	return w.until(ctx, func() error {
		warnings, err := txsink.Preflight(ctx, cluster, o)
		// An unready cluster is checked again, so logging its warnings would repeat them.
		if !unready(err) {
			for _, warning := range warnings {
				s.Logger.Warn(warning)
			}
		}
		return err
	})
}
