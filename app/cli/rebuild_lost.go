package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/internal/remote/store/absence"
	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/sidecar"
)

// This file has what weir run, weir rebuild and weir verify say and do if the job's last checkpoint
// is lost. Package upgrade has the logic.

// lostState is the consent that gives up the last checkpoint.
const lostState, acceptLostState = "lost-state", "--accept=lost-state"

// startPrompt takes the place of the prompt for a roll, because no instance runs.
const startPrompt = "Start the roll now: start the instances, unless a supervisor restarts them.\n"

// withRebuildCommand adds the commands that end the loss of a checkpoint to an error of weir run.
func withRebuildCommand(err error, cmd *cobra.Command, file string) error {
	lost, found := errors.AsType[*sidecar.LostCheckpointError](err)
	if !absence.Declared(err) || found && lost.Savepoint != "" { // the user has chosen a backup
		return err
	}

	line := func(command, flag string) string {
		return commandLine(slices.Concat([]string{"weir", command}, sameJob(cmd, file), []string{flag}))
	}
	return fmt.Errorf("%w\nweir: to restore a backup: %s\nweir: to compute the state again and correct the outputs: %s",
		err, line("run", "--from-savepoint=NAME"), line("rebuild", acceptLostState))
}

// isStopped reports whether the job has committed, and no instance is active. In doubt, it has not.
func (c *rebuildCommand) isStopped(ctx context.Context) bool {
	t, err := sidecar.OpenTransactions(ctx, c.job.Settings)
	if err != nil {
		return false
	}
	defer t.Close()
	stopped, _ := t.Stopped(ctx)
	return stopped != nil
}

// openOrCreateStore opens the checkpoint store. It first creates it if the user says that it is
// lost, and the job does not run.
func (c *rebuildCommand) openOrCreateStore(ctx context.Context) error {
	changesJob := !c.dryRun && !c.cancel && !c.tablesOnly
	if changesJob && slices.Contains(c.options.Accepted, lostState) && c.isStopped(ctx) {
		created, err := sidecar.OpenStore(ctx, c.job.Settings)
		if err != nil {
			return err
		}
		created.Close()
	}
	return c.withLostStoreAdvice(ctx, c.openCatalog())
}

// withLostStoreAdvice adds the way out to an error, if the store of a stopped job does not exist.
func (c *rebuildCommand) withLostStoreAdvice(ctx context.Context, err error) error {
	if !absence.OfStore(err) || !c.isStopped(ctx) {
		return err
	}
	return withSafeWays(err, "if the store is lost, weir rebuild "+acceptLostState+" creates it, "+
		"and computes the state again; a dry run needs the store to exist")
}

// skipForLostState reports all upsert topics as not checked, because the store lacks the checkpoint
// that tells which input they stand for.
func (c *verifyCommand) skipForLostState(report *verification.Report) {
	c.options.Also = nil
	others := c.sortTopics()
	report.Outputs = nil
	for _, topic := range c.options.Also {
		o := verification.Output{Kind: verification.Topic, Name: topic}
		o.Skip("the job does not run, and %s lacks its last checkpoint", c.job.Settings.Checkpoint.Store)
		report.Outputs = append(report.Outputs, o)
	}
	report.Outputs = append(report.Outputs, others...)

	report.RepairCommand = c.commandFor("rebuild", acceptLostState)
	report.RepairRisks = []string{"gives up the job's state; first check that checkpoint.store names the right store"}
	c.lacksState = true
}
