package bounded

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// RefusedError means that the bound of a run does not fit the job.
type RefusedError struct{ reason string }

// Error names the conflict and what to do instead.
func (e *RefusedError) Error() string { return e.reason }

// OperatorDecides reports that a restart cannot fix the error.
func (e *RefusedError) OperatorDecides() bool { return true }

func refuse(format string, args ...any) error { return &RefusedError{fmt.Sprintf(format, args...)} }

// Check fails unless a run with s may continue from a checkpoint with the bound b, which may be nil.
func Check(s *settings.Settings, b *checkpoint.Bound) error {
	switch {
	case b == nil && s.Until != "":
		return refuse("job %s has run without --until, and --until would close its open windows and end it permanently. "+
			"Run the backfill under another name (--job %[1]s-backfill) and with output topics of its own. To start it with "+
			"the state of this job, run weir savepoint create and add --from-savepoint %[1]s/NAME", s.Job)
	case b == nil || b.Until == s.Until:
		return nil
	}
	return refuse("job %s is a bounded run with --until %s, and its bound cannot be changed or removed, "+
		"because it may have "+
		"closed its last windows. Continue it with --until %[2]s, or use another name (--job) for a new run", s.Job, b.Until)
}

// CheckInputs fails if a bounded run would read a topic that it writes, whose end is unknown at the start.
func CheckInputs(s *settings.Settings) error {
	if topics := s.Graph.IntermediateTopics(); len(topics) > 0 {
		return refuse("job %s writes and reads %s, so a bounded run would end before it has read its own results; "+
			"read those results directly, in SQL through a view, or run two jobs one after the other", s.Job, topics[0])
	}
	return nil
}

// CheckStore fails unless a run with s may continue from the newest readable checkpoint in the
// store. It changes nothing, so it can refuse a run before that run fences a live job or joins its
// cluster.
func CheckStore(ctx context.Context, s *settings.Settings, catalog *checkpoint.Catalog) error {
	refs, err := catalog.List(ctx)
	if err != nil {
		return err
	}
	for _, ref := range refs {
		m, err := catalog.Read(ctx, ref.Location, "")
		if err == nil {
			return Check(s, m.Bound)
		}
		if !errors.As(err, new(*checkpoint.CorruptError)) {
			return err
		}
	}
	return nil
}

// Completed reports whether the run with the settings s has finished. The parameter own is the
// revision of its pipeline. The revisions that the same pipeline has in earlier plan versions count
// too. It fails if the job has finished with another bound or pipeline, because exit status 0 would
// then be misleading.
func Completed(ctx context.Context, s *settings.Settings, catalog *checkpoint.Catalog, own string) (bool, error) {
	done, err := catalog.Completion(ctx)
	switch {
	case errors.Is(err, checkpoint.ErrNotFound):
		return false, nil
	case err != nil:
		return false, err
	case done.Until != s.Until:
		return false, Check(s, &checkpoint.Bound{Until: done.Until})
	case done.Revision != own && !slices.Contains(revision.Earlier(s), done.Revision):
		return false, refuse("job %s has finished with another pipeline (revision %s, this one is %s); "+
			"use another name (--job) to process the input again", s.Job, done.Revision, own)
	}
	return true, nil
}

// CheckSavepoint fails if m belongs to a bounded run with event time. Such a run closes all windows
// at its end, so a job that continued from a savepoint of m could write them again.
func CheckSavepoint(m *checkpoint.Manifest) error {
	if m.Bound == nil || !slices.ContainsFunc(m.Positions, func(p record.Position) bool { return p.Clock.Timed }) {
		return nil
	}
	return refuse(
		"job %s is a bounded run with event time, so a job that continued from its savepoint could write closed "+
			"windows again; run a job without --until to process the history and then stay live", m.Job)
}
