package kafka

import (
	"errors"
	"log/slog"
	"maps"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// A firewall or NAT that loses its table of connections silently drops the packets of all open
// connections. A recovering job uses those connections one after another, so their timeouts would
// add up. After one timeout, each connection that was silent at that time is therefore suspect, and
// is replaced before its next request. Requests in flight keep their own timeouts, because the
// broker may only be slow.

// maxUsed limits the addresses that a History remembers. At the limit, it forgets them all.
const maxUsed = 4096

var errSuspect = errors.New("the connection is replaced because another one has timed out")

// History holds what the clients of one process have learned about one cluster. Any goroutine
// may use it, and its zero value is ready.
type History struct {
	// suspectBefore is nil until the first timeout. A connection whose last response came before
	// this time is replaced; see Conn.suspect.
	suspectBefore atomic.Pointer[time.Time]
	logins        logins

	mu struct {
		sync.Mutex
		// used has the addresses that were contacted as a leader, a replica or a coordinator.
		used map[string]bool
	}
}

// WithNewHistory returns o with an empty History for each cluster. Refused logins are reported to
// logger, which may be nil.
func (o Options) WithNewHistory(logger *slog.Logger) Options {
	o.History = &History{logins: logins{logger: logger}}
	o.Remotes = maps.Clone(o.Remotes)
	for name, r := range o.Remotes {
		r.Options = r.WithNewHistory(logger)
		o.Remotes[name] = r
	}
	return o
}

// noteUse remembers that the process has needed a particular broker, for KnownBroker.InUse.
// Connections for Control (metadata and administration) and Probe (KnownBroker.Probe) do not count,
// because they also go to brokers that the job does not need.
func (h *History) noteUse(key connKey) {
	if key.purpose == Control || key.purpose == Probe {
		return
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	if h.mu.used == nil || len(h.mu.used) >= maxUsed {
		h.mu.used = map[string]bool{}
	}
	h.mu.used[key.addr] = true
}

func (h *History) wasUsed(addr string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.mu.used[addr]
}

// suspectUpTo raises suspectBefore to t.
func (h *History) suspectUpTo(t time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if before := h.suspectBefore.Load(); before == nil || before.Before(t) {
		h.suspectBefore.Store(&t)
	}
}

// activity tracks the requests of one connection. Any goroutine may use it.
type activity struct {
	history *History
	// timeout is how long the connection waits for a response.
	timeout  time.Duration
	inFlight atomic.Int32
	// answered is the time of the last response, or nil.
	answered atomic.Pointer[time.Time]
}

func (a *activity) begin() { a.inFlight.Add(1) }

// end records the outcome of a request. If a connection that has worked before times out, the
// network may have dropped the other connections too. They become suspect, except those that have
// had a response in the second half of that timeout, and so have worked since the trouble began.
// The timeout of a connection that has never had a response says nothing about the others.
func (a *activity) end(err error) {
	switch {
	case err == nil:
		a.answered.Store(new(time.Now()))
	case errors.Is(err, os.ErrDeadlineExceeded) && a.answered.Load() != nil:
		a.history.suspectUpTo(time.Now().Add(-a.timeout / 2))
	}
	a.inFlight.Add(-1)
}

// suspect reports whether the connection should be replaced before its next request. A throttled
// connection is silent on purpose, and a new one would evade the quota.
func (c *Conn) suspect() bool {
	a := &c.activity
	if a.inFlight.Load() > 0 || c.session.throttled() {
		return false
	}
	answered, limit := a.answered.Load(), a.history.suspectBefore.Load()
	// A connection that has never had a response is new, and is not suspect.
	return answered != nil && limit != nil && answered.Before(*limit)
}
