package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// This file is weir status, which fetches a job's status over HTTP. Package render formats it.

// statusOptions are the flags of weir status.
type statusOptions struct {
	target   *target
	json     bool
	watch    bool
	verbose  bool
	interval time.Duration
}

// statusTimeout limits one HTTP request to a job.
const statusTimeout = 5 * time.Second

func newStatus() *cobra.Command {
	var o statusOptions
	cmd := &cobra.Command{
		Use:   "status [FILE]",
		Short: "Show how a running job is doing",
		Long: `Says whether a job is healthy, what needs attention, and what it has read and written. The address is that of
--address or --http-listen, else http.listen of the pipeline file or WEIR__HTTP__LISTEN, else the default. The exit status
is 0 if the job responds, whatever its state, and 1 otherwise.

The status of a healthy job has at most 24 lines, so a total may replace a long table.
--verbose shows all tables, and adds transactions, retries, older failures, and the counters of each step.
Retries are Kafka requests that were sent again. A few are normal, such as COORDINATOR_LOAD_IN_PROGRESS (14) and
COORDINATOR_NOT_AVAILABLE (15) while a coordinator starts. A key has several state entries if the operator stores several
values for it, as count_distinct does.

With event time or tables, the lines that begin with "watermark" tell which partition each operator waits for, why, and
what to do. They answer why a window does not close.`,
		Example: `  weir status
  weir status job.sql --watch
  weir status --address 127.0.0.1:8470 --output json`,
		Args: arguments(cobra.MaximumNArgs(1)),
	}
	addressFlags(cmd)
	cmd.Flags().BoolVarP(&o.watch, "watch", "w", false, "refresh the status until interrupted")
	cmd.Flags().BoolVarP(&o.verbose, "verbose", "v", false, "also show transactions, retries, steps, caches and buffers")
	cmd.Flags().Var(duration.NewFlag(&o.interval, time.Second), "interval", "time between refreshes with --watch")
	var output *string
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if o.target, err = findTarget(cmd, args); err != nil {
			return err
		}
		o.json = *output == "json"
		ctx, stop := untilSignal(cmd.Context(), syscall.SIGTERM, syscall.SIGINT)
		defer stop()
		return o.run(ctx, cmd.OutOrStdout())
	}
	output = outputFlag(cmd, "text", "json")
	return cmd
}

// run shows the status once, and with --watch keeps refreshing it. The first request must succeed
// even with --watch.
func (o *statusOptions) run(ctx context.Context, w io.Writer) error {
	if o.interval < minWatch {
		return usageError{fmt.Errorf("--interval %v is too short, expected at least %v",
			duration.Format(o.interval), minWatch)}
	}
	client := o.target.Client(statusTimeout)
	v := &statusView{w: w, screen: render.NewScreen(w), json: o.json, watch: o.watch, verbose: o.verbose}
	s, err := o.target.status(ctx, client)
	if err != nil {
		return err
	}
	if err := v.show(s); err != nil || !o.watch {
		return err
	}
	return o.follow(ctx, client, v)
}

// minWatch is the shortest --interval.
const minWatch = 100 * time.Millisecond

// follow refreshes the status until ctx ends. It keeps polling an unresponsive job, which may be
// restarting.
func (o *statusOptions) follow(ctx context.Context, client *http.Client, v *statusView) error {
	tick := time.NewTicker(o.interval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		s, err := o.target.status(ctx, client)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			err = v.lost(err)
		} else {
			err = v.show(s)
		}
		if err != nil {
			return err
		}
	}
}

// statusView displays successive statuses of a job.
type statusView struct {
	w       io.Writer
	screen  render.Screen
	json    bool
	watch   bool
	verbose bool
	// before is the previous status, for computing rates.
	before *jobstatus.Status
}

// show prints s, and keeps it for the rates of the next call. With --watch, text replaces the
// screen, and JSON has one line for each status.
func (v *statusView) show(s jobstatus.Status) error {
	defer func() { v.before = &s }()
	if v.json {
		if v.watch {
			return json.NewEncoder(v.w).Encode(s) // a line each
		}
		return writeJSON(v.w, s)
	}
	if v.watch {
		if err := v.screen.Clear(); err != nil {
			return err
		}
	}
	if v.verbose {
		return render.Status(v.w, v.screen, s, v.before)
	}
	return render.Summary(v.w, v.screen, s, v.before)
}

// lost shows that the job did not respond. It prints nothing in JSON mode.
func (v *statusView) lost(cause error) error {
	v.before = nil
	if v.json {
		return nil
	}
	err := v.screen.Clear()
	if err == nil {
		_, err = fmt.Fprintln(v.w, v.screen.Paint(render.Red, "no answer:"), cause)
	}
	return err
}
