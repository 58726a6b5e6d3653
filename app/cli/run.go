package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/app/dlq"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/tool/certs"
	"github.com/weirstream/weir/sidecar"
)

// This file is weir run, which runs one instance of a job with its HTTP server. Package sidecar is
// the job itself. run_from.go and run_until.go have further flags, and signals.go handles SIGTERM.

func newRun() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "run FILE",
		Short: "Run a SQL script or a pipeline file as a job",
		Long: `Runs a pipeline until it is stopped. SIGTERM and SIGINT start a graceful shutdown, which commits a last checkpoint and
leaves no transaction open. After shutdown_timeout, or at a second signal, the process exits with status 4. Nothing is lost
then: the next start resumes from the last committed checkpoint.

With --until, the job processes its input up to a fixed end, closes its windows, waits for its destinations and exits with
status 0. If it is stopped earlier, the status is 4 and the same command continues it.

A new job keeps its checkpoints in the topic JOB-weir-checkpoints, unless checkpoint.store names another place. A bounded
run and a job with at_least_once keep them in /var/lib/weir/checkpoints. Without FILE, the script is the text of WEIR__SQL.`,
		Example: `  weir init job.sql
  weir run job.sql --brokers localhost:9092`,
		Args: arguments(cobra.MaximumNArgs(1)),
	}
	fileFlag(cmd)
	takeOver := cmd.Flags().Bool("take-over", false,
		"skip the check for another active instance of the job; that instance is fenced and exits")
	acceptLoss := cmd.Flags().StringSlice("accept-loss", nil,
		"continue after the loss of data that a refusal has named as NAME@ID")
	state, until := stateFlags(cmd), untilFlag(cmd)
	settingFlags(cmd.Flags())
	requireSecrets(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, file, err := loadNamed(cmd, args)
		if err != nil {
			return err
		}
		settings, err := sidecar.FromConfig(c, programOf(cmd.Context()).Version, newLogger(c.Log, cmd.ErrOrStderr()))
		if err != nil {
			return err
		}
		settings.TakeOver, settings.AcceptLoss = *takeOver, *acceptLoss
		if err := errors.Join(state(&settings), until(&settings, c.ScriptBound())); err != nil {
			return err
		}
		warnOfBareConsents(&settings)
		defer c.CloseSchemas()
		if err := awaitSchemas(cmd.Context(), c, &settings); errors.Is(err, errStopped) {
			return unfinished(&settings)
		} else if err != nil {
			return err
		}
		err = explainDefaultDirs(runJob(cmd.Context(), c, settings), c, canCreate)
		return withRebuildCommand(withTailCommand(err, cmd, file, c), cmd, file)
	}
	return cmd
}

// newLogger writes lines of the configured form.
func newLogger(c config.Log, w io.Writer) *slog.Logger {
	var level slog.Level
	if err := level.UnmarshalText([]byte(c.Level)); err != nil {
		level = slog.LevelInfo // not reached: the configuration's level was validated
	}
	o := &slog.HandlerOptions{Level: level}
	if c.Format == "json" {
		return slog.New(slog.NewJSONHandler(w, o))
	}
	o.ReplaceAttr = duration.FormatAttr
	return slog.New(slog.NewTextHandler(w, o))
}

// runJob runs the job until it is drained or fails permanently. It does not wait for a job that
// reports a hang, and waits only for hurriedWait after a second signal. A bounded run that is
// stopped before its end is an error.
func runJob(ctx context.Context, c *config.Config, settings sidecar.Settings) error {
	sidecar.LimitMemory(settings.Memory)
	logger := settings.Logger
	job := sidecar.New(settings)
	signals, release := stopSignals(ctx)
	defer release()
	hurried := make(chan struct{})
	ended := make(chan error, 1)
	go func() { ended <- supervise(ctx, c, job, &stopper{signals, hurried, logger}, func(string) {}) }()
	var err error
	select {
	case err = <-ended:
	case err = <-job.Hangs():
	case <-hurried:
		select {
		case err = <-ended:
		case <-time.After(hurriedWait):
			err = errHurried // something hangs, and the process is to end now
		}
	}
	if !errors.Is(err, errStopped) {
		return err
	}
	logger.Info("stopped; " + job.Ending())
	if job.Finished() {
		return nil
	}
	return unfinished(&settings)
}

// hurriedWait is how long runJob waits for the job to end after a second signal.
const hurriedWait = time.Second

// supervise runs a job, its HTTP server and the handler of stop signals. The server starts first,
// so it responds while the job waits for Kafka. listening is called with the server's address. The
// result is errStopped if the job has ended without an error.
func supervise(ctx context.Context, c *config.Config, job *sidecar.Job, stop *stopper, listening func(string)) error {
	defer job.Close()
	// Lock the state directory before the port is bound. A second instance on this machine then
	// reports the first one, and not a port conflict.
	if err := job.Claim(); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	// tellEnd keeps the server up for a moment, so that weir stop can fetch the final status.
	tellEnd := func(context.Context) {}
	if c.HTTP.Listen != "off" {
		server, err := listen(ctx, c, served(c, job), stop.logger)
		if err != nil {
			return err
		}
		g.Go(func() error { return server.Run(ctx) })
		tellEnd = server.TellEnd
		listening(server.Addr())
	}
	g.Go(func() error {
		err := job.Run(ctx)
		tellEnd(ctx)
		if err == nil {
			err = errStopped
		}
		return err
	})
	g.Go(func() error { return stop.obey(ctx, job.Stop) })
	return g.Wait()
}

// served returns the options with which the HTTP server shows and controls a job. Only a job with a
// single instance can be stopped over HTTP.
func served(c *config.Config, job *sidecar.Job) admin.Options {
	o := admin.Options{Job: job, State: job, Handover: job, Savepoints: job, Metrics: job.Metrics()}
	o.DeadLetters = dlq.NewRecent(sidecar.Connection(c), c.Graph)
	o.Sinks = sinkReader(c)
	o.Views = job.Views()
	o.Script = c.ScriptOutline()
	if c.Cluster.Enabled {
		o.Group = job
	} else {
		o.Stop = job.Stop
	}
	return o
}

// listen completes o from the configuration, and binds the HTTP server.
func listen(
	ctx context.Context, c *config.Config, o admin.Options, logger *slog.Logger,
) (server *admin.Server, err error) {
	o.Listen, o.Token, o.TokenFile, o.Logger = c.HTTP.Listen, c.HTTP.Token, c.HTTP.TokenFile, logger
	o.ReadToken, o.ReadTokenFile = c.HTTP.ReadToken, c.HTTP.ReadTokenFile
	o.Network = c.Network
	o.ReadyWithin = max(admin.DefaultReadyWithin, readyIntervals*c.Checkpoint.Interval)
	if c.HTTP.TLS.Cert != "" {
		if o.TLS, err = certs.ServerConfig(c.HTTP.TLS.Cert, c.HTTP.TLS.Key, logger); err != nil {
			return nil, fmt.Errorf("http.tls: %w", err)
		}
	}
	if server, err = admin.Listen(ctx, o); err == nil {
		logger.Info("serving the web page, probes, metrics and status", "address", server.URL())
	}
	return server, err
}

// readyIntervals is the number of checkpoint intervals without a commit after which a job stops
// being ready, unless admin.DefaultReadyWithin is longer.
const readyIntervals = 3

// errStopped stops the job's auxiliary goroutines after the job is drained.
var errStopped = errors.New("stopped")
