package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/instance/revision"
	"github.com/weirstream/weir/sidecar/internal/state/ops"
	"github.com/weirstream/weir/sidecar/internal/state/repair"
	"github.com/weirstream/weir/sidecar/internal/state/stored"
	"github.com/weirstream/weir/topology"
)

// A job can go back from an upgrade, an edit or a rebuild to the savepoint from before it. weir
// upgrade records its savepoint, and the job takes an automatic one before the other changes. This
// file finds the change that weir rollback is to undo.

// maxListedChanges limits the other savepoints that a rollback or its refusal names.
const maxListedChanges = 5

// Alternative is the savepoint from before a change that a rollback could undo with --savepoint.
type Alternative struct {
	Savepoint string    `json:"savepoint"`
	Taken     time.Time `json:"taken"`
	// ToEarlierRelease is true if that change has replaced the binary of an earlier release.
	ToEarlierRelease bool `json:"to_earlier_release,omitempty"`
}

// String returns the flag that selects a, with a description.
func (a Alternative) String() string {
	text := fmt.Sprintf("--savepoint=%s (%s", a.Savepoint, a.Taken.UTC().Format(time.RFC3339))
	if a.ToEarlierRelease {
		text += ", returns to the earlier release of Weir"
	}
	return text + ")"
}

// changeFilter selects changes by the name of their savepoint, and by the revision before them.
type changeFilter func(savepoint, revision string) bool

func anyChange(_, _ string) bool { return true }

// chooseChange sets r.upgrade to the newest change before which the job ran the given pipeline.
// With the option Savepoint, it considers only the change with that savepoint.
//
// An earlier release may have planned the same file in a way that this one does not recognize. Its
// savepoint is chosen nevertheless if the user names it, or if it is from the upgrade to this very file.
func (r *Rollback) chooseChange(ctx context.Context) error {
	j, wanted := r.job, r.options.Savepoint
	own, err := revision.Of(&j.Settings)
	if err != nil {
		return err
	}
	r.revision = own
	newest, err := j.findChange(ctx, wanted, anyChange)
	if err != nil || newest == nil {
		return cmp.Or(err, j.noChange(wanted))
	}

	if r.last, err = j.lastCommitted(ctx); err != nil {
		return err
	}
	fits := r.changesFromFile(ctx)
	r.upgrade, err = j.findChange(ctx, wanted, fits)
	switch {
	case err != nil:
		return err
	case r.upgrade != nil:
		r.Alternatives = r.listChanges(ctx, func(name, from string) bool {
			return name != r.upgrade.Savepoint && fits(name, from)
		})
		return nil
	case j.isOutdated(ctx, newest.Savepoint) && (wanted != "" || newest.To.Revision == own):
		r.upgrade, r.IsUnrecognized = newest, true
		return nil
	}

	reason := fmt.Sprintf("the file has revision %s, but savepoint %s is from %s: "+
		"name the file that the job ran before that change", own, newest.Savepoint, newest.From)
	if list := r.listChanges(ctx, func(name, _ string) bool { return j.isOutdated(ctx, name) }); len(list) > 0 {
		reason += "; if an earlier release of Weir ran this file, choose its savepoint:"
		for _, a := range list {
			reason += "\n  " + a.String()
		}
	}
	return &RefusedError{reason}
}

// noChange is the error if the job has recorded no change, or none with the given savepoint.
func (j *Job) noChange(savepoint string) error {
	if savepoint != "" {
		return &RefusedError{fmt.Sprintf("savepoint %s is not from before an upgrade, an edit or a rebuild; "+
			"weir run --from-savepoint restores any savepoint", savepoint)}
	}
	return &RefusedError{fmt.Sprintf("job %s has no recorded upgrade, edit or rebuild; weir rebuild "+
		"corrects its results without one, and weir run --from-savepoint restores any savepoint", j.Settings.Job)}
}

// changesFromFile selects the changes before which the job ran the given pipeline. An earlier release
// gives it another revision, and may store another plan for the same queries.
func (r *Rollback) changesFromFile(ctx context.Context) changeFilter {
	j := r.job
	revisions := append(revision.Earlier(&j.Settings), r.revision)
	return func(savepoint, from string) bool {
		if slices.Contains(revisions, from) {
			return true
		}
		c, err := j.readCandidate(ctx, savepoint)
		if err != nil || from != "" && !stored.IsOutdated(c.State) {
			return false
		}
		if c.saved.Written != nil && slices.Contains(revisions, c.saved.Written.Revision) {
			return true
		}
		return r.hadSameQueries(&c)
	}
}

// hadSameQueries reports whether the pipeline of c has the sinks of the given one, with the same queries.
func (r *Rollback) hadSameQueries(c *candidate) bool {
	before, err := topology.ParseBlueprint(c.Blueprint())
	if err != nil {
		return false
	}
	g := topology.GraphFor(r.job.Settings.Graph, c.Blueprint())
	unchanged := topology.UnchangedOutputs(g, c.Blueprint())
	return len(before.Sinks) == len(g.Sinks) && !slices.ContainsFunc(g.Sinks, func(k topology.SinkNode) bool {
		return !unchanged[k.Topic] || !repair.HadOptions(g, k.Topic, c.saved.Savepoint, r.last)
	})
}

// listChanges returns the newest changes that pass the filter and still have their savepoints. The list
// is only advice, so it ends at the first error.
func (r *Rollback) listChanges(ctx context.Context, passes changeFilter) (list []Alternative) {
	j, seen := r.job, map[string]bool{}
	for len(list) < maxListedChanges {
		u, err := j.findChange(ctx, "", func(name, from string) bool { return !seen[name] && passes(name, from) })
		if err != nil || u == nil {
			break
		}
		seen[u.Savepoint] = true
		if c, err := j.readCandidate(ctx, u.Savepoint); err == nil {
			list = append(list, Alternative{u.Savepoint, c.taken, r.needsOldBinary(ctx, &c)})
		}
	}
	return list
}

// findChange returns the newest upgrade, edit or rebuild that passes the filter, or nil. Unless savepoint
// is empty, it must have that savepoint. For an automatic savepoint, the result has neither To nor Digest.
func (j *Job) findChange(ctx context.Context, savepoint string, passes changeFilter) (*checkpoint.Upgrade, error) {
	u, err := j.findUpgrade(ctx, func(u *checkpoint.Upgrade) bool {
		return (savepoint == "" || u.Savepoint == savepoint) && passes(u.Savepoint, u.From.Revision)
	})
	if err != nil {
		return nil, err
	}
	kept, err := j.findAutomatic(ctx, savepoint, passes)
	// kept is the automatic savepoint of an edit or a rebuild. The later of the two changes counts.
	if err != nil || kept == nil || u != nil && j.isLater(ctx, u, kept) {
		return u, err
	}
	return &checkpoint.Upgrade{From: checkpoint.Release{Revision: kept.Revision}, Savepoint: kept.Name()}, nil
}

// findAutomatic is findChange for the automatic savepoints alone.
func (j *Job) findAutomatic(ctx context.Context, savepoint string, passes changeFilter) (*checkpoint.Automatic, error) {
	names, err := j.Catalog.AutomaticNames(ctx)
	for _, name := range names {
		if savepoint != "" && name != savepoint {
			continue
		}
		kept, err := j.Catalog.Automatic(ctx, name)
		if errors.Is(err, checkpoint.ErrUnreadable) {
			return nil, &RefusedError{err.Error() + "; restore that file from a copy, or name another --savepoint"}
		}
		if err != nil || kept != nil && passes(name, kept.Revision) {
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

// isOutdated reports whether a release with an earlier plan version has written a savepoint.
func (j *Job) isOutdated(ctx context.Context, savepoint string) bool {
	c, err := j.readCandidate(ctx, savepoint)
	return err == nil && stored.IsOutdated(c.State)
}

// needsOldBinary reports whether only an earlier release is to restore the savepoint c. That is so while
// such a release runs the job, and for the savepoint from before it was replaced. Its earlier savepoints are
// from before edits, which this release can undo itself.
func (r *Rollback) needsOldBinary(ctx context.Context, c *candidate) bool {
	switch {
	case !stored.IsOutdated(c.State):
		return false
	case stored.IsOutdated(stored.Checkpoint{Manifest: r.last}):
		return true
	}
	j := r.job
	replaced, _ := j.findUpgrade(ctx, func(u *checkpoint.Upgrade) bool { return j.followsEarlierRelease(ctx, u) })
	return replaced != nil && replaced.Savepoint == c.name
}

// followsEarlierRelease reports whether an earlier release ran the job before u. If the savepoint of u is
// deleted, that is assumed when both the binary and the revision have changed.
func (j *Job) followsEarlierRelease(ctx context.Context, u *checkpoint.Upgrade) bool {
	c, err := j.readCandidate(ctx, u.Savepoint)
	if errors.Is(err, checkpoint.ErrNotFound) {
		return u.From.Revision == "" || u.From.Revision != u.To.Revision && u.From.Version != u.To.Version
	}
	return err == nil && stored.IsOutdated(c.State)
}

// address decides which instances are to restore the savepoint, and sets r.To. If a request cannot reach
// them, it sets the stage Manual.
func (r *Rollback) address(ctx context.Context) {
	saved := stored.Savepoint{Saved: r.saved}
	r.To, r.ToEarlierRelease = r.upgrade.From, r.needsOldBinary(ctx, &candidate{State: saved, name: r.saved.Name})
	switch {
	case stored.IsOutdated(saved) && !r.ToEarlierRelease:
		r.To = checkpoint.Release{Revision: r.revision}
	case r.To.Revision == "" && r.ToEarlierRelease && isOfLastRelease(saved):
		// The job has recorded this upgrade itself, without the old revision and the number of instances.
		r.To.Revision, r.upgrade.Instances = r.saved.Written.Revision, 0
	case r.To.Revision == "":
		r.Stage = Manual
	case r.To.Revision != r.upgrade.To.Revision: // otherwise only the version tells old instances from new ones
		r.To.Version = ""
	}
}

// isOfLastRelease reports whether the release before this one has written s. Only that release can read
// this one's manifests, as it must for a request.
func isOfLastRelease(s stored.Savepoint) bool {
	version, err := topology.PlanVersionOf(s.Blueprint())
	return err == nil && version == topology.PlanVersion-1 && s.Written != nil
}
