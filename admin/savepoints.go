package admin

import (
	"context"
	"encoding/json"
	"net/http"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

const (
	savepointsPath = "/api/v1/savepoints"
	// savepointsMaxAge is how long a listing, or its error, is reused for further requests.
	savepointsMaxAge = 10 * time.Second
	// savepointsTimeout bounds one listing.
	savepointsTimeout = 10 * time.Second
)

// Savepoint is one entry of /api/v1/savepoints.
type Savepoint struct {
	Name       string    `json:"name"`
	Checkpoint int64     `json:"checkpoint"`
	Created    time.Time `json:"created,omitzero"`
	Bytes      int64     `json:"bytes"`
	// Scheduled is true if the schedule created the savepoint, and its retention will delete it.
	Scheduled bool `json:"scheduled"`
	// Automatic is true if the job has kept the savepoint before an edit or a rebuild.
	Automatic bool `json:"automatic,omitempty"`
	// Damaged says why the savepoint cannot be read. If it is set, the only other fields with a
	// value are Name, Scheduled and Automatic.
	Damaged string `json:"damaged,omitempty"`
}

// SavepointLister lists the savepoints of a job.
type SavepointLister interface {
	// Savepoints reads the store, and returns the newest savepoint first. A server makes one call at
	// a time.
	Savepoints(context.Context) ([]Savepoint, error)
}

// savepointCache serves /api/v1/savepoints. The route needs no authorization, so requests share a
// listing: otherwise any client could overload the store.
type savepointCache struct {
	lister SavepointLister
	mu     sync.Mutex
	latest *savepointListing
}

// savepointListing is one reading of the store. The other fields are set when done is closed.
type savepointListing struct {
	done  chan struct{}
	ended time.Time
	list  []Savepoint
	err   error
}

// expired reports whether l is too old to reuse. A listing in progress never is.
func (l *savepointListing) expired() bool {
	select {
	case <-l.done:
		return time.Since(l.ended) >= savepointsMaxAge
	default:
		return false
	}
}

// get returns the latest listing. The request that finds it expired reads the store, and goes on
// if its client leaves, because other requests may wait for the result.
func (c *savepointCache) get(ctx context.Context) ([]Savepoint, error) {
	c.mu.Lock()
	reads := c.latest == nil || c.latest.expired()
	if reads {
		c.latest = &savepointListing{done: make(chan struct{})}
	}
	l := c.latest
	c.mu.Unlock()
	if reads {
		reading, cancel := context.WithTimeout(context.WithoutCancel(ctx), savepointsTimeout)
		defer cancel()
		l.list, l.err = c.lister.Savepoints(reading)
		l.ended = time.Now()
		close(l.done)
	}
	ctx, cancel := context.WithTimeout(ctx, savepointsTimeout)
	defer cancel()
	select {
	case <-l.done:
		return l.list, l.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// savepoints returns the handler of /api/v1/savepoints.
func (s *Server) savepoints() http.HandlerFunc {
	cache := &savepointCache{lister: s.opts.Savepoints}
	return func(w http.ResponseWriter, r *http.Request) {
		list, err := cache.get(r.Context())
		if err != nil {
			http.Error(w, "cannot list the savepoints: "+err.Error(), http.StatusServiceUnavailable)
			return
		}
		text, err := json.MarshalIndent(map[string][]Savepoint{"savepoints": jobstatus.OrEmpty(list)}, "", "  ")
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		s.write(w, "application/json", append(text, '\n'))
	}
}
