package kafka

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/report/seldom"
)

// A broker throttles a client that exceeds a quota, by naming a time in its response for which the
// client must hold back requests. This file sums those times up for status and logs.

// Throttle sums up the throttle times (KIP-219) of one kind of request.
type Throttle struct {
	// Request is "produce", "fetch" or "other".
	Request string
	// Quota names the Kafka quota that throttles such requests. A response does not say which quota
	// was exceeded, and request_percentage applies to every kind.
	Quota string
	// Responses counts throttled responses. Total is their throttle time, over all connections.
	Responses int64
	Total     time.Duration
	// Broker sent the last throttled response. Until is when the latest throttle ends.
	Broker string
	Until  time.Time
}

// throttles collects the throttle times of all connections of a cluster.
type throttles struct {
	logger atomic.Pointer[slog.Logger]
	logs   [throttleKinds]seldom.Log
	mu     struct {
		sync.Mutex
		byKind [throttleKinds]Throttle
	}
}

const throttleKinds = 3

// throttleKind returns the index, the name and the quota of the kind of request that api is.
func throttleKind(api API) (kind int, request, quota string) {
	switch api {
	case APIProduce:
		return 0, "produce", "producer_byte_rate"
	case APIFetch:
		return 1, "fetch", "consumer_byte_rate"
	default:
		return 2, "other", "request_percentage"
	}
}

// record adds a throttle time d to the totals for its kind of request, and logs a warning at a
// limited rate.
func (ts *throttles) record(broker string, api API, d time.Duration) {
	kind, request, quota := throttleKind(api)
	ts.mu.Lock()
	t := &ts.mu.byKind[kind]
	t.Request, t.Quota, t.Broker = request, quota, broker
	t.Responses++
	t.Total += d
	if until := time.Now().Add(d); until.After(t.Until) {
		t.Until = until
	}
	ts.mu.Unlock()
	if logger := ts.logger.Load(); logger != nil {
		ts.logs[kind].Warn(logger, "a broker throttles this client because it exceeds a quota; waiting",
			"broker", broker, "request", api.String(), "quota", quota, "wait", d)
	}
}

// LogThrottles makes the cluster report throttling to logger, at a limited rate.
func (c *Cluster) LogThrottles(logger *slog.Logger) { c.conns.throttles.logger.Store(logger) }

// Throttles returns one entry for each kind of request that has been throttled.
func (c *Cluster) Throttles() []Throttle {
	ts := &c.conns.throttles
	ts.mu.Lock()
	defer ts.mu.Unlock()
	var all []Throttle
	for _, t := range ts.mu.byKind {
		if t.Responses > 0 {
			all = append(all, t)
		}
	}
	return all
}

// awaitThrottle waits until the broker reads requests again or the connection is cut. It fails
// only if ctx ends first.
func (c *Conn) awaitThrottle(ctx context.Context) error {
	if !c.session.throttled() {
		return nil
	}
	wait, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(c.sock.ctx, cancel)
	defer stop()
	if c.session.awaitThrottle(wait) != nil && ctx.Err() != nil {
		return fmt.Errorf("waiting for the end of a quota's throttle time: %w", context.Cause(ctx))
	}
	return nil
}
