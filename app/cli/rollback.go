package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/sidecar/upgrade"
)

// This file is weir rollback. The command stores a request in the checkpoint store, and the job
// carries it out once it has the old pipeline. The user may run the command again after an
// interruption, so what it does depends on how far the rollback has got. upgrade.Rollback.Stage is
// Planned if no request is pending, Requested if one is, and Restored once the job has committed a
// checkpoint from the savepoint. The stage Manual means that a request cannot be used, as when the
// old binary does not know requests.

// minRequestLifetime is the shortest time for which the request of a rollback or a rebuild holds. A
// long --timeout extends it.
const minRequestLifetime = time.Hour

// rollbackCommand is one run of weir rollback.
type rollbackCommand struct {
	rollCommand
	options     upgrade.RollbackOptions
	yes, cancel bool
	// unreachable is the error of findInstances. A dry run and a manual rollback need no address.
	unreachable error
}

func newRollback() *cobra.Command {
	var c rollbackCommand
	cmd := &cobra.Command{
		Use:   "rollback FILE [-- COMMAND...]",
		Short: "Undo an upgrade, an edit or a rebuild; appended results since then are written twice",
		Long: `Returns a job to the savepoint from before an upgrade, an edit or a rebuild. FILE is the pipeline from
before that change. The command shows what will be written twice, asks for confirmation, and stores a request in
the checkpoint store. It then runs COMMAND, or asks you to roll FILE out, and waits. The first coordinator with FILE
restores the savepoint. It then writes the rows of each upsert topic that differ from the result of FILE.
If only some queries have changed since the savepoint, the others keep their state and rows.

A request takes effect once. It expires after an hour, or after --timeout if that is longer. After an interruption, run the
same command again.`,
		Example: `  weir rollback old.sql --dry-run
  weir rollback old.sql --address orders:8470 --yes -- kubectl apply -f orders-old.yaml
  weir rollback old.sql --cancel`,
	}
	f := cmd.Flags()
	f.StringVar(&c.options.Savepoint, "savepoint", "", "savepoint of an earlier change from FILE (default the newest)")
	alsoFlag(cmd, &c.options.Also)
	f.StringSliceVar(&c.options.Accepted, "accept", nil,
		"risks to accept: "+strings.Join(upgrade.RollbackRiskKinds(), ", "))
	f.BoolVar(&c.yes, "yes", false, "do not ask for confirmation")
	f.BoolVar(&c.cancel, "cancel", false, "withdraw the job's rollback request")
	return c.bind(cmd, c.run)
}

// run shows what the rollback would do, or how far an earlier run of the command has got. It then
// carries the rollback out, unless the job would refuse the savepoint or this is a dry run.
func (c *rollbackCommand) run(ctx context.Context) (any, error) {
	if c.cancel {
		return c.withdraw(ctx)
	}
	r, err := c.plan(ctx)
	if err != nil {
		return nil, err
	}
	if r.Stage == upgrade.Restored {
		fmt.Fprintf(c.text, "Savepoint %s is restored already, and is not restored again.\n", r.Savepoint.Name)
	} else if err := render.RollbackPlan(c.text, r); err != nil {
		return r, err
	}
	if len(r.Refusals) > 0 {
		refusal := r.Refusals[0]
		if r.ToEarlierRelease {
			refusal = withBareConsent(refusal)
		}
		return r, c.withRemedy(ctx, r, &refusedStartError{"savepoint " + r.Savepoint.Name, refusal})
	}
	if r.Stage == upgrade.Manual {
		render.ManualRollback(c.text, r, commandLine(sameJob(c.cmd, c.file)))
	}
	// A pending request that keeps other queries than this plan does must be replaced. IsNew is
	// true then, and the rollback does not count as requested.
	if r.Stage == upgrade.Requested && !r.IsNew() {
		fmt.Fprintf(c.text, "\nThis rollback is requested already, until %s.\n", r.Expires.Format(time.RFC3339))
	}
	if c.dryRun {
		fmt.Fprintln(c.text, "\nThis is a dry run: nothing is changed.")
		return r, nil
	}
	return r, c.carryOut(ctx, r)
}

// withRemedy returns refusal with advice: it names a rebuild that would lose no data, if there is
// one, or says why that could not be checked.
func (c *rollbackCommand) withRemedy(ctx context.Context, r *upgrade.Rollback, refusal error) error {
	switch remedy, unchecked := r.Remedy(ctx); {
	case remedy != nil:
		return withSafeWays(refusal, c.describeRemedy(remedy))
	case unchecked != "":
		return withSafeWays(refusal, describeUnchecked(unchecked))
	}
	return refusal
}

// plan checks the flags and plans the rollback, which changes nothing. A missing address is only
// noted in c.unreachable, for carryOut to report.
func (c *rollbackCommand) plan(ctx context.Context) (_ *upgrade.Rollback, err error) {
	if err := checkChoices("accept", c.options.Accepted, upgrade.RollbackRiskKinds()); err != nil {
		return nil, usageError{err}
	}
	if c.options.Also, err = c.includedTopics(c.options.Also); err != nil {
		return nil, usageError{err}
	}
	c.options.Exceptions = c.replayExceptions
	c.unreachable = c.findInstances()
	return c.job.PlanRollback(ctx, c.options)
}

// carryOut stores the request unless an earlier run has, and waits for the roll and the
// corrections. It refuses a manual rollback, whose steps the user must follow by hand.
func (c *rollbackCommand) carryOut(ctx context.Context, r *upgrade.Rollback) error {
	if r.Stage == upgrade.Manual {
		return &upgrade.RefusedError{Reason: "nothing is changed: follow the steps above"}
	}
	awaitsStart := len(c.roll) == 0 && r.AwaitsStart(ctx)
	if awaitsStart {
		c.unreachable = nil // nothing is watched
	}
	if err := cmp.Or(c.unreachable, r.CheckConsent()); err != nil {
		return c.withRemedy(ctx, r, err)
	}
	if r.IsNew() {
		if err := c.request(ctx, r); err != nil {
			return err
		}
	}
	if awaitsStart {
		render.StartOldBinary(c.text, commandLine(sameJob(c.cmd, c.file)))
		return nil
	}
	prompt := rollBackPrompt
	if r.Unchanged() {
		prompt = noRollPrompt
	}
	if r.Stage == upgrade.Restored {
		prompt = "Checking that every instance has the old release.\n"
	}
	err := c.watch(ctx, prompt, r.Await)
	if err != nil && r.Stage == upgrade.Requested {
		return fmt.Errorf("%w; the request holds until %s: the same command resumes the rollback, and --cancel withdraws it",
			err, r.Expires.Format(time.RFC3339))
	}
	if err != nil {
		return err
	}
	if err := render.RolledBack(c.text, r); err != nil {
		return err
	}
	return c.awaitCorrections(ctx, r)
}

// awaitCorrections waits until the upsert topics are corrected, and reports the outcome. A timeout
// is not an error, because the rollback itself is complete.
func (c *rollbackCommand) awaitCorrections(ctx context.Context, r *upgrade.Rollback) error {
	ctx, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()

	switch err := r.AwaitCorrections(ctx, c.showProgress); {
	case errors.Is(err, context.DeadlineExceeded):
		fmt.Fprint(c.text, "\nThe job goes on correcting its upsert topics. The same command shows the outcome.\n")
	case err != nil:
		return err
	}
	return errors.Join(render.Corrected(c.text, r.Corrected), upgrade.CheckCorrected(r.Corrected))
}

// request asks for confirmation unless --yes is given, and stores the rollback request.
func (c *rollbackCommand) request(ctx context.Context, r *upgrade.Rollback) error {
	if !c.yes {
		if err := confirmByName(ctx, c.cmd.InOrStdin(), c.text, "Write these results twice? Type the name of the job",
			r.Job); err != nil {
			return err
		}
	}
	if err := r.Request(ctx, max(minRequestLifetime, c.timeout)); err != nil {
		return err
	}
	if r.Stage == upgrade.Requested {
		fmt.Fprintf(c.text, "\nThe rollback is requested until %s.\n", r.Expires.Format(time.RFC3339))
	}
	return nil
}

// withdraw is weir rollback --cancel. A job has only one request, so --savepoint has nothing to
// select.
func (c *rollbackCommand) withdraw(ctx context.Context) (any, error) {
	if c.dryRun || len(c.roll) > 0 || c.options.Savepoint != "" {
		return nil, usageError{errors.New("--cancel takes no --dry-run, --savepoint or command")}
	}
	found, err := c.job.Cancel(ctx)
	if err != nil {
		return nil, err
	}
	render.Canceled(c.text, found)
	return found, nil
}
