package lookup

import (
	"context"
	"sync/atomic"
)

// lazy is a value that is loaded once. Unlike sync.Once it tries again after a failure, and a
// caller that waits for another one can give up.
type lazy[T any] struct {
	value atomic.Pointer[T]
	// turn is full while a caller loads.
	turn chan struct{}
}

func newLazy[T any]() *lazy[T] { return &lazy[T]{turn: make(chan struct{}, 1)} }

// get returns the value, and calls load if there is none yet. Only one caller loads at a time. The
// others wait until it is done or their ctx ends.
func (l *lazy[T]) get(ctx context.Context, load func(context.Context) (*T, error)) (*T, error) {
	if v := l.value.Load(); v != nil {
		return v, nil
	}
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if v := l.value.Load(); v != nil {
		return v, nil
	}
	v, err := load(ctx)
	if err == nil {
		l.value.Store(v)
	}
	return v, err
}

func (l *lazy[T]) loaded() bool { return l.value.Load() != nil }
