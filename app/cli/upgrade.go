package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/sidecar/upgrade"
)

// This file is weir upgrade. upgrade_roll.go has what it shares with weir rollback and weir
// rebuild.

// upgradeCommand is one run of weir upgrade.
type upgradeCommand struct {
	rollCommand
	// version is the value of --to-version.
	version string
}

func newUpgrade() *cobra.Command {
	var c upgradeCommand
	cmd := &cobra.Command{
		Use:   "upgrade FILE [-- COMMAND...]",
		Short: "Check a new pipeline or binary, take a savepoint, and watch the roll",
		Long: `Checks FILE against the state of the running job, takes a savepoint, and records it as the way back. It then runs COMMAND,
or asks you to start the roll, and waits until every instance has the new release and a checkpoint is committed. It then waits
for the declared views to load, and only warns if --timeout ends that. Weir does not restart instances itself.
The exit status is 3, and nothing is changed, if the job would refuse FILE.

If FILE is the pipeline that the job runs, the upgrade is to the version of this binary. After an interruption, run the same
command again: it keeps the first savepoint.`,
		Example: `  weir upgrade new.sql
  weir upgrade new.sql --address orders:8470 -- kubectl apply -f orders.yaml`,
	}
	cmd.Flags().StringVar(&c.version, "to-version", "",
		"version of Weir that every instance must have, as weir version prints it")
	return c.bind(cmd, c.run)
}

// run shows what the new pipeline does with the job's state. It then carries the upgrade out,
// unless the job would refuse to start or this is a dry run. The first result is the document for
// --output json.
func (c *upgradeCommand) run(ctx context.Context) (any, error) {
	if err := c.findInstances(); err != nil {
		return nil, err
	}
	u, err := c.job.PlanUpgrade(ctx, c.version)
	if err != nil {
		return nil, err
	}
	if err := writeComparison(c.text, u.Comparison, shownNames(c.cmd, u.Comparison)); err != nil {
		return u, err
	}
	if refusals := u.Comparison.Refusals; len(refusals) > 0 {
		return u, &refusedStartError{u.Comparison.Against, errors.Join(refusals...)}
	}
	fmt.Fprintln(c.text)
	render.UpgradePlan(c.text, u)
	if c.dryRun {
		fmt.Fprintln(c.text, "This is a dry run: nothing is changed.")
		return u, nil
	}
	return u, c.carryOut(ctx, u)
}

// carryOut takes the savepoint, records the upgrade and waits for the roll. Once the upgrade is
// recorded, it ends by printing the command for a rollback, even if the roll fails.
func (c *upgradeCommand) carryOut(ctx context.Context, u *upgrade.Upgrade) error {
	p := render.NewProgress(c.cmd.ErrOrStderr())
	err := u.Record(ctx, func(operator string, entries int64) {
		p.Show(fmt.Sprintf("savepoint: operator %s, %d entries", operator, entries))
	})
	p.End()
	if err != nil {
		return err
	}
	prompt := ""
	// If all instances have the release already, there is no savepoint and no roll to ask for.
	if !u.Unchanged {
		fmt.Fprintf(c.text, "Savepoint %s is recorded.\n", u.Savepoint.Name)
		prompt = rollPrompt
	}
	// The name of the former pipeline file is unknown, so the command has a placeholder.
	oldFile := "OLD" + cmp.Or(filepath.Ext(c.file), ".yaml")
	defer render.WayBack(c.text,
		u, commandLine(slices.Concat([]string{"weir", "rollback", oldFile}, given(c.cmd), c.clientArguments())))
	if err := c.watch(ctx, prompt, u.Await); err != nil {
		return fmt.Errorf("%w; the same command resumes the upgrade", err)
	}
	fmt.Fprintf(c.text, "Every instance has %s, and checkpoint %d is committed.\n", u.To, u.Committed)
	return nil
}

// clientArguments returns the flags with which another command reaches the same instances.
func (c *upgradeCommand) clientArguments() (flags []string) {
	for _, address := range c.addresses {
		flags = append(flags, "--address="+address)
	}
	for _, name := range []string{"token-file", "ca-file", "tls-server-name"} {
		if value := stringFlag(c.cmd, name); value != "" {
			flags = append(flags, "--"+name+"="+value)
		}
	}
	return flags
}
