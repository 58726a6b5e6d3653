package admin

import (
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weirstream/weir/internal/contracts/viewhttp"
)

// This file puts access control, connection limits and metrics around the ViewServer, which serves
// the rows of views. Two kinds of request hold a connection for long: a stream follows the changes
// of a view, and a waiting read blocks until a checkpoint or an input offset is committed.

const viewsPath = "/api/v1/views"

// maxViewConnections is the number of open connections above which requests for views are refused.
// That leaves 32 connections for probes and the other routes. The server raises both this limit and
// maxConnections by the result of heldByViews.
const maxViewConnections = maxConnections - 32

// ViewServer answers the authorized requests below /api/v1/views. Any goroutine may call it.
type ViewServer interface {
	http.Handler
	// Interrupt ends the streams and the waiting reads, because the server is shutting down.
	Interrupt()
	// Stats describes the views that are declared (loaded before their first read) or have been
	// read.
	Stats() []ViewStats
}

// heldByViews returns the number of connections that streams and waiting reads may hold. A
// ViewServer gives it with the optional method MaxHeld. Without that method, such requests count
// against the ordinary limits.
func heldByViews(views ViewServer) int {
	if v, ok := views.(interface{ MaxHeld() int }); ok {
		return v.MaxHeld()
	}
	return 0
}

// ViewStats has the metrics of one view on one instance.
type ViewStats struct {
	View string
	// Ready is true if the view can be read. Age is then that of its checkpoint.
	Ready bool
	Age   time.Duration
	// Reads counts the authorized requests, and Refusals those of them that failed. Streams is the
	// number of clients that currently follow the view.
	Reads, Refusals, Streams int64
}

// withViews returns a handler that serves the routes of views and passes all other requests to
// others. Views bypass the ServeMux because a key is part of the path, and a ServeMux would
// redirect a path whose key is empty or a dot.
func (s *Server) withViews(others http.Handler) http.Handler {
	if s.opts.Views == nil {
		return others
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != viewsPath && !strings.HasPrefix(r.URL.Path, viewsPath+"/") {
			others.ServeHTTP(w, r)
			return
		}
		refusal := s.authorizeViews(r)
		if refusal == nil && s.connections.exceed(maxViewConnections) {
			w.Header().Set("Retry-After", "1")
			refusal = &StateError{Busy, "the instance has too many connections; retry the request, or use a smaller pool"}
		}
		if refusal != nil {
			text, _ := json.Marshal(refusal) // cannot fail for two strings
			status, kind, body := viewhttp.Refusal(r, refusal.Reason.status(), text)
			s.writeStatus(w, status, kind, body)
			return
		}
		// During a handover or a shutdown the connection is closed after the response. The client
		// then connects again, and can reach another instance before this one exits.
		if leaving, _ := s.leaving(); !leaving {
			s.connections.keepAlive(w)
		}
		s.opts.Views.ServeHTTP(w, r)
	})
}

// authorizeViews returns nil if r has the read-only token, or if authorize accepts r. If the server
// has a read-only token, a refusal always asks for a token and never for a local client, because
// that token admits remote clients too.
func (s *Server) authorizeViews(r *http.Request) *StateError {
	token, sent := bearerToken(r)
	if sent && s.opts.ReadToken != "" && equalTokens(token, s.opts.ReadTokenFile.Or(s.opts.ReadToken)) {
		return nil
	}

	switch refusal := s.authorize(r, "reading views"); {
	case refusal == nil:
		return nil
	case s.opts.ReadToken != "":
		return &StateError{BadToken, "reading views requires the instance's http.read_token or http.token: " +
			"send the header Authorization: Bearer TOKEN"}
	case refusal.Reason == Unauthorized:
		return &StateError{BadToken, refusal.Text}
	default:
		return &StateError{OnlyLocal, refusal.Text + "; http.read_token allows only views"}
	}
}

// viewSeries is a metric with the label view.
type viewSeries struct {
	name, help string
	kind       prometheus.ValueType
	value      func(ViewStats) float64
}

func viewTable() []viewSeries {
	return []viewSeries{
		{"weir_view_ready", "1 if the view can be read on this instance.", prometheus.GaugeValue,
			func(v ViewStats) float64 {
				if v.Ready {
					return 1
				}
				return 0
			}},
		{"weir_view_age_seconds", "Age of the checkpoint that a ready view serves.", prometheus.GaugeValue,
			func(v ViewStats) float64 { return v.Age.Seconds() }},
		{"weir_view_streams", "Clients that follow the view.", prometheus.GaugeValue,
			func(v ViewStats) float64 { return float64(v.Streams) }},
		{"weir_view_reads_total", "Authorized requests for the view.", prometheus.CounterValue,
			func(v ViewStats) float64 { return float64(v.Reads) }},
		{"weir_view_read_errors_total", "Authorized requests for the view that failed.", prometheus.CounterValue,
			func(v ViewStats) float64 { return float64(v.Refusals) }},
	}
}

// viewCollector renders viewTable.
type viewCollector struct{ views ViewServer }

// Describe implements prometheus.Collector. It announces nothing, which Prometheus permits.
func (viewCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c viewCollector) Collect(to chan<- prometheus.Metric) {
	for _, stats := range c.views.Stats() {
		for _, s := range viewTable() {
			desc := prometheus.NewDesc(s.name, s.help, []string{"view"}, nil)
			to <- prometheus.MustNewConstMetric(desc, s.kind, s.value(stats), strings.ToValidUTF8(stats.View, "?"))
		}
	}
}
