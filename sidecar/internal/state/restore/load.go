package restore

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/instance/status"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/sidecar/internal/topics/outputs"
	"github.com/weirstream/weir/sidecar/internal/topics/seek"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// Once a checkpoint or savepoint is chosen, this file checks it against the pipeline and the
// topics. It plans the job to fit the state, decides what becomes of each stored operator, and
// fails if state would be lost without the user's consent.

// loader checks that the pipeline can continue from a checkpoint or a savepoint, and makes that the
// base of a draft. A draft, defined in base.go, is the Point that the phases are still filling in.
// Its field continuing has the settings with the variant of the pipeline, such as the order of
// joins, that fits the stored state. The loader leaves all writes to its writer.
type loader struct {
	settings *settings.Settings
	kafka    *kafka.Cluster
	catalog  *checkpoint.Catalog
	status   *status.Tracker
	txns     *txsink.Transactions
	layout   Layout
	// seeks are the values of --seek that the job has applied.
	seeks seek.History
	// orders has the stored rebuild request, if there is one.
	orders repair.Orders
	// last is the checkpoint that the attempt follows, or nil.
	last *checkpoint.Manifest
	// writer is nil in a dry run.
	writer *baseWriter
}

func (l *loader) isDryRun() bool { return l.writer == nil }

func (l *loader) newDraft(layout fitted, base Base) *draft {
	return &draft{Point: Point{Layout: layout.Layout, Base: base, Seeks: l.seeks}, continuing: layout.continuing}
}

func (l *loader) sinks(last *checkpoint.Manifest) stored.SinkCheck {
	return stored.SinkCheck{Settings: l.settings, Catalog: l.catalog, Last: last, IsFenced: l.txns != nil}
}

func (l *loader) mirrors(layout Layout) mirrorCheck {
	return mirrorCheck{settings: l.settings, kafka: l.kafka, catalog: l.catalog, txns: l.txns, layout: layout}
}

// checkpoint makes m, which is stored in the file manifest, the base of a draft. It plans the job
// to fit m, and fails if state, input or in-flight records would be lost without consent. It then
// has the writer migrate the state. A dry run ends before the check of the in-flight records.
func (l *loader) checkpoint(ctx context.Context, m *checkpoint.Manifest, manifest record.Blob) (*draft, error) {
	if err := refuseSubstitute(m); err != nil {
		return nil, err
	}
	from := stored.Checkpoint{Manifest: m}
	if err := stored.CheckWaits(l.settings, from); err != nil {
		return nil, err
	}
	layout, err := l.fitCheckpoint(from)
	if err != nil {
		return nil, err
	}
	at := l.newDraft(layout, Base{
		Checkpoint: m.Checkpoint, Committed: m.Created, Manifest: manifest, Positions: m.Positions,
		Savepoint: m.Savepoint, InFlight: m.InFlight, Cursors: m.Cursors, TableFiles: m.TableFiles,
	})
	if at.Repair, err = l.continuedRepair(ctx, at, m); err != nil {
		return nil, err
	}

	// Recreated upsert topics are filled from the state, but not during a repair, whose state is
	// incomplete.
	if !at.Repair.In(checkpoint.Replaying, checkpoint.Correcting) { // see repair/recreated.go
		at.continuing = at.refilling(at.continuing, repair.KnownOutputs(m))
	}
	_, at.Transitions, err = from.Compare(ctx, at.continuing, stored.WalkCheckpoint(from, l.settings, l.catalog))
	if err != nil {
		return nil, &failure.LostCheckpointError{
			Job: l.settings.Job, Checkpoint: m.Checkpoint, Location: manifest.Name, Cause: err,
		}
	}
	if at.ofSinks, err = l.sinks(m).Edit(ctx, m.Cursors, at.Transitions); err != nil {
		return nil, err
	}
	if err := l.checkLoss(at, from, at.Transitions); err != nil {
		return nil, err
	}
	at.entries = stored.CheckpointEntries(from, l.settings, l.catalog)
	if err := l.adoptPositions(ctx, at, m.Positions, l.mirrors(at.Layout)); err != nil || l.isDryRun() {
		return at, err
	}

	// Check fits the in-flight records to the new plan, and updates inFlight.Files to match. If the
	// plan has no place for a record, Check may read its input record from Kafka again. originals has
	// those input records. Moved tells Check that --seek moves a source, after which the stored
	// offsets may name other records.
	inFlight := from.InFlightRecords(l.catalog, at.Transitions)
	inFlight.Moved = len(at.moves) > 0
	originals, err := inFlight.Check(ctx, l.settings, at.Plan)
	if err != nil {
		return nil, err
	}
	at.Base.InFlight = inFlight.Files
	l.noteDropped(at, originals)
	return at, l.writer.fromCheckpoint(ctx, at, from, originals)
}

// fitCheckpoint fits the plan to a checkpoint, and checks the output topics.
func (l *loader) fitCheckpoint(c stored.Checkpoint) (fitted, error) {
	var groups int
	// State and in-flight records are stored by key group, so the plan should keep their number.
	if len(c.States)+len(c.InFlight) > 0 {
		groups = c.Groups
	}
	layout, err := l.layout.fit(l.settings, c, outputs.Widths(l.settings.Graph, c.Manifest, l.layout.Outputs), groups)
	if err != nil {
		return fitted{}, err
	}
	return layout, layout.checkOutputs(l.settings, c.Manifest)
}

// continuedRepair returns the repair that this attempt runs after restoring the checkpoint m, or
// nil. That may be a later phase of the repair than m has. If m ends a replay, it first compares
// the replayed tables with those of the job. It fails if the pipeline or the settings have changed
// so that the repair cannot go on.
func (l *loader) continuedRepair(
	ctx context.Context, at *draft, m *checkpoint.Manifest,
) (_ *checkpoint.Repair, err error) {
	r := m.Repair
	if err := repair.CheckEdit(at.continuing.Graph, r); err != nil {
		return nil, err
	}
	if !l.isDryRun() && repair.AwaitsComparison(r) {
		if r, err = l.compareTables(ctx, m); err != nil {
			return nil, err
		}
	}

	next := l.orders.Next(r)
	if why := repair.Unsupported(l.settings); why != "" && next.In(checkpoint.Replaying, checkpoint.Correcting) {
		return nil, &repair.RefusedError{Reason: fmt.Sprintf(
			"the repair of the outputs cannot continue, because %s; undo that change until the repair has ended", why)}
	}
	return next, nil
}

// compareTables returns the repair of m, which ends a replay, with the outcome of comparing its
// tables with those from before the rebuild.
func (l *loader) compareTables(ctx context.Context, m *checkpoint.Manifest) (*checkpoint.Repair, error) {
	former, err := BeforeReplay(ctx, l.catalog, m)
	if err != nil {
		return nil, err
	}
	job := repair.Job{Settings: l.settings, Kafka: l.kafka, Last: former, Catalog: l.catalog}
	r, details, err := job.CompareTables(ctx, l.catalog, m)
	if details != "" {
		l.settings.Logger.Warn("the replayed table differs from the job's", "table", r.Doubts.Table, "rows", details)
	}
	return r, err
}

// chosenSavepoint is a savepoint to restore.
type chosenSavepoint struct {
	saved *checkpoint.Saved
	// name is used in messages.
	name string
	// base has what continues from the job's last checkpoint, such as the checkpoint IDs.
	base Base
	// widths has the number of partitions that the job writes, for each output topic that has more
	// partitions than that.
	widths topology.Partitions
	// kept are the topics whose queries do not continue from the savepoint.
	kept []string
	// byFlag is true for the savepoint of --from-savepoint.
	byFlag bool
	// rebuilds is true for the savepoint of weir rebuild --from.
	rebuilds bool
}

// savepoint makes the state and the positions of a savepoint the base of a draft. It makes the same
// checks as for a checkpoint, and then has the writer copy the state. The cursors and the history
// of --seek do not go back to the savepoint: the job keeps its own, and adds those that it lacks.
func (l *loader) savepoint(ctx context.Context, chosen chosenSavepoint) (*draft, error) {
	s := stored.Savepoint{Saved: chosen.saved}
	// For a rollback or a rebuild, the job has made its choice when it continued its checkpoint.
	if err := stored.CheckWaits(l.settings, s); err != nil && chosen.byFlag {
		return nil, failure.WrapSavepoint(chosen.name, err)
	}
	layout, err := l.fitSavepoint(s, chosen.widths)
	if err != nil {
		return nil, err
	}
	at := l.newDraft(layout, chosen.base)
	at.FromSavepoint = chosen.byFlag
	at.Base.Cursors = stored.MergeCursors(at.Base.Cursors, s.Cursors)

	// Recreated upsert topics are filled from the state now, unless a repair will do that at its
	// end.
	if chosen.byFlag || repair.Unsupported(l.settings) != "" { // no repair follows
		at.continuing = at.refilling(at.continuing, s.Outputs)
	}
	compare := stored.Transitions
	if chosen.rebuilds {
		compare = stored.RebuildTransitions
	}
	if at.Transitions, err = compare(at.continuing, s); err != nil {
		return nil, failure.WrapSavepoint(chosen.name, err)
	}
	if chosen.byFlag {
		at.ofSinks, err = l.sinks(l.last).Edit(ctx, at.Base.Cursors, at.Transitions)
	} else {
		at.ofSinks, err = l.sinks(l.last).Deliveries(ctx, at.Base.Cursors)
	}
	if err != nil {
		return nil, err
	}
	needed := repair.NeededTransitions(at.continuing.Graph, s, chosen.kept, at.Transitions)
	if err := l.checkLoss(at, s, needed); err != nil {
		return nil, failure.WrapSavepoint(chosen.name, err)
	}
	at.entries = stored.SavepointEntries(s)

	savedSeeks, err := checkpoint.SeeksIn(s.Plan)
	if err != nil {
		return nil, err
	}
	at.Seeks = l.mergeSeeks(savedSeeks)
	// If --seek has moved a source to a copy of its topic since the savepoint, the offsets of the
	// savepoint do not belong to that copy. With precedesCopy, --accept-loss does not skip that check.
	mirrors := l.mirrors(at.Layout)
	mirrors.fromSavepoint, mirrors.precedesCopy = chosen.byFlag, l.seeks.LeftTopicSince(savedSeeks)
	if err := l.adoptPositions(ctx, at, s.Positions, mirrors); err != nil {
		return nil, err
	}

	inFlight := s.InFlightRecords(at.Transitions)
	inFlight.Moved = len(at.moves) > 0
	originals, err := inFlight.Check(ctx, l.settings, at.Plan)
	if err != nil || l.isDryRun() {
		return at, failure.WrapSavepoint(chosen.name, err)
	}
	l.noteDropped(at, originals)
	return at, l.writer.fromSavepoint(ctx, at, s, chosen.name, originals)
}

// noteDropped counts it as damage if in-flight records are dropped because of --accept-loss.
func (l *loader) noteDropped(at *draft, originals stored.Originals) {
	if originals.Dropped > 0 {
		text := fmt.Sprintf("an edit has dropped in-flight records (%d)", originals.Dropped)
		at.damage = append(at.damage, damagedInput(l.settings, "", text, true))
	}
}

// fitSavepoint fits the plan to a savepoint, and checks the output topics.
func (l *loader) fitSavepoint(s stored.Savepoint, widths topology.Partitions) (fitted, error) {
	written := maps.Clone(l.layout.Partitions)
	maps.Copy(written, widths)
	if err := s.CheckGroups(l.settings.Graph, written); err != nil {
		return fitted{}, err
	}

	// Unlike the state of a checkpoint, that of a savepoint can be restored with any number of key
	// groups. Its in-flight records cannot, because their keys do not always tell their groups.
	var groups int
	if len(s.InFlight) > 0 {
		groups = s.Groups
	}
	layout, err := l.layout.fit(l.settings, s, widths, groups)
	if err != nil {
		return fitted{}, err
	}
	return layout, layout.checkOutputs(l.settings, &checkpoint.Manifest{Checkpoint: s.Checkpoint, Outputs: s.Outputs})
}

// mergeSeeks returns the seeks of the job and those of a savepoint. It warns of each move that the
// savepoint undoes.
func (l *loader) mergeSeeks(saved seek.History) seek.History {
	for _, s := range l.seeks.Without(saved) {
		if s.Moves() {
			l.status.Warn(fmt.Sprintf("the savepoint precedes --seek %s, which is not applied again; the source "+
				"continues from the offsets of the savepoint", s.Request))
		}
	}
	return slices.Concat(l.seeks, saved.Without(l.seeks))
}

// checkLoss fails if an operator in list or a cursor loses state, or if the pipeline reads a field
// that stored rows lack, without the user's consent. It also logs the other effects of the edit,
// such as an added source whose old records are behind the watermark.
func (l *loader) checkLoss(at *draft, from stored.State, list []topology.Transition) error {
	for _, late := range stored.LateHistory(at.continuing, from, at.Transitions) {
		l.settings.Logger.Warn("the history of an added input is late", "source", late.Operator, "detail", late.Reason)
	}
	for _, sink := range topology.NewlyNetted(at.continuing.Graph, from.Blueprint()) {
		l.settings.Logger.Warn("a sink begins to write net changes", "sink", sink, "detail", topology.NewlyNettedText)
	}
	if work := topology.BackfillOf(list); work != nil {
		l.settings.Logger.Info("recomputing new and changed queries from stored tables", "tables", work.Tables,
			"operators", work.Readers)
	}
	for _, t := range list {
		for _, c := range t.Changes {
			if c.Warning {
				l.settings.Logger.Warn("an edit has a side effect", "operator", c.Operator, "detail", c.Reason)
			}
		}
	}
	// Missing fields, which would read as null, are reported before lost state. Otherwise the error
	// would suggest only --drop-state, which would also drop the rows that merely lack a field.
	if err := stored.CheckNulls(at.continuing, from, list); err != nil {
		return err
	}
	return stored.CheckLoss(at.continuing, from, slices.Concat(list, at.ofSinks))
}

// adoptPositions fits the sources of the plan to the restored positions. It notes in the draft
// which sources --seek will move, and which have lost their topic. It fails if an input topic was
// deleted while it may have had unread records, or was replaced by a copy from another cluster, in
// which the stored offsets mean nothing (see mirrorCheck).
func (l *loader) adoptPositions(
	ctx context.Context, at *draft, positions []record.Position, mirrors mirrorCheck,
) (err error) {
	at.Edit = stored.EditOf(l.settings, at.entries.State)
	at.Plan.KeepSourceNames(positions)
	at.moves = pendingMoves(l.settings, at.Seeks)
	// The checks below skip the positions that a move replaces, because the job will not use them.
	positions = staying(positions, at.moves)
	if err := mirrors.offerCopies(ctx, at.Edit, positions, at.Seeks); err != nil {
		return err
	}

	deleted := deletedInputs{settings: l.settings, kafka: l.kafka, catalog: l.catalog, status: l.status, lost: &at.damage}
	if at.deleted, err = deleted.find(ctx, positions, at.Partitions); err != nil {
		return err
	}
	return inputs.CheckNames(l.settings, at.Edit, at.Plan.Sources, positions)
}
