package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/upgrade"
)

// rollCommand is what weir upgrade, weir rollback and weir rebuild share. Each waits for a roll, in
// which the user restarts the instances with another release: a pipeline together with a binary.
type rollCommand struct {
	cmd  *cobra.Command
	conf *config.Config
	file string
	job  upgrade.Job
	// roll is the user's command that starts the roll, or empty.
	roll []string
	// rollFailed is true once that command has failed.
	rollFailed bool
	// text receives the output for people. It is standard error if standard output is JSON.
	text io.Writer
	// dryRunOnlyReads makes a dry run open the checkpoint store only for reading. Opened for
	// changes, a store in Kafka writes records to synchronize, even if no file is changed.
	dryRunOnlyReads bool
	// openStore, unless it is nil, is called in place of openCatalog.
	openStore func(context.Context) error

	// The remaining fields are flags; see addFlags.
	addresses []string
	consent   consentFlags
	timeout   time.Duration
	dryRun    bool
	output    *string
}

// bind gives cmd its flags and its RunE, which loads the pipeline, opens the store and calls do. do
// returns the document for --output json, or nil for none. The document is written even if do also
// returns an error.
func (r *rollCommand) bind(cmd *cobra.Command, do func(context.Context) (any, error)) *cobra.Command {
	r.cmd = cmd
	r.addFlags()
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, stop := interruptible(cmd.Context())
		defer stop()
		if err := r.open(ctx, args); err != nil {
			return err
		}
		defer r.job.Catalog.Close()

		doc, err := do(ctx)
		if doc != nil && *r.output == "json" {
			err = errors.Join(err, writeJSON(cmd.OutOrStdout(), doc))
		}
		return err
	}
	r.output = outputFlag(cmd, "text", "json")
	return cmd
}

func (r *rollCommand) addFlags() {
	f := r.cmd.Flags()
	fileFlag(r.cmd)
	settingFlags(f)
	clientFlags(r.cmd)
	f.StringSliceVar(&r.addresses, "address", nil,
		"addresses of instances, or of a load balancer before them (default http.listen)")
	f.Var(duration.NewFlag(&r.timeout, 15*time.Minute), "timeout", "time allowed for COMMAND and the roll")
	f.IntVar(&r.job.Instances, "instances", 0,
		"number of instances after the roll (default as before, at most cluster.expect)")
	f.BoolVar(&r.dryRun, "dry-run", false, "show what would happen, and change nothing")
	r.consent.addFlags(f)
}

// parse checks the command line, and returns the arguments before the user's command.
func (r *rollCommand) parse(args []string) ([]string, error) {
	if dash := r.cmd.ArgsLenAtDash(); dash >= 0 {
		args, r.roll = args[:dash], args[dash:]
	}
	switch {
	case len(args) > 1:
		return nil, errors.New("expected one pipeline file; put -- before the command that starts the roll")
	case r.timeout <= 0:
		return nil, fmt.Errorf("--timeout %v: must be positive", duration.Format(r.timeout))
	case r.job.Instances < 0:
		return nil, fmt.Errorf("--instances %d: must be positive", r.job.Instances)
	case len(r.roll) > 0:
		if _, err := exec.LookPath(r.roll[0]); err != nil {
			return nil, fmt.Errorf("the command after -- is run without a shell, and cannot be started: %w", err)
		}
	}
	return args, nil
}

// open loads the pipeline and opens the checkpoint store.
func (r *rollCommand) open(ctx context.Context, args []string) (err error) {
	if args, err = r.parse(args); err != nil {
		return usageError{err}
	}
	if err := r.loadJob(ctx, args); err != nil {
		return err
	}
	if r.openStore != nil {
		return r.openStore(ctx)
	}
	return r.openCatalog()
}

func (r *rollCommand) openCatalog() (err error) {
	r.job.Catalog, err = openCatalogFor(r.conf, !r.dryRun || !r.dryRunOnlyReads)
	return err
}

// loadJob loads the pipeline that args name, and derives the settings of the job from it.
func (r *rollCommand) loadJob(ctx context.Context, args []string) (err error) {
	r.text = r.cmd.OutOrStdout()
	if *r.output == "json" {
		r.text = r.cmd.ErrOrStderr()
	}
	if r.conf, r.file, err = loadNamed(r.cmd, args); err != nil {
		return err
	}
	if err := loadSchemas(ctx, r.conf); err != nil {
		return err
	}
	s := &r.job.Settings
	if *s, err = sidecar.FromConfig(r.conf, programOf(ctx).Version,
		newLogger(r.conf.Log, r.cmd.ErrOrStderr())); err != nil {
		return err
	}
	r.consent.applyTo(s)
	return nil
}

// findInstances sets r.job.Addresses to a function for each --address, or for http.listen, that
// fetches the status there. It does not contact the instances.
func (r *rollCommand) findInstances() error {
	h, addresses := r.conf.HTTP, r.addresses
	if len(addresses) == 0 && h.Listen == "off" {
		return usageError{errors.New("http.listen is off, so the roll cannot be watched: name an instance with --address")}
	}
	if len(addresses) == 0 {
		addresses = []string{h.Listen}
	}
	for _, h.Listen = range addresses {
		t, err := newTarget(r.cmd, r.conf.Job, h)
		if err != nil {
			return err
		}
		client := t.Client(statusTimeout)
		r.job.Addresses = append(r.job.Addresses,
			func(ctx context.Context) (jobstatus.Status, error) { return t.status(ctx, client) })
	}
	return nil
}

// The prompts for a roll. The way back names the file, because an upgrade step may have added an option
// that the old binary refuses.
const (
	startTheRoll   = "Start the roll now, unless it has begun: restart the instances with "
	rollPrompt     = startTheRoll + "the new release, one at a time.\n"
	rollBackPrompt = startTheRoll + "the old release and the file that it ran, one at a time.\n"
)

const noRollPrompt = "The job has this pipeline already, and needs no restart.\n"

// rollGrace is the time that the user's command has to exit after SIGTERM.
const rollGrace = 30 * time.Second

// watch runs the user's command, or prints prompt if there is none, and then calls await to wait
// for the roll. --timeout limits both together.
func (r *rollCommand) watch(
	ctx context.Context, prompt string, await func(context.Context, upgrade.Progress) error,
) error {
	ctx, cancel := context.WithTimeoutCause(ctx, r.timeout,
		fmt.Errorf("the roll is not complete after --timeout %v", duration.Format(r.timeout)))
	defer cancel()
	if len(r.roll) == 0 {
		fmt.Fprint(r.text, prompt)
	} else if err := r.startRoll(ctx); err != nil {
		r.rollFailed = true
		return err
	}
	return await(ctx, r.showProgress)
}

func (r *rollCommand) showProgress(line string) {
	fmt.Fprintf(r.cmd.ErrOrStderr(), "%s %s\n", time.Now().Format(time.TimeOnly), line)
}

// startRoll runs the user's command. Messages omit its arguments, which may hold secrets.
func (r *rollCommand) startRoll(ctx context.Context) error {
	fmt.Fprintf(r.text, "Running %s.\n", r.roll[0])
	c := exec.CommandContext(ctx, r.roll[0], r.roll[1:]...)
	c.Stdin, c.Stdout, c.Stderr = r.cmd.InOrStdin(), r.text, r.cmd.ErrOrStderr()
	c.Cancel, c.WaitDelay = func() error { return c.Process.Signal(syscall.SIGTERM) }, rollGrace
	err := c.Run()
	if err == nil {
		return nil
	}
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return fmt.Errorf("%s: %w", r.roll[0], err)
}

// refusedStartError means that the instances would refuse to start with a pipeline. from names the
// checkpoint or savepoint, and cause is the error that they would report.
type refusedStartError struct {
	from  string
	cause error
}

// Error says that nothing has happened yet.
func (e *refusedStartError) Error() string {
	return fmt.Sprintf("nothing is changed, because the job would refuse to start from %s: %v", e.from, e.cause)
}

// Option returns the flag that overrides the refusal; see override. The user must give it to weir
// run too, or the instances would refuse to start.
func (e *refusedStartError) Option() string { return override("run", e.cause) }

// OperatorDecides marks the error as one that an administrator must resolve. The function status
// tests for it, so that the command exits with exitDecide, as the instances would.
func (e *refusedStartError) OperatorDecides() bool { return true }
