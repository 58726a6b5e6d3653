package ops

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/storeio"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
)

// Progress is called from time to time while a savepoint is written, with the current operator and
// the number of its entries so far.
type Progress func(operator string, entries int64)

// ErrReservedName means that the name of a savepoint has the form of a scheduled or automatic one.
var ErrReservedName = errors.New("names of this form are reserved for scheduled and automatic savepoints, " +
	"which the job deletes; choose another name")

// savepointTries bounds how often a savepoint begins again with a newer checkpoint.
const savepointTries = 10

// CreateSavepoint creates a savepoint from the last committed checkpoint. The job may be running,
// and is not interrupted. The ledger tells which checkpoint that is; for a job that uses no Kafka
// transactions, it is the newest in the store. If the job deletes the checkpoint before it is
// pinned, a newer one is used.
func CreateSavepoint(ctx context.Context, s settings.Settings, name string, p Progress) (*checkpoint.Saved, error) {
	if checkpoint.IsScheduled(name) || checkpoint.IsAutomatic(name) {
		return nil, fmt.Errorf("savepoint %s: %w", name, ErrReservedName)
	}
	catalog, err := storeio.Open(ctx, &s)
	if err != nil {
		return nil, err
	}
	defer catalog.Close()

	if _, err := catalog.SweepSavepoints(ctx, time.Now()); err != nil {
		return nil, fmt.Errorf("removing the files of unfinished savepoints: %w", err)
	}
	export := Export{Settings: &s, From: catalog, To: catalog, CacheBytes: stored.WalkCache, Progress: p}
	for try := 1; ; try++ {
		var saved *checkpoint.Saved
		ref, err := lastCommitted(ctx, &s, catalog)
		if err == nil {
			saved, err = export.Run(ctx, name, ref)
		}
		if !errors.Is(err, checkpoint.ErrNotFound) || try == savepointTries {
			return saved, err
		}
		s.Logger.Debug("a checkpoint was deleted before it could be pinned", "error", err)
	}
}

// LastCommitted returns the manifest of the last committed checkpoint of a job, whether the job is
// running or not. It fails with a *NothingCommittedError if there is none.
func LastCommitted(
	ctx context.Context, s settings.Settings, catalog *checkpoint.Catalog,
) (*checkpoint.Manifest, error) {
	ref, err := lastCommitted(ctx, &s, catalog)
	if err != nil {
		return nil, err
	}
	return catalog.Read(ctx, ref.Location, "")
}

// newestPlain returns the newest checkpoint in refs that was taken without a transaction, or nil.
// Such a checkpoint counts as committed as soon as it is stored.
func newestPlain(ctx context.Context, catalog *checkpoint.Catalog, refs []checkpoint.Ref) (*checkpoint.Ref, error) {
	for i, r := range refs {
		m, err := catalog.Read(ctx, r.Location, "")
		var corrupt *checkpoint.CorruptError
		switch {
		case errors.As(err, &corrupt), errors.Is(err, checkpoint.ErrNotFound): // it is damaged, or was deleted meanwhile
		case err != nil:
			return nil, err
		case m.Transaction.IsZero():
			return &refs[i], nil
		}
	}
	return nil, nil
}

// lastCommitted finds the last committed checkpoint: the one that the ledger names, or a newer one
// that was taken without a transaction.
func lastCommitted(ctx context.Context, s *settings.Settings, catalog *checkpoint.Catalog) (checkpoint.Ref, error) {
	refs, err := catalog.List(ctx)
	if err != nil {
		return checkpoint.Ref{}, err
	}
	if len(refs) == 0 {
		return checkpoint.Ref{}, &failure.NothingCommittedError{Job: s.Job, Store: s.Checkpoint.Store.String()}
	}
	plain, err := newestPlain(ctx, catalog, refs[:1])
	if err != nil || plain != nil { // there is no need to ask Kafka
		return refs[0], err
	}
	t, err := OpenTransactions(ctx, *s)
	if err != nil {
		return checkpoint.Ref{}, err
	}
	defer t.Close()
	w, _, err := t.prepared(ctx)
	if err != nil {
		return checkpoint.Ref{}, fmt.Errorf("read the ledger: %w", err)
	}
	// Only a checkpoint after the ledger's can be a newer commit. refs[0] was checked above.
	isCovered := func(r checkpoint.Ref) bool { return w != nil && r.Checkpoint <= w.Checkpoint }
	plain, err = newestPlain(ctx, catalog, slices.DeleteFunc(refs[1:], isCovered))
	switch {
	case err != nil:
		return checkpoint.Ref{}, err
	case plain != nil:
		return *plain, nil
	case w == nil:
		return checkpoint.Ref{}, &failure.NothingCommittedError{Job: s.Job, Store: s.Checkpoint.Store.String()}
	}
	// List again: a running job may have stored the ledger's checkpoint after the first listing.
	if refs, err = catalog.List(ctx); err != nil {
		return checkpoint.Ref{}, err
	}
	i := slices.IndexFunc(refs, func(r checkpoint.Ref) bool { return r.Location == w.Manifest.Name })
	if i < 0 {
		return checkpoint.Ref{}, &failure.LostCheckpointError{
			Job: s.Job, Checkpoint: w.Checkpoint, Location: w.Manifest.Name, Cause: checkpoint.ErrNotFound,
		}
	}
	return refs[i], nil
}

// SavepointName returns the default name of a savepoint.
func SavepointName(now time.Time) string {
	return now.UTC().Format("20060102-150405")
}
