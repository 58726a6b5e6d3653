package dblookup

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

const (
	// Connections is the greatest number of connections that a Table has.
	Connections = 4
	// idleTime is how long an unused connection stays open.
	idleTime = time.Minute
)

// Table is a pool of connections for one lookup. Any goroutine may use it.
type Table struct {
	options Options
	// busy has an element for each connection in use.
	busy chan struct{}
	mu   struct {
		sync.Mutex
		idle []*conn
	}
}

// conn is a connection of the pool.
type conn struct {
	Conn
	// expiry closes the connection while it is idle.
	expiry *time.Timer
}

// New returns a Table, which connects when it is used.
func New(o Options) *Table { return &Table{options: o, busy: make(chan struct{}, Connections)} }

// Find returns the rows of each key, in no particular order. Without keys, it checks that the table
// can be read.
func (t *Table) Find(ctx context.Context, keys []Key) ([]Result, error) {
	ctx, cancel := context.WithTimeout(ctx, t.options.Timeout)
	defer cancel()

	rows, err := t.find(ctx, keys)
	switch {
	case err == nil, errors.Is(err, ErrTooLarge):
		return rows, err
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		err = TimeoutError{t.options.Timeout}
	}
	return nil, t.options.describe(err)
}

// find waits until fewer than Connections are in use. It then runs the query on an idle connection,
// or on a new one.
func (t *Table) find(ctx context.Context, keys []Key) ([]Result, error) {
	select {
	case t.busy <- struct{}{}:
		defer func() { <-t.busy }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}

	// The server may have closed an idle connection, or the column types may have changed since it
	// was opened. After a failure the query is therefore repeated on a new connection, unless the
	// keys are the cause or ctx has ended.
	if c := t.take(); c != nil {
		rows, err := t.findWith(ctx, c, keys)
		if err == nil || IsOfKeys(err) || ctx.Err() != nil {
			return rows, err
		}
	}

	opened, err := t.options.Database.Connect(ctx, &t.options)
	if err != nil {
		return nil, err
	}
	return t.findWith(ctx, &conn{Conn: opened}, keys)
}

// findWith runs the query on c, and returns c to the pool. After any error other than a KeyError it
// closes c instead.
func (t *Table) findWith(ctx context.Context, c *conn, keys []Key) ([]Result, error) {
	rows, err := c.Find(ctx, keys)
	if err != nil && !errors.As(err, new(KeyError)) {
		c.Close()
		return nil, err
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.idle = append(t.mu.idle, c)
	c.expiry = time.AfterFunc(idleTime, func() { t.expire(c) })
	return rows, err
}

// take returns the connection that was used last, or nil.
func (t *Table) take() *conn {
	t.mu.Lock()
	defer t.mu.Unlock()

	last := len(t.mu.idle) - 1
	if last < 0 {
		return nil
	}

	c := t.mu.idle[last]
	t.mu.idle = t.mu.idle[:last]
	c.expiry.Stop()
	return c
}

// expire closes c unless it has been taken.
func (t *Table) expire(c *conn) {
	t.mu.Lock()
	i := slices.Index(t.mu.idle, c)
	if i >= 0 {
		t.mu.idle = slices.Delete(t.mu.idle, i, i+1)
	}
	t.mu.Unlock()

	if i >= 0 {
		c.Close()
	}
}

// Close closes the idle connections. The table stays usable.
func (t *Table) Close() {
	for c := t.take(); c != nil; c = t.take() {
		c.Close()
	}
}
