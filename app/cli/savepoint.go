package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/upgrade"
)

// This file is weir savepoint, except for the subcommand copy. savepoint_text.go prints the
// reports, and savepoint_automatic.go handles the savepoints that a job keeps by itself.

func newSavepoint() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "savepoint",
		Short: "Save the state of a job, so that a changed job can resume from it",
		Long: `A savepoint is the state of a job at one committed checkpoint, with its positions in the input. It is kept until it is
deleted, and depends on no back end, parallelism or number of instances: weir run --from-savepoint resumes from it with
another of these, with a changed pipeline, or as a new job beside the old one.`,
		Example: "  weir savepoint create job.sql before-the-change",
		Args:    arguments(onlySubcommands),
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newSavepointCreate(), newSavepointList(), newSavepointInspect(), newSavepointDelete())
	cmd.AddCommand(newSavepointCopy())
	return cmd
}

// fileAndNames splits arguments into the pipeline file, which --file may name instead, and the names after it.
func fileAndNames(cmd *cobra.Command, args []string) (file string, names []string, err error) {
	n := min(len(args), 1)
	if cmd.Flags().Changed("file") {
		n = 0
	}
	file, err = namedFile(cmd, args[:n])
	return file, args[n:], err
}

// savepointCommand is what the subcommands of weir savepoint share. weir stop uses it too. file is
// the pipeline file, names are the arguments after it, and force is the flag --force of delete.
type savepointCommand struct {
	cmd     *cobra.Command
	output  *string
	conf    *config.Config
	file    string
	names   []string
	catalog *checkpoint.Catalog
	force   bool
	// changes is true if the command writes to the store through catalog. Otherwise the store is
	// opened only for reading.
	changes bool
}

// bind adds the common flags to cmd, and makes it run do with the configuration loaded and the
// store open.
func (s *savepointCommand) bind(cmd *cobra.Command, do func(context.Context) error) *cobra.Command {
	s.cmd = cmd
	fileFlag(cmd)
	settingFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if s.file, s.names, err = fileAndNames(cmd, args); err != nil {
			return err
		}
		if s.conf, err = load(cmd, s.file); err != nil {
			return err
		}
		if s.catalog, err = openCatalogFor(s.conf, s.changes); err != nil {
			return err
		}
		defer s.catalog.Close()
		ctx, stop := interruptible(cmd.Context())
		defer stop()
		return do(ctx)
	}
	s.output = outputFlag(cmd, "text", "json")
	return cmd
}

func (s *savepointCommand) settings() (sidecar.Settings, error) {
	return sidecar.FromConfig(s.conf, programOf(s.cmd.Context()).Version, newLogger(s.conf.Log, s.cmd.ErrOrStderr()))
}

func newSavepointCreate() *cobra.Command {
	var s savepointCommand
	cmd := &cobra.Command{
		Use:   "create FILE [NAME]",
		Short: "Make a savepoint of the last committed checkpoint",
		Long: `Makes a savepoint of the last committed checkpoint, whether the job runs or not; a running job is not disturbed. The
brokers tell which checkpoint that is. The command temporarily needs as much space in state.dir as the state takes.
The default name is the current time.`,
		Example: `  weir savepoint create job.sql
  weir savepoint create job.sql before-the-change --output json`,
		Args: arguments(cobra.MaximumNArgs(2)),
	}
	return s.bind(cmd, func(ctx context.Context) error {
		name := sidecar.SavepointName(time.Now())
		if len(s.names) > 0 {
			name = s.names[0]
		}
		settings, err := s.settings()
		if err != nil {
			return err
		}
		// createSavepoint creates the topic of a store in Kafka if it is missing, even if its name
		// is misspelled. Reading the store first reports the missing topic instead.
		if s.catalog.Kafka() != nil {
			if _, err := s.catalog.List(ctx); err != nil {
				return err
			}
		}
		saved, err := createSavepoint(ctx, cmd, settings, name)
		if err != nil {
			return err
		}
		if *s.output == "json" {
			return writeJSON(cmd.OutOrStdout(), lineOf(saved))
		}
		return writeCreated(cmd.OutOrStdout(), sameJob(cmd, s.file), saved)
	})
}

// createSavepoint makes a savepoint, and shows the progress on standard error. A name that is
// reserved or taken is a usage error.
func createSavepoint(
	ctx context.Context, cmd *cobra.Command, settings sidecar.Settings, name string,
) (*checkpoint.Saved, error) {
	p := render.NewProgress(cmd.ErrOrStderr())
	saved, err := sidecar.CreateSavepoint(ctx, settings, name, func(operator string, entries int64) {
		p.Show(fmt.Sprintf("savepoint %s: operator %s, %s", name, operator, humanize.Comma(entries)+" entries"))
	})
	p.End()
	if errors.Is(err, sidecar.ErrReservedName) {
		return nil, usageError{err}
	}
	if errors.Is(err, checkpoint.ErrExists) {
		return nil, usageError{fmt.Errorf("there is a savepoint %s already: give another name, or delete it", name)}
	}
	return saved, err
}

func newSavepointList() *cobra.Command {
	var s savepointCommand
	cmd := &cobra.Command{
		Use:   "list FILE",
		Short: "List the savepoints of a job, newest first",
		Long: `Lists the savepoints of a job, newest first. The column WEIR has the version of the binary that saved each one.
A savepoint keeps the formats of its checkpoint, so the release that wrote that checkpoint can restore it too.`,
		Example: "  weir savepoint list job.sql",
		Args:    arguments(cobra.MaximumNArgs(1)),
	}
	return s.bind(cmd, func(ctx context.Context) error {
		names, err := s.catalog.Savepoints(ctx)
		if err != nil {
			return err
		}
		list, err := s.automaticLines(ctx, names)
		if err != nil {
			return err
		}
		for _, name := range names {
			saved, err := s.catalog.Savepoint(ctx, name)
			switch {
			case ctx.Err() != nil:
				return ctx.Err()
			case err != nil:
				list = append(list, savepointLine{Name: name, Scheduled: checkpoint.IsScheduled(name), Damaged: err.Error()})
			default:
				list = append(list, lineOf(saved))
			}
		}
		slices.SortStableFunc(list, func(a, b savepointLine) int {
			return cmp.Or(b.Taken.Compare(a.Taken), cmp.Compare(a.Name, b.Name))
		})
		if *s.output == "json" {
			return writeJSON(cmd.OutOrStdout(), list)
		}
		return writeSavepoints(cmd.OutOrStdout(), list)
	})
}

func newSavepointInspect() *cobra.Command {
	var s savepointCommand
	cmd := &cobra.Command{
		Use:   "inspect FILE NAME",
		Short: "Show a savepoint and verify all its files",
		Long: `Shows a savepoint, reads all its files and compares sizes and BLAKE3 digests. NAME may be JOB/NAME for another job, or
the path of a directory that it was copied to. The exit status is 1 if something is missing or damaged.`,
		Example: "  weir savepoint inspect job.sql before-the-change",
		Args:    arguments(cobra.RangeArgs(1, 2)),
	}
	return s.bind(cmd, func(ctx context.Context) error {
		if len(s.names) != 1 {
			return usageError{errors.New("which savepoint? weir savepoint list shows them")}
		}
		saved, err := s.open(ctx, s.names[0])
		if err != nil {
			return err
		}
		i, err := inspectSavepoint(ctx, saved)
		if err != nil {
			return err
		}
		if *s.output == "json" {
			err = writeJSON(cmd.OutOrStdout(), i)
		} else {
			err = writeSavepoint(cmd.OutOrStdout(), saved, i)
		}
		if len(i.Faults) > 0 {
			err = errors.Join(err, fmt.Errorf("savepoint %s cannot be restored from", saved.Name))
		}
		return err
	})
}

func newSavepointDelete() *cobra.Command {
	s := savepointCommand{changes: true}
	cmd := &cobra.Command{
		Use:   "delete FILE NAME...",
		Short: "Delete savepoints",
		Long: `Deletes savepoints. The exit status is 3 for the savepoint of a pending rollback, and without --force for that of the
newest upgrade, edit or rebuild.`,
		Example: "  weir savepoint delete job.sql before-the-change",
		Args:    arguments(cobra.MinimumNArgs(1)),
	}
	cmd.Flags().BoolVar(&s.force, "force", false, "also delete the savepoint of the newest upgrade, edit or rebuild")
	return s.bind(cmd, func(ctx context.Context) error {
		if len(s.names) == 0 {
			return usageError{errors.New("which savepoints? weir savepoint list shows them")}
		}
		deleted := []string{}
		for _, name := range s.names {
			if err := s.remove(ctx, name); err != nil {
				return err
			}
			deleted = append(deleted, name)
			if *s.output == "text" {
				if _, err := fmt.Fprintf(cmd.OutOrStdout(), "savepoint %s is deleted\n", name); err != nil {
					return err
				}
			}
		}
		if *s.output == "json" {
			return writeJSON(cmd.OutOrStdout(), map[string][]string{"deleted": deleted})
		}
		return nil
	})
}

// remove deletes a savepoint, unless a rollback or an upgrade needs it. An unreadable savepoint can
// be deleted too, but only by its plain name in this job. Its files are unknown, so they are left
// to SweepSavepoints, which removes the files of partly deleted savepoints.
func (s *savepointCommand) remove(ctx context.Context, name string) error {
	switch found, err := s.removeAutomatic(ctx, name); {
	case err != nil:
		return fmt.Errorf("savepoint %s: %w", name, err)
	case found:
		return nil
	}

	saved, err := sidecar.FindSavepoint(ctx, s.catalog, name)
	switch unusable := (*sidecar.SavepointError)(nil); {
	case err == nil:
		if err = s.checkDelete(ctx, saved.Job, saved.Name, name); err == nil {
			err = saved.Delete(ctx)
		}
	// The savepoint exists but cannot be read, and name is neither JOB/NAME nor a path.
	case errors.As(err, &unusable) && !errors.Is(err, checkpoint.ErrNotFound) && !strings.Contains(name, "/"):
		if err = s.checkDelete(ctx, s.conf.Job, name, name); err == nil {
			err = s.catalog.DiscardSavepoint(ctx, name)
		}
	}
	if err != nil {
		return fmt.Errorf("savepoint %s: %w", name, err)
	}
	_, err = s.catalog.SweepSavepoints(ctx, time.Now())
	return err
}

// checkDelete fails if a rollback or an upgrade of job needs the savepoint called name. The
// savepoint from before the newest upgrade is the way to undo that upgrade (WayBackError), but
// --force deletes it anyway. Even --force does not delete the savepoint to which a requested
// rollback has yet to return. argument is how the user has named the savepoint. If it is a path
// outside the store, the savepoint is a copy, which nothing needs.
func (s *savepointCommand) checkDelete(ctx context.Context, job, name, argument string) error {
	if dir := strings.TrimPrefix(argument, "file://"); strings.HasPrefix(dir, "/") || strings.HasPrefix(dir, ".") {
		store := sidecar.CheckpointLocation(s.conf).Of(job)
		if !sameDirectory(dir, filepath.Join(store.Dir, job, "savepoints", name)) {
			return nil // it is a copy
		}
	}
	catalog, err := s.catalog.Of(job)
	if err != nil {
		return err
	}
	err = upgrade.CheckDelete(ctx, catalog, name, func() (*checkpoint.Manifest, error) {
		if job != s.conf.Job {
			return nil, errors.New("the ledger of another job is unknown")
		}
		settings, err := s.settings()
		if err != nil {
			return nil, err
		}
		return sidecar.LastCommitted(ctx, settings, catalog)
	})
	if s.force && errors.As(err, new(*upgrade.WayBackError)) {
		return nil
	}
	return err
}

func sameDirectory(a, b string) bool {
	first, err := os.Stat(a)
	second, other := os.Stat(b)
	return err == nil && other == nil && os.SameFile(first, second)
}
