package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/weirstream/weir/app/cli/render"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/sidecar"
)

// This file is weir txn, which lists, commits and aborts the Kafka transactions that a job has left
// open. txn_text.go prints the report.

func newTxn() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "txn",
		Short: "Show and end the Kafka transactions of a job",
		Long: `Shows the transactions of a job as the brokers know them, and ends them when no instance is left to do so. Readers
with read_committed stop at the first record of an open transaction. A job resolves its transactions when it
starts: these commands are for a job that will not start again, or whose name has changed (--job OLD-NAME).`,
		Example: "  weir txn list job.sql",
		Args:    arguments(onlySubcommands),
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newTxnList(), newTxnCommit(), newTxnAbort())
	return cmd
}

// txnCommand is what the three commands share: the pipeline, the form of the output, the connection.
type txnCommand struct {
	file   string
	given  []string // the setting flags that the user passed, for suggested commands
	yes    bool
	output *string
	conf   *config.Config
	txns   *sidecar.JobTransactions
	out    io.Writer
	errOut io.Writer
}

// txnTimeout limits a command after it is connected. It is long, because writing the commit or
// abort markers of a transaction takes seconds if a broker is down.
const txnTimeout = 2 * time.Minute

var errTxnTimeout = errors.New("the brokers did not complete the transactions within " + duration.Format(txnTimeout))

// bind gives cmd its flags and its RunE, which loads the pipeline, connects to Kafka and calls do.
func (t *txnCommand) bind(cmd *cobra.Command, do func(context.Context) error) *cobra.Command {
	cmd.Args = arguments(cobra.MaximumNArgs(1))
	fileFlag(cmd)
	settingFlags(cmd.Flags())
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if t.conf, t.file, err = loadNamed(cmd, args); err != nil {
			return err
		}
		t.given = given(cmd)
		t.out, t.errOut = cmd.OutOrStdout(), cmd.ErrOrStderr()
		return t.connected(cmd.Context(), do)
	}
	t.output = outputFlag(cmd, "text", "json")
	return cmd
}

// connected calls do with t.txns open, and with txnTimeout as its limit.
func (t *txnCommand) connected(ctx context.Context, do func(context.Context) error) error {
	settings, err := sidecar.FromConfig(t.conf, programOf(ctx).Version, newLogger(t.conf.Log, t.errOut))
	if err != nil {
		return err
	}
	// FromConfig sets the number of transactional IDs to 0 for an at_least_once pipeline. Use the
	// configured number anyway: an earlier exactly_once run may have left transactions open.
	settings.Checkpoint.Transactions = t.conf.Checkpoint.TransactionalID
	if t.txns, err = sidecar.OpenTransactions(ctx, settings); err != nil {
		return err
	}
	defer t.txns.Close()
	ctx, cancel := context.WithTimeoutCause(ctx, txnTimeout, errTxnTimeout)
	defer cancel()
	return do(ctx)
}

func newTxnList() *cobra.Command {
	var t txnCommand
	cmd := &cobra.Command{
		Use:   "list FILE",
		Short: "List the transactional ids of a job and what is open under them",
		Long: `Lists the transactional ids of a job: state, producer, age and partitions of the open transaction, and the checkpoint
that weir txn commit would complete with it. Nothing is changed. Ids that an earlier run used beyond
checkpoint.transactional_ids are listed as well.`,
		Example: `  weir init job.sql
  weir txn list job.sql
  weir txn list job.sql --brokers localhost:9092 --output json`,
	}
	return t.bind(cmd, func(ctx context.Context) error {
		list, err := t.txns.List(ctx)
		if err != nil {
			return err
		}
		return t.show(nil, list)
	})
}

func newTxnAbort() *cobra.Command {
	var t txnCommand
	cmd := &cobra.Command{
		Use:   "abort FILE",
		Short: "Abort every open transaction of a job",
		Long: `Aborts every open transaction of a job: after the job was cancelled, or its name changed. The job may be
started again later; it resumes from its last committed checkpoint.

It refuses, with exit status 3, while an instance of the job seems to run, and when a prepared checkpoint could be
committed instead; --yes aborts them anyway. An instance that runs is fenced then: it restarts, with new transactions.`,
		Example: `  weir txn abort job.sql
  weir txn abort job.sql --job old-name`,
	}
	cmd.Flags().BoolVarP(&t.yes, "yes", "y", false,
		"also where an instance seems to run or a checkpoint could be committed")
	return t.bind(cmd, t.abort)
}

func newTxnCommit() *cobra.Command {
	var t txnCommand
	cmd := &cobra.Command{
		Use:   "commit FILE",
		Short: "Commit the prepared checkpoints of a job, and end its other transactions",
		Long: `Commits those open transactions whose checkpoint is complete, with its manifest in the checkpoint store, as the next start
of the job would. The job's other transactions are aborted. Nothing else may be committed: its results would
have no state to resume from.

It refuses, with exit status 3, while an instance of the job seems to run, and when transactions are open of which none has a
complete checkpoint. Where none is open there is nothing to do. --yes commits although an instance seems to run, which is fenced then.`,
		Example: `  weir init job.sql
  weir txn list job.sql
  weir txn commit job.sql`,
	}
	cmd.Flags().BoolVarP(&t.yes, "yes", "y", false, "also where an instance seems to run")
	return t.bind(cmd, t.commit)
}

// refusal is the error of a command that needs an administrator's decision.
type refusal struct{ error }

// OperatorDecides marks the error as one for an administrator. The function status in cli.go tests
// for this method, and then makes the process exit with status 3.
func (refusal) OperatorDecides() bool { return true }

func refuse(format string, args ...any) error { return refusal{fmt.Errorf(format, args...)} }

// abort aborts all open transactions. Without --yes, it refuses if that would discard a prepared
// checkpoint, which could be committed instead.
func (t *txnCommand) abort(ctx context.Context) error {
	before, err := t.unattended(ctx)
	if err != nil {
		return err
	}
	if prepared := before.Prepared(); len(prepared) > 0 && !t.yes {
		return refuse("checkpoint %d is complete and can be committed: weir txn commit does that, "+
			"weir txn abort --yes throws its results away",
			prepared[0])
	}
	// If the checkpoint store or the ledger cannot tell, any open transaction might be prepared.
	if doubt := before.Doubt(); doubt != nil && len(before.Open()) > 0 && !t.yes {
		return refuse("whether a checkpoint is complete and can be committed is not known: %w; "+
			"weir txn abort --yes aborts the transactions anyway", doubt)
	}
	if !before.Known() {
		// A failure to print this note must not fail the command.
		_, _ = fmt.Fprintf(t.errOut, "these brokers know no transactional id of job %s: nothing to abort\n", t.conf.Job)
		return t.show(before, before) // fencing unused IDs would only create them
	}
	after, err := t.txns.Abort(ctx)
	if err != nil {
		return err
	}
	return t.settled(before, after)
}

// commit commits the transactions of prepared checkpoints, and aborts the other ones. It changes
// nothing if no checkpoint is prepared, or if it is unknown which ones are.
func (t *txnCommand) commit(ctx context.Context) error {
	before, err := t.unattended(ctx)
	switch {
	case err != nil:
		return err
	case len(before.Open()) == 0:
		return t.show(before, before)
	case before.Doubt() != nil:
		return fmt.Errorf("what may be committed is not known: %w", before.Doubt())
	case len(before.Prepared()) == 0:
		return refuse("%s open, none with a complete checkpoint: its results would have no state to resume from. "+
			"Start the job, or end what is open with weir txn abort", render.Count(len(before.Open()), "transaction"))
	}
	after, err := t.txns.Commit(ctx)
	if err != nil {
		return err
	}
	return t.settled(before, after)
}

// settled prints the result of a commit or an abort, from the transactions before and after it. A
// transaction that is open afterwards means that an instance is running, which is an error.
func (t *txnCommand) settled(before, after *sidecar.TransactionList) error {
	err := t.show(before, after)
	if open := after.Open(); len(open) > 0 {
		err = errors.Join(err, fmt.Errorf("%s is open again: an instance of the job runs; stop it, and repeat this",
			open[0].TransactionalID))
	}
	return err
}

// unattended lists the transactions. Without --yes, it fails if an instance of the job seems to be
// active: one answers over HTTP, or the job's transactions show activity.
func (t *txnCommand) unattended(ctx context.Context) (*sidecar.TransactionList, error) {
	before, err := t.txns.List(ctx)
	if err != nil || t.yes {
		return before, err
	}
	why := t.answers(ctx)
	if why == "" {
		why, err = t.watch(ctx, len(before.Open()) > 0)
	}
	if why != "" {
		err = refuse("an instance of job %s seems to run: %s. Stop it first, or fence it with --yes", t.conf.Job, why)
	}
	return before, err
}

// watch observes the job's transactions for signs of a running instance. It describes what it saw,
// or returns "" if there was none. This takes time only if a transaction is open, which the
// parameter open tells. watch then announces the wait on a terminal.
func (t *txnCommand) watch(ctx context.Context, open bool) (string, error) {
	if open && render.NewScreen(t.errOut).Terminal {
		_, _ = fmt.Fprintf(t.errOut, "watching for %v whether an instance of the job is active …\n",
			duration.Format(t.txns.Watch()))
	}
	return t.txns.Moves(ctx)
}

// answers describes the instance of this job that responds at the configured address, or returns
// "". The job may still run at another address.
func (t *txnCommand) answers(ctx context.Context) string {
	if t.conf.HTTP.Listen == "off" {
		return ""
	}
	at, err := configuredTarget(t.conf.Job, t.conf.HTTP)
	if err != nil {
		return ""
	}
	at.Network = t.conf.Network
	at.Token = "" // the status needs none
	s, err := at.identify(ctx, at.Client(answerTimeout))
	if err != nil {
		return ""
	}
	return fmt.Sprintf("instance %s answers at %s, state %s", s.Instance, t.conf.HTTP.Listen, s.State)
}

// answerTimeout limits the HTTP request for the status of an instance on this host.
const answerTimeout = time.Second
