package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/base/backoff"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/report/seldom"
	"github.com/weirstream/weir/sidecar"
)

// This file loads a pipeline's schemas from the schema registry, and lets weir run wait for a
// registry that is unavailable.

// loadSchemas compiles the pipeline of c again with the types of its schemas, for a command that
// runs no job. It closes the schema lookups afterwards, so c.Graph can be inspected but not run.
func loadSchemas(ctx context.Context, c *config.Config) error {
	defer c.CloseSchemas()
	return asUsage(c.LoadSchemas(ctx, slog.New(slog.DiscardHandler)))
}

// asUsage marks a mistake in the pipeline file as a usage error.
func asUsage(err error) error {
	if errors.As(err, new(*config.InvalidError)) {
		return usageError{err}
	}
	return err
}

// awaitSchemas loads and registers the schemas of a job. While the registry is unavailable, it tries
// again and serves the status, so that a supervisor does not restart the process. It returns
// errStopped after a signal.
func awaitSchemas(ctx context.Context, c *config.Config, settings *sidecar.Settings) error {
	if !c.Graph.UsesSchemas() {
		return nil
	}
	ctx, stop := interruptible(ctx)
	defer stop()
	job := &waitingJob{started: time.Now(), identity: jobstatus.Identity{
		Job: c.Job, Instance: settings.Instance, Version: settings.Version, Guarantee: c.Checkpoint.Guarantee,
	}}
	job.reason.Store(new(waitingForSchemas + " from the schema registry"))
	loaded := make(chan error, 1)
	go func() { loaded <- job.load(ctx, c, settings) }()
	select {
	case err := <-loaded:
		return err
	case <-time.After(serveAfter):
	}
	end, err := job.serve(ctx, c, stop, settings.Logger)
	if err != nil {
		stop()
		<-loaded //nolint:errcheck // the load was stopped because of err
		return err
	}
	defer end()
	return <-loaded
}

// load tries to load and register the schemas until the registry answers. It puts the graph that is
// compiled with them into settings. It returns errStopped when ctx ends.
func (j *waitingJob) load(ctx context.Context, c *config.Config, settings *sidecar.Settings) error {
	delay := backoff.Delay{Min: c.Restart.Min, Max: maxRegistryPause, Jitter: true}
	var log seldom.Log
	for {
		err := c.LoadSchemas(ctx, settings.Logger)
		if err == nil {
			settings.Graph, err = c.Graph, c.RegisterSchemas(ctx)
		}
		if ctx.Err() != nil {
			return errStopped
		}
		if !config.RegistryUnavailable(err) {
			return asUsage(err)
		}
		j.reason.Store(new(fmt.Sprintf("%s: %v", waitingForSchemas, err)))
		log.Warn(settings.Logger, waitingForSchemas, "error", err)
		_ = delay.Sleep(ctx) // the next round notices the end of ctx
	}
}

const waitingForSchemas = "waiting for the schemas of the pipeline"

// serveAfter is how long awaitSchemas waits before it starts a temporary HTTP server for the
// status. The schemas normally load sooner, and then only the job's own server is ever started.
const serveAfter = 2 * time.Second

// maxRegistryPause is the longest time between two attempts to load the schemas.
const maxRegistryPause = 5 * time.Second

// waitingJob is the admin.Job of an instance that does not have its schemas yet.
type waitingJob struct {
	identity jobstatus.Identity
	started  time.Time
	// reason says in the status why the job waits. load writes it while the HTTP server reads it.
	reason atomic.Pointer[string]
}

// Own implements admin.Job.
func (j *waitingJob) Own() jobstatus.Status {
	return jobstatus.Status{Identity: j.identity, State: jobstatus.Starting, Started: j.started, Reason: *j.reason.Load()}
}

// Status implements admin.Job.
func (j *waitingJob) Status() jobstatus.Status { return j.Own() }

// Brief implements admin.Job.
func (j *waitingJob) Brief() jobstatus.Status { return j.Own() }

// serve answers HTTP requests until end is called, which frees the address for the job. stop is
// called if weir stop asks a single instance to stop.
func (j *waitingJob) serve(
	ctx context.Context, c *config.Config, stop func(), logger *slog.Logger,
) (end func(), err error) {
	if c.HTTP.Listen == "off" {
		return func() {}, nil
	}
	o := admin.Options{Job: j, Metrics: admin.NewMetrics()}
	if !c.Cluster.Enabled {
		o.Stop = stop
	}
	server, err := listen(ctx, c, o, logger)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- server.Run(ctx) }()
	return func() {
		cancel()
		if err := <-ended; err != nil {
			logger.Warn("the HTTP server has failed", "error", err)
		}
	}, nil
}
