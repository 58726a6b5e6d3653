// Package maintain keeps a table fast: it merges small files, expires snapshots, and removes the
// sink's files that no snapshot has. The sink runs it between two of its commits, so they never
// conflict.
package maintain

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"time"

	"github.com/weirstream/weir/internal/remote/iceberg"
	"github.com/weirstream/weir/internal/remote/iceberg/datafile"
	"github.com/weirstream/weir/internal/remote/iceberg/edit"
	"github.com/weirstream/weir/internal/remote/iceberg/table"
	"github.com/weirstream/weir/internal/report/seldom"
)

// CreatedProperty marks a table that a sink has created, and whose snapshots it therefore expires.
const CreatedProperty = "weir.created"

const (
	// manySnapshots is the number at which a table that the sink does not expire is worth a warning.
	manySnapshots = 10_000
	// sweepEvery is the time between two sweeps of a table whose snapshots another program expires.
	sweepEvery = 6 * time.Hour
)

// Maintainer belongs to one goroutine at a time.
type Maintainer struct {
	Target    *iceberg.Target
	Workspace *edit.Workspace
	Logger    *slog.Logger

	// unreadable has the locations of the data files that cannot be merged.
	unreadable map[string]bool
	// swept is the time of the last sweep. It is zero if one is due.
	swept time.Time
	// corrected is the time of the last step that has looked for files with ranges of UUIDs.
	corrected time.Time
	growing   seldom.Log
}

// Step does a bounded amount of work on a table that was just loaded. A failure harms nothing.
func (m *Maintainer) Step(ctx context.Context, t *table.Table, now time.Time) error {
	mayDelete := ownsFiles(t)
	expires := mayDelete && (m.Target.Expires || m.Target.Maintains && t.Properties[CreatedProperty] == "true")
	if !expires && len(t.Snapshots) >= manySnapshots {
		m.growing.Warn(m.Logger, "the table's metadata keeps growing; expire its snapshots, or let the sink do that",
			"snapshots", len(t.Snapshots))
	}
	// An expiry could remove the snapshot that tells how far a rollback went.
	if t.Head == nil || t.RolledBack || t.Progress.Number == 0 {
		return nil
	}

	var failed []error
	if expires {
		failed = append(failed, m.expire(ctx, t, now))
	}
	if m.Target.Maintains {
		failed = append(failed, m.compact(ctx, t, now))
	}
	if mayDelete && (expires || m.Target.Maintains) && now.Sub(m.swept) >= sweepEvery {
		m.swept = now
		failed = append(failed, sweep(ctx, t.Client))
	}
	return errors.Join(failed...)
}

// ownsFiles reports whether a file is unused if no snapshot of t has it. Nessie shows only the head,
// while its other commits and branches need further files.
func ownsFiles(t *table.Table) bool {
	return !strings.EqualFold(t.Properties["gc.enabled"], "false") && t.Properties["nessie.commit.id"] == ""
}

// expire waits until a sixteenth of the snapshots is due, so that a sweep is worth its listing.
func (m *Maintainer) expire(ctx context.Context, t *table.Table, now time.Time) error {
	ids := expired(t.Table, now)
	if len(ids) == 0 || len(ids) < len(t.Snapshots)/16 {
		return nil
	}
	m.swept = time.Time{}
	return t.Catalog.Commit(ctx, t.RemoveSnapshots(ids))
}

func (m *Maintainer) compact(ctx context.Context, t *table.Table, now time.Time) error {
	contents, err := t.Contents(ctx)
	if err != nil {
		return err
	}
	mark := t.Mark()
	mayMerge := func(f *table.File) bool {
		// Other programs may have sorted their files. With a key, the sink must bound their deletes
		// anyway.
		return !m.unreadable[f.Location] && !contents.HasEqualityDeletes(f) &&
			(len(m.Target.Key) > 0 || table.NumberIn(f.Location, mark) > 0)
	}
	groups := plan(t, contents, now, mayMerge)
	if now.Sub(m.corrected) >= correctEvery {
		groups, m.corrected = withCorrections(groups, t, contents, mayMerge), now
	}
	if len(groups) == 0 && len(contents.Dangling) == 0 {
		return nil
	}

	change, err := m.Workspace.Run(ctx, t, func(ctx context.Context, e *edit.Edit) error {
		e.Remove(contents.Dangling...)
		for _, files := range groups {
			if err := e.Merge(ctx, contents, files); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		m.noteUnreadable(err)
		return err
	}
	change.Offsets, change.KeepsRows, change.MergesManifests = t.Offsets, true, true
	return t.Commit(ctx, change)
}

func (m *Maintainer) noteUnreadable(err error) {
	if failed, ok := errors.AsType[*edit.FileError](err); ok && errors.Is(err, datafile.ErrForeign) {
		if m.unreadable == nil || len(m.unreadable) >= table.MaxFiles {
			m.unreadable = map[string]bool{}
		}
		m.unreadable[failed.Location] = true
	}
}
