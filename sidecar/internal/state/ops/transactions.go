package ops

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/duplicate"
	"github.com/weirstream/weir/sidecar/internal/topics/outputs"
	"github.com/weirstream/weir/txsink"
)

// A job that was killed can leave transactions open, which block the consumers of its outputs. This
// file serves weir txn, which lists them, and commits or aborts them without starting the job.

// JobTransactions are the transactions of a job that does not run in this process, for an
// administrator to inspect and to end. One goroutine uses them.
type JobTransactions struct {
	settings *settings.Settings
	cluster  *kafka.Cluster
	txns     *txsink.Transactions
	// catalog is nil if the checkpoint store could not be opened. storeErr is why the store cannot be
	// opened or read.
	catalog  *checkpoint.Catalog
	storeErr error
}

// JobTransaction is one transactional id of a job.
type JobTransaction struct {
	txsink.TransactionState
	// Prepared is the checkpoint that a commit of the open transaction would complete: its manifest
	// is durable and its commit record is not visible. It is 0 if there is no such checkpoint, and
	// only an abort is then safe.
	Prepared record.CheckpointID
}

// TransactionList describes the transactions of a job.
type TransactionList struct {
	// Committed is the last checkpoint with a visible witness, 0 where there is none.
	Committed    record.CheckpointID
	Transactions []JobTransaction
	// StoreErr is why the checkpoint store could not be read, which leaves the prepared checkpoints
	// unknown. LedgerErr is set if the ledger was emptied, which leaves the committed ones unknown
	// too.
	StoreErr, LedgerErr error
}

// Doubt returns why the prepared checkpoints are unknown, or nil if they are known.
func (l *TransactionList) Doubt() error {
	if l.StoreErr != nil {
		return fmt.Errorf("the checkpoint store cannot be read: %w", l.StoreErr)
	}
	return l.LedgerErr
}

// Open returns the transactions that block read_committed consumers.
func (l *TransactionList) Open() []JobTransaction {
	return slices.DeleteFunc(slices.Clone(l.Transactions),
		func(t JobTransaction) bool { return !t.TransactionState.Open() })
}

// Known reports whether the brokers know any transactional ID of the job.
func (l *TransactionList) Known() bool {
	return slices.ContainsFunc(l.Transactions, func(t JobTransaction) bool { return t.State != txsink.Absent })
}

// Prepared returns the checkpoints that a commit would complete, in order.
func (l *TransactionList) Prepared() []record.CheckpointID {
	var found []record.CheckpointID
	for _, t := range l.Open() {
		if t.Prepared > 0 {
			found = append(found, t.Prepared)
		}
	}
	slices.Sort(found)
	return found
}

// OpenTransactions connects to Kafka. Missing topics are not an error, because open transactions
// may be all that remains of a job.
func OpenTransactions(ctx context.Context, s settings.Settings) (*JobTransactions, error) {
	t := &JobTransactions{settings: &s}
	t.openCatalog()
	ctx, cancel := context.WithTimeoutCause(ctx, s.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	var err error
	if t.cluster, err = kafka.Open(ctx, s.Kafka); err != nil {
		return nil, err
	}
	outputs, err := t.outputs(ctx)
	if err != nil {
		t.cluster.Close()
		return nil, err
	}
	t.txns = txsink.NewTransactions(t.cluster, txsink.TransactionOptions{
		Job: s.Job, Slots: max(1, s.Checkpoint.Transactions), Outputs: outputs, Ledger: s.Ledger,
		Timeout:        s.Timeouts.Transaction,
		RequestTimeout: s.Kafka.RequestTimeout, Logger: s.Logger,
	})
	return t, nil
}

// Close closes the connections to Kafka.
func (t *JobTransactions) Close() {
	t.cluster.Close()
	if t.catalog != nil {
		t.catalog.Close()
	}
}

// openCatalog opens the checkpoint store for reading. It does not create a missing store.
func (t *JobTransactions) openCatalog() {
	store, err := checkpoint.OpenToRead(t.settings.Checkpoint.Store)
	if err == nil {
		t.catalog, err = checkpoint.NewCatalog(store, t.settings.Job)
	}
	t.storeErr = err
}

// formerOutputs returns the topics that the pipeline no longer writes, but that still belong to the
// transaction of the newest checkpoint. It returns nil after an error, and uses only a quarter of
// the start timeout, because weir txn must also work if the checkpoint store is unavailable.
func (t *JobTransactions) formerOutputs(ctx context.Context) []checkpoint.Topic {
	if t.catalog == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, t.settings.Timeouts.Start/4)
	defer cancel()
	refs, err := t.catalog.List(ctx)
	if err != nil || len(refs) == 0 {
		return nil
	}
	m, err := t.catalog.Read(ctx, refs[0].Location, "")
	if err != nil || m.Written == nil {
		return nil
	}
	return m.Written.Former
}

// outputs returns the output topics that exist in Kafka, including the former ones. It logs a
// warning for each that is missing.
func (t *JobTransactions) outputs(ctx context.Context) ([]txsink.Output, error) {
	matched, _, err := outputs.Discover(ctx, t.cluster, t.settings.Graph)
	if err != nil {
		return nil, err
	}
	names := t.settings.Graph.Outputs(matched)
	for _, former := range t.formerOutputs(ctx) {
		if !slices.Contains(names, former.Topic) {
			names = append(slices.Clip(names), former.Topic)
		}
	}
	var found []txsink.Output
	for _, name := range names {
		exists, err := t.cluster.Exists(ctx, name)
		if err != nil {
			return nil, err
		}
		if !exists {
			t.settings.Logger.Warn("an output topic of the job does not exist", "topic", name)
			continue
		}
		topic, err := t.cluster.Topic(ctx, name)
		if err != nil {
			return nil, err
		}
		found = append(found, txsink.Output{Topic: name, Partitions: int32(len(topic.Partitions))})
	}
	return found, nil
}

// List returns the state of each transactional ID of the job, and marks the open transactions that
// belong to a prepared checkpoint. An emptied ledger or an unreadable checkpoint store is noted in
// the result, and is no error.
func (t *JobTransactions) List(ctx context.Context) (*TransactionList, error) {
	states, err := t.txns.States(ctx)
	if err != nil {
		return nil, err
	}
	list := &TransactionList{}
	// hint is the last visible commit record. A later commit may still be in progress.
	hint, prepared, err := t.prepared(ctx)
	if errors.Is(err, txsink.ErrEmptied) {
		list.LedgerErr, err = err, nil
	}
	if err != nil {
		return nil, err
	}
	list.StoreErr = t.storeErr
	if hint != nil {
		list.Committed = hint.Checkpoint
	}
	for _, s := range states {
		tx := JobTransaction{TransactionState: s}
		for _, w := range prepared {
			if w.Identity == s.Identity && s.Open() {
				tx.Prepared = w.Checkpoint
			}
		}
		list.Transactions = append(list.Transactions, tx)
	}
	return list, nil
}

// prepared returns the last visible witness and the checkpoints after it that are prepared. It
// returns neither if the ledger does not exist. If the checkpoint store is unavailable, the result
// lacks the checkpoints, and t.storeErr has the reason.
func (t *JobTransactions) prepared(ctx context.Context) (*txsink.Witness, []txsink.Witness, error) {
	ledger, err := t.cluster.Exists(ctx, t.settings.Ledger)
	if err != nil || !ledger {
		return nil, nil, err
	}
	hint, err := t.txns.Hint(ctx)
	if err != nil || t.catalog == nil {
		return hint, nil, err
	}
	found, err := stored.Prepared(ctx, t.catalog, hint, t.settings.Logger)
	// openCatalog does not notice a missing S3 bucket or Kafka topic. The first read does, so its
	// error is treated like a store that could not be opened.
	if failure.OfStoreServer(err) {
		t.storeErr, err = err, nil
	}
	return hint, found, err
}

// Watch returns how long Moves observes an open transaction.
func (t *JobTransactions) Watch() time.Duration { return duplicate.WatchPeriod(t.settings) }

// Moves checks whether an instance of the job is still running. It observes the transactions for
// the duration of Watch, as a starting job does, and describes the activity that it saw, or returns
// "" if there was none; see duplicate.Activity.
func (t *JobTransactions) Moves(ctx context.Context) (string, error) {
	return duplicate.Activity(ctx, t.settings, t.txns, nil)
}

// Abort aborts every open transaction of the job, and returns the resulting list. A running
// instance is fenced, and starts another attempt with new transactions.
func (t *JobTransactions) Abort(ctx context.Context) (*TransactionList, error) {
	if _, err := t.txns.AbortAll(ctx); err != nil {
		return nil, err
	}
	return t.List(ctx)
}

// errNothingPrepared says that there is nothing to commit.
var errNothingPrepared = errors.New("no checkpoint of the job is prepared and uncommitted: there is nothing to commit")

// Commit commits the prepared checkpoints that can still be committed, as the next start would. It
// aborts the job's other transactions, and returns the resulting list.
func (t *JobTransactions) Commit(ctx context.Context) (*TransactionList, error) {
	if t.storeErr != nil {
		return nil, fmt.Errorf("the checkpoint store cannot be read, so it is unknown what may be committed: %w", t.storeErr)
	}
	_, prepared, err := t.prepared(ctx)
	// The call above is the one that reads the store, so it may have set storeErr.
	if err = errors.Join(err, t.storeErr); err != nil {
		return nil, err
	}
	if len(prepared) == 0 {
		return nil, errNothingPrepared
	}
	// The job may have been killed before it synced the manifests. Sync them before the commit, or a
	// power failure could lose the manifest of a committed checkpoint.
	if err := stored.MakeDurable(t.catalog, prepared); err != nil {
		return nil, err
	}
	if _, err := t.txns.CommitPrepared(ctx, prepared); err != nil {
		return nil, err
	}
	return t.List(ctx)
}
