package sidecar

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/sidecar/internal/plans"
	"github.com/weirstream/weir/sidecar/internal/settings"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// base is the checkpoint that an attempt goes on from; all zero for a new job.
type base struct {
	checkpoint record.CheckpointID
	committed  time.Time
	manifest   record.Blob
	positions  []record.Position
	states     []record.StateHandle
	// savepoint is the one that the job comes from, nil where it began anew.
	savepoint *checkpoint.Origin
	inFlight  []record.InFlight
}

// recover settles what was left behind and finds the checkpoint to go on from. That is the newest one with a witness, or a later one that was taken
// without a transaction: checkpoint.guarantee may have changed since.
func (a *attempt) recover(ctx context.Context) error {
	if err := a.sameKafka(ctx); err != nil {
		return err
	}
	if !a.job.settings.ExactlyOnce() {
		m, manifest, err := a.newest(ctx, 0, func(*checkpoint.Manifest) bool { return true })
		if err != nil {
			return err
		}
		if m == nil || m.Transaction.IsZero() { // going further back would only repeat results
			if err := a.awaitStillness(ctx); err != nil {
				return err
			}
			if m != nil {
				a.job.lease.NoteCommit()
			} else if err := a.emptyStore(ctx); err != nil {
				return err
			}
			if err := a.count(ctx, nil); err != nil {
				return err
			}
			return a.goOn(ctx, m, manifest)
		}
	}
	last, err := a.settle(ctx)
	if err != nil {
		return err
	}
	if err := a.count(ctx, last); err != nil {
		return err
	}
	m, manifest, err := a.unwitnessed(ctx, last)
	if err != nil {
		return err
	}
	if m != nil || last == nil {
		return a.goOn(ctx, m, manifest)
	}
	m, err = a.job.catalog.Read(ctx, last.Manifest.Name, last.Manifest.Digest)
	if err != nil {
		return a.goOnWithout(ctx, last, failure.WrapCheckpoint(err, a.job.settings.Job, last.Checkpoint, last.Manifest.Name))
	}
	return a.goOn(ctx, m, last.Manifest)
}

// sameKafka fails where the brokers are of another cluster than the job's newest checkpoint, before anything is done to a job of this name there.
func (a *attempt) sameKafka(ctx context.Context) error {
	if a.job.sameKafka {
		return nil
	}
	m, _, err := a.newest(ctx, 0, func(*checkpoint.Manifest) bool { return true })
	if errors.Is(err, checkpoint.ErrVersion) {
		return nil // what that means depends on whether it is committed
	}
	if err != nil {
		return err
	}
	if m != nil && !settings.AcceptsLoss(a.job.settings, a.job.settings.Ledger) {
		lost, err := a.lostLedger(ctx, m)
		if err != nil {
			return err
		}
		if lost.Strange {
			return lost
		}
	}
	a.job.sameKafka = true
	return nil
}

// emptyStore fails where a job without transactions has lost its checkpoints.
func (a *attempt) emptyStore(ctx context.Context) error {
	s := a.job.settings
	if !a.job.lease.HasCommitted() || s.Restore.Savepoint != "" || settings.AcceptsLoss(s, Checkpoints) {
		return nil
	}
	last, err := a.job.catalog.LastAttempt(ctx)
	if err != nil || last > 0 {
		return err
	}
	return &EmptyStoreError{Job: s.Job, Store: s.Checkpoint.Store.String()}
}

// settlesWithin is how many times kafka.start_timeout the transactions of before may take, which as a rule are ended within a second. A partition may be without a
// leader for some time, or the coordinator of a transactional id be loading its log.
const settlesWithin = 6

var errSlowSettling = errors.New("timed out committing or aborting the previous attempt's transactions")

// settle ends the transactions of before, and returns the witness of the last that was committed, nil where there is none.
// Brokers that do not answer end the attempt: another instance may reach them.
func (a *attempt) settle(ctx context.Context) (*txsink.Witness, error) {
	ledger, err := a.job.topic(ctx, a.job.settings.Ledger)
	if err != nil {
		return nil, err
	}
	a.ledger = record.TopicID(ledger.ID)
	start := a.job.settings.Timeouts.Start
	asking, cancel := context.WithTimeoutCause(ctx, start, failure.ErrStartTimeout)
	defer cancel()
	hint, err := a.txns.Hint(asking)
	if err != nil {
		return nil, fmt.Errorf("read the ledger: %w", err)
	}
	ctx, cancelSettling := context.WithTimeoutCause(ctx, watchPeriod(a.job.settings)+settlesWithin*start, errSlowSettling)
	defer cancelSettling()
	if err := a.awaitSilence(ctx, hint); err != nil {
		return nil, err
	}
	prepared, err := prepared(ctx, a.job.catalog, hint, a.job.settings.Logger)
	if err != nil {
		return nil, err
	}
	last, err := a.txns.Recover(ctx, prepared)
	if err != nil {
		return nil, fmt.Errorf("resolve the previous attempt's transactions: %w", err)
	}
	return last, nil
}

// goOnFrom makes a checkpoint the base of the attempt.
func (a *attempt) goOnFrom(ctx context.Context, m *checkpoint.Manifest, manifest record.Blob) error {
	a.base = base{m.Checkpoint, m.Created, manifest, m.Positions, nil, m.Savepoint, m.InFlight}
	if kept := len(m.States)+len(m.InFlight) > 0; kept && m.Groups != a.plan.Groups { // topics have got partitions since; the number of groups was chosen once
		plan, err := topology.NewPlanWithGroups(a.job.settings.Graph, a.partitions, a.plan.Subtasks, m.Groups)
		if err != nil {
			return &PlanError{Cause: err}
		}
		a.plan = plan
	}
	if err := a.sameOutputs(m); err != nil {
		return err
	}
	from := storedCheckpoint{m}
	list, err := transitionsFrom(a.job.settings, from)
	if err != nil {
		return &LostCheckpointError{Job: a.job.settings.Job, Checkpoint: m.Checkpoint, Location: manifest.Name, Cause: err}
	}
	if err := agreed(a.job.settings, from, list); err != nil {
		return err
	}
	if err := a.inFlightFits(); err != nil {
		return err
	}
	a.clear(ctx)
	a.base.states, err = a.adapt(ctx, from, list)
	return err
}

// count gives the attempt a number above all that the ledger, the store, the other instances and this process know of.
func (a *attempt) count(ctx context.Context, last *txsink.Witness) error {
	if last != nil {
		a.number = last.Attempt
	}
	stored, err := a.job.catalog.LastAttempt(ctx)
	if err != nil {
		return err
	}
	a.failedBefore = stored > a.number
	a.number = nextAttempt(max(a.number, stored), a.job.status.Attempt(), a.job.peers.Load().newest())
	a.run = checkpoint.NewRun(a.number, a.job.owner())
	a.job.status.SetAttempt(a.number, a.began)
	return nil
}

// newest returns the newest checkpoint in the store that can be read, is later than another, and fits; nil where there is none.
func (a *attempt) newest(ctx context.Context, than record.CheckpointID, fits func(*checkpoint.Manifest) bool) (*checkpoint.Manifest, record.Blob, error) {
	refs, err := a.job.catalog.List(ctx)
	if err != nil {
		return nil, record.Blob{}, err
	}
	for _, r := range refs {
		if r.Checkpoint <= than {
			break
		}
		m, err := a.job.catalog.Read(ctx, r.Location, "")
		var corrupt *checkpoint.CorruptError
		if errors.As(err, &corrupt) {
			a.job.settings.Logger.Warn("a checkpoint is damaged; trying the previous one", "location", r.Location, "error", err)
			continue
		}
		if err != nil {
			return nil, record.Blob{}, err
		}
		if fits(m) {
			w, err := witnessOf(m, r.Location)
			return m, w.Manifest, err
		}
	}
	return nil, record.Blob{}, nil
}

// inFlightFits checks what was in flight against the plan. Records that have no place there any more are left behind where that is
// accepted.
func (a *attempt) inFlightFits() error {
	e := &InFlightError{}
	for _, h := range a.base.inFlight {
		for _, name := range h.Sources {
			if plans.SourceIndex(a.plan, name) < 0 {
				e.Gone = append(e.Gone, "source "+name)
			}
		}
		for _, c := range h.Channels {
			for _, name := range c.Into {
				if _, ok := a.plan.Destination(name); !ok {
					e.Records += c.Records
					e.Gone = append(e.Gone, name)
				}
			}
		}
	}
	if len(e.Gone) == 0 {
		return nil
	}
	slices.Sort(e.Gone)
	e.Gone = slices.Compact(e.Gone)
	if !settings.AcceptsLoss(a.job.settings, InFlight) {
		return e
	}
	a.job.settings.Logger.Warn("records that were on their way are left behind, as accepted", "gone", e.Gone, "checkpoint", a.base.checkpoint)
	return nil
}
