package restore

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/progress"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/bounded"
	"github.com/weirstream/weir/sidecar/internal/topics/duplicate"
	"github.com/weirstream/weir/sidecar/internal/topics/outputs"
	"github.com/weirstream/weir/txsink"
)

// recover resolves in-doubt transactions and finds the checkpoint to continue from. That is the
// newest one with a commit record, or a later one that was taken without a transaction, because
// checkpoint.guarantee may have changed.
func (a *attempt) recover(ctx context.Context) error {
	if err := a.sameKafka(ctx); err != nil {
		return err
	}
	if !a.Settings.ExactlyOnce() {
		m, manifest, err := a.newest(ctx, 0, func(*checkpoint.Manifest) bool { return true })
		if err != nil {
			return err
		}
		if m == nil || m.Transaction.IsZero() { // going further back would only repeat results
			if err := a.Duplicates.CheckStore(ctx, a.txns); err != nil {
				return err
			}
			if m != nil {
				a.Lease.NoteCommit()
			} else if err := a.emptyStore(ctx); err != nil {
				return err
			}
			if err := a.assignNumber(ctx, nil); err != nil {
				return err
			}
			return a.chooseBase(ctx, m, manifest)
		}
	}
	last, err := a.resolveTransactions(ctx)
	if err != nil {
		return err
	}
	if err := a.assignNumber(ctx, last); err != nil {
		return err
	}
	m, manifest, err := a.newestWithoutCommitRecord(ctx, last)
	if err != nil {
		return err
	}
	if m != nil || last == nil {
		return a.chooseBase(ctx, m, manifest)
	}
	m, err = a.Catalog.Read(ctx, last.Manifest.Name, last.Manifest.Digest)
	if err != nil {
		return a.replaceLostCheckpoint(ctx, last,
			failure.WrapCheckpoint(err, a.Settings.Job, last.Checkpoint, last.Manifest.Name))
	}
	return a.chooseBase(ctx, m, last.Manifest)
}

// sameKafka fails if the job's newest checkpoint was taken against another Kafka cluster. It runs
// first, so that a job with the same name in this cluster is not disturbed.
func (a *attempt) sameKafka(ctx context.Context) error {
	if a.kafkaVerified {
		return nil
	}
	m, _, err := a.newest(ctx, 0, func(*checkpoint.Manifest) bool { return true })
	if errors.Is(err, checkpoint.ErrVersion) {
		return nil // the version matters only if the checkpoint is committed
	}
	if err != nil {
		return err
	}
	if m != nil {
		if err := bounded.Check(a.Settings, m.Bound); err != nil { // before this run fences another
			return err
		}
	}
	if m != nil && !settings.AcceptsLoss(a.Settings, a.Settings.Ledger) {
		lost, err := a.lostLedger(ctx, m)
		if err != nil {
			return err
		}
		if lost.Strange {
			return a.offerMove(ctx, lost, m)
		}
	}
	a.kafkaVerified = true
	return nil
}

// emptyStore fails if a job without transactions has lost its checkpoints.
func (a *attempt) emptyStore(ctx context.Context) error {
	s := a.Settings
	if s.Restore.Savepoint != "" || settings.AcceptsLoss(s, failure.Checkpoints) {
		return nil
	}
	if err := a.damagedStore(ctx); err != nil || !a.Lease.HasCommitted() {
		return err
	}

	last, err := a.Catalog.LastAttempt(ctx)
	if err != nil || last > 0 {
		return err
	}
	return &failure.EmptyStoreError{Job: s.Job, Store: s.Checkpoint.Store.String()}
}

// damagedStore is for a job that has found no readable checkpoint. It fails if there are damaged ones.
func (a *attempt) damagedStore(ctx context.Context) error {
	refs, err := a.Catalog.List(ctx)
	if err != nil || len(refs) == 0 {
		return err
	}

	_, err = a.Catalog.Read(ctx, refs[0].Location, "")
	if errors.As(err, new(*checkpoint.CorruptError)) {
		return &failure.DamagedStoreError{Job: a.Settings.Job, Store: a.Settings.Checkpoint.Store.String(), Newest: err}
	}
	return err
}

// resolveTimeoutFactor times kafka.start_timeout is the time allowed for resolving the previous
// attempt's transactions. That usually takes under a second. But a partition may have no leader for
// a while, or a transaction coordinator may be loading its log.
const resolveTimeoutFactor = 6

var errResolveTimeout = errors.New("timed out committing or aborting the previous attempt's transactions")

// resolveTransactions commits or aborts the previous attempt's transactions and returns the last
// commit record, or nil. It fails if the brokers do not respond, because another instance may be
// able to reach them.
func (a *attempt) resolveTransactions(ctx context.Context) (*txsink.Witness, error) {
	ledger, err := a.topic(ctx, a.Settings.Ledger)
	if err != nil {
		return nil, err
	}
	a.ledger = record.TopicID(ledger.ID)
	start := a.Settings.Timeouts.Start
	asking, cancel := progress.WithTimeout(ctx, start, failure.ErrStartTimeout)
	defer cancel()
	hint, err := a.txns.Hint(asking)
	if err != nil {
		return nil, fmt.Errorf("read the ledger: %w", err)
	}
	ctx, cancelResolving := progress.WithTimeout(ctx, duplicate.WatchPeriod(a.Settings)+resolveTimeoutFactor*start,
		errResolveTimeout)
	defer cancelResolving()
	if err := a.Duplicates.CheckTransactions(ctx, a.txns, hint); err != nil {
		return nil, err
	}
	prepared, err := stored.Prepared(ctx, a.Catalog, hint, a.Settings.Logger)
	if err != nil {
		return nil, err
	}
	if err := stored.MakeDurable(a.Catalog, prepared); err != nil {
		return nil, err
	}
	former, err := a.formerOutputsInDoubt(ctx, hint, prepared)
	if err != nil {
		return nil, err
	}
	last, err := a.txns.RecoverWith(ctx, prepared, former)
	if err != nil {
		return nil, fmt.Errorf("resolve the previous attempt's transactions: %w", err)
	}
	return last, nil
}

// useCheckpoint makes a checkpoint the base of the attempt.
func (a *attempt) useCheckpoint(ctx context.Context, m *checkpoint.Manifest, manifest record.Blob) error {
	a.point.Base = Base{
		Checkpoint: m.Checkpoint, Committed: m.Created, Manifest: manifest, Positions: m.Positions,
		Savepoint: m.Savepoint, InFlight: m.InFlight,
		Cursors: m.Cursors, TableFiles: m.TableFiles,
	}
	var groups int
	if len(m.States)+len(m.InFlight) > 0 {
		groups = m.Groups
	}
	from := stored.Checkpoint{Manifest: m}
	if err := a.replan(from, outputs.Widths(a.Settings.Graph, m, a.outputs), groups); err != nil {
		return err
	}
	if err := a.sameOutputs(m); err != nil {
		return err
	}
	if err := a.continueRepair(m); err != nil {
		return err
	}
	walk := stored.WalkCheckpoint(from, a.Settings, a.Catalog)
	_, list, err := from.Compare(ctx, a.continuing, walk)
	if err != nil {
		return &failure.LostCheckpointError{
			Job: a.Settings.Job, Checkpoint: m.Checkpoint, Location: manifest.Name, Cause: err,
		}
	}
	if err := a.checkLoss(from, list); err != nil {
		return err
	}
	a.entries, a.point.Transitions = stored.CheckpointEntries(from, a.Settings, a.Catalog), list
	if err := a.adoptPositions(ctx, m.Positions); err != nil || a.dryRun {
		return err
	}
	inFlight := from.InFlightRecords(a.Catalog, list)
	inFlight.Moved = len(a.moves) > 0
	originals, err := inFlight.Check(ctx, a.Settings, a.plan)
	if err != nil {
		return err
	}
	a.collectOrphans(ctx)
	a.point.Base.InFlight = inFlight.Files
	if err := a.addOriginals(ctx, originals); err != nil {
		return err
	}
	if err := a.keepWayBack(ctx, from); err != nil {
		return failure.WrapCheckpoint(err, a.Settings.Job, m.Checkpoint, manifest.Name)
	}
	a.point.Base.States, err = a.migrateState(ctx, from, list)
	return err
}

// assignNumber gives the attempt a number above all that the ledger, the store, the other instances
// and this process know of.
func (a *attempt) assignNumber(ctx context.Context, last *txsink.Witness) error {
	if last != nil {
		a.point.Number = last.Attempt
	}
	inStore, err := a.Catalog.LastAttempt(ctx)
	if err != nil {
		return err
	}
	a.failedBefore = inStore > a.point.Number
	a.point.Number = NextAttempt(max(a.point.Number, inStore), a.Status.Attempt(), a.LastAttempt())
	a.point.Run = checkpoint.NewRun(a.point.Number, a.Owner())
	a.Status.SetAttempt(a.point.Number, a.began)
	return nil
}

// newest returns the newest readable checkpoint that fits accepts, or nil. It considers only IDs
// above than.
func (a *attempt) newest(
	ctx context.Context, than record.CheckpointID, fits func(*checkpoint.Manifest) bool,
) (*checkpoint.Manifest, record.Blob, error) {
	refs, err := a.Catalog.List(ctx)
	if err != nil {
		return nil, record.Blob{}, err
	}
	damaged := false
	for _, r := range refs {
		if r.Checkpoint <= than {
			break
		}
		if damaged && a.isAutomatic(ctx, r) { // it may be months old
			continue
		}
		m, err := a.Catalog.Read(ctx, r.Location, "")
		var corrupt *checkpoint.CorruptError
		if errors.As(err, &corrupt) {
			a.Settings.Logger.Warn("a checkpoint is damaged; trying the previous one", "location", r.Location, "error", err)
			damaged = true
			continue
		}
		if err != nil {
			return nil, record.Blob{}, err
		}
		if fits(m) {
			w, err := stored.WitnessOf(m, r.Location)
			return m, w.Manifest, err
		}
	}
	return nil, record.Blob{}, nil
}
