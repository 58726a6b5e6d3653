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

// A firewall that loses its table silences all open connections at once. A recovery uses them one
// after another, so their timeouts would add up. After one timeout, each connection that was silent
// at that time is therefore replaced before its next request. Requests in flight keep their own
// timeouts, because the broker may only be slow.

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

// noteUse remembers that the process has needed a particular broker, for KnownBroker.InUse. Control
// requests and probes do not count, because they also go to brokers that the job does not need.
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
	// timeout is that of a response.
	timeout  time.Duration
	inFlight atomic.Int32
	// answered is the time of the last response, or nil.
	answered atomic.Pointer[time.Time]
}

func (a *activity) begin() { a.inFlight.Add(1) }

// end records the outcome of a request. If a connection that has worked before times out, all
// connections become suspect that have had no response in the second half of that timeout. The
// timeout of a new connection says nothing about old ones.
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
