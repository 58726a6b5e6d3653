package txsink

import (
	"context"
	"errors"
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

// pulseTransactionTimeout is sent because InitProducerId needs a transaction timeout. It has no
// effect, since this ID never opens a transaction, so the value only has to be one that every
// broker accepts.
const pulseTransactionTimeout = 10 * time.Second

// Pulse returns a new handle for the pulse of the job.
func (t *Transactions) Pulse() *Pulse {
	own := NewTransactions(t.cluster, TransactionOptions{Job: t.opts.Job, Timeout: pulseTransactionTimeout})
	return &Pulse{txns: own, slot: own.newSlot(t.opts.Job + "-pulse")}
}

// ID returns the transactional ID.
func (p *Pulse) ID() string { return p.slot.id }

// Send raises the epoch. It fails with ErrOtherPulse if another process has done so since the last
// call. The first call also fails if Observe does, because other processes could then not see the
// pulse.
func (p *Pulse) Send(ctx context.Context) error {
	before := p.slot.last
	// Other processes see a pulse through Observe, so the first call checks that Observe works.
	if before.IsZero() {
		if _, err := p.Observe(ctx); err != nil {
			return err
		}
	}
	if err := p.txns.initialise(ctx, &p.slot, noIdentity); err != nil {
		return err
	}
	// Without another sender, the epoch has grown by exactly one. Epochs cannot be compared at the
	// first pulse, or if Kafka has assigned a new producer ID, as it does when the epochs run out.
	if now := p.slot.last; !before.IsZero() && now.ProducerID == before.ProducerID && now.Epoch != before.Epoch+1 {
		return ErrOtherPulse
	}
	return nil
}

// ErrOtherPulse means that the epoch has grown by more than one. This process can cause that itself
// by retrying a request. Such a false alarm is harmless: after a failed pulse, the idle job just
// takes a checkpoint instead.
var ErrOtherPulse = errors.New("another process may have sent a pulse of this job")

// Observe returns the identity of the last pulse that any process has sent, zero if there was none.
func (p *Pulse) Observe(ctx context.Context) (record.Identity, error) {
	var state TransactionState
	err := p.txns.describe(ctx, &p.slot, &state)
	return state.Identity, err
}
