package view

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/statestore/lookup"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// Cached is a View of a checkpoint whose lookups share a cache, also with other checkpoints of the
// job. Any goroutine may use it.
type Cached struct {
	*View
	state *cachedState
}

// cachedState keeps the state of each operator open from its first lookup on.
type cachedState struct {
	*manifestState
	cache *lookup.Cache
	mu    struct {
		sync.Mutex
		operators map[string]*lookup.State
	}
}

// OfCachedCheckpoint returns a view of the checkpoint m that reads through a cache of its files.
// The caller closes the result.
func OfCachedCheckpoint(m *checkpoint.Manifest, files Files, cache *lookup.Cache, g *topology.Graph) (*Cached, error) {
	s := &cachedState{manifestState: &manifestState{manifest: m, files: files}, cache: cache}
	s.mu.operators = map[string]*lookup.State{}
	v, err := ofManifest(m, s, g)
	if err != nil {
		return nil, err
	}
	return &Cached{v, s}, nil
}

func (s *cachedState) keys(_ context.Context, operator string, tables []verb.TableSpec) (keyed, func(), error) {
	state, err := s.operator(operator, tables)
	return state, func() {}, err
}

// operator returns the state of an operator, and opens it at the first call.
func (s *cachedState) operator(name string, tables []verb.TableSpec) (*lookup.State, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if state := s.mu.operators[name]; state != nil {
		return state, nil
	}
	state, err := s.open(s.cache, name, tables)
	if err == nil {
		s.mu.operators[name] = state
	}
	return state, err
}

// InUse returns the operators that were looked up or preloaded.
func (c *Cached) InUse() []string {
	c.state.mu.Lock()
	defer c.state.mu.Unlock()
	return slices.Sorted(maps.Keys(c.state.mu.operators))
}

// Preload reads the files that the first lookups of the given operators would read. A failure for
// one operator does not affect the others.
func (c *Cached) Preload(ctx context.Context, operators []string) (err error) {
	for _, name := range operators {
		err = errors.Join(err, c.preload(ctx, name))
	}
	return err
}

func (c *Cached) preload(ctx context.Context, operator string) error {
	r, err := c.reader(operator)
	if err != nil {
		return err
	}
	state, err := c.state.operator(r.row.Operator, r.tables)
	if err != nil {
		return err
	}
	return state.Preload(ctx)
}

// Close releases the checkpoint's share of the cache. No other call may be in progress or follow.
func (c *Cached) Close() {
	for _, state := range c.state.mu.operators {
		state.Close()
	}
}
