package admin

import (
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

// Phase is a stage of a checkpoint between its trigger and its commit. It is a metric label, so
// there are few values.
type Phase string

// The phases. Those of a subtask are reported once per subtask and checkpoint, the others once per checkpoint.
const (
	// PhaseAlign: channels are held until the barrier has arrived on all.
	PhaseAlign Phase = "align"
	// PhaseFreeze: processing pauses while the state's changes are frozen.
	PhaseFreeze Phase = "freeze"
	// PhasePersist: the state of a subtask is made durable.
	PhasePersist Phase = "persist"
	// PhaseWrite: a subtask waits for the acknowledgement of its writes, after its state is durable.
	PhaseWrite Phase = "write"
	// PhaseBarrier: from the trigger until every subtask has reported.
	PhaseBarrier Phase = "barrier"
	// PhaseManifest: the manifest is stored, and the consumer group's offsets are added to the
	// transaction.
	PhaseManifest Phase = "manifest"
	// PhaseOffsets is the part of PhaseManifest that commits the group's offsets.
	PhaseOffsets Phase = "offsets"
	// PhaseCommit: the witness is written into the transaction and Kafka is asked to commit it.
	PhaseCommit Phase = "commit"
	// PhaseWitness, PhaseEndTxn and PhaseMarkers are the steps of a commit: the witness is written,
	// the transaction is committed, and, in the background, its markers reach all partitions so
	// that its id may be used again.
	PhaseWitness Phase = "witness"
	PhaseEndTxn  Phase = "end_txn"
	PhaseMarkers Phase = "markers"
	// PhaseTotal: from the trigger until the commit.
	PhaseTotal Phase = "total"
)

func phases() []Phase {
	return []Phase{
		PhaseAlign, PhaseFreeze, PhasePersist, PhaseWrite, PhaseBarrier, PhaseManifest, PhaseOffsets, PhaseCommit,
		PhaseWitness, PhaseEndTxn, PhaseMarkers,
		PhaseTotal,
	}
}

// phaseBuckets returns the upper bounds of the histogram, in seconds. They range from a freeze of
// microseconds to a checkpoint that is near the timeout of its transaction.
func phaseBuckets() []float64 {
	return []float64{0.00001, 0.0001, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2, 3, 5, 10, 30, 60, 300}
}

// Metrics records timed events. Any goroutine may call its methods.
type Metrics struct {
	registry *prometheus.Registry
	phases   map[Phase]prometheus.Observer
	// lookups counts the reads of keyed state over HTTP, by result; see state.go.
	lookups *prometheus.CounterVec
}

// NewMetrics returns metrics in a registry of their own, next to those of the Go runtime and the process.
func NewMetrics() *Metrics {
	histogram := newPhases()
	m := &Metrics{
		registry: prometheus.NewRegistry(), phases: map[Phase]prometheus.Observer{},
		lookups: prometheus.NewCounterVec(prometheus.CounterOpts{Name: lookupMetric, Help: lookupHelp}, []string{"result"}),
	}
	for _, p := range phases() {
		m.phases[p] = histogram.WithLabelValues(string(p))
	}
	m.registry.MustRegister(histogram, m.lookups, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

func newPhases() *prometheus.HistogramVec {
	return prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: phaseMetric, Help: phaseHelp, Buckets: phaseBuckets(),
	},
		[]string{"phase"})
}

const (
	phaseMetric = "weir_checkpoint_phase_duration_seconds"
	phaseHelp   = "How long the phases of checkpoints took."
)

// Phase notes how long a phase took. A phase that is not one of the constants is left out.
func (m *Metrics) Phase(p Phase, took time.Duration) {
	if o := m.phases[p]; o != nil {
		o.Observe(took.Seconds())
	}
}

const (
	scrapesAtOnce = 4
	scrapeTimeout = 10 * time.Second
)

// handler serves the metrics together with those rendered from the status of a job.
func (m *Metrics) handler(j Job, views ViewServer) http.Handler {
	rendered := prometheus.NewRegistry()
	rendered.MustRegister(newCollector(j))
	if views != nil {
		rendered.MustRegister(viewCollector{views})
	}
	return promhttp.HandlerFor(prometheus.Gatherers{m.registry, rendered},
		promhttp.HandlerOpts{MaxRequestsInFlight: scrapesAtOnce, Timeout: scrapeTimeout})
}
