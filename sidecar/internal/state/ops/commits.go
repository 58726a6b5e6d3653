package ops

import (
	"context"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/txsink"
)

const (
	// commitPollInterval is how long a CommitPoller reuses a result.
	commitPollInterval = 250 * time.Millisecond
	// commitPollTimeout bounds one query.
	commitPollTimeout = 2 * time.Second
)

// CommitPoller finds the last committed checkpoint for an instance that takes no part in the job.
// One goroutine uses it at a time.
type CommitPoller struct {
	settings *settings.Settings
	catalog  *checkpoint.Catalog
	txns     *txsink.Transactions
	// ref and err are the result of the query that ended at polled.
	polled time.Time
	ref    checkpoint.Ref
	err    error
}

// NewCommitPoller returns a CommitPoller. It does no I/O.
func NewCommitPoller(s *settings.Settings, cluster *kafka.Cluster, catalog *checkpoint.Catalog) *CommitPoller {
	txns := txsink.NewTransactions(cluster, txsink.TransactionOptions{
		Job: s.Job, Slots: max(1, s.Checkpoint.Transactions), Ledger: s.Ledger, Timeout: s.Timeouts.Transaction,
		RequestTimeout: s.Kafka.RequestTimeout, Logger: s.Logger,
	})
	return &CommitPoller{settings: s, catalog: catalog, txns: txns}
}

// Last returns the last committed checkpoint. It repeats the previous result, also an error, if
// that is younger than commitPollInterval.
func (p *CommitPoller) Last() (checkpoint.Ref, error) {
	if time.Since(p.polled) >= commitPollInterval {
		ctx, cancel := context.WithTimeout(context.Background(), commitPollTimeout)
		defer cancel()
		if p.ref, p.err = p.Query(ctx); p.err != nil {
			p.settings.Logger.Debug("cannot find the last committed checkpoint", "error", p.err)
		}
		p.polled = time.Now()
	}
	return p.ref, p.err
}

// Query looks the last committed checkpoint up, without using an earlier result. In a job with
// transactions, that is the checkpoint of the last visible witness in the ledger.
func (p *CommitPoller) Query(ctx context.Context) (checkpoint.Ref, error) {
	if !p.settings.ExactlyOnce() {
		return lastCommitted(ctx, p.settings, p.catalog)
	}
	w, err := p.txns.Hint(ctx)
	switch {
	case err != nil:
		return checkpoint.Ref{}, err
	case w == nil:
		return checkpoint.Ref{}, failure.ErrNoCheckpoint
	}
	return checkpoint.Ref{Checkpoint: w.Checkpoint, Location: w.Manifest.Name}, nil
}
