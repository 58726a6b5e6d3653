package peer

import (
	"io"
	"sync"
)

// callers tracks and limits the incoming connections from other instances: those in the handshake,
// oldest first, and those after it.
type callers struct {
	maxHandshakes, maxConnections int
	// greeting is a semaphore with one element for each goroutine in a handshake. It has more
	// slots than maxHandshakes, because a goroutine keeps its slot for a moment after begin has closed
	// its connection. Such a goroutine exits soon, so the accept loop never waits long for a slot.
	greeting chan struct{}
	mu       struct {
		sync.Mutex
		// stopped says that nothing may be added any more.
		stopped bool
		// pending has the running handshakes, oldest first.
		pending []*handshake
		// open has the connections that have passed the handshake, each with its caller's hello.
		open map[io.Closer]Hello
	}
}

// handshake is an incoming connection that has not said who it is.
type handshake struct {
	conn io.Closer
	// reason is ReasonHandshakes if the connection was closed to make room for a newer handshake,
	// and otherwise empty. It is guarded by callers.mu.
	reason Reason
}

func newCallers(maxHandshakes, maxConnections int) *callers {
	c := &callers{
		maxHandshakes: maxHandshakes, maxConnections: maxConnections,
		greeting: make(chan struct{}, maxHandshakes+maxHandshakes/4+1),
	}
	c.mu.open = make(map[io.Closer]Hello)
	return c
}

// begin registers a new connection, or returns nil after stop. If maxHandshakes are running, it
// closes the connection of the oldest. That handshake then fails, and its goroutine logs the refusal.
func (c *callers) begin(conn io.Closer) *handshake {
	h, tooMuch := c.enter(conn)
	if tooMuch != nil {
		_ = tooMuch.Close()
	}
	return h
}

// enter is the locked part of begin. tooMuch is a connection that begin must close, or nil: the
// oldest handshake at the limit, or conn itself after stop.
func (c *callers) enter(conn io.Closer) (h *handshake, tooMuch io.Closer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.stopped {
		return nil, conn
	}
	if len(c.mu.pending) >= c.maxHandshakes {
		oldest := c.mu.pending[0]
		oldest.reason = ReasonHandshakes
		tooMuch = oldest.conn
		c.remove(oldest)
	}
	h = &handshake{conn: conn}
	c.mu.pending = append(c.mu.pending, h)
	return h, tooMuch
}

// end forgets a handshake that has failed. It returns ReasonHandshakes if the handshake failed
// because begin closed it to make room, and otherwise "".
func (c *callers) end(h *handshake) Reason {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(h)
	return h.reason
}

// admit turns a handshake into an open connection, unless too many are open, or an instance with
// the same ID is connected from another address.
func (c *callers) admit(h *handshake, conn io.Closer, hello Hello) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(h)
	// A newer handshake or a stop has closed the connection while its hello was being checked.
	if h.reason != "" || c.mu.stopped {
		return refuse(ReasonHandshakes, "too many handshakes at once, or a stop: call again")
	}
	if len(c.mu.open) >= c.maxConnections {
		return refuse(ReasonConnections, "%d connections are open, more are not allowed", len(c.mu.open))
	}
	for _, other := range c.mu.open {
		if other.Instance == hello.Instance && other.Address != hello.Address {
			return refuse(ReasonInUse, "instance id %q is in use at %s: give each instance an id of its own, or stop that one",
				hello.Instance, other.Address)
		}
	}
	c.mu.open[conn] = hello
	return nil
}

func (c *callers) closed(conn io.Closer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.mu.open, conn)
}

// stop closes everything and lets nothing in any more.
func (c *callers) stop() {
	c.mu.Lock()
	c.mu.stopped = true
	var all []io.Closer
	for _, h := range c.mu.pending {
		all = append(all, h.conn)
	}
	for conn := range c.mu.open {
		all = append(all, conn)
	}
	c.mu.Unlock()
	// The lock is not held, because Conn.Close calls c.closed. The connections close in parallel,
	// because each Close may block until its timeout (the constant farewell).
	var closing sync.WaitGroup
	for _, conn := range all {
		closing.Go(func() { _ = conn.Close() })
	}
	closing.Wait()
}

func (c *callers) remove(h *handshake) {
	for i, p := range c.mu.pending {
		if p == h {
			c.mu.pending = append(c.mu.pending[:i], c.mu.pending[i+1:]...)
			return
		}
	}
}
