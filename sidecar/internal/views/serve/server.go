// Package serve answers the HTTP requests below /api/v1/views. Package admin has authorized them.
//
// A view that the pipeline declares gets its follower when the server starts, and any other view at
// its first read. The first follower starts the watcher of commits. Until then the server uses no
// goroutine, cache or directory.
//
// A follower (package follow) keeps a local copy of a view's topic, and publishes a version of the
// rows for committed checkpoints. A list is the read of one page of rows. A stream is a response of
// server-sent events that keeps a client's copy of the rows current. A client fails over if it has
// sent viewhttp.FailoverHeader: it prefers a refusal to a long wait, because it can ask another
// instance. An epoch identifies the job's ledger topic, and the numbers of checkpoints are
// comparable only within one epoch.
package serve

import (
	"context"
	"log/slog"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/internal/contracts/viewhttp"
	"github.com/weirstream/weir/internal/report/nearest"
	"github.com/weirstream/weir/sidecar/internal/views/commits"
	"github.com/weirstream/weir/sidecar/internal/views/follow"
	"github.com/weirstream/weir/sidecar/internal/views/index"
	"github.com/weirstream/weir/sidecar/internal/views/query"
)

const root = "/api/v1/views"

// The latest changes of all views together may take Options.CacheBytes divided by changeShare.
const changeShare = 4

// Options configure a Server.
type Options struct {
	Views []viewdef.View
	Job   commits.Job
	// InputWait, unless it is nil, returns for how long the input of a source has made no progress.
	// Every reply calls it, so it must be cheap.
	InputWait func(source string) time.Duration
	Kafka     kafka.Options
	// Memory is memory.limit, and Files is the limit of open files. Zero means none.
	Memory int64
	Files  int
	// Revisions returns the revisions that a checkpoint of this instance's pipeline can have.
	Revisions func() []string
	// Ledger is the name of the job's ledger topic.
	Ledger string
	// ExactlyOnce is false for a job with at_least_once, whose views cannot be read.
	ExactlyOnce bool
	// CacheBytes is the size of the block cache that the indexes of all views share.
	CacheBytes int64
	// NewDirectory returns an empty directory for an index.
	NewDirectory func() (index.Directory, error)
	Snapshots    follow.Snapshots
	Copies       follow.Copies
	Logger       *slog.Logger
	// markerTimeout limits a view's read of transaction markers, unless it is 0. Only tests set it.
	markerTimeout time.Duration
}

// Server serves the views of a job. Any goroutine may use it.
type Server struct {
	opts    Options
	views   []*view
	byName  map[string]*view
	commits *commits.Watcher
	// The followers run until stop cancels the context running. Streams and waiting requests last
	// until interrupt or stop cancels the context serving.
	running, serving context.Context
	stop, interrupt  context.CancelFunc
	followers        sync.WaitGroup
	// started counts the views that have a follower.
	started atomic.Int64
	// hinted is when a reply last asked its client to use another instance, or nil; see behind.go.
	hinted atomic.Pointer[time.Time]

	limits

	mu struct {
		sync.Mutex
		// memory is nil until the first view starts.
		memory *index.Memory
	}
}

// view is a followed view with what the server keeps about it.
type view struct {
	*follow.View
	started atomic.Bool
	// reads and refusals count requests so far. streams is the number of open streams.
	reads, refusals, streams atomic.Int64
	touched                  touchedCache
	progress                 progress
}

func (v *view) name() string { return v.Schema.View.Name }

// New begins to load the declared views. Close must follow.
func New(o Options) *Server {
	s := &Server{
		opts: o, byName: map[string]*view{}, commits: commits.NewWatcher(o.Job, o.Ledger),
		limits: newLimits(o.Memory, o.Files),
	}
	s.running, s.stop = context.WithCancel(context.Background())
	s.serving, s.interrupt = context.WithCancel(s.running)
	o.Copies.RemoveOthers(o.Views)
	for _, def := range o.Views {
		v := &view{View: follow.NewView(query.NewSchema(&def))}
		s.views = append(s.views, v)
		for _, name := range append([]string{def.Name}, def.Aliases...) {
			s.byName[name] = v
		}
		if def.Declared && o.ExactlyOnce {
			s.start(v)
		}
	}
	return s
}

// start starts the follower of v, unless it has one or the server is closed. The first follower
// also gets the shared memory and the watcher of commits.
func (s *Server) start(v *view) {
	if v.started.Swap(true) {
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.running.Err() != nil {
		return
	}
	if s.mu.memory == nil {
		s.mu.memory = index.NewMemory(s.opts.CacheBytes, len(s.opts.Views))
		s.followers.Go(func() { s.commits.Run(s.running) })
	}
	s.started.Add(1)
	o := s.followOptions(s.mu.memory)
	s.followers.Go(func() { v.Run(s.running, o) })
}

func (s *Server) followOptions(memory *index.Memory) follow.Options {
	return follow.Options{
		Kafka: s.opts.Kafka, Commits: s.commits, Revisions: s.opts.Revisions(), Logger: s.opts.Logger,
		ChangeBytes: func() int { return int(s.opts.CacheBytes / changeShare / s.started.Load()) },
		Snapshots:   s.opts.Snapshots, MarkerTimeout: s.opts.markerTimeout,
		Memory: memory, NewDirectory: s.opts.NewDirectory, Copies: s.opts.Copies,
	}
}

// Interrupt ends all streams and all requests that wait for a checkpoint. Those that begin later
// end at once.
func (s *Server) Interrupt() { s.interrupt() }

// Close ends the followers. An index that a request is still reading is removed when that request
// releases it.
func (s *Server) Close() {
	s.mu.Lock()
	s.stop()
	memory := s.mu.memory
	s.mu.memory = nil
	s.mu.Unlock()

	s.followers.Wait()
	if memory != nil {
		memory.Close()
	}
}

// ServeHTTP implements http.Handler. It takes the path as it is, because a key may be empty or a dot.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	path := strings.TrimPrefix(strings.TrimPrefix(r.URL.EscapedPath(), root), "/")
	segments := strings.Split(path, "/")
	for i := range segments {
		segments[i], _ = url.PathUnescape(segments[i]) // EscapedPath is valid
	}

	v := s.byName[segments[0]]
	// A POST is a read of the keys in its body, so its path must be just the name of a view.
	switch takesKeys := path != "" && len(segments) == 1; {
	case r.Method != http.MethodGet && (r.Method != http.MethodPost || !takesKeys):
		sendError(w, r, refuse(badRequest, "views are read-only: use GET, or POST %s/VIEW for several keys", root))
	case path == "":
		sendJSON(w, s.describe())
	case v == nil:
		sendError(w, r, s.unknownView(segments[0]))
	default:
		v.reads.Add(1)
		if err := s.read(w, r, v, segments[1:]); err != nil {
			v.refusals.Add(1)
			sendError(w, r, err)
		}
	}
}

func (s *Server) unknownView(name string) error {
	const remedy = "to add one, give a MATERIALIZED VIEW a topic, or a sink the section view"
	names := slices.Sorted(maps.Keys(s.byName))
	if len(names) == 0 {
		return refuse(unknownView, "the job has no view, because it writes no table with a key; "+remedy)
	}
	return refuse(unknownView, "the job has no view %.80q; %s; it has %s%s",
		name, remedy, strings.Join(names, ", "), nearest.Hint(name, names))
}

// read answers a request for a view, by its kind. key has the segments of the path after the view's
// name. read has written nothing if it returns an error.
func (s *Server) read(w http.ResponseWriter, r *http.Request, v *view, key []string) error {
	if !s.opts.ExactlyOnce {
		return refuse(unsupported, needsExactlyOnce)
	}
	q, err := parseRequest(r, v)
	switch {
	case err != nil:
		return err
	case r.Method == http.MethodPost:
		return s.getMany(w, q)
	case len(key) > 0:
		return s.get(w, q, key)
	case viewhttp.WantsStream(r):
		return s.follow(w, q)
	}
	return s.list(w, q)
}
