package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/txsink"
)

// This file writes the files from which the workers restore: migrated state, and copies of what a
// savepoint holds. write_state.go converts the entries, and write_kept.go merges state after a
// repair.

// baseWriter stores the files of a base that has passed the checks of the loader. The files belong
// to the attempt's run. If the attempt ends before its first checkpoint, the next one writes them
// again.
type baseWriter struct {
	settings *settings.Settings
	catalog  *checkpoint.Catalog
	status   *status.Tracker
	txns     *txsink.Transactions
	run      string
	// failedBefore is true if other attempts have stored files since the last committed checkpoint.
	failedBefore bool
	// beforeReplay is zero unless the last checkpoint was taken during the replay of a rebuild. It is
	// then the manifest of the last checkpoint before that rebuild.
	beforeReplay record.Blob
}

// fromCheckpoint completes at.Base with the state of c. After the replay of a repair that keeps
// outputs, it also replaces the positions and the transitions.
func (w *baseWriter) fromCheckpoint(
	ctx context.Context, at *draft, c stored.Checkpoint, originals stored.Originals,
) (err error) {
	base := &at.Base
	w.collectOrphans(ctx, base.Manifest)
	if base.InFlight, err = w.addOriginals(ctx, base.InFlight, originals); err != nil {
		return err
	}
	// If an earlier release wrote c and cannot read this release's checkpoints, first keep a
	// savepoint with which the user can return to it.
	back := wayBack{
		settings: w.settings, catalog: w.catalog, status: w.status, committed: base.Manifest, beforeReplay: w.beforeReplay,
	}
	if err := back.keep(ctx, c); err != nil {
		return failure.WrapCheckpoint(err, w.settings.Job, c.Checkpoint, base.Manifest.Name)
	}

	// In the first attempt after a replay with kept outputs, the kept steps get their state from
	// before the repair. at.continuing has the settings with the form of the pipeline that fits the
	// stored state; see stored.Continuing.
	if mergesKeptState(c.Repair, at.Repair) {
		merged, err := w.migration(at).mergeKeptState(ctx, c, at.continuing)
		base.States, base.Positions, at.Transitions = merged.states, merged.positions, merged.transitions
		at.Marks = merged.marks
		return err
	}
	base.States, err = w.migration(at).ofCheckpoint(ctx, c, at.Transitions)
	return err
}

// fromSavepoint completes at.Base with copies of the files of s. name is used in messages.
func (w *baseWriter) fromSavepoint(
	ctx context.Context, at *draft, s stored.Savepoint, name string, originals stored.Originals,
) (err error) {
	w.settings.Logger.Info("restoring a savepoint", "savepoint", name, "of_job", s.Job, "of_checkpoint", s.Checkpoint,
		"taken", s.Taken)
	base := &at.Base
	err = w.copyState(ctx, at, s.InFlightRecords(at.Transitions))
	if err == nil {
		base.InFlight, err = w.addOriginals(ctx, base.InFlight, originals)
	}
	if err == nil {
		base.TableFiles, err = w.copyTableFiles(ctx, s)
	}
	return failure.WrapSavepoint(name, err)
}

// copyState completes at.Base with copies of the stored state that is restored (at.entries), and of
// its in-flight records.
func (w *baseWriter) copyState(ctx context.Context, at *draft, inFlight stored.InFlight) (err error) {
	base, m := &at.Base, w.migration(at)
	// The plan must encode keys as the stored state does, and note which fields the stored rows lack.
	// Holds reports whether a stored step may have entries.
	m.keepForms(at.Transitions, at.entries.Holds)
	w.collectOrphans(ctx, base.Manifest)
	c, err := m.newConverter(at.entries)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.scratch.Close()) }()

	base.Positions = at.entries.Offsets()
	base.States, err = c.operators(ctx, at.Transitions, at.entries.Holds)
	if err == nil {
		base.InFlight, err = w.copyInFlight(ctx, inFlight)
	}
	return err
}

func (w *baseWriter) migration(at *draft) migration {
	return migration{
		settings: w.settings, catalog: w.catalog, status: w.status, run: w.run, plan: at.Plan, transitions: at.Transitions,
	}
}

// collectOrphans deletes the files of attempts that failed before their first checkpoint. Each may
// have left a full copy of the state. Nothing else deletes them until this attempt has a
// checkpoint, but they may fill the store so that no checkpoint can be written. Without
// transactions, collectOrphans does nothing, because the earlier attempts might still be running.
func (w *baseWriter) collectOrphans(ctx context.Context, committed record.Blob) {
	if !w.failedBefore || !w.settings.ExactlyOnce() {
		return
	}
	// alone fails if another instance has begun to fence this attempt. The files that look like
	// orphans may then belong to that instance, and must stay.
	alone := func(ctx context.Context) error {
		ctx, cancel := context.WithTimeoutCause(ctx, w.settings.Timeouts.Start, failure.ErrStartTimeout)
		defer cancel()
		taken, _, err := w.txns.TakenOver(ctx)
		if err == nil && taken != txsink.TookNone {
			err = errors.New("another instance is taking over the job")
		}
		return err
	}
	if err := w.catalog.CollectOrphans(ctx, w.run, committed.Name, alone); err != nil {
		w.settings.Logger.Warn("could not delete the files of earlier attempts from the checkpoint store", "error", err)
	}
}

// copyInFlight copies in-flight files to the run of the attempt, where workers find
// them like those of a checkpoint.
func (w *baseWriter) copyInFlight(ctx context.Context, s stored.InFlight) ([]record.InFlight, error) {
	copies := slices.Clone(s.Files)
	for i := range copies {
		h := &copies[i]
		content, err := s.Content(ctx, h.Blob)
		if err == nil {
			h.Blob, err = w.catalog.Put(ctx, fmt.Sprintf("%s/in-flight-restored-%d", w.run, h.Subtask), content)
		}
		if err != nil {
			return nil, fmt.Errorf("copying the in-flight records of %s: %w", s.From, err)
		}
	}
	return copies, nil
}

// addOriginals stores o as a further in-flight file. After an edit, an in-flight record may no
// longer fit the step that it was going to. o has the input records from which such records were
// made, read from Kafka again.
func (w *baseWriter) addOriginals(
	ctx context.Context, inFlight []record.InFlight, o stored.Originals,
) (_ []record.InFlight, err error) {
	if o.Records == 0 {
		return inFlight, nil
	}

	handle := o.Handle
	if handle.Blob, err = w.catalog.Put(ctx, fmt.Sprintf("%s/in-flight-reread", w.run), o.File); err != nil {
		return nil, fmt.Errorf("storing the input of in-flight records: %w", err)
	}
	w.settings.Logger.Info("in-flight records do not fit the changed pipeline, so their input was read again",
		"records", o.Records)
	return append(inFlight, handle), nil
}

// copyTableFiles copies the table files of a savepoint to the run of the attempt, because
// checkpoints must not depend on the savepoint.
func (w *baseWriter) copyTableFiles(ctx context.Context, s stored.Savepoint) ([]checkpoint.TableFile, error) {
	var copies []checkpoint.TableFile
	for i, t := range s.TableFiles {
		content, err := s.Content(ctx, t.Blob)
		if err == nil {
			t.Blob, err = w.catalog.Put(ctx, fmt.Sprintf("%s/table-restored-%d", w.run, i), content)
		}
		if err != nil {
			return nil, fmt.Errorf("copying the file of source %s from %s: %w", t.Source, s, err)
		}
		copies = append(copies, t)
	}
	return copies, nil
}
