package upgrade

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/internal/contracts/verifying"
	"github.com/weirstream/weir/internal/formats/tablestart"
	"github.com/weirstream/weir/internal/report/multiset"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/run/ahead"
	"github.com/weirstream/weir/sidecar/internal/state/reload"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/restore"
	"github.com/weirstream/weir/topology"
)

// RebuildOptions are the user's choices for a rebuild.
type RebuildOptions struct {
	// From names a savepoint, or is empty for an empty state.
	From string
	// Accepted has the values of --accept. Consents lists the possible ones.
	Accepted []string
	// Since is the time before which no row is to change, or zero.
	Since time.Time
	// Exceptions lists the parts of the pipeline whose final rows can change if they get the same
	// input again.
	Exceptions []topology.Exception
	// ExceptionsWithout, unless it is nil, replaces the field Exceptions. It leaves out the kept
	// queries, which are not replayed, and so need no consent.
	ExceptionsWithout Exceptions
	// Also are output topics that are corrected although their queries are unchanged.
	Also []string
	// StoredRows are table sources whose rows must come from the job's state, and not from their topics.
	StoredRows []string
	// CountLate is the watermark delay with which the replay reads the input so far, or 0; see late.go.
	CountLate time.Duration
	// Reload are table sources that get only the rows since their latest truncate or snapshot.
	Reload []string
	// InJob leaves the whole replay to the job.
	InJob bool
	// Verify plans the dry run for weir verify, which can never become a rebuild. Count then needs no
	// consent, and sets the Differences of the topics in Also; see verify.go.
	Verify bool
	// Compile returns the pipeline with its schemas registered, for a replay in this process. If it is nil,
	// that replay uses the graph in the settings.
	Compile func(context.Context) (*topology.Graph, error)

	// suspects is nil except in the second pass of a verification; see Rebuild.decideOnSuspects.
	suspects map[string]*multiset.Suspects
}

// Rebuild computes the state of a job again, and corrects its outputs.
type Rebuild struct {
	Job      string `json:"job"`
	Revision string `json:"revision"`
	// Savepoint is nil for an empty state.
	Savepoint *Savepoint `json:"savepoint,omitempty"`
	// Resumed is true if the replay had begun before this command. The lists of topics and risks are then empty.
	Resumed bool `json:"resumed"`
	// LostState is true if the job's last checkpoint is lost, so that it can run only with this rebuild.
	LostState bool `json:"lost_state,omitempty"`
	// Unchanged is true if the job has the pipeline already.
	Unchanged bool `json:"unchanged"`
	// Upserts are the upsert topics that the rebuild corrects. Appends are the append topics, which
	// keep their records. Added are the new topics, which get all results of the replay.
	Upserts []string `json:"upsert_topics,omitempty"`
	Appends []string `json:"append_topics,omitempty"`
	Added   []string `json:"added_topics,omitempty"`
	Risks   []Risk   `json:"risks,omitempty"`
	// Decisions has an entry for each output. An output whose query is kept is in none of the lists
	// above.
	Decisions []Decision `json:"decisions,omitempty"`
	// StoredTables are the sources whose rows come from the job's state.
	StoredTables []string `json:"stored_tables,omitempty"`
	// Incidents are the truncates, snapshots and recreated topics that the plan has found.
	Incidents []reload.Finding `json:"table_incidents,omitempty"`
	// Remedies are other rebuilds that correct outputs which this one cannot, the best one first.
	Remedies []Remedy `json:"remedies,omitempty"`
	// Remedy is the entry of Remedies that starts from a savepoint, or nil.
	Remedy *Remedy `json:"remedy,omitempty"`
	// CanEdit is true if the rebuild would lose history, and weir upgrade accepts the pipeline as it is.
	CanEdit bool `json:"can_edit,omitempty"`
	// Unchecked is the first error, such as a timeout, that kept the plan from checking a remedy or
	// an edit. If it is set, Remedies and CanEdit may miss a way that would work.
	Unchecked string `json:"remedies_unchecked_because,omitempty"`
	// DifferingTable names a table source whose rows after the replay differ from the job's, if that
	// has stopped the rebuild. Remedies then has the rebuild with its stored rows, if that is possible.
	DifferingTable string `json:"differing_table,omitempty"`
	// InJob says why the job replays the history itself, and writes no results meanwhile. It is
	// empty in the usual case, in which the command replays beside the job; see head_start.go.
	InJob string `json:"in_job_because,omitempty"`
	// Differences is the result of a dry run. If the dry run could not count the differences,
	// Uncounted says why.
	Differences []Difference `json:"differences,omitempty"`
	Uncounted   string       `json:"uncounted_because,omitempty"`
	// Corrected is set when the rebuild is complete.
	Corrected []Corrected `json:"corrected,omitempty"`

	job     *Job
	options RebuildOptions
	// selection tells which queries the rebuild keeps.
	selection *repair.Selection
	// saved is nil for an empty state.
	saved *checkpoint.Saved
	// standIn describes the savepoint of a trial plan, whose files may not exist; see Rebuild.try.
	// It is nil otherwise.
	standIn *checkpoint.Saved
	// basis is a digest of the job's revision, savepoint, seeks and outputs at the last check. A
	// replay beside the job stays valid while it is the same.
	basis string
	// head is nil unless this process has begun a replay.
	head    *headStart
	request *checkpoint.Rebuild
	// instances is 0 if the job does not answer.
	instances int
	// mustPause is true if the roll must wait for the pause.
	mustPause bool
	// reloads has the starts for the request, and stale is Replay.Stale of the last dry run.
	reloads tablestart.Set
	stale   map[string]int64
	// stable has the spans of the compared topics at the start of a verification.
	stable map[string][]scan.Span
	// verified is the checkpoint at which a verification ends, or from which it is planned so far.
	verified *checkpoint.Manifest
	// differing is Replay.Differing of a verification. shared are the upsert topics that have records of
	// other producers.
	differing map[string]repair.TableDoubt
	shared    []string
	// late describes the records that the replay of a dry run has left out.
	late ahead.Late
	// lateStays has the decisions that keep --count-late from correcting a topic.
	lateStays []Decision
	// loss is nil unless this command has made a substitute for the last checkpoint.
	loss *loss
	// operators is nil until the replay of a verification begins.
	operators verifying.ByOperator
	// suspects has Result.Suspects of each append topic that a verification has compared.
	suspects map[string]*multiset.Suspects
}

// PlanRebuild checks that the job can be rebuilt with the pipeline in the settings, and finds the
// risks. The job need not run. If the job is already carrying out this rebuild, the result is only
// marked as Resumed. The result of a refused plan can have Remedies.
func (j *Job) PlanRebuild(ctx context.Context, o RebuildOptions) (r *Rebuild, err error) {
	if err := j.checkRelease(ctx); err != nil {
		return nil, err
	}
	r = &Rebuild{Job: j.Settings.Job, job: j, options: o}
	if r.Revision, err = revision.Of(&j.Settings); err != nil {
		return nil, err
	}
	r.awaitCoordinator(ctx)
	r.awaitLateCommitted(ctx)
	orders, last, err := r.lastOrSubstitute(ctx)
	if err != nil {
		return nil, err
	}

	if o.Verify {
		return r, r.planVerification(ctx, last)
	}
	if r.resumes(last.Repair, orders.Request, o.From) {
		r.Resumed, r.request = true, &checkpoint.Rebuild{ID: last.Repair.ID}
		return r, nil
	}

	if err := r.findIncidents(ctx, last); err != nil {
		return r, err
	}
	err = r.plan(ctx, last)
	if err == nil || failure.NeedsIntervention(err) {
		r.findSafeWays(ctx, last, err)
	}
	if err != nil {
		return r, err
	}
	r.Risks = append(r.Risks, j.privilegeRisks(ctx, func(topic string) bool {
		return slices.Contains(r.Upserts, topic)
	})...)
	return r, r.reuseHeadStart(ctx, orders.Request, last)
}

// plan makes the request for a rebuild after the checkpoint last, and finds the risks.
func (r *Rebuild) plan(ctx context.Context, last *checkpoint.Manifest) error {
	o := r.options
	r.request = &checkpoint.Rebuild{
		ID: checkpoint.RebuildPrefix + strings.ToLower(rand.Text()[:10]), Revision: r.Revision, Accepted: o.Accepted,
		Since: o.Since, Also: o.Also, StoredRows: o.StoredRows, Late: r.allowance(last), Reloads: r.reloads,
		Compared: r.appendedTopics(),
	}
	plan, err := r.selectAndCheck(ctx, last)
	if err != nil {
		return offerLoss(err)
	}
	if err := cmp.Or(r.checkStoredRows(), r.checkReloads(plan)); err != nil {
		return err
	}
	r.listTopics(plan)
	r.InJob = r.whyInJob(plan, last)
	r.findRisks(plan)
	r.findRisksOfCountingLate()
	r.findUncounted(last.Damage)
	if r.loss != nil {
		if err := r.findRisksOfLoss(ctx, last); err != nil {
			return err
		}
	}
	if err := r.findRevivedRows(ctx, plan, last); err != nil {
		return err
	}
	return r.findRisksInTopics(ctx, plan, last)
}

// awaitCoordinator waits up to coordinatorWait for the end of an election, and counts the instances.
// The command calls it at its start and after its replay.
func (r *Rebuild) awaitCoordinator(ctx context.Context) {
	if all, err := r.job.running(ctx); err == nil {
		r.instances = len(all)
	}
}

// countInstances updates r.instances. If the job does not answer, or has no coordinator, it keeps
// the previous count. The rebuild can go on then, because its request waits in the store until the
// job has a coordinator again.
func (r *Rebuild) countInstances(ctx context.Context) {
	if s, _ := r.job.status(ctx); s != nil {
		r.instances = cmp.Or(len(members(s)), r.instances)
	}
}

// JobRuns reports whether the job has answered with a coordinator.
func (r *Rebuild) JobRuns() bool { return r.instances > 0 }

// resumes reports whether the job is carrying out this rebuild. active is the repair in the last
// checkpoint, request is the stored request, and from is the value of --from. Once the corrections
// have begun, any rebuild with this revision counts. Before that, it must also come from the stored
// request, start from the same savepoint, and have the stored rows, the reloads and the late records
// that the user asks for.
func (r *Rebuild) resumes(active *checkpoint.Repair, request *checkpoint.Rebuild, from string) bool {
	orders := repair.Orders{Revision: r.Revision, Earlier: revision.Earlier(&r.job.Settings)}
	if active == nil || active.Rebuilding == nil || !orders.IsOwn(active.Rebuilding.Revision) {
		return false
	}
	if active.In(checkpoint.Correcting) {
		return true
	}
	return request.Caused(active) && request.Savepoint == from && r.tableWithoutStoredRows(request.Scope) == "" &&
		r.countsLate(request) && len(request.Reloads) >= len(r.options.Reload)
}

// check plans the rebuild after the checkpoint last, and completes the request. It also decides
// when the running pipeline pauses, if it must. A small job pauses before the roll. With
// rollingInstances or more, the pause waits until the cluster switches to the new pipeline, which
// keeps it short.
func (r *Rebuild) check(ctx context.Context, last *checkpoint.Manifest) (*repair.Rebuild, error) {
	j, o := r.job, r.options
	if err := j.noRollback(ctx, last); err != nil {
		return nil, err
	}
	former, err := restore.BeforeReplay(ctx, j.Catalog, last)
	if err == nil && o.From != r.request.Savepoint {
		err = r.startFrom(ctx, o.From)
	}
	if err != nil {
		return nil, err
	}

	r.noteLoss(former)

	var plan *repair.Rebuild
	err = j.withKafka(ctx, func(ctx context.Context, brokers *kafka.Cluster) (err error) {
		plan, err = restore.PlanRebuild(ctx, j.Settings, brokers, j.Catalog, former, r.request, r.standIn)
		return err
	})
	if err != nil {
		return nil, err
	}

	r.countInstances(ctx)
	r.basis = plan.Rebuilding.Basis
	r.Unchanged = last.Written.Revision == r.Revision
	r.request.Unchanged = plan.Rebuilding.Unchanged
	// Exact means that appended records or kept queries continue where the former pipeline stops,
	// so that pipeline must first write all that is due. The user can waive that.
	r.request.Pause = plan.Exact && !slices.Contains(o.Accepted, repair.Unfinished) && former.Lost == nil
	canPause := r.JobRuns() && !last.Repair.In(checkpoint.Replaying, checkpoint.Correcting)
	r.mustPause = r.request.Pause && canPause && !r.Unchanged
	r.request.AtHandover = r.mustPause && r.instances >= rollingInstances
	r.adoptScope(plan)
	return plan, nil
}

// rollingInstances is the least number of instances at which, during a roll, one instance still has
// the former pipeline when a majority has the new one. That instance can then carry out the pause.
const rollingInstances = 3

// PausesBeforeRoll reports whether the results stop from Request until the instances have the new pipeline.
func (r *Rebuild) PausesBeforeRoll() bool { return r.mustPause && !r.request.AtHandover }

// PausesInRoll reports whether the pause takes place during the roll, when the cluster switches to
// the new pipeline. An instance must still run the former pipeline at that time.
func (r *Rebuild) PausesInRoll() bool { return r.request.AtHandover }

// startFrom verifies a savepoint, and puts it into the request.
func (r *Rebuild) startFrom(ctx context.Context, name string) error {
	j := r.job
	if r.standIn != nil {
		r.saved, r.request.Savepoint = r.standIn, name
		return nil
	}
	if strings.Contains(name, "/") {
		return &RefusedError{"--from takes the name of a savepoint in the job's own store; see weir savepoint list"}
	}
	saved, err := j.openSavepoint(ctx, name)
	if err != nil {
		return err
	}
	r.saved, r.Savepoint = saved, savepointOf(saved)
	r.request.Savepoint, r.request.Digest = name, saved.Digest

	return verify(ctx, saved, "restore its files from a copy, or choose another savepoint")
}

// listTopics sorts the outputs that are not kept into Upserts, Appends and Added. plan.Silent has
// the topics to which the replay writes nothing.
func (r *Rebuild) listTopics(plan *repair.Rebuild) {
	for _, c := range plan.Outputs {
		r.Upserts = append(r.Upserts, c.Topic)
	}
	for _, topic := range r.job.Settings.Graph.Outputs(nil) {
		switch {
		case slices.Contains(r.Upserts, topic), slices.Contains(plan.Kept, topic):
		case slices.Contains(plan.Silent, topic):
			r.Appends = append(r.Appends, topic)
		default:
			r.Added = append(r.Added, topic)
		}
	}
}

// Request stores a request that expires after lifetime, in place of any other.
func (r *Rebuild) Request(ctx context.Context, lifetime time.Duration) error {
	if err := r.CheckConsent(); err != nil {
		return err
	}
	if err := r.recheck(ctx); err != nil {
		return err
	}
	r.request.Expires = time.Now().UTC().Add(lifetime)
	if err := r.handOverHeadStart(ctx); err != nil {
		return err
	}
	if err := r.storeSubstitute(ctx); err != nil {
		return err
	}
	return r.job.replaceRequest(ctx, r.request)
}

// AwaitPause returns when the instances may get the new pipeline.
func (r *Rebuild) AwaitPause(ctx context.Context, progress Progress) error {
	if !r.PausesBeforeRoll() {
		return nil
	}

	progress("waiting until the job has paused and written all results that are due")
	for sleep.For(ctx, pollInterval) == nil {
		orders, last, err := r.job.readRepair(ctx)
		switch {
		case ctx.Err() != nil:
		case err != nil:
			progress("cannot read the last checkpoint: " + err.Error())
		// The pause for this request is complete, or the job is already in a later phase.
		case r.request.Caused(last.Repair) && (last.Repair.Done || !last.Repair.In(checkpoint.Pausing)):
			return nil
		case orders.Request == nil || orders.Request.ID != r.request.ID:
			return errWithdrawn
		}
	}
	return offerNoPause(ctx, context.Cause(ctx))
}

// offerNoPause wraps err in a NoPauseError if the wait has timed out. That error suggests a rebuild
// without the pause, which may lose records. If the user has only interrupted the command, err is
// returned without that risky advice.
func offerNoPause(ctx context.Context, err error) error {
	if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return err
	}
	return &NoPauseError{err}
}

// NoPauseError means that the time was up before the former pipeline had paused.
type NoPauseError struct{ Cause error }

// Error returns the text of the cause.
func (e *NoPauseError) Error() string { return e.Cause.Error() }

// Unwrap returns the cause.
func (e *NoPauseError) Unwrap() error { return e.Cause }

// LastResort says how to rebuild if waiting does not help.
func (*NoPauseError) LastResort() string {
	return "only if the former pipeline cannot run, --accept=" + repair.Unfinished +
		" rebuilds without a pause, and may lose appended records"
}

var errWithdrawn = errors.New("the rebuild was canceled, or its request has expired")

// AwaitRoll returns when every instance has the new pipeline.
func (r *Rebuild) AwaitRoll(ctx context.Context, progress Progress) error {
	g := goal{checkpoint.Release{Revision: r.Revision}, r.job.instancesAfter(r.instances)}
	_, err := r.job.await(ctx, g, func(context.Context) (string, error) { return "", nil }, progress)
	if err != nil && r.PausesInRoll() {
		return offerNoPause(ctx, err)
	}
	return err
}

// AwaitCorrections returns when the rebuild is complete.
func (r *Rebuild) AwaitCorrections(ctx context.Context, progress Progress) error {
	// The request is already stored, so consent that the user gives now is stored beside it.
	if r.Resumed {
		if err := repair.AcceptLater(ctx, r.job.Catalog, r.request.ID, r.options.Accepted); err != nil {
			return err
		}
	}
	outcome, err := r.job.awaitRepair(ctx, r.request.ID, progress)
	if err == nil && outcome == nil {
		return errWithdrawn
	}
	r.Corrected = correctedBy(outcome)
	return r.offerStoredRows(ctx, err)
}

// RebuildCancellation says what CancelRebuild has found.
type RebuildCancellation struct {
	Job       string `json:"job"`
	Withdrawn bool   `json:"withdrawn"`
	// NeedsFormer is true if the job writes no results until it gets its former pipeline.
	NeedsFormer bool `json:"needs_former_pipeline"`
}

// CancelRebuild removes the job's request. It fails with a *RefusedError once the corrections have begun.
func (j *Job) CancelRebuild(ctx context.Context) (*RebuildCancellation, error) {
	withdrawn, err := j.withdraw(ctx)
	if err != nil {
		return nil, err
	}

	released, err := j.Catalog.ReleaseHeadStarts(ctx)
	if err != nil {
		return nil, err
	}
	last, err := j.lastAfterCancel(ctx)
	if err != nil {
		return nil, fmt.Errorf("the request is removed, but it is not known how far the rebuild was: %w", err)
	}
	// If the job has no checkpoint from before a replay to return to, it stays with the revision of
	// its last checkpoint. withdraw may have barred exactly that revision, so lift the bar, or the
	// job could not restart.
	if last.Written != nil && last.Repair.Former().Name == "" {
		if err := j.allow(ctx, last.Written.Revision); err != nil {
			return nil, err
		}
	}
	if last.Repair.In(checkpoint.Correcting) {
		return nil, &RefusedError{"it is too late to cancel, because the job is correcting its outputs; " +
			"to return, run weir rollback with the former pipeline afterwards"}
	}
	return &RebuildCancellation{
		Job: j.Settings.Job, Withdrawn: withdrawn || released,
		NeedsFormer: last.Repair.Former().Name != "" && !last.Repair.Rebuilding.Unchanged,
	}, nil
}

// withdraw removes the rebuild request, and reports whether there was one. An instance with the new
// pipeline may be starting, and without the request it would apply that pipeline as an ordinary
// edit. So withdraw first bars the new revision, with a note in the checkpoint store that makes
// such a start fail.
func (j *Job) withdraw(ctx context.Context) (bool, error) {
	orders, err := repair.ReadOrders(ctx, j.Catalog, "")
	if err == nil && orders.Request != nil && !orders.Request.Unchanged {
		err = j.Catalog.CanceledRebuilds().Create(ctx, orders.Request.Revision, orders.Request.Revision)
	}
	if err != nil {
		return false, err
	}
	return orders.Request != nil, j.Catalog.RemoveRebuild(ctx)
}

// allow lets a revision start although withdraw has barred it.
func (j *Job) allow(ctx context.Context, barred string) error {
	notes := j.Catalog.CanceledRebuilds()
	if note, err := notes.Get(ctx, barred); err != nil || note == "" {
		return err
	}
	return notes.Remove(ctx, barred)
}

// readmit lets an upgrade or a rollback start a revision that a canceled rebuild has barred. It
// also removes the expired request of that revision.
func (j *Job) readmit(ctx context.Context, barred string) error {
	orders, err := repair.ReadOrders(ctx, j.Catalog, "")
	// A request that is still pending stays.
	if r := orders.Request; r != nil && r.Revision == barred && !r.Pending(time.Now()) {
		err = j.Catalog.RemoveRebuild(ctx)
	}
	if err != nil {
		return err
	}
	return j.allow(ctx, barred)
}

// lastAfterCancel returns the last checkpoint. If that checkpoint is the end of a replay, the job
// may already have begun the corrections before the request was removed. Only the next checkpoint
// shows whether it has, so lastAfterCancel waits a while for one.
func (j *Job) lastAfterCancel(ctx context.Context) (*checkpoint.Manifest, error) {
	first, err := j.lastCommitted(ctx)
	// Only the last checkpoint of a rebuild's replay leaves that doubt.
	if err != nil || first.Repair.Former().Name == "" || !first.Repair.Done {
		return first, err
	}

	waiting, cancel := context.WithTimeout(ctx, j.Settings.Timeouts.Start+j.Settings.Checkpoint.Interval)
	defer cancel()
	for sleep.For(waiting, pollInterval) == nil {
		if next, err := j.lastCommitted(ctx); err != nil || next.Checkpoint > first.Checkpoint {
			return next, err
		}
	}
	return first, context.Cause(ctx)
}

// noRebuild fails while a rebuild request is pending. It also fails while the job replays for that
// request, because a replay goes on after the request has expired.
func (j *Job) noRebuild(ctx context.Context, last *checkpoint.Manifest) error {
	orders, err := repair.ReadOrders(ctx, j.Catalog, "")
	replays := orders.Request.Caused(last.Repair) && last.Repair.In(checkpoint.Replaying)
	if err == nil && (replays || orders.Request.Pending(time.Now())) {
		return &RefusedError{"a rebuild is under way: complete it, or withdraw it with weir rebuild --cancel"}
	}
	return err
}
