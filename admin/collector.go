package admin

import (
	"maps"
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// collector renders the metrics in table from one job status per scrape.
type collector struct {
	job   Job
	table []series
	// descs[i] describes table[i].
	descs []*prometheus.Desc
}

func newCollector(j Job) *collector {
	c := &collector{job: j, table: table()}
	for _, s := range c.table {
		c.descs = append(c.descs, prometheus.NewDesc(s.name, s.help, s.labels, nil))
	}
	return c
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(to chan<- *prometheus.Desc) {
	for _, d := range c.descs {
		to <- d
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(to chan<- prometheus.Metric) {
	// Own covers only this instance, so that the metrics of all instances can be summed. In a
	// cluster, the verdict is about the whole job, so it comes from the status of all instances.
	status := jobstatus.Complete(c.job.Own())
	if status.Peers != nil {
		status.Verdict = jobstatus.Complete(c.job.Status()).Verdict
	}

	for i, s := range c.table {
		if s.histograms != nil {
			s.histograms(&status, func(h jobstatus.Histogram, labels ...string) { to <- histogramMetric(c.descs[i], h, labels) })
			continue
		}
		kind := prometheus.GaugeValue
		if s.counter {
			kind = prometheus.CounterValue
		}
		s.read(&status, func(value float64, labels ...string) {
			m, err := prometheus.NewConstMetric(c.descs[i], kind, value, labels...)
			if err != nil {
				m = prometheus.NewInvalidMetric(c.descs[i], err)
			}
			to <- m
		})
	}
}

// histogramMetric converts h, which counts each bucket separately, to the cumulative buckets of
// Prometheus. The last count of h has no upper bound, and so adds only to the total.
func histogramMetric(desc *prometheus.Desc, h jobstatus.Histogram, labels []string) prometheus.Metric {
	buckets, count := map[float64]uint64{}, uint64(0)
	for i, n := range h.Counts {
		count += uint64(max(n, 0))
		if i < len(h.BoundsSeconds) {
			buckets[h.BoundsSeconds[i]] = count
		}
	}
	m, err := prometheus.NewConstHistogram(desc, count, h.SumSeconds, buckets, labels...)
	if err != nil {
		return prometheus.NewInvalidMetric(desc, err)
	}
	return m
}

// group aggregates a list in the status, such as the source partitions, as GROUP BY does in SQL.
// Items with the same label values become one sample. Its methods return a function for
// series.read.
type group[T any] struct {
	items  func(*jobstatus.Status) []T
	labels func(T) []string
}

func (g group[T]) sum(value func(T) int64) func(*jobstatus.Status, emit) {
	return g.reduce(value, func(a, b int64) int64 { return a + b })
}

// most emits the maximum of each group.
func (g group[T]) most(value func(T) int64) func(*jobstatus.Status, emit) {
	return g.reduce(value, func(a, b int64) int64 { return max(a, b) })
}

// reduce combines the values of each group with the function both, starting from 0.
func (g group[T]) reduce(value func(T) int64, both func(a, b int64) int64) func(*jobstatus.Status, emit) {
	return func(s *jobstatus.Status, emit emit) {
		values, labels := map[string]int64{}, map[string][]string{}
		for _, item := range g.items(s) {
			l := g.labels(item)
			key := strings.Join(l, "\x00")
			values[key], labels[key] = both(values[key], value(item)), l
		}
		for key, v := range values {
			emit(float64(v), labels[key]...)
		}
	}
}

// codesKept limits the cardinality of a label with external values. Kafka has about 130 error
// codes.
const codesKept = 160

// bounded emits the counts of the first codesKept names in sorted order, with the name as the
// label. It adds up the rest under the label "other".
func bounded(counts map[string]int64, emit emit) {
	var other int64
	for i, name := range slices.Sorted(maps.Keys(counts)) {
		if i < codesKept {
			emit(float64(counts[name]), name)
		} else {
			other += counts[name]
		}
	}
	if other > 0 {
		emit(float64(other), "other")
	}
}
