package upgrade

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/consumer"
	"github.com/weirstream/weir/internal/report/scriptnames"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/topology"
)

// Stage says how far a rollback is.
type Stage string

// The stages of a rollback.
const (
	// Planned means that no request is pending.
	Planned Stage = "planned"
	// Manual means that no request can be used, and the administrator must restore the savepoint.
	// The old binary is from before the last release, or its revision is not recorded.
	Manual Stage = "manual"
	// Requested means that a request is pending.
	Requested Stage = "requested"
	// Restored means that the job has committed a checkpoint that comes from the savepoint.
	Restored Stage = "restored"
	// Complete means that every instance has the old release, too.
	Complete Stage = "complete"
)

// Rollback is the return to the savepoint from before an upgrade, an edit or a rebuild.
type Rollback struct {
	Job       string             `json:"job"`
	Stage     Stage              `json:"stage"`
	To        checkpoint.Release `json:"to"`
	Savepoint *Savepoint         `json:"savepoint"`
	// ToEarlierRelease is true if the binary of an earlier release is to restore the savepoint.
	ToEarlierRelease bool `json:"to_earlier_release,omitempty"`
	// IsUnrecognized is true if the savepoint may be that of another pipeline; see chooseChange.
	IsUnrecognized bool `json:"unrecognized,omitempty"`
	// Alternatives are the other savepoints of the same pipeline, newest first.
	Alternatives []Alternative `json:"alternatives,omitempty"`
	// Expires is the end of the pending request.
	Expires time.Time `json:"expires,omitzero"`
	// Until is the last checkpoint whose results are written twice. Inputs has the offsets that are
	// read again. Both are final from the stage Restored on. Before, they grow while the job runs.
	// Inputs is empty if the file with those offsets (checkpoint.Replay) is damaged.
	Until  int64   `json:"until_checkpoint"`
	Inputs []Input `json:"inputs"`
	// InFlight is the number of in-flight records in the savepoint. They precede Inputs, and are
	// processed again too.
	InFlight int `json:"in_flight_records,omitempty"`
	// Outputs describe the topics before the restore.
	Outputs []Output `json:"outputs,omitempty"`
	// Corrected is set by AwaitCorrections.
	Corrected []Corrected `json:"corrected,omitempty"`
	// Calls are the operators that call a service again for the input.
	Calls []string `json:"calls,omitempty"`
	// CanContinue is true if the old pipeline can also continue from the last checkpoint.
	CanContinue bool `json:"can_continue"`
	// WhyNot is the first reason against that, or "".
	WhyNot string `json:"cannot_continue_because,omitempty"`
	// Warnings name the records that would be late, missed or repeated if the old pipeline continued.
	Warnings []topology.Change `json:"continue_warnings,omitempty"`
	// Names translates the generated names in Warnings to those in the job's SQL script. Weir's
	// commands use it to print the warnings.
	Names *scriptnames.Names `json:"-"`
	// Uncommitted are the manifests after checkpoint Until, as paths in the store. Only the stage Manual has them.
	Uncommitted []string `json:"uncommitted_manifests,omitempty"`
	// Kept are the topics whose queries keep their state and rows. None of their results is repeated.
	Kept []string `json:"kept_topics,omitempty"`
	// Risks need consent before the request.
	Risks []Risk `json:"risks,omitempty"`
	// Refusals are the errors with which the job would stop at the savepoint.
	Refusals []error `json:"-"`

	job *Job
	// revision is the one that this binary gives to the old pipeline.
	revision  string
	upgrade   *checkpoint.Upgrade
	saved     *checkpoint.Saved
	last      *checkpoint.Manifest
	options   RollbackOptions
	selection *repair.Selection
	// keep has the queries that a new request would keep, or is nil. pending is the stored request
	// in the stage Requested.
	keep    *checkpoint.KeptQueries
	pending *checkpoint.Rollback
}

// PlanRollback plans a return to the old pipeline, which is the one in j.Settings. It finds the
// newest change that replaced that pipeline, verifies the savepoint from before the change, and
// works out which results would be written twice. o.Savepoint, unless it is empty, selects the
// change to undo. The job need not run.
func (j *Job) PlanRollback(ctx context.Context, o RollbackOptions) (r *Rollback, err error) {
	if err := j.checkRelease(ctx); err != nil {
		return nil, err
	}
	r = &Rollback{Job: j.Settings.Job, Stage: Planned, Calls: callsOf(j.Settings.Graph), job: j, options: o}
	if err := r.chooseChange(ctx); err != nil {
		return nil, err
	}
	if r.saved, err = j.savepointBefore(ctx, r.upgrade); err != nil {
		return nil, err
	}
	r.Savepoint, r.InFlight = savepointOf(r.saved), countInFlight(r.saved.InFlight)
	r.address(ctx)
	if err := r.refresh(ctx); err != nil || r.Stage == Restored {
		return r, err
	}
	if r.Stage == Planned {
		if err := j.noRequest(ctx, r.last); err != nil {
			return nil, err
		}
	}
	if err := verify(ctx, r.saved,
		"restore its files from a copy, or name the savepoint of an earlier upgrade with --savepoint"); err != nil {
		return nil, err
	}
	if err := r.selectQueries(ctx); err != nil {
		return nil, err
	}
	return r, r.preview(ctx)
}

var errConverted = errors.New("the earlier release of Weir cannot read the checkpoints of this one")

// refresh reads how far the rollback is, and sets r.Stage. It reads the request before the
// checkpoint, because another command removes a request once the job has restored its savepoint. In
// the opposite order it could see neither the request nor the restore.
func (r *Rollback) refresh(ctx context.Context) error {
	request, err := r.job.Catalog.Rollback(ctx)
	if err != nil && !errors.Is(err, checkpoint.ErrUnreadable) {
		return err
	}
	r.last, err = r.job.lastCommitted(ctx)
	if err != nil {
		return err
	}
	if r.Stage == Manual {
		return r.findUncommitted(ctx)
	}
	r.Stage, r.Expires = Planned, time.Time{}
	// A request for another savepoint belongs to another rollback.
	if request != nil && request.Pending(r.last, time.Now()) && request.Digest == r.saved.Digest {
		r.Stage, r.Expires, r.pending = Requested, request.Expires, request
		return nil
	}
	// origin is the savepoint that the job was last restored from. The rollback has happened only
	// if that is this savepoint, and no query has been edited or repaired since.
	origin := r.last.Savepoint
	if origin == nil || origin.Digest != r.saved.Digest || r.last.Written.ChangedAfter(origin.Replayed) {
		return nil
	}
	replay, err := r.job.Catalog.Replay(ctx, origin.Replayed)
	if errors.Is(err, checkpoint.ErrNotFound) {
		return nil // weir run --from-savepoint has restored it, perhaps into the new pipeline
	}
	switch {
	// Even a damaged checkpoint.Replay file proves that the rollback has happened.
	case errors.Is(err, checkpoint.ErrUnreadable):
		r.job.Settings.Logger.Warn("the repeated offsets are unknown; keep the damaged file, "+
			"or weir rollback would offer to rewind again", "error", err)
		r.Inputs = []Input{}
	case err != nil:
		return err
	default:
		r.Inputs = inputsBetween(r.job.Settings.Graph, r.saved.Positions, replay.Positions)
	}
	r.Stage, r.Until, r.Outputs, r.CanContinue, r.WhyNot = Restored, int64(origin.Replayed), nil, false, ""
	r.Warnings, r.Kept = nil, r.keptBy(ctx, checkpoint.RollbackID(origin.Replayed))
	return nil
}

// findUncommitted lists the manifests that a kill before their commit has left. A starting binary reads
// them before it looks at --from-savepoint, and stops if it does not know their version.
func (r *Rollback) findUncommitted(ctx context.Context) error {
	refs, err := r.job.Catalog.Prepared(ctx, r.last.Checkpoint)
	r.Uncommitted = nil
	for _, ref := range refs {
		r.Uncommitted = append(r.Uncommitted, ref.Location)
	}
	return err
}

// preview finds what the rollback would write twice if it began now, and why the job would refuse
// it. It also finds out whether the old pipeline could simply continue from the last checkpoint,
// which would repeat no results.
func (r *Rollback) preview(ctx context.Context) (err error) {
	j := r.job
	r.Until = int64(r.last.Checkpoint)
	if r.Inputs, err = j.replayedInputs(ctx, r.saved.Positions, r.last.Positions, r.selection.Keep); err != nil {
		return err
	}
	if r.Outputs, err = j.outputsSince(ctx, r.upgrade, r.last); err != nil {
		return fmt.Errorf("reading the offsets of the output topics: %w", err)
	}
	r.previewCorrections(ctx)
	r.previewCompaction(ctx)
	r.Risks = append(r.Risks, j.privilegeRisks(ctx, func(topic string) bool {
		return repair.Unsupported(&j.Settings) == "" && !slices.Contains(r.selection.Keep, topic)
	})...)
	if err := r.previewGrowth(ctx); err != nil {
		return err
	}
	if err := r.previewMovedUpdates(ctx); err != nil {
		return err
	}
	rewind, err := ops.CompareRollback(ctx, &j.Settings, j.Catalog, r.saved, r.last)
	if err != nil {
		return err
	}
	r.Refusals = rewind.Refusals
	partitions, err := j.outputPartitions(ctx, r.last)
	if err != nil {
		return fmt.Errorf("reading the partitions of the output topics: %w", err)
	}
	if err := (stored.Savepoint{Saved: r.saved}).CheckGroups(j.Settings.Graph, partitions); err != nil {
		r.Refusals = append(r.Refusals, err)
	}
	if err := j.firstGone(r.Inputs); err != nil {
		r.Refusals = append(r.Refusals, err)
	}
	if r.last.Repair != nil && r.ToEarlierRelease {
		r.Refusals = append(r.Refusals, errors.New("the earlier release cannot read the checkpoints of a repair; "+
			"wait until the repair has ended"))
	}
	// Continuing counts as possible only if it needs no flag that drops state or accepts a loss.
	strict := j.Settings
	strict.Restore.DropState, strict.Restore.AcceptNulls, strict.AcceptLoss = nil, nil, nil
	forward, err := ops.CompareCheckpoint(ctx, &strict, j.Catalog, r.last)
	if err == nil && len(forward.Refusals) > 0 {
		err = forward.Refusals[0]
	}
	// The savepoint has an earlier plan version, and the last checkpoint has the current one. The
	// old binary cannot read that checkpoint.
	if r.ToEarlierRelease && !stored.IsOutdated(stored.Checkpoint{Manifest: r.last}) {
		err = errConverted
	}
	r.CanContinue = err == nil
	if err != nil {
		r.WhyNot = err.Error()
	} else {
		r.Warnings = warningsOf(forward.Changes)
		r.Names = forward.Names
	}
	return nil
}

// warningsOf returns the warnings among changes. The first recomputation becomes a warning too,
// because the old binary may be unable to do one.
func warningsOf(changes []topology.Change) []topology.Change {
	if i := slices.IndexFunc(changes, func(c topology.Change) bool { return c.Fate == topology.Computed }); i >= 0 {
		changes[i].Warning = true
		changes[i].Reason += "; that is a recomputation, which earlier releases of Weir cannot do"
	}
	return slices.DeleteFunc(changes, func(c topology.Change) bool { return !c.Warning })
}

// firstGone returns a *goneError for the first input whose loss is not accepted.
func (j *Job) firstGone(list []Input) error {
	var saved []record.Position
	for _, in := range list {
		saved = append(saved, in.saved)
	}
	for _, in := range list {
		isGap := in.loss == consumer.LossAt(in.saved)
		accepted := j.Settings.AcceptsLoss(in.loss) || isGap && inputs.AcceptsGaps(&j.Settings, in.Source, saved)
		if in.Gone && !accepted {
			return &goneError{in}
		}
	}
	return nil
}

// goneError means that Kafka has deleted input that a rollback needs.
type goneError struct{ Input }

// Error names the partition.
func (e *goneError) Error() string {
	return fmt.Sprintf("Kafka no longer has offset %d of %s-%d, so the state would lack the deleted records",
		e.From, e.Topic, e.Partition)
}

// Loss returns the argument of --accept-loss.
func (e *goneError) Loss() string { return e.loss }

// Request stores a request that expires after lifetime. It does nothing unless IsNew is true.
func (r *Rollback) Request(ctx context.Context, lifetime time.Duration) error {
	if err := r.CheckConsent(); err != nil || !r.IsNew() {
		return err
	}
	// Verifying the savepoint and asking the user may have taken long. Another command may have
	// deleted the savepoint or stored a request meanwhile, so check both again.
	if _, err := stored.ExactSavepoint(ctx, r.job.Catalog, r.saved.Name, r.saved.Digest); err != nil {
		return err
	}
	if err := r.refresh(ctx); err != nil || !r.IsNew() {
		return err
	}
	if r.Stage == Planned {
		if err := r.job.noRequest(ctx, r.last); err != nil {
			return err
		}
	}
	if err := r.job.Catalog.RemoveRollback(ctx); err != nil {
		return err
	}
	r.countInstances(ctx)
	now := time.Now().UTC().Truncate(time.Second)
	request := &checkpoint.Rollback{
		Created: now, Expires: now.Add(lifetime), For: r.To, Savepoint: r.saved.Name, Digest: r.saved.Digest,
		Origin: r.last.Savepoint, Keep: r.keep,
	}
	if err := r.job.Catalog.RequestRollback(ctx, request); err != nil {
		return err
	}
	r.Stage, r.Expires, r.pending = Requested, request.Expires, request
	return r.job.readmit(ctx, r.To.Revision)
}

// countInstances takes the number of instances from the job if no upgrade has recorded it.
func (r *Rollback) countInstances(ctx context.Context) {
	if r.upgrade.Instances > 0 {
		return
	}
	if s, _ := r.job.status(ctx); s != nil {
		r.upgrade.Instances = len(members(s))
	}
}

// Unchanged reports whether the job already runs the pipeline to which it returns, and so rolls
// back without a restart.
func (r *Rollback) Unchanged() bool {
	return r.To.Version == "" && r.last.Written != nil && r.last.Written.Revision == r.To.Revision
}

// AwaitsStart reports whether the user has stopped the job in order to start the earlier release, after an
// upgrade without weir upgrade. There is no roll to watch then.
func (r *Rollback) AwaitsStart(ctx context.Context) bool {
	if r.Stage == Restored || !r.ToEarlierRelease || r.upgrade.From.Revision != "" {
		return false
	}
	s, _ := r.job.status(ctx)
	return s == nil
}

// Await returns when the job has committed a checkpoint that comes from the savepoint, and every
// instance has the old release.
func (r *Rollback) Await(ctx context.Context, progress Progress) error {
	if _, err := r.job.await(ctx, goal{r.To, r.job.instancesAfter(r.upgrade.Instances)}, r.unrestored,
		progress); err != nil {
		return err
	}
	r.Stage = Complete
	return nil
}

// unrestored is called once the instances run the old release. It returns a line that says why the
// job has not restored the savepoint yet, or "" if it has.
func (r *Rollback) unrestored(ctx context.Context) (string, error) {
	if err := r.refresh(ctx); err != nil {
		return "cannot read the last checkpoint: " + err.Error(), nil //nolint:nilerr // the next poll tries again
	}
	switch r.Stage {
	case Planned:
		return "", errors.New("the job has not restored the savepoint, and the request has expired or was withdrawn")
	case Requested:
		if r.Unchanged() {
			return "waiting for the job to restore the savepoint", nil
		}
		return fmt.Sprintf("the job started with %s before the request; restart one instance to restore the savepoint",
			r.To), nil
	}
	return "", nil
}
