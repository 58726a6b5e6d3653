// Package progress has timeouts that start again whenever the work under them advances.
package progress

import (
	"context"
	"sync"
	"time"
)

type watchKey struct{}

// watch is one timeout. outer is the next one around it, or nil.
type watch struct {
	outer   *watch
	timeout time.Duration
	mu      struct {
		sync.Mutex
		timer    *time.Timer
		deadline time.Time
	}
}

// WithTimeout returns a context that ends with cause when no progress was noted for timeout.
func WithTimeout(ctx context.Context, timeout time.Duration, cause error) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	w := &watch{timeout: timeout}
	w.outer, _ = ctx.Value(watchKey{}).(*watch)
	timer := time.AfterFunc(timeout, func() { cancel(cause) })
	w.mu.timer, w.mu.deadline = timer, time.Now().Add(timeout)
	return context.WithValue(ctx, watchKey{}, w), func() {
		timer.Stop()
		cancel(nil)
	}
}

// Note starts all timeouts of ctx again.
func Note(ctx context.Context) { PauseUntil(ctx, time.Now()) }

// PauseUntil starts all timeouts of ctx again at t, for a wait that a server has asked for. It does
// nothing for a time before the last progress.
func PauseUntil(ctx context.Context, t time.Time) {
	for w, _ := ctx.Value(watchKey{}).(*watch); w != nil; w = w.outer {
		w.extend(t.Add(w.timeout))
	}
}

// extend moves the deadline later. It never shortens the timeout, and does not revive one that has
// fired or was canceled.
func (w *watch) extend(deadline time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if deadline.After(w.mu.deadline) && w.mu.timer.Stop() {
		w.mu.deadline = deadline
		w.mu.timer.Reset(time.Until(deadline))
	}
}
