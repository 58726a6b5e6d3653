package cli

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/formats/duration"
)

// This file is weir handover, which asks a running instance to give up its subtasks.

// handoverTimeout only guards against an instance that hangs. The instance itself answers within
// its shutdown_timeout, which the command does not know without the pipeline file.
const handoverTimeout = time.Hour

func newHandover() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "handover [FILE]",
		Short: "Make an instance give away its subtasks before it is stopped",
		Long: `Makes an instance hand its subtasks and leadership to the others at a checkpoint, and returns when that is done. A single or
last instance commits a final checkpoint. The process then serves only health, status, state and views, and exits with status 0
at SIGTERM. A handover cannot be undone: restart the process to rejoin the job.

Use the command as the preStop hook of a sidecar, so that the service still answers during the checkpoint. Without FILE it reads
the address, token and TLS settings from the WEIR__HTTP__ variables. Its exit status is 4 if the checkpoint was not committed.`,
		Example: `  weir handover job.sql
  weir handover --address 127.0.0.1:8470`,
		Args: arguments(cobra.MaximumNArgs(1)),
	}
	addressFlags(cmd)
	var linger time.Duration
	cmd.Flags().Var(duration.NewFlag(&linger, 0), "linger",
		"least time until the command returns, in which a load balancer can stop sending readers to the instance")
	var output *string
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		// The command never returns before --linger has passed. A load balancer needs that time to
		// stop sending readers to the instance, even if the handover fails.
		lingering, cancel := context.WithTimeout(cmd.Context(), linger)
		defer cancel()
		defer func() { <-lingering.Done() }()

		var done admin.HandedOver
		err := callInstance(cmd, args, handoverTimeout, func(
			ctx context.Context, client *http.Client, address string,
		) (err error) {
			done, err = admin.HandOver(ctx, client, address)
			return err
		})
		// Undrained means that the checkpoint was not committed, which is exit status 4.
		if refusal, ok := errors.AsType[*admin.ChangeError](err); ok && refusal.Reason == admin.Undrained {
			return undrainedError{err}
		}
		if err != nil {
			return err
		}
		if *output == "json" {
			return writeJSON(cmd.OutOrStdout(), done)
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "instance %s has left job %s: %s\n", done.Instance, done.Job, done.Outcome)
		return err
	}
	output = outputFlag(cmd, "text", "json")
	return cmd
}
