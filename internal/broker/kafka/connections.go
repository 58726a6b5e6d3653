package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/internal/base/tcp"
)

// This file keeps one connection for each broker and purpose, and has Call and CallConn, which make
// a request on one and replace it after a failure.

// Purpose selects one of the connections to a broker. A synchronous sarama request occupies its
// connection for the round trip, so requests that must not block each other use separate ones.
type Purpose uint8

// The purposes.
const (
	// Control is for metadata, coordinator look-ups, ListOffsets and administration.
	Control Purpose = iota
	// Transaction is for requests to transaction and group coordinators.
	Transaction
	// Fetch is for fetch loops.
	Fetch
	// Produce is for the sink's writers.
	Produce
	// Ledger is for the witness record and for reading it back.
	Ledger
	// Ends is for fetching the end offsets of a lookup join's table. The records of the join's
	// stream wait until the table is read that far.
	Ends
	// Probe is for KnownBroker.Probe.
	Probe
)

// String names the purpose, for errors and logs.
func (p Purpose) String() string {
	return [...]string{"control", "transaction", "fetch", "produce", "ledger", "ends", "probe"}[p]
}

type connKey struct {
	purpose Purpose
	addr    string
}

// connections are the open connections of a cluster.
type connections struct {
	// dial is the timeout for opening a connection.
	dial time.Duration
	// answer is how long a broker may take for its first answer.
	answer  time.Duration
	tls     TLS
	sasl    SASL
	network tcp.Network
	history *History
	// configs has sarama's configuration for each Purpose.
	configs [Probe + 1]*sarama.Config
	mu      struct {
		sync.Mutex
		open   map[connKey]*Conn
		closed bool
	}
	// closing counts the goroutines that the method release has started.
	closing   sync.WaitGroup
	throttles throttles
}

// init checks everything of the options that can be checked without a broker.
func (cs *connections) init(o Options) error {
	if o.TLS.Enable {
		if _, err := o.TLS.config(""); err != nil {
			return err
		}
	}
	cs.history = cmp.Or(o.History, new(History))
	sasl := o.SASL.settings(&cs.history.logins)
	for p := range cs.configs {
		cs.configs[p] = o.sarama(Purpose(p), sasl)
	}
	cs.dial, cs.answer, cs.tls = or(o.DialTimeout, defaultDialTimeout), or(o.ControlTimeout, defaultControlTimeout), o.TLS
	cs.sasl, cs.network = o.SASL, o.Network
	cs.mu.open = map[connKey]*Conn{}
	return nil
}

// Conn is one connection to a broker.
type Conn struct {
	*sarama.Broker
	key    connKey
	sock   *socket
	config *sarama.Config
	// stream carries the requests in Weir's own encoding; see stream.go.
	stream stream
	// session is shared with the socket.
	session *session
	// activity tracks requests and responses, from which Conn.suspect tells whether to replace the
	// connection.
	activity activity
	// turn is a lock that is held during a request through sarama; see takeTurn.
	turn chan struct{}
}

// takeTurn waits until sarama can send a request. Unlike a wait for sarama's own mutex, that lets the
// clock of testing/synctest advance while a broker is silent. Cut ends the wait.
func (c *Conn) takeTurn() (done func()) {
	<-c.sock.dialed
	c.turn <- struct{}{}
	return func() { <-c.turn }
}

// Cut closes the socket, which interrupts all pending requests. Any goroutine may call it,
// including a callback of the connection.
func (c *Conn) Cut() { c.sock.cut() }

// Conn returns the connection to a broker for one purpose, opening it where there is none. It does
// not wait for the connection to be established; the first request does. Once a connection has
// timed out, other connections without a recent response may be dead too, so Conn replaces them;
// see history.go.
func (c *Cluster) Conn(p Purpose, addr string) (*Conn, error) {
	cs, key := &c.conns, connKey{p, addr}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.mu.closed {
		return nil, net.ErrClosed
	}
	if conn := cs.mu.open[key]; conn != nil {
		if !conn.suspect() {
			return conn, nil
		}
		delete(cs.mu.open, key)
		conn.Cut()
		cs.release(conn)
	}
	cs.history.noteUse(key)
	cfg := *cs.configs[p]
	state := &session{addr: addr, throttles: &cs.throttles}
	state.beforeLogin = func() { cfg.Net.SASL.Password = cs.sasl.password() }
	conn := &Conn{
		Broker: sarama.NewBroker(addr), key: key, sock: newSocket(cs.dial, cs.answer, cs.tls, state),
		config: &cfg, session: state, turn: make(chan struct{}, 1),
		activity: activity{history: cs.history, timeout: cfg.Net.ReadTimeout},
	}
	conn.sock.network, conn.sock.logins = cs.network, &cs.history.logins
	// sarama's proxy setting is the hook through which Weir's socket does the dialing.
	cfg.Net.Proxy.Enable, cfg.Net.Proxy.Dialer = true, conn.sock
	if err := conn.Open(&cfg); err != nil {
		return nil, fmt.Errorf("connection to %s: %w", addr, err)
	}
	cs.mu.open[key] = conn
	return conn, nil
}

// Drop closes a connection that failed; the next Conn opens a new one. It does not wait.
func (c *Cluster) Drop(conn *Conn) {
	conn.Cut()
	cs := &c.conns
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if cs.mu.open[conn.key] == conn { // otherwise somebody else has dropped it, or the cluster is being closed
		delete(cs.mu.open, conn.key)
		cs.release(conn)
	}
}

// release frees the resources of a cut connection. It must wait for the response reader, whose
// callback may need a lock that the caller holds, so it uses a goroutine. The caller holds cs.mu,
// so no such goroutine starts after close has begun to wait.
func (cs *connections) release(conn *Conn) {
	cs.closing.Go(func() {
		_ = conn.Close() // already cut, so the error adds nothing
		// Keep a stream that never started from starting, or else wait for its reader to end.
		conn.stream.start.Do(func() { conn.stream.failed = net.ErrClosed })
		if conn.stream.failed == nil {
			<-conn.stream.ended
		}
	})
}

func (cs *connections) close() {
	cs.mu.Lock()
	cs.mu.closed = true
	for key, conn := range cs.mu.open {
		delete(cs.mu.open, key)
		conn.Cut()
		cs.release(conn)
	}
	cs.mu.Unlock()
	cs.closing.Wait()
}

// Call makes one request on the connection for a purpose. When ctx ends first the connection is cut, which ends the
// request; after an error of the connection it is dropped. The error names the broker. A refused login is
// tried again for a few seconds.
func Call[T any](
	ctx context.Context, c *Cluster, p Purpose, addr string, request func(*sarama.Broker) (T, error),
) (T, error) {
	return CallConn(ctx, c, p, addr, throughSarama(request))
}

// throughSarama adapts a request that sarama encodes to CallConn.
func throughSarama[T any](request func(*sarama.Broker) (T, error)) func(*Conn) (T, error) {
	return func(conn *Conn) (T, error) {
		done := conn.takeTurn()
		defer done()
		resp, err := request(conn.Broker)
		return resp, conn.explain(err, apiOf(resp))
	}
}

// CallConn makes one request in Weir's own encoding. It chooses and ends the connection as Call
// does.
func CallConn[T any](
	ctx context.Context, c *Cluster, p Purpose, addr string, request func(*Conn) (T, error),
) (T, error) {
	return outlastRefusals(ctx, func() (T, error) { return callOnce(ctx, c, p, addr, request) })
}

// callOnce makes one try of CallConn. It waits out a throttle, and then makes the request, cutting
// the connection if ctx ends meanwhile. Errors of the connection are returned as a *brokerError.
func callOnce[T any](
	ctx context.Context, c *Cluster, p Purpose, addr string, request func(*Conn) (T, error),
) (T, error) {
	var none T
	if err := ctx.Err(); err != nil {
		return none, context.Cause(ctx)
	}
	conn, err := c.Conn(p, addr)
	if err != nil {
		return none, &brokerError{addr, err}
	}
	// The connection is shared, so a caller that gives up during a throttle must not cut it.
	if err := conn.awaitThrottle(ctx); err != nil {
		return none, &brokerError{addr, err}
	}
	stop := context.AfterFunc(ctx, conn.Cut)
	conn.activity.begin()
	resp, err := request(conn)
	err = conn.judge(err)
	conn.activity.end(err)
	// Drop the connection if the end of ctx has cut it, or if the request has failed. It stays
	// usable only if the request was never sent because the broker lacks its version.
	if cut := !stop(); cut || err != nil && !conn.refusedLocally(err) {
		c.Drop(conn)
	}
	if err != nil {
		if ctx.Err() != nil {
			err = errors.Join(context.Cause(ctx), err)
		}
		return none, &brokerError{addr, err}
	}
	return resp, nil
}
