package cli

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar"
)

// This file is weir checkpoint. It also has openCatalog, with which all commands open the
// checkpoint store. checkpoint_text.go builds the reports.

func newCheckpoint() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "checkpoint",
		Short: "Inspect the checkpoint store of a job, running or not",
		Long: `Inspects the checkpoint store that the pipeline file names. The job need not run, and only a store in
Kafka needs the brokers. A manifest in the store is a checkpoint that was prepared; whether it was committed is
written in the job's ledger topic.`,
		Example: "  weir checkpoint list job.sql",
		Args:    arguments(onlySubcommands),
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newCheckpointList(), newCheckpointInspect())
	return cmd
}

// openCatalog returns the catalog of a job for a command that only reads. The caller closes it.
func openCatalog(c *config.Config) (*checkpoint.Catalog, error) { return openCatalogFor(c, false) }

// openCatalogFor returns the catalog of a job's checkpoint store. changes is true for a command
// that may write to the store. If savepoints.store names a second store, the catalog also finds the
// scheduled savepoints there. The caller closes the catalog.
func openCatalogFor(c *config.Config, changes bool) (*checkpoint.Catalog, error) {
	open := checkpoint.OpenToRead
	if changes {
		open = checkpoint.OpenToChange
	}
	location := sidecar.CheckpointLocation(c)
	store, err := open(location)
	if err != nil {
		return nil, fmt.Errorf("there is no checkpoint store: %w; it was deleted, the job has not run yet, "+
			"or checkpoint.store names another directory", err)
	}
	catalog, err := checkpoint.NewCatalog(store, c.Job)
	if err != nil {
		return nil, err
	}
	catalog.FindOtherJobsBeside(location)
	if second := sidecar.SavepointLocation(c); second != nil {
		err = catalog.FindScheduledIn(*second)
	}
	return catalog, err
}

// noCheckpoint returns the error for a store without checkpoints of the job.
func noCheckpoint(c *config.Config) error {
	return &sidecar.NothingCommittedError{Job: c.Job, Store: sidecar.StoreLocation(&c.Checkpoint).String()}
}

func newCheckpointList() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list FILE",
		Short: "List the checkpoints in the store, newest first",
		Example: `  weir checkpoint list job.sql
  weir checkpoint list job.sql --output json`,
		Args: arguments(cobra.MaximumNArgs(1)),
	}
	fileFlag(cmd)
	settingFlags(cmd.Flags())
	var output *string
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		c, _, err := loadNamed(cmd, args)
		if err != nil {
			return err
		}
		catalog, err := openCatalog(c)
		if err != nil {
			return err
		}
		defer catalog.Close()
		list, err := listCheckpoints(cmd.Context(), catalog)
		if err != nil {
			return err
		}
		if *output == "json" {
			return writeJSON(cmd.OutOrStdout(), list)
		}
		if len(list) == 0 {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), noCheckpoint(c))
			return err
		}
		return writeCheckpoints(cmd.OutOrStdout(), list)
	}
	output = outputFlag(cmd, "text", "json")
	return cmd
}

func newCheckpointInspect() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "inspect FILE [CHECKPOINT]",
		Short: "Show a checkpoint and verify all its files",
		Long: `Shows the manifest of a checkpoint, the newest if none is given, reads every file that it refers to and compares
sizes and BLAKE3 digests. Where several attempts have tried the same checkpoint, all are shown. The exit status is 1 if
something is missing or damaged, and 3 if the job has no checkpoint yet. weir checkpoint list has the numbers.`,
		Example: `  weir checkpoint inspect job.sql
  weir checkpoint inspect job.sql 41 --output json`,
		Args: arguments(cobra.MaximumNArgs(2)),
	}
	fileFlag(cmd)
	settingFlags(cmd.Flags())
	var output *string
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		named := min(len(args), 1) // the first argument is the file, unless --file names it
		if cmd.Flags().Changed("file") && len(args) < 2 {
			named = 0
		}
		c, _, err := loadNamed(cmd, args[:named])
		if err != nil {
			return err
		}
		id, err := checkpointNumber(args[named:])
		if err != nil {
			return err
		}
		catalog, err := openCatalog(c)
		if err != nil {
			return err
		}
		defer catalog.Close()
		list, err := inspectCheckpoints(cmd.Context(), catalog, c.Job, id)
		if err == nil && len(list) == 0 {
			err = noCheckpoint(c)
		}
		if err != nil {
			return err
		}
		if *output == "json" {
			err = writeJSON(cmd.OutOrStdout(), list)
		} else {
			err = writeInspections(cmd.OutOrStdout(), list)
		}
		return errors.Join(err, verdict(list))
	}
	output = outputFlag(cmd, "text", "json")
	return cmd
}

// checkpointNumber parses the optional argument CHECKPOINT. It returns 0 if args is empty.
func checkpointNumber(args []string) (record.CheckpointID, error) {
	if len(args) == 0 {
		return 0, nil
	}
	n, err := strconv.ParseInt(args[0], 10, 64)
	if err != nil || n < 1 {
		return 0, usageError{fmt.Errorf("%q is not a checkpoint number; weir checkpoint list shows them", args[0])}
	}
	return record.CheckpointID(n), nil
}

// inspectCheckpoints verifies each manifest of checkpoint id, with its files. An id of 0 selects
// the newest checkpoint.
func inspectCheckpoints(
	ctx context.Context, catalog *checkpoint.Catalog, job string, id record.CheckpointID,
) ([]inspection, error) {
	refs, err := refsOf(ctx, catalog, job, id)
	if err != nil {
		return nil, err
	}
	var list []inspection
	for _, ref := range refs {
		i, err := inspectCheckpoint(ctx, catalog, ref)
		if err != nil {
			return nil, err
		}
		list = append(list, i)
	}
	return list, nil
}

// verdict returns an error if any manifest in list is damaged or has a missing or damaged file.
func verdict(list []inspection) error {
	damaged := 0
	for _, i := range list {
		if len(i.Faults) > 0 {
			damaged++
		}
	}
	if damaged == 0 {
		return nil
	}
	return fmt.Errorf("%s of %d cannot be restored from", render.Count(damaged, "manifest"), len(list))
}

// refsOf returns the manifests of checkpoint id, or those of the newest checkpoint if id is 0.
// There are several if several attempts have tried that checkpoint. The result is empty, without an
// error, if the store has no checkpoint at all.
func refsOf(
	ctx context.Context, catalog *checkpoint.Catalog, job string, id record.CheckpointID,
) ([]checkpoint.Ref, error) {
	all, err := catalog.List(ctx)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	if id == 0 {
		id = all[0].Checkpoint
	}
	var refs []checkpoint.Ref
	for _, r := range all {
		if r.Checkpoint == id {
			refs = append(refs, r)
		}
	}
	if len(refs) == 0 {
		return nil, &sidecar.NoSuchCheckpointError{Job: job, Checkpoint: id}
	}
	return refs, nil
}
