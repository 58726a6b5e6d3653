package sidecar

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/txsink"
)

// Restore says what a job goes on from: its last checkpoint, or a savepoint. It does the latter once: checkpoints remember the savepoint
// that they come from, so a restart with the same settings goes on from those.
type Restore struct {
	// DropState names the operators of which state may be given up where the pipeline cannot go on with it, SameKeys those whose new key
	// expression yields the same keys as the one before.
	DropState, SameKeys []string
	// Savepoint is its name, JOB/NAME for one of another job, or the path of its folder; "" for none.
	Savepoint string
	// Claim gives the savepoint to the job: it is deleted when the first checkpoint after it is committed.
	Claim bool
	// Replay is the last committed checkpoint of the job where its results since the savepoint may be written again, 0 where they may not.
	Replay record.CheckpointID
}

// NewerResultsError says that the job has committed results since a savepoint.
type NewerResultsError struct {
	Job, Savepoint string
	// Committed is the last checkpoint of the job.
	Committed record.CheckpointID
	// Replay is the checkpoint that was named as the last one, and is not; 0 where none was named.
	Replay record.CheckpointID
	// fork is the savepoint for a job of another name.
	fork string
}

// Error names the ways to go on.
func (e *NewerResultsError) Error() string {
	named := ""
	if e.Replay != 0 {
		named = fmt.Sprintf("--replay=%d does not name the last checkpoint of the job: ", e.Replay)
	}
	return named + fmt.Sprintf("job %s has committed other results since savepoint %s, up to checkpoint %d: going on from it would write results twice. "+
		"Let another job begin with it, --job=NAME --from-savepoint=%s; or have this one write its results again", e.Job, e.Savepoint,
		e.Committed, e.fork)
}

// OperatorDecides marks errors that no restart can mend.
func (e *NewerResultsError) OperatorDecides() bool { return true }

// Option is the option of weir run that writes the results again. It holds for this one checkpoint, so a restart does not repeat it.
func (e *NewerResultsError) Option() string { return fmt.Sprintf("--replay=%d", e.Committed) }

// SavepointError says that a savepoint cannot be restored.
type SavepointError struct {
	Savepoint string
	Cause     error
}

// Error names the savepoint.
func (e *SavepointError) Error() string {
	if errors.Is(e.Cause, checkpoint.ErrNotFound) || errors.Is(e.Cause, os.ErrNotExist) {
		return fmt.Sprintf("there is no savepoint %s (%v); weir savepoint list shows those of a job", e.Savepoint, e.Cause)
	}
	return fmt.Sprintf("savepoint %s cannot be restored: %v", e.Savepoint, e.Cause)
}

// Unwrap returns the cause.
func (e *SavepointError) Unwrap() error { return e.Cause }

// OperatorDecides marks errors that no restart can mend.
func (e *SavepointError) OperatorDecides() bool { return true }

// savepointError marks the errors that no restart can mend.
func savepointError(savepoint string, err error) error {
	var corrupt *checkpoint.CorruptError
	for _, final := range []error{
		checkpoint.ErrNotFound, checkpoint.ErrVersion, os.ErrNotExist, statestore.ErrCorrupt, statestore.ErrFormat, topology.ErrVersion,
		checkpoint.ErrName, syscall.ENOTDIR,
	} {
		if errors.Is(err, final) {
			return &SavepointError{savepoint, err}
		}
	}
	if errors.As(err, &corrupt) {
		return &SavepointError{savepoint, err}
	}
	return err
}

// FindSavepoint reads a savepoint by its name, JOB/NAME, or the path of its folder, which begins with a slash or a dot.
func FindSavepoint(ctx context.Context, catalog *checkpoint.Catalog, name string) (saved *checkpoint.Saved, err error) {
	path := strings.TrimPrefix(name, "file://")
	job, short, other := strings.Cut(name, "/")
	switch {
	case strings.HasPrefix(path, "/") || strings.HasPrefix(path, "."):
		saved, err = checkpoint.ReadSavepointFolder(ctx, path)
	case other:
		if catalog, err = catalog.Of(job); err == nil {
			saved, err = catalog.Savepoint(ctx, short)
		}
	default:
		saved, err = catalog.Savepoint(ctx, name)
	}
	if err != nil {
		return nil, savepointError(name, err)
	}
	return saved, nil
}

// storedSavepoint is a savepoint that the job may go on from.
type storedSavepoint struct{ *checkpoint.Saved }

func (s storedSavepoint) String() string    { return "savepoint " + s.Name }
func (s storedSavepoint) blueprint() []byte { return s.Plan }

func (s storedSavepoint) holds(operator string) bool { return s.state(operator).Entries > 0 }

func (s storedSavepoint) state(operator string) checkpoint.SavedState {
	for _, st := range s.States {
		if st.Operator == operator {
			return st
		}
	}
	return checkpoint.SavedState{}
}

// walk visits the state of an operator, file by file.
func (s storedSavepoint) walk(ctx context.Context, operator, dir string, visit func(statestore.Entry) error) error {
	st := s.state(operator)
	if st.Format != statestore.DumpFormat {
		return fmt.Errorf("files of format %d: %w", st.Format, statestore.ErrFormat)
	}
	for _, file := range st.Files {
		if err := s.Download(ctx, file, dir); err != nil {
			return err
		}
		if err := errors.Join(statestore.ReadDump(ctx, dir, s.Groups, visit), os.Remove(dir)); err != nil {
			return err
		}
	}
	return nil
}

// goOn chooses between the last committed checkpoint, which is nil for a new job, and the savepoint that the settings name.
func (a *attempt) goOn(ctx context.Context, m *checkpoint.Manifest, manifest record.Blob) error {
	r := a.job.settings.Restore
	if r.Savepoint == "" {
		if m == nil {
			return nil
		}
		return a.goOnFrom(ctx, m, manifest)
	}
	saved, err := FindSavepoint(ctx, a.job.catalog, r.Savepoint)
	if m != nil && m.Savepoint != nil && (r.Replay != m.Checkpoint || r.Replay == m.Savepoint.Replayed) {
		claimed := err != nil && errors.Is(err, checkpoint.ErrNotFound) && m.Savepoint.Name == r.Savepoint
		again := r.Replay != 0 && r.Replay != m.Savepoint.Replayed // and not a restart after that was done
		if !again && (claimed || err == nil && m.Savepoint.Digest == saved.Digest) {
			return a.goOnRestored(ctx, m, manifest, saved)
		}
	}
	if err != nil {
		return err
	}
	if err := a.newerResults(m, saved); err != nil {
		if r.Replay == 0 && m.Savepoint != nil && m.Savepoint.Name == r.Savepoint {
			a.job.settings.Logger.Warn("the savepoint was made anew since the job began with one of that name; going on from the last checkpoint", "savepoint", r.Savepoint,
				"checkpoint", m.Checkpoint)
			return a.goOnFrom(ctx, m, manifest)
		}
		return err
	}
	if m != nil {
		a.base = base{checkpoint: m.Checkpoint, committed: m.Created, manifest: manifest}
	}
	return a.goOnFromSavepoint(ctx, storedSavepoint{saved})
}

// goOnWithout goes on from the savepoint that the settings name where the store does not have the last checkpoint, as after a move to another store: if the
// savepoint was made of that one, or its results since may be written again. Otherwise it returns err, which says what is lost.
func (a *attempt) goOnWithout(ctx context.Context, last *txsink.Witness, err error) error {
	r := a.job.settings.Restore
	var lost *LostCheckpointError
	if r.Savepoint == "" || !errors.As(err, &lost) {
		return err
	}
	saved, missing := FindSavepoint(ctx, a.job.catalog, r.Savepoint)
	if missing != nil {
		return fmt.Errorf("%w; %w", err, missing)
	}
	if saved.Manifest != last.Manifest.Digest && r.Replay != last.Checkpoint {
		lost.Savepoint = r.Savepoint
		return err
	}
	a.job.settings.Logger.Warn("the store does not have the last checkpoint, the savepoint takes its place", "checkpoint", last.Checkpoint, "savepoint", r.Savepoint)
	a.base = base{checkpoint: last.Checkpoint, committed: saved.Taken}
	return a.goOnFromSavepoint(ctx, storedSavepoint{saved})
}

// newerResults fails where the job has results since the savepoint that nobody has agreed to write again. m is its last checkpoint, nil for a
// new job.
func (a *attempt) newerResults(m *checkpoint.Manifest, saved *checkpoint.Saved) error {
	r := a.job.settings.Restore
	if m != nil && r.Replay == m.Checkpoint {
		return nil
	}
	if m != nil && !samePlaces(m.Positions, saved.Positions) {
		fork := saved.Job + "/" + saved.Name
		if strings.Contains(r.Savepoint, "/") {
			fork = r.Savepoint
		}
		return &NewerResultsError{a.job.settings.Job, r.Savepoint, m.Checkpoint, r.Replay, fork}
	}
	if r.Replay != 0 {
		a.job.settings.Logger.Warn("--replay does nothing: the job has no results since the savepoint", "replay", r.Replay)
	}
	return nil
}

// OtherSavepointError says that the coordinator and another instance were not told to go on from the same savepoint. Which of them is
// obeyed would be up to chance.
type OtherSavepointError struct {
	Instance string
	// Told is the savepoint of the instance, Savepoint that of the coordinator; "" for none.
	Told, Savepoint string
}

// Error names the instance and the cure.
func (e *OtherSavepointError) Error() string {
	return fmt.Sprintf("instance %s was told to go on from savepoint %q and the coordinator from %q: "+
		"start all instances with the same --from-savepoint", e.Instance, e.Told, e.Savepoint)
}

// sameSavepoint checks that this instance would have begun with the same savepoint as the coordinator. Once a checkpoint is committed
// since, it need not be told of it any more.
func (s *share) sameSavepoint() error {
	told := s.job.settings.Restore.Savepoint
	if told == s.deploy.Savepoint || told == "" && !s.deploy.Restoring {
		return nil
	}
	return &OtherSavepointError{s.job.settings.Instance, told, s.deploy.Savepoint}
}

// samePlaces says whether two sets of positions have read the same records, under whatever names of sources.
func samePlaces(a, b []record.Position) bool {
	type place struct {
		topic     record.TopicID
		partition int32
	}
	places := func(list []record.Position) map[place][]int64 { // several sources may read a topic
		m := map[place][]int64{}
		for _, p := range list {
			at := place{p.TopicID, p.Partition}
			m[at] = append(m[at], p.Offset)
			slices.Sort(m[at])
		}
		return m
	}
	return maps.EqualFunc(places(a), places(b), slices.Equal[[]int64])
}

// goOnFromSavepoint makes a savepoint the state and the positions of the attempt. The next checkpoint is the one after the job's last.
func (a *attempt) goOnFromSavepoint(ctx context.Context, s storedSavepoint) (err error) {
	r, logger := a.job.settings.Restore, a.job.settings.Logger
	if err := a.sameOutputs(&checkpoint.Manifest{Checkpoint: s.Checkpoint, Outputs: s.Outputs}); err != nil {
		return err
	}
	list, err := a.job.settings.transitions(s)
	if err == nil {
		err = a.job.settings.agreed(s, list)
	}
	if err != nil {
		return savepointError(r.Savepoint, err)
	}
	logger.Info("restoring a savepoint", "savepoint", r.Savepoint, "of_job", s.Job, "of_checkpoint", s.Checkpoint, "taken", s.Taken)
	a.keepKeyForms(list)
	a.clear(ctx)
	work, err := newScratch(a.job.settings)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, work.close()) }()
	o := &takeover{attempt: a, scratch: work, from: s.String(), groups: s.Groups, taken: s.Taken, visit: s.walk}
	for i := range list {
		t := &list[i]
		if t.Empty || t.From == "" || !s.holds(t.From) {
			continue
		}
		handles, err := o.operator(ctx, t)
		if err != nil {
			return savepointError(r.Savepoint, err)
		}
		a.base.states = append(a.base.states, handles...)
	}
	a.base.positions, a.restoring = s.Positions, true
	a.base.savepoint = &checkpoint.Origin{Name: r.Savepoint, Digest: s.Digest, Replayed: r.Replay}
	if r.Claim {
		a.claimed = s.Saved
	}
	return nil
}

// letGo deletes a savepoint that was claimed, once a checkpoint without it is committed.
func (a *attempt) letGo(ctx context.Context) {
	if a.claimed == nil {
		return
	}
	if err := a.claimed.Delete(ctx); err != nil {
		a.job.settings.Logger.Warn("the savepoint that was claimed stays for now", "savepoint", a.claimed.Name, "error", err)
		return
	}
	a.job.settings.Logger.Info("the savepoint is deleted: the job has claimed it, and a checkpoint since", "savepoint", a.claimed.Name)
	a.claimed = nil
}
