package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/outputs"
)

func (r *Resolver) ownRevision() (_ string, err error) {
	if r.revision == "" {
		r.revision, err = revision.Of(r.Settings)
	}
	return r.revision, err
}

// readOrders reads the rebuild request, and returns the checkpoint that the attempt follows. That is the
// last committed one, m, unless the job abandons a replay.
func (a *attempt) readOrders(ctx context.Context, m *checkpoint.Manifest) (*checkpoint.Manifest, error) {
	own, err := a.ownRevision()
	if err != nil {
		return nil, err
	}
	if a.repair.orders, err = repair.ReadOrders(ctx, a.Catalog, own); err != nil {
		return nil, err
	}
	a.repair.orders.HandsOver = a.HandsOver
	if err := a.inheritRebuild(ctx, m); err != nil {
		return nil, err
	}
	if !a.repair.orders.Abandons(m.Repair) {
		return m, nil
	}
	if a.repair.orders.Request.Caused(m.Repair) && m.Repair.Rebuilding.Appends { // a second replay would repeat them
		return nil, &repair.RefusedError{Reason: "revision " + m.Repair.Rebuilding.Revision + " is rebuilding the job, " +
			"and appends records to a new topic; run that revision, or withdraw the rebuild with weir rebuild --cancel"}
	}

	a.Settings.Logger.Warn("abandoning the replay of a rebuild; returning to the checkpoint before it",
		"repair", m.Repair.ID, "manifest", m.Repair.Former().Name)
	return BeforeReplay(ctx, a.Catalog, m)
}

// BeforeReplay returns the checkpoint from before the replay of m, as if it had been taken in place of m.
// It returns m unless that belongs to a rebuild which can be abandoned.
func BeforeReplay(
	ctx context.Context, catalog *checkpoint.Catalog, m *checkpoint.Manifest,
) (*checkpoint.Manifest, error) {
	blob := m.Repair.Former()
	if blob.Name == "" {
		return m, nil
	}
	former, err := catalog.Read(ctx, blob.Name, blob.Digest)
	if err != nil {
		return nil, failure.WrapCheckpoint(err, m.Job, m.Checkpoint, blob.Name)
	}

	delivered := slices.DeleteFunc(slices.Clone(m.Cursors), func(c record.Position) bool {
		return !slices.ContainsFunc(former.Cursors, func(was record.Position) bool { return was.Topic == c.Topic })
	})
	former.Cursors = stored.MergeCursors(delivered, former.Cursors)
	former.Checkpoint = m.Checkpoint
	return former, nil
}

// rebuild begins the requested rebuild, and reports whether it has. former is where a.repair.last is stored.
func (a *attempt) rebuild(ctx context.Context, manifest, former record.Blob) (bool, error) {
	m, request := a.repair.last, a.repair.orders.Request
	begun := request.Caused(m.Repair) && !m.Repair.In(checkpoint.Pausing)
	if begun || a.Settings.Restore.Replay == m.Checkpoint {
		return false, nil
	}
	if !a.repair.orders.Rebuilds() {
		return false, a.refuseCanceled(ctx)
	}
	return a.beginRebuild(ctx, request, manifest, former)
}

// beginRebuild is rebuild for a request that is due.
func (a *attempt) beginRebuild(
	ctx context.Context, request *checkpoint.Rebuild, manifest, former record.Blob,
) (bool, error) {
	plan, saved, err := a.planRebuild(ctx, request)
	if err == nil && plan.Unfinished && plan.Rebuilding.Unchanged && request.Pause {
		return false, nil // this pipeline pauses first
	}
	if err == nil {
		if a.dryRun && request.AtHandover { // the job pauses once this check has passed
			plan.Unfinished = false
		}
		err = checkConsent(plan, request)
	}
	if err != nil {
		return true, fmt.Errorf("a rebuild is requested, which weir rebuild --cancel withdraws: %w", err)
	}

	plan.Rebuilding.Former = former
	head, err := a.findHeadStart(ctx, request, plan.Repair)
	if err != nil {
		return true, fmt.Errorf("reading the state that weir rebuild has computed: %w", err)
	}
	if head == nil && request.Scope != nil && !a.dryRun { // Kafka may have deleted more since the request
		undecided := *request
		undecided.Scope, undecided.HeadStart = nil, false
		return a.beginRebuild(ctx, &undecided, manifest, former)
	}
	return true, a.beginReplay(ctx, plan, manifest, saved, head)
}

// refuseCanceled keeps a roll that outlasts the request of its rebuild from becoming an ordinary edit.
func (a *attempt) refuseCanceled(ctx context.Context) error {
	own, written := a.repair.orders.Revision, a.repair.last.Written
	if written == nil || written.Revision == own {
		return nil
	}
	request := a.repair.orders.Request
	expired := request != nil && request.Revision == own && !request.Unchanged
	if note, err := a.Catalog.CanceledRebuilds().Get(ctx, own); err != nil || note == "" && !expired {
		return err
	}
	return &repair.RefusedError{Reason: "the rebuild with revision " + own + " was canceled or has expired; " +
		"run the former pipeline, and deploy this one only with weir rebuild or weir upgrade"}
}

// beginReplay continues the head start, or else the savepoint. Both may be nil.
func (a *attempt) beginReplay(
	ctx context.Context, plan *repair.Rebuild, manifest record.Blob, saved *checkpoint.Saved, head *checkpoint.Manifest,
) error {
	a.repair.rebuilds, a.repair.scope = true, plan.Scope
	if head != nil {
		return a.useHeadStart(ctx, plan.Repair, *head, manifest)
	}
	a.point.Repair = plan.Repair
	return a.startOver(ctx, manifest, saved)
}

// planRebuild also returns the savepoint of the request, or nil.
func (a *attempt) planRebuild(
	ctx context.Context, request *checkpoint.Rebuild,
) (plan *repair.Rebuild, saved *checkpoint.Saved, err error) {
	var from *checkpoint.Savepoint
	var state stored.State = stored.Checkpoint{Manifest: new(checkpoint.Manifest)} // that of a new job
	if request.Savepoint != "" {
		if saved, err = stored.ExactSavepoint(ctx, a.Catalog, request.Savepoint, request.Digest); err != nil {
			return nil, nil, err
		}
		from, state = saved.Savepoint, stored.Savepoint{Saved: saved}
	}
	if err := a.replan(state, outputs.Widths(a.Settings.Graph, a.repair.last, a.outputs), 0); err != nil {
		return nil, nil, err
	}

	ctx, cancel := context.WithTimeoutCause(ctx, a.Settings.Timeouts.Start, failure.ErrStartTimeout)
	defer cancel()
	plan, err = a.planWithKeptState(ctx, request, from)
	return plan, saved, err
}

// checkConsent fails if a risk has arisen since the request.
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

// startOver gives the attempt the state of a savepoint, or none if saved is nil. The origin stays, so that
// neither --from-savepoint nor a spent rollback request applies again.
func (a *attempt) startOver(ctx context.Context, manifest record.Blob, saved *checkpoint.Saved) error {
	m := a.repair.last
	a.point.Base = Base{
		Checkpoint: m.Checkpoint, Committed: m.Created, Manifest: manifest, Cursors: m.Cursors, Savepoint: m.Savepoint,
	}
	if saved != nil {
		return a.restoreSavepoint(ctx, stored.Savepoint{Saved: saved}, saved.Name, a.widths)
	}
	return stored.CheckLoss(a.Settings, stored.Checkpoint{Manifest: m}, stored.CursorTransitions(a.Settings, m.Cursors))
}

// PlanRebuild returns what a coordinator would make of a request after the checkpoint last. It changes nothing.
func PlanRebuild(
	ctx context.Context, s settings.Settings, brokers *kafka.Cluster, catalog *checkpoint.Catalog,
	last *checkpoint.Manifest, request *checkpoint.Rebuild,
) (*repair.Rebuild, error) {
	a, err := quietResolver(s, brokers, catalog).layOutDry(ctx)
	if err != nil {
		return nil, err
	}

	a.repair.last = last
	plan, saved, err := a.planRebuild(ctx, request)
	if err != nil {
		return nil, err
	}
	if err := a.tryKeptState(ctx, plan.Repair); err != nil {
		return nil, err
	}
	return plan, a.startOver(ctx, record.Blob{}, saved)
}
