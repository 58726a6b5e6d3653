package restore

import (
	"cmp"
	"context"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/formats/allowance"
	"github.com/weirstream/weir/internal/report/damage"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
	"github.com/weirstream/weir/topology"
)

// The base is the stored state that an attempt continues from. This file decides which of the
// candidates it is. The other base*.go files each handle one of them.

// draft is a Point with its layout and its base, and what the later phases must know about that
// base.
type draft struct {
	Point
	// continuing is a copy of the settings whose graph is adapted to continue from the stored state;
	// see topology.GraphFor. The phases that compare or convert that state must use this graph, because
	// the job will run it. It is nil in a new job, which has no such state.
	continuing *settings.Settings
	// entries are those of the restored checkpoint or savepoint.
	entries stored.Entries
	// ofSinks has the transitions of the sinks; see stored.SinkCheck.
	ofSinks []topology.Transition
	// moves are the requests by which this attempt moves sources.
	moves []seek.Request
	// rebuilds is true if the attempt begins a rebuild. scope then says which rows of each output
	// the rebuild may change. It is nil if the rebuild computes all outputs from all input.
	rebuilds bool
	scope    *checkpoint.Scope
	// late is nil unless the attempt begins a rebuild with --count-late.
	late *allowance.Allowance
	// began is nil unless the attempt begins a rebuild or a rollback.
	began *repair.Beginning
	// uncorrected is the repair of a rollback that can correct none of its upsert topics, or nil.
	uncorrected *checkpoint.Repair
	// damage has the losses that the phases have accepted so far.
	damage []damage.Entry
}

// chooseBase restores the first of these that applies: a rollback request, a rebuild request, the
// savepoint in the settings, and the last checkpoint. A new job has none of them.
func chooseBase(ctx context.Context, load *loader, found recovered, asked requests) (*draft, error) {
	flags, last := load.settings.Restore, asked.last
	configured := savepointFlag{settings: load.settings, catalog: load.catalog, load: load, ledger: found.ledger}
	// Kafka has a commit record, but its checkpoint cannot be read. Only a savepoint can replace it.
	if found.unreadable != nil {
		return configured.replaceLostCheckpoint(ctx, found.commitRecord, found.unreadable)
	}

	// With --replay=N, the user asks to go back to the savepoint of --from-savepoint although checkpoint
	// N is committed. If N is the last checkpoint, that has priority over a rollback or a rebuild.
	if last != nil && flags.Replay != last.Checkpoint {
		// A new repair records returnTo as the checkpoint with the job's complete state. A checkpoint
		// from the replay of a rebuild has no such state, so the one from before that rebuild
		// (beforeReplay) takes its place.
		returnTo := cmp.Or(asked.beforeReplay, found.manifest)
		if at, err := rollBack(ctx, load, last, found.manifest, returnTo); at != nil || err != nil {
			return at, err
		}
		rebuild := rebuilder{load: load, last: last, manifest: found.manifest, returnTo: returnTo}
		if at, err := rebuild.beginIfDue(ctx, asked.orders); at != nil || err != nil {
			return at, err
		}
	}

	switch {
	case flags.Savepoint != "":
		return configured.savepointOrCheckpoint(ctx, last, found.manifest)
	case last != nil:
		return load.checkpoint(ctx, last, found.manifest)
	}
	return &draft{Point: Point{Layout: load.layout}}, nil
}

// baseAfter returns a base without state, which continues the checkpoint IDs and the cursors of m.
func baseAfter(m *checkpoint.Manifest, manifest record.Blob) Base {
	return Base{Checkpoint: m.Checkpoint, Committed: m.Created, Manifest: manifest, Cursors: m.Cursors}
}
