package cli

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/app/cli/render"
)

// This file is weir cluster, whose subcommands status and remove call the HTTP API of an instance.
// The subcommand recover is in cluster_recover.go.

func newCluster() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Inspect a job's cluster and remove permanently lost instances",
		Long: `Shows the cluster of a job, removes an instance from it, or forces a new cluster after most instances are permanently
lost. An instance that is only temporarily down needs none of these commands: it rejoins when it restarts.`,
		Example: "  weir cluster status",
		Args:    arguments(onlySubcommands),
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newClusterStatus(), newClusterRemove(), newClusterRecover())
	return cmd
}

func newClusterStatus() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status [FILE]",
		Short: "Show the cluster as one instance sees it",
		Long: `Shows the leader, the voters, and how long each instance has been unreachable, which only the leader knows. The address
is that of --address, else http.listen of the pipeline file or WEIR__HTTP__LISTEN, else the default. The exit status is 0
if the instance responds. weir status shows what the instances are processing.`,
		Example: `  weir cluster status
  weir cluster status job.sql --output json
  weir cluster status --address 127.0.0.1:8470`,
		Args: arguments(cobra.MaximumNArgs(1)),
	}
	addressFlags(cmd)
	var output *string
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return callInstance(cmd, args, statusTimeout, func(ctx context.Context, client *http.Client, at string) error {
			c, err := admin.FetchCluster(ctx, client, at)
			if err != nil {
				return err
			}
			if *output == "json" {
				return writeJSON(cmd.OutOrStdout(), c)
			}
			return render.Cluster(cmd.OutOrStdout(), render.NewScreen(cmd.OutOrStdout()), c)
		})
	}
	output = outputFlag(cmd, "text", "json")
	return cmd
}

// removeTimeout limits the wait for a removal. It is longer than the time that the instance allows
// itself for the removal, so that the instance's error arrives before the command gives up.
const removeTimeout = 20 * time.Second

func newClusterRemove() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "remove [FILE] INSTANCE",
		Short: "Remove an instance from the cluster permanently",
		Long: `Removes an instance from the cluster permanently, so that it no longer counts towards the quorum. Stop the instance first,
so that it hands over its subtasks; a removed instance that still runs exits with status 3. It can join as a new member once
its cluster.dir is empty.

Send the command to the leader; any other instance replies with the leader's name. If the leader has no http.token, run the
command on its host with a loopback address. The exit status is 3 if too few reachable voters would remain.`,
		Example: `  weir cluster status
  weir cluster remove weir-2
  weir cluster remove job.sql weir-2 --output json`,
		Args: arguments(cobra.RangeArgs(1, 2)),
	}
	addressFlags(cmd)
	var output *string
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		instance := args[len(args)-1]
		if instance == "" {
			return usageError{fmt.Errorf("which instance? weir cluster status lists them")}
		}
		return callInstance(cmd, args[:len(args)-1], removeTimeout,
			func(ctx context.Context, client *http.Client, at string) error {
				r, err := admin.RemoveInstance(ctx, client, at, instance)
				if err != nil {
					return err
				}
				if *output == "json" {
					return writeJSON(cmd.OutOrStdout(), r)
				}
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s is out of the cluster. Voters: %s\n",
					r.Instance, render.Quorum(r.Voters, r.Answering))
				return err
			})
	}
	output = outputFlag(cmd, "text", "json")
	return cmd
}
