package txsink

import (
	"context"
	"time"

	"github.com/weirstream/weir/record"
)

// Pulse is the sign of life of an idle job. A busy job is recognised by its transactions or
// checkpoints. An idle job has almost none, so it raises the producer epoch of the transactional ID
// JOB-pulse instead. That ID never has a transaction: no topic of the job gets a marker from it.
//
// A pulse only helps to detect a second instance. No result depends on it.
//
// One goroutine at a time may use a Pulse.
type Pulse struct {
	txns *Transactions
	slot slot
}

// pulseTransactionTimeout is a value that every broker accepts. It never runs.
const pulseTransactionTimeout = 10 * time.Second

// Pulse returns a new handle for the pulse of the job.
func (t *Transactions) Pulse() *Pulse {
	own := NewTransactions(t.cluster, TransactionOptions{Job: t.opts.Job, Timeout: pulseTransactionTimeout})
	return &Pulse{txns: own, slot: own.newSlot(t.opts.Job + "-pulse")}
}

// ID returns the transactional ID.
func (p *Pulse) ID() string { return p.slot.id }

// Send raises the epoch. It fails with ErrFenced if another process has done so since the last
// call, and it fails if the brokers could not show the pulse to other processes.
func (p *Pulse) Send(ctx context.Context) error {
	from := p.slot.last
	if from.IsZero() {
		from = noIdentity
		if _, err := p.Observe(ctx); err != nil {
			return err
		}
	}
	err := p.txns.initialise(ctx, &p.slot, from)
	if err != nil {
		p.slot.last = record.Identity{}
	}
	return err
}

// Observe returns the identity of the last pulse that any process has sent, zero if there was none.
func (p *Pulse) Observe(ctx context.Context) (record.Identity, error) {
	var state TransactionState
	err := p.txns.describe(ctx, &p.slot, &state)
	return state.Identity, err
}
