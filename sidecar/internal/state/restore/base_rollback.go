package restore

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/outputs"
)

// weir rollback leaves a request in the checkpoint store. The next attempt with the old pipeline
// finds it here, and restores the savepoint instead of the last checkpoint. It begins a repair if
// wrong rows must be corrected, or if unchanged queries keep their newer state.

// rollBack restores the savepoint of a rollback request. It returns nil if no request applies to
// m, the checkpoint that the attempt follows. manifest is the file of the last committed
// checkpoint, and returnTo is the file of the last one with the job's complete state. The two
// differ if the last committed checkpoint belongs to the replay of a rebuild. returnTo is then from
// before that rebuild, whereas m is from before it only if the job abandons the replay.
func rollBack(
	ctx context.Context, load *loader, m *checkpoint.Manifest, manifest, returnTo record.Blob,
) (*draft, error) {
	s := load.settings
	saved, err := stored.RollbackSavepoint(ctx, s, load.catalog, m)
	if err != nil || saved == nil {
		return nil, err
	}
	s.Logger.Warn("rolling back on request; the results since the savepoint are written again",
		"savepoint", saved.Name, "of_checkpoint", saved.Checkpoint, "last_checkpoint", m.Checkpoint)
	// Store how far the job had read, so that later commands know which input was read twice. The file
	// stays even if the restore fails. The job uses it only through Origin.Replayed, which is set
	// below, but weir dlq reads the newest such file in any case (Catalog.LastReplay).
	if !load.isDryRun() {
		if err := load.catalog.RecordReplay(ctx, m); err != nil {
			return nil, err
		}
	}

	base := baseAfter(m, manifest)
	// An instance may still have --from-savepoint from an earlier restore. The origin keeps that name,
	// so that neither the workers nor later attempts take the flag for a new instruction.
	name := cmp.Or(s.Restore.Savepoint, saved.Name)
	base.Savepoint = &checkpoint.Origin{Name: name, Digest: saved.Digest, Replayed: m.Checkpoint}
	widths := outputs.Widths(s.Graph, m, load.layout.Outputs)
	at, err := load.savepoint(ctx, chosenSavepoint{saved: saved, name: saved.Name, base: base, widths: widths})
	if err != nil {
		return nil, err
	}

	job := newRepairJob(s, load.kafka, load.catalog, at.Layout, m)
	r := &checkpoint.Repair{
		ID: checkpoint.RollbackID(m.Checkpoint), Phase: checkpoint.Replaying, Outputs: job.Corrections(saved.Savepoint),
	}
	kept, err := keptByRollback(ctx, load, job)
	if err != nil {
		return nil, err
	}
	if len(kept) > 0 {
		job.KeepInRollback(r, kept, returnTo)
	}

	// at.began enters the rollback into the history of the queries, whether or not it needs a repair.
	at.began = &repair.Beginning{From: saved.Savepoint, Kept: kept}
	// The rollback needs a repair if it has a topic to correct or to keep, a recreated upsert topic to
	// fill, or deletes in a database to guard. Otherwise its upsert topics all stay uncorrected, and
	// that outcome is recorded at once.
	isRecreated := len(r.Outputs) > 0 && repair.Recreated(at.Outputs, saved.Outputs) != nil
	hasOtherWork := (isRecreated || repair.ReachesDatabase(s.Graph, r)) && repair.Unsupported(s) == ""
	switch {
	case len(r.Corrected())+len(kept) > 0 || hasOtherWork:
		at.Repair = r
	case len(r.Outputs) > 0 && !load.isDryRun():
		closer := repairCloser{settings: s, catalog: load.catalog, status: load.status, written: m.Written}
		at.uncorrected, err = r, closer.recordOutcome(ctx, r)
	}
	return at, err
}

// keptByRollback returns the topics whose queries keep their newer state in the requested rollback.
// The command has checked that this is possible, but the job has run on since, so the checks are
// repeated. If they fail, the rollback is refused if the request requires keeping the topics.
// Otherwise it replays them too, with a warning. A dry run skips these checks and keeps nothing.
func keptByRollback(ctx context.Context, load *loader, job *repair.Job) ([]string, error) {
	request, err := load.catalog.Rollback(ctx)
	if err == nil && request == nil {
		err = errors.New("the rollback request was withdrawn during the restore")
	}
	if err != nil || request.Keep == nil || load.isDryRun() {
		return nil, err
	}

	topics := request.Keep.Topics
	err = job.CheckRollback(topics)
	if err == nil {
		err = job.CheckDrained(ctx, topics)
	}
	obstacle, found := errors.AsType[*repair.KeepError](err)
	if !found {
		return topics, err
	}

	text := "the rollback cannot keep the queries of " + strings.Join(topics, ", ") + ", because " + obstacle.Cause
	if request.Keep.Required {
		return nil, &repair.RefusedError{Reason: text + "; start the newer pipeline and stop it gracefully, " +
			"or run weir rollback again with --also all and the consent that it asks for"}
	}
	load.status.Warn(text + "; it replays them too")
	return nil, nil
}
