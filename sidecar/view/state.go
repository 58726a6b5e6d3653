package view

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
)

// manifestState is the state of a checkpoint.
type manifestState struct {
	manifest *checkpoint.Manifest
	files    Files
	logger   *slog.Logger
}

func (s *manifestState) options(operator string) statestore.Options {
	return statestore.Options{Groups: s.manifest.Groups, Operator: operator, Run: "view", CacheBytes: assemblyCache, Log: s.logger}
}

// assemblyCache is the memory in which the state of one subtask is put together.
const assemblyCache = 64 << 20

func (s *manifestState) get(ctx context.Context, operator, table string, group record.KeyGroup, key []byte) ([]byte, bool, error) {
	return statestore.Find(ctx, s.options(operator), s.manifest.States, s.files, table, group, key)
}

// scans puts together in dir what one subtask after the other has stored, each in the place of the one before.
func (s *manifestState) scans(ctx context.Context, operator, dir string, each func(scan) error) error {
	handles := slices.SortedFunc(slices.Values(s.manifest.States), func(a, b record.StateHandle) int { return cmp.Compare(a.Subtask, b.Subtask) })
	for _, h := range handles {
		if h.Operator != operator || len(h.KeyGroups) == 0 {
			continue
		}
		if err := s.assemble(ctx, h, dir, each); err != nil {
			return fmt.Errorf("state of operator %s in subtask %d: %w", operator, h.Subtask, err)
		}
	}
	return nil
}

// scanGroup assembles the subtasks that have the key group, in a temporary directory.
func (s *manifestState) scanGroup(ctx context.Context, operator string, group record.KeyGroup, each func(scan) error) error {
	dir, err := os.MkdirTemp("", "weir-state-")
	if err != nil {
		return fmt.Errorf("this lookup needs a temporary directory; set TMPDIR: %w", err)
	}
	defer os.RemoveAll(dir)
	for _, h := range s.manifest.States {
		if h.Operator == operator && slices.Contains(h.KeyGroups, group) {
			if err := s.assemble(ctx, h, filepath.Join(dir, "state"), each); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *manifestState) assemble(ctx context.Context, h record.StateHandle, dir string, each func(scan) error) (err error) {
	o := s.options(h.Operator)
	o.Dir = dir
	a, err := statestore.Assemble(ctx, o, []record.StateHandle{h}, s.files)
	if err != nil {
		return errors.Join(err, os.RemoveAll(o.Dir))
	}
	defer func() { err = errors.Join(err, a.Close(), os.RemoveAll(o.Dir)) }()
	return each(a.Scan)
}

// savedState is the state of a savepoint.
type savedState struct{ *checkpoint.Saved }

func (s savedState) open(ctx context.Context, operator string) (*statestore.Sorted, error) {
	i := slices.IndexFunc(s.States, func(st checkpoint.SavedState) bool { return st.Operator == operator })
	if i < 0 {
		return statestore.OpenSorted(ctx, s.Groups, nil, s.Open)
	}
	if f := s.States[i].Format; f != statestore.DumpFormat {
		return nil, fmt.Errorf("files of format %d: %w", f, statestore.ErrFormat)
	}
	return statestore.OpenSorted(ctx, s.Groups, s.States[i].Files, s.Open)
}

func (s savedState) get(ctx context.Context, operator, table string, group record.KeyGroup, key []byte) ([]byte, bool, error) {
	sorted, err := s.open(ctx, operator)
	if err != nil {
		return nil, false, err
	}
	return sorted.Get(ctx, table, group, key)
}

func (s savedState) scanGroup(ctx context.Context, operator string, _ record.KeyGroup, each func(scan) error) error {
	return s.scans(ctx, operator, "", each)
}

func (s savedState) scans(ctx context.Context, operator, _ string, each func(scan) error) error {
	sorted, err := s.open(ctx, operator)
	if err != nil {
		return fmt.Errorf("state of operator %s: %w", operator, err)
	}
	return each(sorted.Scan)
}
