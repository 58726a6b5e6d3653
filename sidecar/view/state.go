package view

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/statestore/lookup"
	"github.com/weirstream/weir/topology/verb"
)

// This file has the two basic implementations of the interface state: for a checkpoint, and for a
// savepoint.

// manifestState is the state of a checkpoint.
type manifestState struct {
	manifest *checkpoint.Manifest
	files    Files
	logger   *slog.Logger
}

func (s *manifestState) options(operator string) statestore.Options {
	return statestore.Options{
		Groups: s.manifest.Groups, Operator: operator, Run: "view", CacheBytes: assemblyCache, Log: s.logger,
	}
}

// assemblyCache is the cache size of the temporary store that one subtask's state is restored to.
const assemblyCache = 64 << 20

// keyCache is the memory of one call of View.GetEach on a view that is not Cached.
const keyCache = 64 << 20

func (s *manifestState) keys(ctx context.Context, operator string, tables []verb.TableSpec) (keyed, func(), error) {
	cache := lookup.NewCache(ctx, s.files, keyCache, cmp.Or(s.logger, slog.Default()))
	state, err := s.open(cache, operator, tables)
	if err != nil {
		cache.Close()
		return nil, nil, err
	}
	return state, func() { state.Close(); cache.Close() }, nil
}

// open opens an operator's state for lookups. For each table that lookups scan, it tells the cache
// how to derive from a stored key the prefix that keyed.Scan gets.
func (s *manifestState) open(cache *lookup.Cache, operator string, tables []verb.TableSpec) (*lookup.State, error) {
	o := lookup.Operator{Name: operator, Groups: s.manifest.Groups, Prefixes: map[string]func([]byte) []byte{}}
	for _, t := range tables {
		switch t.Keys {
		case verb.CompositeKeys:
			o.Prefixes[t.Name] = compositePrefix
		case verb.MixedKeys:
			o.Prefixes[t.Name] = func([]byte) []byte { return nil }
		case verb.RecordKeys, verb.GroupKey:
		}
	}
	return cache.Open(o, s.manifest.States)
}

// compositePrefix returns a composite key without its suffix.
func compositePrefix(key []byte) []byte {
	_, suffix, _ := verb.SplitKey(key)
	return key[:len(key)-len(suffix)]
}

// scans restores the state of each subtask to dir in turn, replacing that of the previous subtask.
func (s *manifestState) scans(ctx context.Context, operator, dir string, each func(scan) error) error {
	handles := slices.SortedFunc(slices.Values(s.manifest.States), func(a, b record.StateHandle) int {
		return cmp.Compare(a.Subtask, b.Subtask)
	})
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

// assemble restores the state of one subtask to dir, calls each with it, and removes dir again.
func (s *manifestState) assemble(
	ctx context.Context, h record.StateHandle, dir string, each func(scan) error,
) (err error) {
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

// open opens the files of an operator. One that the savepoint does not list has an empty state.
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

func (s savedState) keys(ctx context.Context, operator string, _ []verb.TableSpec) (keyed, func(), error) {
	sorted, err := s.open(ctx, operator)
	return savedKeys{sorted}, func() {}, err
}

// savedKeys reads keys of a savepoint.
type savedKeys struct{ *statestore.Sorted }

// Scan implements keyed.
func (s savedKeys) Scan(
	ctx context.Context, table string, group record.KeyGroup, prefix []byte, visit func(key, value []byte) error,
) error {
	for e, err := range s.Sorted.Scan(ctx, table) {
		if err == nil && e.Group == group && bytes.HasPrefix(e.Key, prefix) {
			err = visit(e.Key, e.Value)
		}
		// The entries are sorted by key group, so none of the wanted ones can follow.
		if err != nil || e.Group > group {
			return err
		}
	}
	return nil
}

func (s savedState) scans(ctx context.Context, operator, _ string, each func(scan) error) error {
	sorted, err := s.open(ctx, operator)
	if err != nil {
		return fmt.Errorf("state of operator %s: %w", operator, err)
	}
	return each(sorted.Scan)
}
