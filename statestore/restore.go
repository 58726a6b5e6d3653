package statestore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/handlescan"
	"github.com/weirstream/weir/statestore/internal/storedir"
)

// open prepares the store's directory, creates the backend and fills the tables from the handles.
// owned reports whether a key group belongs to this subtask; other key groups are not restored. The
// local copies of earlier processes are discarded only after the restore, because it takes files
// from them. backend.Settle then moves the restored files to their final directory.
//
// Without verifyAll, the restore may use a local file without checking its digest. If it then finds
// corrupt state, the error wraps storedir.ErrUnverified, and Open tries again with verifyAll.
func (s *Store) open(
	ctx context.Context, handles []record.StateHandle, fetch Fetcher, owned func(record.KeyGroup) bool, verifyAll bool,
) error {
	o := s.options
	if o.Backend != Memory {
		if err := storedir.Claim(o.Dir, &diskio.GuardedFS{FS: o.fs, Fail: s.fail}, &s.deleter); err != nil {
			return err
		}
	}
	config := o.lsmConfig()
	config.Fail, config.Err = s.fail, s.Err
	reader := &handlescan.Reader{
		Config: config, Owned: owned, Files: storedir.NewDownloader(o.Dir, fetch, verifyAll, config.Log),
	}
	defer reader.Close()
	s.backend = newBackend(o, config, s.cache)
	defer s.backend.Opened()
	if err := s.backend.Restore(ctx, relevant(handles, o.Operator, owned), reader); err != nil {
		if errors.Is(err, ErrCorrupt) && reader.Files.Unverified() {
			return fmt.Errorf("%w (%w)", err, storedir.ErrUnverified)
		}
		return err
	}
	if err := s.deleter.DiscardCopies(o.Dir); err != nil {
		return err
	}
	if err := s.backend.Settle(); err != nil {
		return err
	}
	// After corruption was found, storedir.MarkSuspect makes restores in this directory verify all
	// digests. Every file has now passed that check, so the mark can go.
	if verifyAll {
		if err := storedir.ClearSuspect(o.Dir); err != nil {
			return err
		}
	}
	s.deleter.Start()
	return nil
}

// relevant returns the handles of an operator that have at least one key group of this subtask.
func relevant(handles []record.StateHandle, operator string, owned func(record.KeyGroup) bool) []record.StateHandle {
	return slices.DeleteFunc(slices.Clone(handles), func(h record.StateHandle) bool {
		return h.Operator != operator || !slices.ContainsFunc(h.KeyGroups, owned)
	})
}
