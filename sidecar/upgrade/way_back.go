package upgrade

import (
	"context"
	"errors"
	"fmt"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
)

// A job can go back from an upgrade, an edit or a rebuild to the savepoint from before it. weir
// upgrade records its savepoint, and the job takes an automatic one before the other changes. This
// file finds the change that weir rollback is to undo.

// changeToUndo returns the newest change before which the job ran the pipeline in j.Settings. If
// savepoint is not empty, only the change with that savepoint is considered.
//
// Pipelines are compared by revision, but this binary cannot compute the revision that a binary
// with an earlier plan version (the format of stored plans) has recorded. A change that replaced
// such a binary is therefore returned without the comparison, if it is the newest change or
// savepoint names it.
func (j *Job) changeToUndo(ctx context.Context, savepoint string) (*checkpoint.Upgrade, error) {
	own, err := revision.Of(&j.Settings)
	if err != nil {
		return nil, err
	}
	named := func(name string) bool { return savepoint == "" || name == savepoint }
	newest, err := j.findChange(ctx, named, func(string) bool { return true })
	switch {
	case err != nil:
		return nil, err
	case newest == nil && savepoint != "":
		return nil, &RefusedError{fmt.Sprintf("savepoint %s is not from before an upgrade, an edit or a rebuild; "+
			"weir run --from-savepoint restores any savepoint", savepoint)}
	case newest == nil:
		return nil, &RefusedError{fmt.Sprintf("job %s has no recorded upgrade, edit or rebuild; weir rebuild "+
			"corrects its results without one, and weir run --from-savepoint restores any savepoint", j.Settings.Job)}
	case newest.From.Revision == own || j.isFromEarlierVersion(ctx, newest):
		return newest, nil
	}

	u, err := j.findChange(ctx, named, func(from string) bool { return from == own })
	if err != nil || u != nil {
		return u, err
	}
	return nil, &RefusedError{fmt.Sprintf("the file has revision %s, but savepoint %s is from %s: "+
		"name the file that the job ran before that change", own, newest.Savepoint, newest.From)}
}

// findChange returns the newest upgrade, edit or rebuild for which named returns true on the
// savepoint's name, and from on the revision before the change. It returns nil if there is none.
// For an automatic savepoint, the result has neither To nor Digest.
func (j *Job) findChange(ctx context.Context, named, from func(string) bool) (*checkpoint.Upgrade, error) {
	u, err := j.findUpgrade(ctx, func(u *checkpoint.Upgrade) bool { return named(u.Savepoint) && from(u.From.Revision) })
	if err != nil {
		return nil, err
	}
	kept, err := j.findAutomatic(ctx, named, from)
	// kept is the automatic savepoint of an edit or a rebuild. The later of the two changes counts.
	if err != nil || kept == nil || u != nil && j.isLater(ctx, u, kept) {
		return u, err
	}
	return &checkpoint.Upgrade{From: checkpoint.Release{Revision: kept.Revision}, Savepoint: kept.Name()}, nil
}

// findAutomatic returns the newest automatic savepoint whose name passes named and whose revision
// passes from, or nil.
func (j *Job) findAutomatic(ctx context.Context, named, from func(string) bool) (*checkpoint.Automatic, error) {
	names, err := j.Catalog.AutomaticNames(ctx)
	for _, name := range names {
		if !named(name) {
			continue
		}
		kept, err := j.Catalog.Automatic(ctx, name)
		if errors.Is(err, checkpoint.ErrUnreadable) {
			return nil, &RefusedError{err.Error() + "; restore that file from a copy, or name another --savepoint"}
		}
		if err != nil || kept != nil && from(kept.Revision) {
			return kept, err
		}
	}
	return nil, err
}

// isLater reports whether the upgrade u came after the automatic savepoint kept. It compares
// checkpoint IDs, and falls back on wall-clock times only if the savepoint of u cannot be opened.
func (j *Job) isLater(ctx context.Context, u *checkpoint.Upgrade, kept *checkpoint.Automatic) bool {
	saved, err := stored.ExactSavepoint(ctx, j.Catalog, u.Savepoint, u.Digest)
	if err != nil {
		return u.Created.After(kept.Taken)
	}
	return saved.Checkpoint > kept.Checkpoint
}

// savepointBefore opens the savepoint from before the change u.
func (j *Job) savepointBefore(ctx context.Context, u *checkpoint.Upgrade) (*checkpoint.Saved, error) {
	if checkpoint.IsAutomatic(u.Savepoint) {
		return j.openSavepoint(ctx, u.Savepoint)
	}
	return stored.ExactSavepoint(ctx, j.Catalog, u.Savepoint, u.Digest)
}

func (j *Job) openSavepoint(ctx context.Context, name string) (*checkpoint.Saved, error) {
	return ops.OpenSavepoint(ctx, j.Settings, j.Catalog, name)
}

// isFromEarlierVersion reports whether u replaced a binary with an earlier plan version.
func (j *Job) isFromEarlierVersion(ctx context.Context, u *checkpoint.Upgrade) bool {
	// That binary was too old to report its revision.
	if u.From.Revision == "" {
		return true
	}
	c, err := j.readCandidate(ctx, u.Savepoint)
	return err == nil && stored.IsOutdated(c.State)
}
