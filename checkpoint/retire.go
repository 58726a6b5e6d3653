package checkpoint

import (
	"context"
	"regexp"
	"strings"
	"time"
)

// This file lists and deletes the files of a job that is retired, which means removed permanently.
// It tells the files that Weir has written from any others in the job's directory.

// Files are the names below the directory of a job.
type Files struct {
	// Saved has the files of savepoints, and Own has all other files that a Catalog has written.
	Own, Saved []string
	// Foreign has the files whose names do not fit the layout of a Catalog.
	Foreign []string
}

// ownFile matches the names that a Catalog writes below the job's directory, apart from savepoints
// and the shared directory.
var ownFile = regexp.MustCompile(`^(chk-[0-9]{10,}-[^/]+/[^/]+|notes/[^/]+/[0-9a-f]{64}|foreign-groups/[0-9a-f]{64}|` +
	`(rollbacks|upgrades|bounded)/[^/]+\.json|(pins|revisions)/.+|views/[0-9]{13}-[^/]+)$`)

// Files lists the job's directory in the catalog's own store.
func (c *Catalog) Files(ctx context.Context) (f Files, _ error) {
	names, err := c.store.List(ctx, c.job)
	for _, name := range names {
		below, isShared := strings.CutPrefix(name, c.shared()+"/")
		run, _, _ := strings.Cut(below, "/")
		_, isRun := RunAttempt(run)
		_, isHeadStart := headStartOf(below)
		switch {
		case strings.HasPrefix(name, c.savepointsFolder()+"/"):
			f.Saved = append(f.Saved, name)
		// In the shared directory, Weir writes only below the name of a run or of a head start.
		case isShared && (isRun || isHeadStart), ownFile.MatchString(strings.TrimPrefix(name, c.job+"/")):
			f.Own = append(f.Own, name)
		default:
			f.Foreign = append(f.Foreign, name)
		}
	}
	return f, err
}

// RemoveFiles deletes the named files, which the caller takes from [Catalog.Files]. It also removes
// abandoned uploads. The job must not be running.
func (c *Catalog) RemoveFiles(ctx context.Context, names []string) error {
	if _, err := backendOf(c.store).removeAll(ctx, names); err != nil {
		return err
	}
	// In a directory store, all jobs share one directory for unfinished uploads. A recent upload
	// may belong to another job that is running, so only old ones are removed.
	return c.store.Sweep(ctx, c.job, time.Now().Add(-abandoned))
}

// CheckRemoval creates and removes a file, to find out whether this user may change the store.
func (c *Catalog) CheckRemoval(ctx context.Context) error {
	const key = "probe"
	notes := c.Notes("removal")
	if err := notes.Create(ctx, key, key); err != nil {
		return err
	}
	return notes.Remove(ctx, key)
}
