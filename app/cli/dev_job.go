package cli

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/weirstream/weir/app/dev"
	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/observe"
	"github.com/weirstream/weir/sidecar"
)

// This file runs the job of weir dev inside the process.

// trialSettings returns the settings of a job that runs inside weir dev or weir playground. The job
// gets a newly compiled graph, because c.Graph is in use for encoding the input files and decoding
// the results.
func trialSettings(ctx context.Context, c *config.Config, o dev.Options, log *slog.Logger) (sidecar.Settings, error) {
	p := programOf(ctx)
	settings, err := sidecar.FromConfig(c, p.Version, log)
	if err == nil {
		settings.Graph, err = o.Schemas.Compile(ctx, p.Verbs, c.Spec)
	}
	return settings, err
}

// runOnFiles runs the job of weir dev and delivers its results, both within the given time.
func runOnFiles(ctx context.Context, c *config.Config, o dev.Options, within time.Duration) (*dev.Result, error) {
	s, err := trialSettings(ctx, c, o, slog.New(slog.DiscardHandler))
	if err != nil {
		return nil, err
	}
	stopTracing := s.Tracer.Start()
	defer stopTracing()
	tooSlow := fmt.Errorf("the inputs were not read within %v, --within allows more", duration.Format(within))
	ctx, cancel := context.WithTimeoutCause(ctx, within, tooSlow)
	defer cancel()
	result, err := dev.Run(ctx, o, offline.Options{
		Graph: s.Graph, Subtasks: c.Parallelism, ReadAhead: s.Buffers.ReadAhead, Tracer: s.Tracer,
	})
	if err != nil {
		return nil, err
	}
	stuck, err := deliverResults(ctx, s, o, result.Records)
	if err != nil {
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	result.Warnings = slices.Concat(result.Warnings, stuck, observe.CredentialWarnings(s.Credentials, s.Instance))
	return result, nil
}

// deliverResults sends the results of each sink with a "deliver" section to its service, and
// returns a warning for each delivery that is stuck. Delivery reads a topic, so those results pass
// through an embedded broker.
func deliverResults(ctx context.Context, s sidecar.Settings, o dev.Options, results dev.Batch) ([]string, error) {
	sinks := s.Graph.Delivering()
	if len(sinks) == 0 {
		return nil, nil
	}
	b, err := embedded.Start()
	if err != nil {
		return nil, err
	}
	defer b.Close()
	for _, sink := range sinks {
		if err := o.Publish(ctx, b, sink.Topic, results[sink.Topic]); err != nil {
			return nil, err
		}
	}
	local := s
	local.Kafka.Brokers = b.Brokers()
	return sidecar.DeliverOnce(ctx, local, o.Partitions)
}
