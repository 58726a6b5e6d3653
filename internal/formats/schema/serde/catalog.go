package serde

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/formats/schema/registry"
	"github.com/weirstream/weir/internal/report/seldom"
)

// timing holds the delays of lookups.
type timing struct {
	// minRetry and maxRetry bound the backoff while the registry is unavailable.
	minRetry, maxRetry time.Duration
	// confirm is the time that a replica gets to catch up before an ID counts as unknown.
	confirm time.Duration
	// remember is how long an ID then counts as unknown.
	remember time.Duration
}

// Catalog provides the schemas of one registry and of local files. Any goroutine may use it. Its
// only goroutines are the lookups, each of which fetches the schema for an ID that a record has.
type Catalog struct {
	registry *registry.Client
	// kept caches the versions that are fetched while readers and writers are loaded. The lookups of
	// schema IDs do not use it.
	kept   *registry.Keeper
	log    *slog.Logger
	timing timing
	// remotes has a catalog for each other Kafka cluster that sources read, by the cluster's name.
	// Each may have a registry of its own.
	remotes map[string]*Catalog

	ctx     context.Context //nolint:containedctx // it is the lifetime of the lookups
	cancel  context.CancelFunc
	lookups sync.WaitGroup

	// outageLog and unknownLog limit the rate of the warnings about an unavailable registry and
	// about unknown schema IDs.
	outageLog, unknownLog seldom.Log

	// mu guards the fields below. start and Close hold it too, so that no lookup can start after
	// Close has begun to wait for the lookups.
	mu sync.Mutex
	// failing counts the lookups whose last try failed. cause is the latest failure, and since is
	// when the outage began, that is, when the count rose from 0 to 1.
	failing int
	cause   error
	since   time.Time
}

// NewCatalog returns a catalog of the registry r, which is nil if there is none. It does no I/O.
func NewCatalog(r *registry.Client, log *slog.Logger) *Catalog {
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	ctx, cancel := context.WithCancel(context.Background())
	return &Catalog{registry: r, kept: registry.NewKeeper(r), log: log, ctx: ctx, cancel: cancel, timing: timing{
		minRetry: 100 * time.Millisecond, maxRetry: 4 * time.Second, confirm: time.Second, remember: 5 * time.Second,
	}}
}

// AddRemote makes Reader use the registry r, which may be nil, for the topics CLUSTER:TOPIC. It must
// be called before any other method.
func (c *Catalog) AddRemote(cluster string, r *registry.Client) {
	if c.remotes == nil {
		c.remotes = map[string]*Catalog{}
	}
	c.remotes[cluster] = NewCatalog(r, c.log)
}

// Close ends the lookups and waits for them. After it returns, no wake function that was passed to
// [Reader.NewDecoder] is called.
func (c *Catalog) Close() {
	c.mu.Lock()
	c.cancel()
	c.mu.Unlock()
	c.lookups.Wait()
	for _, r := range c.remotes {
		r.Close()
	}
	if c.registry != nil {
		c.registry.Close()
	}
}

// Problem returns why lookups are waiting, or "" if none has failed.
func (c *Catalog) Problem() string {
	for _, r := range c.remotes {
		if problem := r.Problem(); problem != "" {
			return problem
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.failing == 0 {
		return ""
	}
	return fmt.Sprintf("%v (since %s)", c.cause, c.since.UTC().Format(time.RFC3339))
}

// start runs a lookup in its own goroutine, unless the catalog is closed.
func (c *Catalog) start(lookup func(context.Context)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() == nil {
		c.lookups.Go(func() { lookup(c.ctx) })
	}
}

// failed records a failed try to look up id. first is true for the lookup's first failure. A lookup
// that has failed must call recovered once when it ends.
func (c *Catalog) failed(id registry.ID, cause error, first bool) {
	c.mu.Lock()
	if first {
		c.failing++
		if c.failing == 1 {
			c.since = time.Now()
		}
	}
	c.cause = cause
	c.mu.Unlock()
	c.outageLog.Warn(c.log, "records wait for the schema registry", "schema_id", id.String(), "error", cause)
}

// recovered records that one lookup is no longer failing. If none is left, it logs the end of the
// outage, unless the lookups end because the catalog is closed.
func (c *Catalog) recovered() {
	c.mu.Lock()
	c.failing--
	over := c.failing == 0
	c.mu.Unlock()
	if over && c.ctx.Err() == nil {
		c.outageLog.Over(c.log, "the schema registry is available again")
	}
}
