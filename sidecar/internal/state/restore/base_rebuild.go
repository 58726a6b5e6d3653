package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
)

// A rebuild computes the state again by replaying the input. This file chooses where that replay
// begins: with no state, at a savepoint, or at a head start. A head start is the state that the
// command weir rebuild has already computed beside the running job.

// rebuilder chooses the state with which the replay of a rebuild begins.
type rebuilder struct {
	load *loader
	// last is the checkpoint that the attempt follows.
	last *checkpoint.Manifest
	// manifest is the file of the last committed checkpoint. returnTo is the file of the last one
	// with the job's complete state. They differ if the last committed checkpoint belongs to the
	// replay of a rebuild, whether or not the job abandons that replay: returnTo is then from before
	// that rebuild. PlanRebuild and ResolveRound, which run beside the job, leave both zero.
	manifest, returnTo record.Blob
}

// beginIfDue returns nil unless this attempt begins a rebuild.
func (b rebuilder) beginIfDue(ctx context.Context, orders repair.Orders) (*draft, error) {
	// The last checkpoint's repair belongs to this request, and is past the pause before the replay.
	hasBegun := orders.Request.Caused(b.last.Repair) && !b.last.Repair.In(checkpoint.Pausing)
	if hasBegun {
		return nil, nil
	}
	if !orders.Rebuilds() {
		return nil, refuseCanceled(ctx, b.load.catalog, orders, b.last.Written)
	}
	return b.begin(ctx, orders.Request)
}

// refuseCanceled fails if this pipeline was deployed for a rebuild that has since been canceled or
// has expired. It would otherwise continue from the old state as an ordinary edit.
func refuseCanceled(
	ctx context.Context, catalog *checkpoint.Catalog, orders repair.Orders, written *checkpoint.Written,
) error {
	own := orders.Revision
	// Nothing is refused if the checkpoint names no revision, or if this pipeline has written it.
	if written == nil || written.Revision == own {
		return nil
	}
	request := orders.Request
	// The caller has found no pending request for this revision, so one that still exists has
	// expired. That is harmless if the request did not come with an edit (Unchanged).
	expired := request != nil && request.Revision == own && !request.Unchanged
	// A cancellation has left a note under the revision.
	if note, err := catalog.CanceledRebuilds().Get(ctx, own); err != nil || note == "" && !expired {
		return err
	}
	return &repair.RefusedError{Reason: "the rebuild with revision " + own + " was canceled or has expired; " +
		"run the former pipeline, and deploy this one only with weir rebuild or weir upgrade"}
}

func (b rebuilder) planner() rebuildPlanner {
	l := b.load
	return rebuildPlanner{settings: l.settings, kafka: l.kafka, catalog: l.catalog, layout: l.layout, last: b.last}
}

// begin plans the requested rebuild, checks the user's consent, and returns its base. It returns
// nil if the job must pause first.
func (b rebuilder) begin(ctx context.Context, request *checkpoint.Rebuild) (*draft, error) {
	plan, err := b.planner().plan(ctx, request)
	// The last checkpoint may hold results that are due and not yet written (Unfinished). The former
	// pipeline must write them in the phase Pausing, before the replay. If the rebuild does not change
	// the pipeline, and its request asks for that phase (Pause), this attempt runs it, and a later
	// one begins the rebuild.
	if err == nil && plan.Unfinished && plan.Rebuilding.Unchanged && request.Pause {
		return nil, nil
	}
	if err == nil {
		// With AtHandover, the job pauses only when the cluster switches to the new revision. A dry run
		// comes before that, so it must not fail because the job has not paused yet.
		if b.load.isDryRun() && request.AtHandover {
			plan.Unfinished = false
		}
		err = checkConsent(plan.Rebuild, request)
	}
	if err != nil {
		return nil, fmt.Errorf("a rebuild is requested, which weir rebuild --cancel withdraws: %w", err)
	}

	// The store keeps this manifest until the replay ends, so that the job can return to it if the
	// rebuild is abandoned.
	plan.Rebuilding.Former = b.returnTo
	// A checkpoint without a history has plan version 2 or lower. If the rebuild is canceled, the
	// binary that wrote it must be able to read the manifests, and it does not know Repair.JobRows.
	if !b.last.Written.HasHistory() {
		plan.Compared = nil
	}
	head, err := b.findHeadStart(ctx, request, plan)
	if err != nil {
		return nil, fmt.Errorf("reading the state that weir rebuild has computed: %w", err)
	}
	// The request's scope says which rows the input sufficed to correct at that time. Kafka may have
	// deleted more since, so a job that replays the input itself decides that again. The user may
	// have asked for the stored rows of the scope's tables, so that choice stays.
	if head == nil && request.Scope != nil && !b.load.isDryRun() {
		undecided := *request
		undecided.Scope, undecided.HeadStart, undecided.StoredRows = nil, false, request.Scope.Tables
		return b.begin(ctx, &undecided)
	}
	return b.beginReplay(ctx, plan, head)
}

// checkConsent fails if the plan has a risk that the user did not accept with the request, usually
// because it has arisen since. One such risk is Unfinished: the job has not paused, so its last
// checkpoint may hold results for an append topic that are due and not yet written. UnknownHistory
// is exempt. It says only that this process cannot read the cleanup policy of an input topic.
func checkConsent(plan *repair.Rebuild, request *checkpoint.Rebuild) error {
	if plan.Unfinished && !slices.Contains(request.Accepted, repair.Unfinished) {
		return new(failure.NotPausedError)
	}
	for _, risk := range plan.Risks {
		if risk.Kind != repair.UnknownHistory && !risk.AcceptedBy(request) {
			return &repair.RefusedError{Reason: risk.Text}
		}
	}
	return nil
}

// findHeadStart returns the state that the command has computed for the rebuild, or nil.
func (b rebuilder) findHeadStart(
	ctx context.Context, request *checkpoint.Rebuild, plan plannedRebuild,
) (*checkpoint.Manifest, error) {
	if !request.HeadStart || b.load.isDryRun() {
		return nil, nil
	}
	m, err := b.load.catalog.HeadStart(request.ID).Latest(ctx)
	if err != nil {
		return nil, err
	}

	misfit, err := b.planner().misfit(ctx, plan, m)
	if err != nil {
		return nil, err
	}
	if misfit != "" {
		b.load.status.Warn("the job replays the whole history, and ignores the state from weir rebuild, because " + misfit)
		return nil, nil
	}
	b.load.settings.Logger.Info("continuing from the head start of the rebuild", "repair", plan.ID, "computed", m.Created)
	return m, nil
}

// beginReplay continues from the head start, or starts over if head is nil.
func (b rebuilder) beginReplay(
	ctx context.Context, plan plannedRebuild, head *checkpoint.Manifest,
) (at *draft, err error) {
	if head != nil {
		at, err = b.useHeadStart(ctx, plan, *head)
	} else {
		at, err = b.startOver(ctx, plan)
	}
	if err != nil {
		return nil, err
	}
	if head == nil { // a head start brings its own list
		plan.JobRows = repair.ToCompare(plan.Compared)
	}
	at.Repair, at.rebuilds, at.scope, at.late = plan.Repair, true, plan.Scope, plan.late
	at.began = &repair.Beginning{Kept: plan.Kept, Scope: plan.Scope, TableStarts: plan.TableStarts}
	if plan.saved != nil {
		at.began.From = plan.saved.Savepoint
	}
	return at, nil
}

// useHeadStart restores m in place of the job's last checkpoint, as the beginning of the rebuild.
func (b rebuilder) useHeadStart(ctx context.Context, plan plannedRebuild, m checkpoint.Manifest) (*draft, error) {
	if err := b.checkDeliveries(ctx, plan); err != nil {
		return nil, err
	}

	// The head start supplies the state and the positions, but was computed outside the job. The
	// checkpoint IDs, the cursors and the record of the restored savepoint continue from the job's
	// last checkpoint, as in startOver. The loader gets no cursors, so that it does not ask for a second
	// consent to what checkDeliveries has accepted.
	last, r := b.last, plan.Repair
	m.Checkpoint, m.Created = last.Checkpoint, last.Created
	m.Savepoint, m.Cursors = last.Savepoint, nil
	// JobRows names the tables to compare with the job's. If the command has finished its replay, it
	// has made that comparison already.
	if m.Repair.Done {
		m.Repair = new(*m.Repair)
		m.Repair.JobRows = nil
	}
	at, err := b.load.checkpoint(ctx, &m, b.manifest)
	if err != nil {
		return nil, err
	}
	at.Base.Cursors = last.Cursors
	at.damage = append(at.damage, m.Damage...) // the records that the replay has dropped as late

	// The rebuild takes over what the replay has found so far: where it began, the signs that it
	// did not read the input as the job did, and which outputs lack input (Partial).
	r.Starts, r.Doubts, r.JobRows = m.Repair.Starts, m.Repair.Doubts, m.Repair.JobRows
	for i, c := range r.Outputs {
		lackedInput := func(was checkpoint.Correction) bool { return was.Topic == c.Topic && was.Partial }
		r.Outputs[i].Partial = c.Partial || slices.ContainsFunc(m.Repair.Outputs, lackedInput)
	}
	// The correctors have stored the last row that the replay has computed for each output key so
	// far. The corrections need those rows; see package correct.
	at.Base.States = append(at.Base.States, correctorStates(r, &m)...)
	return at, nil
}

// startOver returns the base of a rebuild that has no head start. It restores the savepoint of the
// request, or only the rows of some tables from the last checkpoint, or no state at all.
//
// The base keeps the record of the savepoint that the job was last restored from. Without it, the
// next attempt would obey an old --from-savepoint or a completed rollback request a second time.
func (b rebuilder) startOver(ctx context.Context, plan plannedRebuild) (*draft, error) {
	base := baseAfter(b.last, b.manifest)
	base.Savepoint = b.last.Savepoint
	if saved := plan.saved; saved != nil {
		return b.load.savepoint(ctx, chosenSavepoint{
			saved: saved, name: saved.Name, base: base, widths: plan.layout.Widths, kept: plan.Kept, rebuilds: true,
		})
	}

	err := b.checkDeliveries(ctx, plan)
	at := b.load.newDraft(plan.layout, base)
	if tables := plan.Scope.StoredTables(); err == nil && len(tables) > 0 {
		err = b.load.tables(ctx, at, storedTables{last: b.last, catalog: plan.catalog, sources: tables})
	}
	return at, err
}

// checkDeliveries fails if the rebuild abandons the backlog of a destination without --drop-state. A
// rebuild replaces all state, but the cursors of deliveries continue.
func (b rebuilder) checkDeliveries(ctx context.Context, plan plannedRebuild) error {
	deliveries, err := b.load.sinks(b.last).Deliveries(ctx, b.last.Cursors)
	if err != nil {
		return err
	}
	// The flag has the same ID with and without a head start.
	var from stored.State = stored.Checkpoint{Manifest: b.last}
	if plan.saved != nil {
		from = stored.Savepoint{Saved: plan.saved}
	}
	return stored.CheckLoss(b.load.settings, from, deliveries)
}
