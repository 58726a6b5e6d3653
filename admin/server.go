package admin

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"golang.org/x/net/netutil"

	"github.com/weirstream/weir/internal/base/loopback"
	"github.com/weirstream/weir/internal/base/tcp"
	"github.com/weirstream/weir/internal/remote/secret"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// DefaultListen is the address of the server where none is given: loopback only.
const DefaultListen = "127.0.0.1:8470"

// DefaultReadyWithin is the default of Options.ReadyWithin.
const DefaultReadyWithin = 30 * time.Second

// Bounds of the server. A status of a thousand partitions is well under a megabyte, so the time to write is generous.
const (
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 10 * time.Second
	writeTimeout      = 30 * time.Second
	idleTimeout       = 2 * time.Minute
	shutdownTimeout   = 3 * time.Second
	maxHeaderBytes    = 16 << 10
	// maxConnections limits the file descriptors that clients can consume. The connections that
	// streams and waiting reads of views may hold come on top of it; see heldByViews.
	maxConnections = 256
)

// Options are what a server is made from.
type Options struct {
	// Listen is host:port; port 0 takes a free one. Empty means DefaultListen.
	Listen string
	Job    Job
	// Group is nil where the job is one of a single instance.
	Group Group
	// State shows keyed state; nil where there is none to show.
	State StateReader
	// Views serves the rows of views; nil leaves the routes out.
	Views ViewServer
	// Savepoints lists the job's savepoints; nil leaves the route out.
	Savepoints SavepointLister
	// DeadLetters shows the latest dead letters. If it is nil, the list is empty.
	DeadLetters DeadLetterReader
	// Sinks shows the latest records of sinks. If it is nil, their lists are empty.
	Sinks SinkReader
	// Script is nil for a job without SQL.
	Script *jobstatus.Script
	// Stop starts a graceful shutdown of the job. It is nil if this instance cannot stop the whole
	// job.
	Stop func()
	// Handover serves the handover routes. If it is nil, they respond that the job has not started.
	Handover Handover
	// Metrics holds the timed events that the job reports. It must not be nil.
	Metrics *Metrics
	// ReadyWithin is how old the last commit may be before /readyz fails. 0 means
	// DefaultReadyWithin.
	ReadyWithin time.Duration
	// Token, unless it is empty, must be sent as a bearer token to read keyed state, take profiles
	// or change anything. Without it only local clients may use those routes.
	Token string
	// TokenFile, unless it is nil, overrides Token at each request.
	TokenFile *secret.Text
	// ReadToken, unless it is empty, allows only the routes of views. ReadTokenFile overrides it.
	ReadToken     string
	ReadTokenFile *secret.Text
	// TLS, unless it is nil, makes the server serve HTTPS only.
	TLS *tls.Config
	// Logger may be nil.
	Logger *slog.Logger
	// Network replaces the system's TCP network in Weir's own tests. It is nil otherwise.
	Network tcp.Network
}

// Server serves the web page, /healthz, /readyz, /metrics and the routes below /api/v1.
type Server struct {
	opts     Options
	listener net.Listener
	http     *http.Server
	// farewell lets the client that stopped the job fetch the final status; see stop.go.
	farewell farewell

	connections connections
	// handoverWaiters counts the requests that wait on the open handover route.
	handoverWaiters atomic.Int64
}

// Listen binds the address and returns a server that does not serve yet; Run must follow. The
// separate step reports an address in use at the start. Listen also limits the connections, and
// warns if a token could cross the network without TLS.
func Listen(ctx context.Context, o Options) (*Server, error) {
	if o.Listen == "" {
		o.Listen = DefaultListen
	}
	if o.ReadyWithin == 0 {
		o.ReadyWithin = DefaultReadyWithin
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	l, err := tcp.OrSystem(o.Network).Listen(ctx, "tcp", o.Listen)
	if err != nil {
		return nil, fmt.Errorf("http.listen: cannot listen on %s: %w; another job may run there: "+
			"give each its own address, or port 0 for a free one", o.Listen, err)
	}
	extra := heldByViews(o.Views)
	l = netutil.LimitListener(l, maxConnections+extra)
	if o.TLS != nil {
		l = tls.NewListener(l, o.TLS)
	} else if o.Token+o.ReadToken != "" && !loopback.Is(l.Addr().String()) {
		key := "http.token"
		if o.Token == "" {
			key = "http.read_token"
		}
		o.Logger.Warn(key+" crosses the network in clear text; "+
			"set http.tls unless a proxy or service mesh encrypts the traffic",
			"listen", l.Addr().String())
	}
	s := &Server{opts: o, listener: l, farewell: farewell{told: make(chan struct{})}}
	s.connections.extra = int64(extra)
	s.http = &http.Server{
		Handler: s.handler(), ReadHeaderTimeout: readHeaderTimeout, ReadTimeout: readTimeout, WriteTimeout: writeTimeout,
		MaxHeaderBytes: maxHeaderBytes, ErrorLog: slog.NewLogLogger(o.Logger.Handler(), slog.LevelDebug),
		IdleTimeout: idleTimeout, ConnState: s.connections.note, DisableGeneralOptionsHandler: true,
	}
	if o.Views != nil {
		s.http.RegisterOnShutdown(o.Views.Interrupt)
	}
	return s, nil
}

// Addr returns the address that the server listens on, as host:port.
func (s *Server) Addr() string { return s.listener.Addr().String() }

// URL returns the scheme and the address of the server.
func (s *Server) URL() string {
	if s.opts.TLS != nil {
		return "https://" + s.Addr()
	}
	return "http://" + s.Addr()
}

// Run serves until ctx ends, and then gives pending requests a few seconds to finish. It is called
// once.
func (s *Server) Run(ctx context.Context) error {
	ended := make(chan error, 1)
	go func() { ended <- s.http.Serve(s.listener) }()
	select {
	case err := <-ended:
		return fmt.Errorf("http server on %s: %w", s.Addr(), err)
	case <-ctx.Done():
	}
	timeout, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	err := s.http.Shutdown(timeout)
	if err != nil {
		err = errors.Join(fmt.Errorf("http server on %s: shutdown interrupted requests in progress: %w", s.Addr(), err),
			s.http.Close())
	}
	if serveErr := <-ended; !errors.Is(serveErr, http.ErrServerClosed) {
		err = errors.Join(err, serveErr)
	}
	return err
}

// handler returns the handler of all routes. Each protected route checks the access itself. A
// connection is closed after its response, unless that check has passed and the route keeps it
// alive.
func (s *Server) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", s.probe((*jobstatus.Status).Alive))
	mux.HandleFunc("GET /readyz", s.probe(func(st *jobstatus.Status) error { return st.Ready(s.opts.ReadyWithin) }))
	mux.HandleFunc("GET "+jobPath, s.job)
	mux.HandleFunc("DELETE "+jobPath, s.stop)
	mux.HandleFunc("POST "+handoverPath, s.startHandover)
	mux.HandleFunc("GET "+handoverPath, s.watchHandover)
	mux.HandleFunc("GET "+clusterPath, s.group(showCluster))
	mux.HandleFunc("DELETE "+instancesPath+"{instance}", s.group(s.removeInstance))
	mux.HandleFunc("GET "+profilePath+"{name...}", s.profile)
	if s.opts.State != nil {
		s.stateRoutes(mux)
	}
	if s.opts.Savepoints != nil {
		mux.HandleFunc("GET "+savepointsPath, s.savepoints())
	}
	s.pageRoutes(mux)
	mux.Handle("GET /metrics", s.opts.Metrics.handler(s.opts.Job, s.opts.Views))
	return closeByDefault(s.withViews(mux))
}

// verdict returns the handler of a health probe, such as /readyz. It responds with 200 if the given
// function accepts the status, and otherwise with 503 and the error. Both texts also warn of input
// that retention has deleted or soon will, and the text of a 200 tells if this instance is
// excluded.
func (s *Server) verdict(of func(*jobstatus.Status) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		st := s.briefFor(r)
		if err := of(&st); err != nil {
			http.Error(w, err.Error()+st.RetentionWarning("; "), http.StatusServiceUnavailable)
			return
		}
		s.write(w, "text/plain; charset=utf-8",
			[]byte("ok"+st.Exclusion()+st.RetentionWarning(", but ")+"\n"))
	}
}

// job serves the status document, with the operators of a SQL job grouped by their statements.
func (s *Server) job(w http.ResponseWriter, r *http.Request) {
	st := s.statusFor(r)
	st.Graph = jobstatus.WithViews(st.Graph, s.opts.Script)
	defer s.farewell.note(r, &st)
	text, err := json.MarshalIndent(st, "", "  ")
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	s.write(w, "application/json", append(text, '\n'))
}

func (s *Server) write(w http.ResponseWriter, kind string, text []byte) {
	s.writeStatus(w, http.StatusOK, kind, text)
}

// writeStatus sends a response with the HTTP status code status and the media type kind.
func (s *Server) writeStatus(w http.ResponseWriter, status int, kind string, text []byte) {
	w.Header().Set("Content-Type", kind)
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", `Bearer realm="weir"`)
	}
	w.WriteHeader(status)
	if _, err := w.Write(text); err != nil {
		s.opts.Logger.Debug("cannot write an HTTP response", "error", err)
	}
}
