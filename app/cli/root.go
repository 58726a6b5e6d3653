package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/sidecar"
)

// This file builds the tree of commands, and has the helpers for arguments and --output.

// newRoot returns the whole command.
func newRoot(p Program) *cobra.Command {
	root := &cobra.Command{
		Use:   "weir",
		Short: "Process Kafka topics exactly once, next to your service",
		Long: `Weir is a stateful stream processor for Kafka. A job is a SQL script or a YAML pipeline file. It can filter,
aggregate, window, join and rank records, match patterns of events, and call your own code. Results go to Kafka
topics, and from there to a database, files or a service. A job runs as one process or as a cluster.

A read_committed consumer sees the effect of each record exactly once, also after a crash.

Exit status: 0 success, 1 failed at run time, 2 wrong command line or configuration, 3 stopped because an
administrator must decide how to continue, 4 stopped as asked, but without a last checkpoint.
weir verify also has the statuses 5, 6 and 7.`,
		Example: `  weir init job.sql
  weir validate job.sql
  weir playground job.sql`,
		Version:       p.build().String(),
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          arguments(onlySubcommands),
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetVersionTemplate("{{.Version}}\n")
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return usageError{fmt.Errorf("%w; see %s --help", err, cmd.CommandPath())}
	})
	addGroup(root, "Try", newDemo(), newDev(), newInit(), newPlayground(), newSQL(), newTest(), newValidate())
	addGroup(root, "Run", newHandover(), newProduce(), newRun(), newStop(), newTopics())
	addGroup(root, "Change", newPlan(sidecar.Partitions), newRebuild(), newRollback(), newSavepoint(), newUpgrade())
	addGroup(root, "Inspect", newCheckpoint(), newConfig(), newState(), newStatus(), newTail(), newVerify())
	addGroup(root, "Administer", newAcknowledge(), newCerts(), newCluster(), newDLQ(), newRetire(), newTxn())
	root.AddCommand(newVersion(), newFlagsTopic())
	return root
}

// arguments turns the errors of check into usage errors.
func arguments(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if err := check(cmd, args); err != nil {
			return usageError{fmt.Errorf("%w; see %s --help", err, cmd.CommandPath())}
		}
		return nil
	}
}

// outputFlag adds --output with the given forms, the first of which is the default. It wraps
// cmd.RunE in a check of the value, so it must be called after RunE is set.
func outputFlag(cmd *cobra.Command, forms ...string) *string {
	output := cmd.Flags().StringP("output", "o", forms[0], "form of the output: "+strings.Join(forms, ", "))
	inner := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !slices.Contains(forms, *output) {
			return usageError{fmt.Errorf("--output %s is not known, expected %s", *output, strings.Join(forms, ", "))}
		}
		return inner(cmd, args)
	}
	return output
}

// writeJSON writes a document for programs.
func writeJSON(w io.Writer, v any) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	e.SetEscapeHTML(false)
	return e.Encode(v)
}
