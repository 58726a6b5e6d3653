package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/app/tablecheck"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/upgrade"
	"github.com/weirstream/weir/topology"
)

// This file is weir rebuild. Package upgrade has the logic.
//
// First the command replays the history of the input topics with the new pipeline, beside the
// running job. It then stores a request in the checkpoint store. Some rebuilds need the running job
// to pause its results first, and the command then waits for that pause. Next comes the roll, in
// which the instances restart with the new pipeline. Finally the job takes the new state over, and
// corrects the rows of its upsert topics that differ.

// rebuildCommand is one run of weir rebuild. The roll is the restart of the instances with the new
// pipeline; see rollCommand.
type rebuildCommand struct {
	rollCommand
	options upgrade.RebuildOptions
	// since is the text of --since, which readOptions parses.
	since       string
	yes, cancel bool
	// requestOnly leaves the roll to the caller.
	requestOnly bool
	// tablesOnly limits the command to the database tables; see rebuild_tables.go.
	tablesOnly bool
	// running is the pipeline as weir run would load it, still able to look up schemas in the
	// registry until closeSchemas. It is nil unless compile has been called.
	running *config.Config
}

func newRebuild() *cobra.Command {
	c := rebuildCommand{rollCommand: rollCommand{dryRunOnlyReads: true}}
	cmd := &cobra.Command{
		Use:   "rebuild FILE [-- COMMAND...]",
		Short: "Compute the state again from the input, and correct the rows that differ",
		Long: `Gives a job the pipeline FILE, with the state that FILE computes from the history of the input topics.
The command replays that history beside the job, and needs the memory of one instance and disk space for the whole
state. The job then takes that state over, and writes the rows of each upsert topic that differ. Records that it
has appended stay, and are not repeated. --dry-run counts those rows, and shows examples.

If FILE changes some queries, the others keep their state and rows. If Kafka has deleted input, windows are corrected
from a horizon on, and a total needs a savepoint or consent. The command first shows its decision for each output.

After the replay, the command stores a request in the checkpoint store. It then runs COMMAND, or asks you to roll
FILE out, and shows the progress. After an interruption, run the same command again.
The job keeps a savepoint of its former state, to which weir rollback returns.

If the checkpoint store is lost, --accept=lost-state rebuilds the job from the offsets in its ledger.

At the end, the command compares the database tables with their topics, and repairs the rows that differ.
--tables-only does only that, and needs no replay.`,
		Example: `  weir rebuild new.sql --dry-run
  weir rebuild new.sql --address orders:8470 --yes -- kubectl apply -f orders.yaml
  weir rebuild new.sql --since 3d
  weir rebuild new.sql --from monday
  weir rebuild job.sql --count-late 2h
  weir rebuild job.sql --reload customers
  weir rebuild new.sql --cancel`,
	}
	f := cmd.Flags()
	f.StringVar(&c.options.From, "from", "", "savepoint at which the replay starts (default an empty state)")
	f.StringVar(&c.since, "since", "", "correct only the rows from this time on, such as 2026-01-31 or 3d")
	f.StringSliceVar(&c.options.Accepted, "accept", nil,
		"risks to accept: lost-history:TOPIC, "+strings.Join(upgrade.RiskKinds(), ", "))
	alsoFlag(cmd, &c.options.Also)
	f.StringSliceVar(&c.options.StoredRows, "stored-rows", nil,
		"input tables whose rows come from the job's state, and not from their topics")
	countLateFlag(f, &c.options.CountLate)
	f.StringSliceVar(&c.options.Reload, "reload", nil,
		"input tables that keep only the rows of their compacted topic, or those since a truncate or snapshot")
	f.BoolVar(&c.options.InJob, "in-job", false, "let the job replay the history, which stops its results meanwhile")
	f.BoolVar(&c.yes, "yes", false, "do not ask for confirmation")
	f.BoolVar(&c.cancel, "cancel", false, "withdraw the rebuild, unless its corrections have begun")
	f.BoolVar(&c.requestOnly, "request-only", false, "exit when the roll may start, as a hook of a deployment must")
	f.BoolVar(&c.tablesOnly, "tables-only", false, "only make the database tables equal to their topics")
	c.openStore = c.openOrCreateStore
	return c.bind(cmd, c.run)
}

// run shows the plan of the rebuild, stores the request, and follows the job until its outputs are
// corrected. A dry run ends after it has counted the differences, and --request-only before the
// roll.
func (c *rebuildCommand) run(ctx context.Context) (any, error) {
	if err := c.checkRequestOnly(); err != nil {
		return nil, err
	}
	if c.tablesOnly {
		return c.runOnTables(ctx)
	}
	if c.cancel {
		return c.withdraw(ctx)
	}
	defer c.closeSchemas()
	r, err := c.plan(ctx)
	if err != nil {
		return nil, withSafeWays(c.withLostStoreAdvice(ctx, err), c.safeWays(r)...)
	}

	if err := errors.Join(render.RebuildPlan(c.text, r), r.CheckConsent()); err != nil {
		return r, withSafeWays(err, c.safeWays(r)...)
	}
	isRepaired := func(s *topology.SinkNode) bool { return upsertsRows(s) && c.recomputes(r, s.Topic) }
	if slices.ContainsFunc(tablecheck.Sinks(c.conf.Graph), isRepaired) {
		fmt.Fprintln(c.text, "\nRows that somebody has deleted or changed in a database table are written again.")
	}
	for _, way := range c.safeWays(r) {
		fmt.Fprintf(c.text, "\nNote: %s\n", way)
	}
	defer r.Close()
	sidecar.LimitMemory(c.job.Settings.Memory)
	if c.dryRun {
		return c.runDry(ctx, r)
	}
	if err := c.request(ctx, r); err != nil {
		return r, c.withTableAdvice(r, err)
	}

	if c.requestOnly {
		if err := c.leaveRoll(ctx, r); err != nil {
			return r, err
		}
		return c.withTables(ctx, r)
	}
	if err := c.follow(ctx, r); err != nil {
		return r, c.withTableAdvice(r, c.unfinished(ctx, r, err))
	}
	render.Rebuilt(c.text, r)
	if err := render.Corrected(c.text, r.Corrected); err != nil {
		return r, err
	}
	doc, err := c.withTables(ctx, r)
	return doc, errors.Join(upgrade.CheckCorrected(r.Corrected), err)
}

// plan checks the flags and plans the rebuild. A replay that calls a service or uses schemas needs
// the pipeline as weir run loads it, with its secrets and its registry.
func (c *rebuildCommand) plan(ctx context.Context) (*upgrade.Rebuild, error) {
	if err := c.readOptions(); err != nil {
		return nil, usageError{err}
	}
	if err := c.findInstances(); err != nil {
		return nil, err
	}
	return c.planWithOptions(ctx)
}

func (c *rebuildCommand) planWithOptions(ctx context.Context) (*upgrade.Rebuild, error) {
	c.options.ExceptionsWithout = c.replayExceptions
	calls := slices.ContainsFunc(c.conf.Graph.Services(), func(s topology.Service) bool { return s.Call })
	// The replay will really call the service, and needs the secrets for that, such as its URL.
	if calls && (!c.options.Verify || slices.Contains(c.options.Accepted, acceptCalls)) {
		requireSecrets(c.cmd)
	}
	if calls || c.conf.Graph.UsesSchemas() {
		c.options.Compile = c.compile
	}
	return c.job.PlanRebuild(ctx, c.options)
}

// compile loads the pipeline again as weir run does, and registers its schemas. The graph in c.conf
// cannot run a replay, because loadSchemas has closed its schema lookups.
func (c *rebuildCommand) compile(ctx context.Context) (_ *topology.Graph, err error) {
	c.closeSchemas()
	if c.running, err = load(c.cmd, c.file); err != nil {
		return nil, err
	}
	if err := c.running.LoadSchemas(ctx, c.job.Settings.Logger); err != nil {
		return nil, err
	}
	return c.running.Graph, c.running.RegisterSchemas(ctx)
}

func (c *rebuildCommand) closeSchemas() {
	if c.running != nil {
		c.running.CloseSchemas()
		c.running = nil
	}
}

func (c *rebuildCommand) confirm(ctx context.Context, r *upgrade.Rebuild, question string) error {
	if c.yes {
		return nil
	}
	return confirmByName(ctx, c.cmd.InOrStdin(), c.text, question+" Type the name of the job", r.Job)
}

// request asks for confirmation, replays the history beside the job, and stores the request. It does
// nothing if an earlier, interrupted run of the command has stored the request already (r.Resumed).
// After the replay, it asks again if the job must now do the replay itself, or if the results will
// pause until the user starts the roll by hand.
func (c *rebuildCommand) request(ctx context.Context, r *upgrade.Rebuild) error {
	if r.Resumed {
		return nil
	}
	if err := c.confirm(ctx, r, "Rebuild?"); err != nil {
		return err
	}
	// InJob is the reason why the job must do the replay itself, or "". ReplayAhead may set it.
	announced := r.InJob
	if err := r.ReplayAhead(ctx, c.showProgress); err != nil {
		return err
	}

	if r.InJob != announced {
		render.ReplayPlace(c.text, r)
	}
	// Without a roll command, the results stay paused until the user restarts the instances. The
	// user may have left during a long replay, so the pause must not begin unasked.
	awaitsUser := r.InJob == "" && r.PausesBeforeRoll() && len(c.roll) == 0
	if r.InJob != announced || awaitsUser {
		if err := c.confirm(ctx, r, "Pause the results now?"); err != nil {
			return err
		}
	}
	// The request must not expire during the waits for the pause and for the roll, each of which may
	// take c.timeout.
	return r.Request(ctx, max(minRequestLifetime, 2*c.timeout))
}

// follow waits for the job's pause, the roll and the corrections. Until the roll is complete, the
// replay in this process continues in the background. The last wait has no timeout, because its
// time depends on the history.
func (c *rebuildCommand) follow(ctx context.Context, r *upgrade.Rebuild) error {
	r.KeepAhead()
	if err := c.awaitPause(ctx, r); err != nil {
		return err
	}

	prompt := rollPrompt
	if r.LostState {
		prompt = startPrompt
	} else if r.Unchanged {
		prompt = noRollPrompt
	}
	if err := c.watch(ctx, prompt, r.AwaitRoll); err != nil {
		return err
	}
	r.Close()
	return r.AwaitCorrections(ctx, c.showProgress)
}

// withdraw is weir rebuild --cancel.
func (c *rebuildCommand) withdraw(ctx context.Context) (any, error) {
	if c.dryRun || len(c.roll) > 0 {
		return nil, usageError{errors.New("--cancel takes no --dry-run or command")}
	}
	found, err := c.job.CancelRebuild(ctx)
	if err != nil {
		return nil, err
	}
	render.RebuildCanceled(c.text, found)
	return found, nil
}
