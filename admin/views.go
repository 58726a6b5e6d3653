package admin

import (
	"encoding/json"
	"net/http"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weirstream/weir/internal/formats/viewhttp"
)

const viewsPath = "/api/v1/views"

// maxViewConnections keeps streams and waiting reads from taking the connections that probes need.
const maxViewConnections = maxConnections - 32

// ViewServer answers the authorized requests below /api/v1/views. Any goroutine may call it.
type ViewServer interface {
	http.Handler
	// Interrupt ends the streams and the waiting reads, because the server is shutting down.
	Interrupt()
	// Stats describes the views that are declared or have been read.
	Stats() []ViewStats
}

// heldByViews returns the number of connections that streams and waiting reads may hold.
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
	Ready                    bool
	Age                      time.Duration
	Reads, Refusals, Streams int64
}

// withViews serves views in front of others. A ServeMux would redirect a key that is empty or a dot.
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
			text, _ := json.Marshal(refusal) // two strings
			status, kind, body := viewhttp.Refusal(r, refusal.Reason.status(), text)
			s.writeStatus(w, status, kind, body)
			return
		}
		// A client that must connect again reaches another instance, before this one exits.
		if leaving, _ := s.leaving(); !leaving {
			s.connections.keepAlive(w)
		}
		s.opts.Views.ServeHTTP(w, r)
	})
}

// authorizeViews accepts the read-only token, and each request that authorize accepts.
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
