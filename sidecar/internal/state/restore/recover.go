package restore

import (
	"context"
	"errors"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/statedir"
	"github.com/weirstream/weir/sidecar/internal/topics/duplicate"
	"github.com/weirstream/weir/txsink"
)

// recovery finds the last committed checkpoint. That is normally the newest one with a commit
// record. But checkpoint.guarantee may have changed between runs, and a later checkpoint that was
// taken without a transaction counts as committed without such a record.
type recovery struct {
	settings   *settings.Settings
	catalog    *checkpoint.Catalog
	lease      *statedir.Lease
	duplicates *duplicate.Detector
	txns       *txsink.Transactions
	topics     topicFinder
	manifests  manifestFinder

	inDoubt    inDoubtTransactions
	numbering  numbering
	unrecorded unrecordedCommits
}

// recovered is the result of a recovery. After an error, only the attempt's number in attemptID is
// valid.
type recovered struct {
	attemptID
	// committed is nil if the job is new, or if unreadable is set. manifest is its file.
	committed *checkpoint.Manifest
	manifest  record.Blob
	// unreadable says why the checkpoint of commitRecord cannot be read. A savepoint may replace it.
	unreadable   error
	commitRecord *txsink.Witness
	// ledger is the ID of the topic with the commit records. It is zero if recovery did not need them.
	ledger record.TopicID
	// lostLedger and lostCheckpoints are true if the recovery has accepted that loss.
	lostLedger, lostCheckpoints bool
}

// run recovers from the ledger, unless neither the settings nor the newest checkpoint use
// transactions. The checkpoint store alone then decides.
func (r recovery) run(ctx context.Context) (recovered, error) {
	if r.settings.ExactlyOnce() {
		return r.fromLedger(ctx)
	}

	m, manifest, err := r.manifests.newest(ctx)
	if err != nil {
		return recovered{}, err
	}
	// A checkpoint without a transaction needs no commit, because its results are visible already.
	// Going back to an older checkpoint from the ledger would only write them again.
	if m == nil || m.Transaction.IsZero() {
		return r.fromStore(ctx, m, manifest)
	}
	return r.fromLedger(ctx)
}

// fromStore takes m for the last committed checkpoint. m is nil or was taken without a transaction.
// Nothing fences another instance in that case, so fromStore first checks that none is running.
func (r recovery) fromStore(ctx context.Context, m *checkpoint.Manifest, manifest record.Blob) (recovered, error) {
	if err := r.duplicates.CheckStore(ctx, r.txns); err != nil {
		return recovered{}, err
	}
	isLost := false
	if m != nil {
		r.lease.NoteCommit() // so that checkEmptyStore can tell later if the checkpoints get lost
	} else if err := r.checkEmptyStore(ctx); err != nil {
		var lost interface{ Loss() string }
		isLost = errors.As(err, &lost) && r.settings.AcceptsLoss(lost.Loss())
		if !isLost {
			return recovered{}, err
		}
	}

	id, err := r.numbering.assign(ctx, nil)
	return recovered{attemptID: id, committed: m, manifest: manifest, lostCheckpoints: isLost}, err
}

// fromLedger fences the earlier attempts, and returns the checkpoint of the last commit record, or
// a later one that needs no such record. If the checkpoint of the record cannot be read, the reason
// is in recovered.unreadable, and is not returned as an error.
func (r recovery) fromLedger(ctx context.Context) (recovered, error) {
	ledger, err := r.topics.await(ctx, r.settings.Ledger)
	if err != nil {
		return recovered{}, err
	}
	last, err := r.inDoubt.resolve(ctx)
	if err != nil {
		return recovered{}, err
	}

	found := recovered{commitRecord: last, ledger: record.TopicID(ledger.ID)}
	found.attemptID, err = r.numbering.assign(ctx, last)
	if err != nil {
		return found, err
	}
	// A checkpoint that counts without a commit record is newer than last, and so takes priority.
	// With neither of them, the job is new.
	found.committed, found.manifest, err = r.unrecorded.newest(ctx, found.ledger, last)
	found.lostLedger = found.committed != nil && !found.committed.Transaction.IsZero()
	if err != nil || found.committed != nil || last == nil {
		return found, err
	}

	m, err := r.catalog.Read(ctx, last.Manifest.Name, last.Manifest.Digest)
	if err != nil {
		found.unreadable = failure.WrapCheckpoint(err, r.settings.Job, last.Checkpoint, last.Manifest.Name)
	} else {
		found.committed, found.manifest = m, last.Manifest
	}
	return found, nil
}

// checkEmptyStore fails if a job without transactions has lost its checkpoints. It is called when
// the store has no readable one. That is a loss if the store has damaged checkpoints, or if the
// state directory remembers a commit while the store has no trace of any attempt. A start from a
// savepoint skips the check.
func (r recovery) checkEmptyStore(ctx context.Context) error {
	s := r.settings
	if s.Restore.Savepoint != "" {
		return nil
	}
	if err := r.checkDamage(ctx); err != nil || !r.lease.HasCommitted() {
		return err
	}

	last, err := r.catalog.LastAttempt(ctx)
	if err != nil || last > 0 {
		return err
	}
	return &failure.EmptyStoreError{Job: s.Job, Store: s.Checkpoint.Store.String(), Consent: r.lease.LossOfCheckpoints(s)}
}

// checkDamage is for a job that has found no readable checkpoint. It fails if there are damaged
// ones.
func (r recovery) checkDamage(ctx context.Context) error {
	refs, err := r.catalog.List(ctx)
	if err != nil || len(refs) == 0 {
		return err
	}

	_, err = r.catalog.Read(ctx, refs[0].Location, "")
	if !errors.As(err, new(*checkpoint.CorruptError)) {
		return err
	}
	damaged := &failure.DamagedStoreError{Job: r.settings.Job, Store: r.settings.Checkpoint.Store.String(), Newest: err}
	for _, ref := range refs {
		damaged.Locations = append(damaged.Locations, ref.Location)
	}
	return damaged
}
