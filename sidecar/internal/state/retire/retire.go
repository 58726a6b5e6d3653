// Package retire lists and removes what a stopped job has created.
//
// The ledger and the checkpoints are the evidence of what belongs to the job, so both are removed
// late. The ledger goes first, because it is recognized by comparing it with the checkpoints. An
// interrupted removal can then be repeated. Where evidence points to another owner, the item stays
// and the list says why.
//
// This is the command weir retire. [Survey] makes a [Plan], which lists the items, and
// [Plan.Remove] deletes them. A parameter or variable called kept holds the reason why an item
// stays, and is "" for an item to remove.
package retire

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/txsink"
)

// Options select what is removed beyond the job's own bookkeeping.
type Options struct {
	// Outputs also removes the output topics, and Savepoints the savepoints.
	Outputs, Savepoints bool
	// RedriveTopic has the progress of weir dlq redrive.
	RedriveTopic string
}

// Item is one thing that the job has created or written.
type Item struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// Kept tells why the item stays. It is empty for an item to remove.
	Kept    string `json:"kept,omitempty"`
	Removed bool   `json:"removed"`

	// remove deletes the item. check changes nothing, and fails if this user lacks the permission
	// for remove.
	check, remove func(context.Context) error
}

// Plan lists the items of a job in the order of their removal. One goroutine may use it.
type Plan struct {
	Job   string `json:"job"`
	Items []Item `json:"items"`

	options  Options
	settings *settings.Settings
	client   *scan.Client
	remover  *kafka.Remover
	txns     *txsink.Transactions
	// stores has the checkpoint store, and then any other store of savepoints.
	stores []*store
	// last is the newest checkpoint, or nil.
	last *checkpoint.Manifest
	// readers maps a topic to another job that reads it.
	readers map[string]string
	closers []func()
}

// RefusedError says why nothing is removed.
type RefusedError struct{ reason string }

// Error names the cause and the fix.
func (e *RefusedError) Error() string { return "nothing is removed: " + e.reason }

// OperatorDecides reports that an administrator must act, because repeating the command will not
// help. failure.NeedsIntervention tests for this method.
func (e *RefusedError) OperatorDecides() bool { return true }

func refuse(format string, args ...any) error { return &RefusedError{fmt.Sprintf(format, args...)} }

// stepTimeout limits the survey, the checks and the removal of each item.
const stepTimeout = 10 * time.Minute

var errStepTimeout = errors.New("no result within " + duration.Format(stepTimeout))

func step(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, stepTimeout, errStepTimeout)
	defer cancel()
	return do(ctx)
}

// Survey finds the items of a job, and changes nothing. The caller closes the result.
//
// The order of the parts matters. openStores sets p.stores and p.last, and findReaders sets
// p.readers, for the parts after them. The add methods run in the order in which Remove deletes
// their items; see the package comment.
func Survey(ctx context.Context, s *settings.Settings, o Options) (*Plan, error) {
	p := &Plan{Job: s.Job, Items: []Item{}, options: o, settings: s}
	for _, part := range []func(context.Context) error{
		p.connect, p.checkStopped, p.openStores, p.checkCluster, p.findReaders,
		p.addOutputs, p.addFills, p.addGroups, p.addLedger, p.addStores,
	} {
		if err := step(ctx, part); err != nil {
			p.Close()
			return nil, err
		}
	}
	p.addDirectories()
	return p, nil
}

// connect opens the clients for the job's own Kafka cluster. It leaves out the other clusters from
// which the job reads.
func (p *Plan) connect(ctx context.Context) (err error) {
	s := p.settings
	ctx, cancel := context.WithTimeoutCause(ctx, s.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()

	own := s.Kafka
	own.Remotes = nil // a job creates nothing there
	if p.client, err = scan.Open(ctx, own); err != nil {
		return err
	}
	p.closers = append(p.closers, p.client.Close)
	if p.remover, err = kafka.NewRemover(own); err != nil {
		return err
	}
	p.closers = append(p.closers, p.remover.Close)

	p.txns = txsink.NewTransactions(p.client.Cluster, txsink.TransactionOptions{
		Job: s.Job, Slots: max(1, s.Checkpoint.Transactions), Ledger: s.Ledger, Group: s.Group,
		Timeout: s.Timeouts.Transaction, RequestTimeout: s.Kafka.RequestTimeout, Logger: s.Logger,
	})
	return nil
}

// Close closes all connections.
func (p *Plan) Close() {
	for _, closer := range p.closers {
		closer()
	}
}

// Pending returns the items that Remove would remove.
func (p *Plan) Pending() (items []*Item) {
	for i := range p.Items {
		if item := &p.Items[i]; item.Kept == "" && !item.Removed {
			items = append(items, item)
		}
	}
	return items
}

// Remove removes the pending items. It first checks that the job is still stopped, and that this user
// may remove all of them. checkStopped runs again after checkQuiet, which may wait, because the job
// may have been started since Survey. noteCluster comes last, because it writes to the store, and a
// refused removal must change nothing.
func (p *Plan) Remove(ctx context.Context) error {
	for _, check := range []func(context.Context) error{p.checkRights, p.checkQuiet, p.checkStopped, p.noteCluster} {
		if err := step(ctx, check); err != nil {
			return err
		}
	}

	for _, item := range p.Pending() {
		if err := step(ctx, item.remove); err != nil {
			return fmt.Errorf("%s %s: %w; the same command removes the rest", item.Kind, item.Name, err)
		}
		item.Removed = true
	}
	return nil
}

// checkRights fails unless this user may remove every pending item. The error names all that are
// denied.
func (p *Plan) checkRights(ctx context.Context) error {
	var denied []error
	for _, item := range p.Pending() {
		if err := item.check(ctx); err != nil {
			denied = append(denied, fmt.Errorf("%s %s: %w", item.Kind, item.Name, err))
		}
	}
	if len(denied) > 0 {
		return refuse("%v", errors.Join(denied...))
	}
	return nil
}
