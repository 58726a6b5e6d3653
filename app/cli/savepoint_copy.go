package cli

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar"
)

// This file is weir savepoint copy. weir stop --copy-to uses it too.

func newSavepointCopy() *cobra.Command {
	var s savepointCommand
	cmd := &cobra.Command{
		Use:   "copy FILE NAME STORE",
		Short: "Copy a savepoint to another checkpoint store",
		Long: `Copies a savepoint to STORE, which is file:///PATH, kafka://TOPIC or the URL of a bucket, and verifies it.
A job with that store then finds the savepoint under the same name. The sections kafka and checkpoint of FILE say how
STORE is reached. The command temporarily needs space for the largest file in state.dir.`,
		Example: "  weir savepoint copy job.sql moving kafka://page-views-weir-checkpoints",
		Args:    arguments(cobra.RangeArgs(2, 3)),
	}
	return s.bind(cmd, s.copyToStore)
}

// copyToStore runs weir savepoint copy, whose arguments NAME and STORE are in s.names.
func (s *savepointCommand) copyToStore(ctx context.Context) error {
	if len(s.names) != 2 {
		return usageError{errors.New("expected the name of a savepoint and the store to copy it to")}
	}
	name, store := s.names[0], s.names[1]
	target, err := s.settingsWithStore(store)
	if err != nil {
		return err
	}
	saved, err := s.copySavepoint(ctx, name, store, target)
	if err != nil {
		return err
	}

	if *s.output == "json" {
		return writeJSON(s.cmd.OutOrStdout(), lineOf(saved))
	}
	return writeCopied(s.cmd.OutOrStdout(), saved, store)
}

// copySavepoint copies a savepoint to store. to is the result of settingsWithStore.
func (s *savepointCommand) copySavepoint(
	ctx context.Context, name, store string, to sidecar.Settings,
) (*checkpoint.Saved, error) {
	saved, err := s.open(ctx, name)
	if err != nil {
		return nil, err
	}

	err = sidecar.CopySavepoint(ctx, to, saved)
	if errors.Is(err, checkpoint.ErrExists) {
		return nil, usageError{fmt.Errorf("%s has another savepoint %s: delete it there first", store, saved.Name)}
	}
	return saved, err
}

func writeCopied(w io.Writer, saved *checkpoint.Saved, store string) error {
	_, err := fmt.Fprintf(w, "savepoint %s is copied to %s\n", saved.Name, store)
	return err
}

// settingsWithStore validates and returns the settings that the job would have with another store.
func (s *savepointCommand) settingsWithStore(store string) (_ sidecar.Settings, err error) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.String("checkpoint-store", "", "")
	if err := flags.Set("checkpoint-store", store); err != nil {
		return sidecar.Settings{}, err
	}
	// AddFlagSet skips a flag that is already defined, so store wins over the user's --checkpoint-store.
	flags.AddFlagSet(s.cmd.Flags())

	moved := *s
	if moved.conf, err = loadWith(s.cmd, s.file, flags); err != nil {
		return sidecar.Settings{}, err
	}
	return moved.settings()
}
