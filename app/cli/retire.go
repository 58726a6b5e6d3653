package cli

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/dlq"
	"github.com/weirstream/weir/sidecar"
)

// This file is weir retire, which removes what a stopped job has created.

// retireCommand is one run of weir retire.
type retireCommand struct {
	options     sidecar.RetireOptions
	yes, dryRun bool
	output      *string
}

func newRetire() *cobra.Command {
	var c retireCommand
	cmd := &cobra.Command{
		Use:   "retire FILE",
		Short: "List what a stopped job has created, and remove it",
		Long: `Lists the topics, consumer groups, checkpoints and directories of a stopped job, asks for confirmation, and
removes them. The job's state is then lost. Inputs, delivered results and whatever another job is seen to use
always stay.

The command exits with status 3, and removes nothing, if the job is running or a permission is missing. After an
interruption, run it again.`,
		Example: `  weir retire job.sql --dry-run
  weir retire job.sql --outputs --savepoints`,
		Args: arguments(cobra.MaximumNArgs(1)),
		RunE: c.run,
	}
	fileFlag(cmd)
	f := cmd.Flags()
	f.BoolVar(&c.options.Outputs, "outputs", false,
		"also remove the output and dead-letter topics, and their offsets in a database")
	f.BoolVar(&c.options.Savepoints, "savepoints", false, "also remove the savepoints")
	f.BoolVar(&c.dryRun, "dry-run", false, "only list")
	f.BoolVar(&c.yes, "yes", false, "do not ask for confirmation")
	settingFlags(f)
	c.output = outputFlag(cmd, "text", "json")
	return cmd
}

// run lists what the job has created, and calls carryOut. With --output json, the text for people
// goes to standard error, and the plan is printed as JSON even if the removal fails.
func (c *retireCommand) run(cmd *cobra.Command, args []string) error {
	ctx := cmd.Context()
	conf, _, err := loadNamed(cmd, args)
	if err != nil {
		return err
	}
	settings, err := sidecar.FromConfig(conf, programOf(ctx).Version, newLogger(conf.Log, cmd.ErrOrStderr()))
	if err != nil {
		return err
	}

	c.options.RedriveTopic = dlq.ProgressTopic(conf.Job)
	plan, err := sidecar.PlanRetirement(ctx, settings, c.options)
	if err != nil {
		return err
	}
	defer plan.Close()

	if *c.output != "json" {
		return c.carryOut(cmd, plan, cmd.OutOrStdout())
	}
	err = c.carryOut(cmd, plan, cmd.ErrOrStderr())
	return errors.Join(err, writeJSON(cmd.OutOrStdout(), plan))
}

// carryOut prints each item of plan to text, and whether it is removed or kept. Unless this is a
// dry run, it then removes the items, after a confirmation or with --yes.
func (c *retireCommand) carryOut(cmd *cobra.Command, plan *sidecar.Retirement, text io.Writer) error {
	rows := [][]string{{"KIND", "NAME", "ACTION"}}
	for _, item := range plan.Items {
		action := "remove"
		if item.Kept != "" {
			action = "keep: " + item.Kept
		}
		rows = append(rows, []string{item.Kind, item.Name, action})
	}
	if err := render.Table(text, rows); err != nil {
		return err
	}

	pending := len(plan.Pending())
	switch {
	case pending == 0:
		fmt.Fprintf(text, "Job %s has nothing to remove.\n", plan.Job)
		return nil
	case c.dryRun:
		fmt.Fprintln(text, "\nThis is a dry run: nothing is changed.")
		return nil
	case !c.yes:
		const question = "Remove these permanently? Type the name of the job"
		if err := confirmByName(cmd.Context(), cmd.InOrStdin(), text, question, plan.Job); err != nil {
			return err
		}
	}

	if err := plan.Remove(cmd.Context()); err != nil {
		return err
	}
	fmt.Fprintf(text, "\nRemoved %s of job %s.\n", render.Count(pending, "item"), plan.Job)
	return nil
}
