package sidecar

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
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

// LostCheckpointError says that a checkpoint is committed, its results visible, and its manifest or state not to be read.
type LostCheckpointError struct {
	Job        string
	Checkpoint record.CheckpointID
	Location   string
	Cause      error
	// Savepoint is an older one that the job was told to go on from, "" for none.
	Savepoint string
}

// Error names the place in the store, and says why no earlier checkpoint will do.
func (e *LostCheckpointError) Error() string {
	if e.OtherVersion() {
		return fmt.Sprintf("checkpoint %d is committed, and this version of Weir does not know the form of %s: %v; going back further would write results twice",
			e.Checkpoint, e.Location, e.Cause)
	}
	return fmt.Sprintf("checkpoint %d is committed, but cannot be restored from %s: %v; bring the store back as it was (is its file system mounted?), "+
		"for going back further would write results twice",
		e.Checkpoint, e.Location, e.Cause)
}

// OtherVersion says that nothing is lost: the version of Weir that wrote the checkpoint can go on from it.
func (e *LostCheckpointError) OtherVersion() bool {
	return errors.Is(e.Cause, checkpoint.ErrVersion) || errors.Is(e.Cause, statestore.ErrFormat) || errors.Is(e.Cause, topology.ErrVersion)
}

// Option is the option of weir run that goes on from the savepoint, and writes the results since a second time.
func (e *LostCheckpointError) Option() string {
	if e.Savepoint == "" || e.OtherVersion() { // which can still go on without writing anything twice
		return ""
	}
	return fmt.Sprintf("--replay=%d", e.Checkpoint)
}

// Unwrap returns the cause.
func (e *LostCheckpointError) Unwrap() error { return e.Cause }

// OperatorDecides marks errors that no restart can mend.
func (e *LostCheckpointError) OperatorDecides() bool { return true }

// lostCheckpoint adds to an error of restoring a committed checkpoint, where files of it are missing, damaged or of an unknown format,
// that there is no way back from it.
func lostCheckpoint(err error, job string, n record.CheckpointID, location string) error {
	lost := &LostCheckpointError{Job: job, Checkpoint: n, Location: location, Cause: err}
	if corrupt := (*checkpoint.CorruptError)(nil); errors.As(err, &corrupt) || errors.Is(err, statestore.ErrCorrupt) || lost.OtherVersion() {
		return lost
	}
	return err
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
				a.job.lease.noteCommit()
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
		return a.goOnWithout(ctx, last, lostCheckpoint(err, a.job.settings.Job, last.Checkpoint, last.Manifest.Name))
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
	if m != nil && !a.job.settings.accepts(a.job.settings.Ledger) {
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

// EmptyStoreError says that the checkpoint store has nothing of a job that has worked on this machine. With transactions Kafka would tell that there are
// checkpoints; without, the job would begin anew as if it were the first time.
type EmptyStoreError struct{ Job, Store string }

// Error says what to look at.
func (e *EmptyStoreError) Error() string {
	return fmt.Sprintf("checkpoint.store: %s has nothing of job %s, which has had checkpoints on this machine: is its file system mounted? Otherwise the job begins "+
		"anew, with empty state", e.Store, e.Job)
}

// OperatorDecides marks errors that no restart can mend.
func (e *EmptyStoreError) OperatorDecides() bool { return true }

// Loss is what may be given up.
func (e *EmptyStoreError) Loss() string { return Checkpoints }

// Checkpoints stands for all that there were where their loss is accepted.
const Checkpoints = "checkpoints"

// emptyStore fails where a job without transactions has lost its checkpoints.
func (a *attempt) emptyStore(ctx context.Context) error {
	s := a.job.settings
	if !a.job.lease.noted.Load() || s.Restore.Savepoint != "" || s.accepts(Checkpoints) {
		return nil
	}
	last, err := a.job.catalog.LastAttempt(ctx)
	if err != nil || last > 0 {
		return err
	}
	return &EmptyStoreError{s.Job, s.Checkpoint.Store.String()}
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
	asking, cancel := context.WithTimeoutCause(ctx, start, errSlowStart)
	defer cancel()
	hint, err := a.txns.Hint(asking)
	if err != nil {
		return nil, fmt.Errorf("read the ledger: %w", err)
	}
	ctx, cancelSettling := context.WithTimeoutCause(ctx, a.job.settings.watch()+settlesWithin*start, errSlowSettling)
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
			return &PlanError{err}
		}
		a.plan = plan
	}
	if err := a.sameOutputs(m); err != nil {
		return err
	}
	from := storedCheckpoint{m}
	list, err := a.job.settings.transitions(from)
	if err != nil {
		return &LostCheckpointError{Job: a.job.settings.Job, Checkpoint: m.Checkpoint, Location: manifest.Name, Cause: err}
	}
	if err := a.job.settings.agreed(from, list); err != nil {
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
	a.number = nextAttempt(max(a.number, stored), a.job.lastAttempt(), a.job.peers.Load().newest())
	a.run = checkpoint.NewRun(a.number, a.job.owner())
	a.job.attemptIs(a.number, a.began)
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
