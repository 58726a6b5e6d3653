package sidecar

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/failure"
	"github.com/weirstream/weir/sidecar/internal/statedir"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/txsink"
)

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
		return nil, failure.WrapSavepoint(name, err)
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
		return failure.NewerResults(a.job.settings.Job, r.Savepoint, fork, m.Checkpoint, r.Replay)
	}
	if r.Replay != 0 {
		a.job.settings.Logger.Warn("--replay does nothing: the job has no results since the savepoint", "replay", r.Replay)
	}
	return nil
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
	list, err := transitionsFrom(a.job.settings, s)
	if err == nil {
		err = agreed(a.job.settings, s, list)
	}
	if err != nil {
		return failure.WrapSavepoint(r.Savepoint, err)
	}
	logger.Info("restoring a savepoint", "savepoint", r.Savepoint, "of_job", s.Job, "of_checkpoint", s.Checkpoint, "taken", s.Taken)
	a.keepKeyForms(list)
	a.clear(ctx)
	work, err := statedir.NewScratch(a.job.settings)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, work.Close()) }()
	o := &takeover{attempt: a, scratch: work, from: s.String(), groups: s.Groups, taken: s.Taken, visit: s.walk}
	for i := range list {
		t := &list[i]
		if t.Empty || t.From == "" || !s.holds(t.From) {
			continue
		}
		handles, err := o.operator(ctx, t)
		if err != nil {
			return failure.WrapSavepoint(r.Savepoint, err)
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
