package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
)

// gate serializes the benchmarks on one machine that use the same lock file.
type gate struct {
	// path is the lock file, or empty for no locking.
	path string
	// held is the locked file, or nil. since is when the lock was acquired.
	held  *os.File
	since time.Time
}

// stay is how long the lock is held across consecutive runs. Other benchmarks should neither wait
// long nor cut in after every run.
const stay = 3 * time.Minute

// enter acquires the lock, unless it is already held.
func (g *gate) enter(ctx context.Context) error {
	if g.path == "" || g.held != nil {
		return nil
	}
	f, err := os.OpenFile(g.path, os.O_RDWR|os.O_CREATE, 0o666)
	if err != nil {
		return err
	}
	got := make(chan error, 1)
	go func() { got <- syscall.Flock(int(f.Fd()), syscall.LOCK_EX) }()
	select {
	case err = <-got:
	case <-ctx.Done(): // the goroutine ends when the process exits
		return ctx.Err()
	}
	if err != nil {
		return errors.Join(fmt.Errorf("lock %s: %w", g.path, err), f.Close())
	}
	g.held, g.since = f, time.Now()
	return nil
}

// leave is called after a run. It releases the lock if at least the duration stay has passed since
// it was acquired. The exit of the process also releases it.
func (g *gate) leave() {
	if g.held == nil || time.Since(g.since) < stay {
		return
	}
	_ = g.held.Close()                 // releases the lock
	time.Sleep(500 * time.Millisecond) // let a waiting process get the lock first
	g.held = nil
}
