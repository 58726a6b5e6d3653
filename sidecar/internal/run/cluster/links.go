package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
)

// links opens the connections between the workers of an attempt. Each pair has one, and the worker
// with the lower ID dials.
type links struct {
	port *peer.Node
	// dialWithin bounds the tries to connect to one member.
	dialWithin time.Duration
	mu         struct {
		sync.Mutex
		// attempt is the last attempt that expected incoming connections, or 0. calls receives
		// them, and is nil once Open has returned. closed is true after links.close. The channel
		// changed is closed and replaced whenever one of these fields changes.
		attempt record.Attempt
		calls   chan *call
		closed  bool
		changed chan struct{}
	}
}

// call is an incoming connection. The handler that accepted it (links.offer) blocks until the
// function over is called, so the receiver must call that, or Close, when it is done.
type call struct {
	*peer.Conn
	over func()
}

// Close closes the connection.
func (c *call) Close() error {
	c.over()
	return c.Conn.Close()
}

// linkWithin is the time that two workers of an attempt have to connect to each other. It includes
// the wait for the slower one to reach that attempt.
const linkWithin = 30 * time.Second

var (
	errLinkLate   = fmt.Errorf("the two instances did not connect within %v", linkWithin)
	errDialLate   = errors.New("its port for peers is unreachable")
	errNotAwaited = errors.New("this instance expects no such connection")
)

// dialTimeouts limits the tries to connect to one member, in multiples of cluster.member_timeout,
// or of a second if that is longer. A port accepts a connection before its instance has reached the
// attempt, so a dial does not need all of linkWithin.
const dialTimeouts = 6

func newLinks(port *peer.Node, memberTimeout time.Duration) *links {
	l := &links{port: port, dialWithin: dialTimeouts * max(memberTimeout, time.Second)}
	l.mu.changed = make(chan struct{})
	return l
}

// offer hands an incoming connection to the Open call of its attempt. It waits for that call,
// because the other side may have been faster. It refuses a connection of an earlier attempt, one
// that comes after Open has returned, and one whose attempt does not start here within linkWithin.
func (l *links) offer(c *peer.Conn) {
	over := make(chan struct{})
	in := &call{c, sync.OnceFunc(func() { close(over) })}
	late := time.NewTimer(linkWithin)
	defer late.Stop()
	for {
		l.mu.Lock()
		attempt, calls, changed, closed := l.mu.attempt, l.mu.calls, l.mu.changed, l.mu.closed
		l.mu.Unlock()
		theirs := record.Attempt(c.Peer().Attempt)
		switch {
		case closed:
			return
		case attempt > theirs, attempt == theirs && calls == nil:
			c.Refuse(peer.ReasonAttempt, fmt.Errorf("attempt %d: %w; its latest attempt is %d", theirs, errNotAwaited, attempt))
			return
		// The other side is ahead. A nil channel blocks the send below until this instance catches
		// up.
		case attempt < theirs:
			calls = nil
		}
		select {
		case calls <- in:
			<-over
			return
		case <-changed:
		case <-late.C:
			c.Refuse(peer.ReasonAttempt, fmt.Errorf("attempt %d did not start on this instance: %w", theirs, errLinkLate))
			return
		}
	}
}

// expect starts accepting incoming connections for attempt n.
func (l *links) expect(n record.Attempt) chan *call {
	calls := make(chan *call)
	l.set(func() { l.mu.attempt, l.mu.calls = n, calls })
	return calls
}

// set runs change under the lock, and wakes the waiters.
func (l *links) set(change func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	change()
	close(l.mu.changed)
	l.mu.changed = make(chan struct{})
}

// close makes offer drop all incoming connections, also those that are waiting.
func (l *links) close() {
	l.set(func() { l.mu.closed = true })
}

// Open returns a connection to each other member of an attempt, by ID. It dials the members with a
// higher ID, and waits for those with a lower one. After an error, it has closed all connections.
func (l *links) Open(ctx context.Context, d control.Deploy) (conns map[string]worker.Conn, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, linkWithin, errLinkLate)
	defer cancel()
	calls := l.expect(d.Attempt)
	defer l.set(func() { l.mu.calls = nil })
	o := &opening{conns: map[string]worker.Conn{}}
	g, ctx := errgroup.WithContext(ctx)
	waiting := map[string]bool{}
	for _, m := range d.Members {
		switch own := l.port.Instance(); {
		case m.ID > own:
			g.Go(func() error {
				ctx, cancel := context.WithTimeoutCause(ctx, l.dialWithin, errDialLate)
				defer cancel()
				if err := o.dial(ctx, l.port, m, d.Attempt); err != nil {
					return &failure.LinkError{Instance: m.ID, Cause: err}
				}
				return nil
			})
		case m.ID < own:
			waiting[m.ID] = true
		}
	}
	g.Go(func() error { return o.answer(ctx, calls, waiting) })
	if err := g.Wait(); err != nil {
		for _, c := range o.conns {
			err = errors.Join(err, c.Close())
		}
		return nil, err
	}
	return o.conns, nil
}

// opening gathers the connections of one attempt.
type opening struct {
	mu    sync.Mutex
	conns map[string]worker.Conn
}

func (o *opening) add(id string, c worker.Conn) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.conns[id] = c
}

// dial connects to another member. It retries until ctx ends.
func (o *opening) dial(ctx context.Context, port *peer.Node, m control.Member, n record.Attempt) error {
	return kafka.Repeat(ctx, "connect to instance "+m.ID+" at "+m.Address, func() error {
		c, err := port.Dial(ctx, m.Address, peer.KindExchange, int64(n))
		if err == nil {
			o.add(m.ID, c)
		}
		return err
	}, func(error) bool { return true })
}

// answer accepts one connection from each member in waiting, and rejects all other connections.
func (o *opening) answer(ctx context.Context, calls <-chan *call, waiting map[string]bool) error {
	for len(waiting) > 0 {
		select {
		case c := <-calls:
			id := c.Peer().Instance
			if !waiting[id] {
				c.Refuse(peer.ReasonAttempt, errNotAwaited)
				c.over()
				continue
			}
			delete(waiting, id)
			o.add(id, c)
		case <-ctx.Done():
			return &failure.LinkError{Instance: slices.Min(slices.Collect(maps.Keys(waiting))), Cause: context.Cause(ctx)}
		}
	}
	return nil
}
