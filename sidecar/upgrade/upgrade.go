package upgrade

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
)

// savepointPrefix begins the name of the savepoint of an upgrade.
const savepointPrefix = checkpoint.UpgradePrefix

// Savepoint identifies the savepoint of an upgrade.
type Savepoint struct {
	Name       string    `json:"name"`
	Checkpoint int64     `json:"checkpoint"`
	Taken      time.Time `json:"taken"`
}

func savepointOf(s *checkpoint.Saved) *Savepoint {
	return &Savepoint{s.Name, int64(s.Checkpoint), s.Taken}
}

// Upgrade is a change of a job's pipeline, its binary, or both.
type Upgrade struct {
	Job  string             `json:"job"`
	From checkpoint.Release `json:"from"`
	To   checkpoint.Release `json:"to"`
	// Instances is the number of instances before the upgrade.
	Instances int `json:"instances"`
	// Comparison says what the new pipeline does with the state. If it has refusals, From and To may
	// not be set, and the upgrade must not continue.
	Comparison *ops.Comparison `json:"comparison"`
	// Resumed is true if an earlier command has recorded the upgrade.
	Resumed bool `json:"resumed"`
	// Unchanged is true if all instances have the release already, and no upgrade to it is recorded.
	Unchanged bool `json:"unchanged"`
	// Savepoint is nil until the upgrade is recorded.
	Savepoint *Savepoint `json:"savepoint,omitempty"`
	// Committed is a checkpoint of the new release. It is 0 until the roll is complete.
	Committed int64 `json:"committed,omitempty"`

	job  *Job
	last *checkpoint.Manifest
	// running is the revision of the job before the roll. It is empty if the job does not answer, or if
	// the upgrade is resumed.
	running string
}

// PlanUpgrade compares the pipeline with the job's state, and finds out what the job runs. version
// is that of the binary which the instances must have. If it is empty, an unchanged pipeline means
// an upgrade to the version in the settings, and a changed one may have any version.
func (j *Job) PlanUpgrade(ctx context.Context, version string) (u *Upgrade, err error) {
	if err := j.checkRelease(ctx); err != nil {
		return nil, err
	}
	u = &Upgrade{Job: j.Settings.Job, job: j}
	if u.last, err = j.lastCommitted(ctx); err != nil {
		return nil, err
	}
	if err := j.noRequest(ctx, u.last); err != nil {
		return nil, err
	}
	u.Comparison, err = ops.CompareUpgrade(ctx, &j.Settings, j.Catalog, u.last)
	if err != nil {
		return u, err
	}
	if u.To.Revision, err = revision.Of(&j.Settings); err != nil {
		return nil, err
	}
	u.To.Version = version
	// silent is the error if the job does not answer. Only a resumed or refused upgrade can do without
	// an answer.
	all, silent := j.running(ctx)
	if err := u.resume(ctx, all); err != nil {
		return u, err
	}
	if silent == nil && !u.Resumed {
		u.running = all[0].Revision
		u.startFrom(all)
	}
	if err := u.runChecks(ctx); err != nil {
		return nil, err
	}
	if silent != nil && !u.Resumed && len(u.Comparison.Refusals) == 0 {
		return nil, silent
	}
	return u, nil
}

// noRequest fails while a rollback or a rebuild is pending.
func (j *Job) noRequest(ctx context.Context, last *checkpoint.Manifest) error {
	if err := j.noRebuild(ctx, last); err != nil {
		return err
	}
	return j.noRollback(ctx, last)
}

// noRollback fails while a rollback request is pending.
func (j *Job) noRollback(ctx context.Context, last *checkpoint.Manifest) error {
	r, err := j.Catalog.Rollback(ctx)
	if errors.Is(err, checkpoint.ErrUnreadable) {
		return &RefusedError{err.Error() + "; weir rollback --cancel removes it"}
	}
	if err != nil || r == nil || !r.Pending(last, time.Now()) {
		return err
	}
	return &RefusedError{fmt.Sprintf("a rollback to savepoint %s is requested for %s until %s: complete it, "+
		"or withdraw it with weir rollback --cancel",
		r.Savepoint, r.For, r.Expires.Format(time.RFC3339))}
}

// startFrom completes From and To for a job with the given instances, the coordinator first. If the
// pipeline stays the same, the upgrade is one of the binary, and From describes an instance that
// lacks the new version.
func (u *Upgrade) startFrom(all []jobstatus.Member) {
	u.Instances, u.From = len(all), checkpoint.Release{Revision: all[0].Revision, Version: all[0].Version}
	if u.From.Revision != u.To.Revision {
		return
	}
	if u.To.Version == "" {
		u.To.Version = u.job.Settings.Version
	}
	if i := slices.IndexFunc(all, func(m jobstatus.Member) bool { return m.Version != u.To.Version }); i >= 0 {
		u.From.Version = all[i].Version
	} else {
		u.Unchanged = true
	}
}

// abandonedAfter is the age at which an upgrade whose roll has not begun gets a new savepoint.
const abandonedAfter = time.Hour

// resume adopts the newest record if it is of the same upgrade and its savepoint is still the way
// back. The argument all lists the job's instances, and is empty if the job does not answer.
func (u *Upgrade) resume(ctx context.Context, all []jobstatus.Member) error {
	r, err := u.job.findUpgrade(ctx, func(*checkpoint.Upgrade) bool { return true })
	// The caller plans a new upgrade if there is no such record, or if its savepoint cannot be
	// used.
	if err != nil || r == nil || r.To.Revision != u.To.Revision || !underWay(r, u.last, all) {
		return err
	}
	saved, err := stored.ExactSavepoint(ctx, u.job.Catalog, r.Savepoint, r.Digest)
	if errors.As(err, new(*failure.SavepointError)) {
		return nil
	}
	if err != nil {
		return err
	}
	// The record is for the same pipeline, and must also be for the same binary. If the user has
	// named a version, that must be the recorded one. Otherwise this command must have the version
	// of the one that took the savepoint.
	same := u.To.Version == "" && saved.Weir == u.job.Settings.Version ||
		u.To.Version != "" && u.To.Version == r.To.Version
	if !same {
		return nil
	}
	if err := verify(ctx, saved, "restore its files from a copy, or delete it with weir savepoint delete --force and "+
		"run this command again"); err != nil {
		return err
	}
	u.From, u.To, u.Instances, u.Savepoint, u.Resumed = r.From, r.To, r.Instances, savepointOf(saved), true
	return nil
}

// verify reads all files of a savepoint. If one is damaged, it returns a *RefusedError with remedy.
func verify(ctx context.Context, saved *checkpoint.Saved, remedy string) error {
	err := saved.Verify(ctx)
	if corrupt, ok := errors.AsType[*checkpoint.CorruptError](err); ok {
		return &RefusedError{
			fmt.Sprintf("savepoint %s cannot be restored, because %s is damaged (%v): %s",
				saved.Name, corrupt.File, corrupt.Cause, remedy),
		}
	}
	if err != nil {
		return fmt.Errorf("verifying savepoint %s: %w", saved.Name, err)
	}
	return nil
}

// underWay reports whether a recorded upgrade was neither rolled back, replaced nor abandoned. It
// was rolled back if the job has restored its savepoint. It was replaced if the coordinator runs a
// third revision. It was abandoned if no instance has its release after abandonedAfter. If all is
// empty, the job does not answer, and only a rollback can be detected.
func underWay(r *checkpoint.Upgrade, last *checkpoint.Manifest, all []jobstatus.Member) bool {
	if last.Savepoint != nil && last.Savepoint.Digest == r.Digest {
		return false
	}
	if len(all) == 0 {
		return true
	}
	begun := slices.ContainsFunc(all, goal{release: r.To}.has)
	running := all[0].Revision
	return (running == r.From.Revision || running == r.To.Revision) && (begun || time.Since(r.Created) < abandonedAfter)
}

// Record takes the savepoint and stores the upgrade, unless u.Resumed or u.Unchanged is set. If an
// earlier rebuild to the new revision was canceled or has expired, the checkpoint store may still
// forbid that revision to start, so Record also allows it again.
func (u *Upgrade) Record(ctx context.Context, progress ops.Progress) error {
	if err := u.record(ctx, progress); err != nil {
		return err
	}
	return u.job.readmit(ctx, u.To.Revision)
}

// record does the first part of Record. The stored upgrade has the offsets of the output topics
// from before the savepoint, from which a rollback estimates how much has been written since.
func (u *Upgrade) record(ctx context.Context, progress ops.Progress) error {
	if u.Resumed || u.Unchanged {
		return nil
	}
	j := u.job
	written, err := j.stableOffsets(ctx, u.last)
	if err != nil {
		return fmt.Errorf("reading the offsets of the output topics: %w", err)
	}
	now := time.Now().UTC()
	name := savepointPrefix + ops.SavepointName(now) + "-" + strings.ToLower(rand.Text()[:4])
	saved, err := ops.CreateSavepoint(ctx, j.Settings, name, progress)
	if err != nil {
		return fmt.Errorf("taking the savepoint: %w", err)
	}
	if err := u.stillFrom(ctx); err != nil {
		return fmt.Errorf("savepoint %s is not recorded as the way back: %w", name, err)
	}
	err = j.Catalog.RecordUpgrade(ctx, &checkpoint.Upgrade{
		Created: now, From: u.From, To: u.To, Savepoint: name, Digest: saved.Digest, Instances: u.Instances, Written: written,
	})
	if err == nil {
		u.Savepoint = savepointOf(saved)
	}
	return err
}

// stillFrom fails if the job no longer runs the revision u.From, because the savepoint may then
// hold the state of the other revision.
func (u *Upgrade) stillFrom(ctx context.Context) error {
	all, err := u.job.running(ctx)
	if err == nil && all[0].Revision != u.From.Revision {
		return fmt.Errorf("the job changed to revision %s meanwhile; run weir upgrade before the roll", all[0].Revision)
	}
	return err
}

// Await returns when every instance has the new release, and the job has committed a checkpoint
// with it. It then waits for the declared views to load.
func (u *Upgrade) Await(ctx context.Context, progress Progress) (err error) {
	nothingElse := func(context.Context) (string, error) { return "", nil }
	u.Committed, err = u.job.await(ctx, goal{u.To, u.job.instancesAfter(u.Instances)}, nothingElse, progress)
	if err == nil {
		u.job.awaitViews(ctx, progress)
	}
	return err
}
