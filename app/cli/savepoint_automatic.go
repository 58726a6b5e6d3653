package cli

import (
	"context"
	"path"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar"
)

// This file handles automatic savepoints, which a job keeps before an edit or a rebuild. At first
// such a savepoint is only a record that keeps a checkpoint from being deleted. Its own files are
// written when it is first used.

// open finds a savepoint, and writes its files if it is automatic and has none yet.
func (s *savepointCommand) open(ctx context.Context, name string) (*checkpoint.Saved, error) {
	if !checkpoint.IsAutomatic(path.Base(name)) {
		return sidecar.FindSavepoint(ctx, s.catalog, name)
	}
	settings, err := s.settings()
	if err != nil {
		return nil, err
	}
	return sidecar.OpenSavepoint(ctx, settings, s.catalog, name)
}

// automaticLines describes the automatic savepoints that have no files yet. written names the
// savepoints that do have files, which the caller lists itself.
func (s *savepointCommand) automaticLines(ctx context.Context, written []string) ([]savepointLine, error) {
	names, err := s.catalog.AutomaticNames(ctx)
	list := []savepointLine{}
	for _, name := range names {
		if slices.Contains(written, name) {
			continue
		}
		switch kept, err := s.catalog.Automatic(ctx, name); {
		case err != nil:
			list = append(list, savepointLine{Name: name, Damaged: err.Error()})
		case kept != nil:
			list = append(list, savepointLine{
				Name: name, Job: s.conf.Job, Checkpoint: kept.Checkpoint, Taken: kept.Taken,
				Files: kept.Files, Bytes: kept.Bytes,
			})
		}
	}
	return list, err
}

// removeAutomatic deletes an automatic savepoint of the job, and reports whether argument
// names one.
func (s *savepointCommand) removeAutomatic(ctx context.Context, argument string) (found bool, _ error) {
	name := path.Base(argument)
	// Only NAME and JOB/NAME with this job's name count. A path or another job is left to the
	// caller.
	if !checkpoint.IsAutomatic(name) || argument != name && argument != s.conf.Job+"/"+name {
		return false, nil
	}
	names, err := s.catalog.AutomaticNames(ctx)
	if err != nil || !slices.Contains(names, name) {
		return false, err
	}

	if err := s.checkDelete(ctx, s.conf.Job, name, name); err != nil {
		return true, err
	}
	return true, s.catalog.RemoveAutomatic(ctx, name)
}
