package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar"
)

// This file is weir stop, which stops a job of one instance through its HTTP API, and can then make
// a savepoint.

// stopCommand is one run of weir stop. address, savepoint and copyTo are its own flags.
type stopCommand struct {
	savepointCommand
	address, savepoint, copyTo string
}

func newStop() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "stop FILE",
		Short: "Shut a running job down gracefully and keep its state",
		Long: `Shuts a running job down gracefully, as SIGTERM does: the job commits a last checkpoint and leaves no transaction open. The
command waits for the job to exit. Its exit status is 4 if the last checkpoint was not committed. With --savepoint it then
creates a savepoint from the last checkpoint.

The command calls the job's HTTP API. If the job has no http.token, run the command on its host with a loopback address. To
stop a job with several instances, or one that a supervisor restarts, stop each process and run weir savepoint create.`,
		Example: `  weir stop job.sql
  weir stop job.sql --savepoint before-the-change
  weir stop job.sql --savepoint moving --copy-to file:///backup`,
		Args: arguments(cobra.MaximumNArgs(1)),
	}
	fileFlag(cmd)
	settingFlags(cmd.Flags())
	clientFlags(cmd)

	s, f := &stopCommand{savepointCommand: savepointCommand{cmd: cmd}}, cmd.Flags()
	f.StringVar(&s.address, "address", "",
		"address of the job, if it differs from http.listen: host:port, or an http or https URL")
	f.StringVar(&s.savepoint, "savepoint", "", "name of a savepoint to make when the job has ended")
	f.StringVar(&s.copyTo, "copy-to", "", "another store that gets a copy of the savepoint, as with weir savepoint copy")
	cmd.RunE = s.run
	s.output = outputFlag(cmd, "text", "json")
	return cmd
}

// run finds the job's address, stops the job, and makes the savepoint if --savepoint is given.
func (s *stopCommand) run(cmd *cobra.Command, args []string) error {
	if s.copyTo != "" && s.savepoint == "" {
		return usageError{errors.New("--copy-to needs a savepoint to copy: add --savepoint=NAME")}
	}
	c, file, err := loadNamed(cmd, args)
	if err != nil {
		return err
	}
	s.conf, s.file = c, file

	h := c.HTTP
	h.Listen = cmp.Or(s.address, h.Listen)
	if h.Listen == "off" {
		return usageError{errors.New(
			"http.listen is off, so the job has no HTTP API to call: send SIGTERM to the process, " +
				"then run weir savepoint create to keep its state")}
	}
	at, err := newTarget(cmd, c.Job, h)
	if err != nil {
		return err
	}

	ctx, stop := interruptible(cmd.Context())
	defer stop()
	var saved *checkpoint.Saved
	if s.savepoint == "" {
		err = stopJob(ctx, c, at, false)
	} else {
		saved, err = s.stopAndSave(ctx, at)
	}
	if err != nil {
		return err
	}
	return writeStopped(cmd.OutOrStdout(), c.Job, sameJob(cmd, file), saved, *s.output)
}

// stopAndSave stops the job, makes the savepoint, and copies it if --copy-to is given. It first
// checks that the name is free in both stores, so that the job keeps running if the name is taken.
func (s *stopCommand) stopAndSave(ctx context.Context, at *target) (*checkpoint.Saved, error) {
	settings, err := s.settings()
	if err != nil {
		return nil, err
	}
	if s.catalog, err = openCatalog(s.conf); err != nil {
		return nil, err
	}
	defer s.catalog.Close()
	if err := free(ctx, s.catalog, s.savepoint); err != nil {
		return nil, fmt.Errorf("%w; the job keeps running", err)
	}

	var other sidecar.Settings
	if s.copyTo != "" {
		if other, err = s.prepareCopy(ctx); err != nil {
			return nil, fmt.Errorf("--copy-to: %w; the job keeps running", err)
		}
	}

	if err := stopJob(ctx, s.conf, at, true); err != nil {
		return nil, err
	}
	saved, err := createSavepoint(ctx, s.cmd, settings, s.savepoint)
	if err != nil {
		return nil, fmt.Errorf("job %s has ended, and has no savepoint: %w", s.conf.Job, err)
	}
	if s.copyTo == "" {
		return saved, nil
	}
	if err := s.copySaved(ctx, other); err != nil {
		return nil, fmt.Errorf("job %s has ended and has the savepoint %s, but the copy has failed; "+
			"repeat it with weir savepoint copy: %w", s.conf.Job, s.savepoint, err)
	}
	return saved, nil
}

// prepareCopy creates the store of --copy-to, checks it, and returns the settings for it.
func (s *stopCommand) prepareCopy(ctx context.Context) (sidecar.Settings, error) {
	to, err := s.settingsWithStore(s.copyTo)
	if err != nil {
		return to, err
	}

	catalog, err := sidecar.OpenStore(ctx, to)
	if err != nil {
		return to, err
	}
	defer catalog.Close()
	return to, free(ctx, catalog, s.savepoint)
}

func (s *stopCommand) copySaved(ctx context.Context, to sidecar.Settings) error {
	saved, err := s.copySavepoint(ctx, s.savepoint, s.copyTo, to)
	if err != nil {
		return err
	}
	return writeCopied(s.cmd.ErrOrStderr(), saved, s.copyTo)
}

// free checks that name is available for a new savepoint.
func free(ctx context.Context, catalog *checkpoint.Catalog, name string) error {
	switch _, err := catalog.Savepoint(ctx, name); {
	case err == nil:
		return usageError{fmt.Errorf("savepoint %s already exists: give another name, or delete it", name)}
	case !errors.Is(err, checkpoint.ErrNotFound):
		return err
	}
	return nil
}

// writeStopped reports the end of a job, and its savepoint if there is one. job is the job's name.
// command has the pipeline file and the setting flags, for the suggested weir run.
func writeStopped(w io.Writer, job string, command []string, saved *checkpoint.Saved, output string) error {
	if output == "json" {
		doc := map[string]any{"job": job}
		if saved != nil {
			doc["savepoint"] = lineOf(saved)
		}
		return writeJSON(w, doc)
	}
	if _, err := fmt.Fprintf(w, "job %s has ended\n", job); err != nil || saved == nil {
		return err
	}
	return writeCreated(w, command, saved)
}

// The polling interval of a stop, and the time that it waits beyond the job's shutdown timeout.
const (
	stopPoll  = 100 * time.Millisecond
	stopGrace = 10 * time.Second
)

// sameStore fails if running, the checkpoint store that the job reports, is not the store that c
// names. Without this check, the command would stop the job and then find no checkpoint in c's
// store to make the savepoint from. Two paths of the same directory count as the same store.
func sameStore(c *config.Config, running string) error {
	here := sidecar.StoreLocation(&c.Checkpoint).String()
	if running == here {
		return nil
	}
	a, errA := os.Stat(running)
	b, errB := os.Stat(here)
	if errA == nil && errB == nil && os.SameFile(a, b) {
		return nil
	}
	store := running
	if !strings.Contains(store, "://") {
		store = "file://" + store
	}
	return usageError{fmt.Errorf("job %s keeps running: it has its checkpoints in %s, and checkpoint.store names %s, "+
		"where a savepoint would find "+
		"none; add --checkpoint-store=%s", c.Job, running, here, store)}
}

// stopJob asks the job to stop, and polls its status until its HTTP server is gone. The last status
// that it got tells whether the shutdown was graceful. save is true if a savepoint will follow; the
// job's checkpoints must then be in the store that c names.
func stopJob(ctx context.Context, c *config.Config, at *target, save bool) error {
	client := at.Client(statusTimeout)
	found, err := at.status(ctx, client)
	if err != nil {
		return err
	}
	if save {
		if err := sameStore(c, found.Store.Path); err != nil {
			return err
		}
	}
	asked, err := admin.StopJob(ctx, client, at.URL())
	if err != nil {
		return err
	}
	within := c.ShutdownTimeout + stopGrace
	ctx, cancel := context.WithTimeoutCause(ctx, within,
		fmt.Errorf("the job has not ended within %v; weir status shows what it waits for", duration.Format(within)))
	defer cancel()
	tick := time.NewTicker(stopPoll)
	defer tick.Stop()
	for last := asked; ; {
		now, err := admin.FollowStop(ctx, client, at.URL())
		switch {
		case errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, syscall.ECONNRESET):
			return inOrder(&last)
		// Another start time means that a new process answers at the address.
		case err == nil && !now.Started.Equal(asked.Started):
			return errors.New("the job stopped and was restarted: stop it through its supervisor")
		case err == nil:
			last = now
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// undrainedError means that a job has ended without its last checkpoint, or that a bounded run was
// stopped before its end. It gives the exit status exitUndrained.
type undrainedError struct{ error }

// inOrder returns an error unless the last status shows a completed graceful shutdown.
func inOrder(last *jobstatus.Status) error {
	switch {
	case last.State == jobstatus.Stopped && last.Reason == "":
		return nil
	case last.State == jobstatus.Stopped:
		return undrainedError{fmt.Errorf("job %s has ended without a graceful shutdown: %s", last.Job, last.Reason)}
	case last.State == jobstatus.Failed:
		return fmt.Errorf("job %s has failed: %s", last.Job, last.Reason)
	}
	return undrainedError{fmt.Errorf("job %s has ended, and did not report whether its last checkpoint is committed: "+
		"it was %s when it last answered. "+
		"Nothing is lost: the next start resumes from the last committed checkpoint", last.Job, last.State)}
}
