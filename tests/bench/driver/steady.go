//go:build bench

package driver

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/bench/proc"
)

// Traffic is input that arrives while a job runs.
type Traffic struct {
	// Rate is the number of records a second.
	Rate int
	// The traffic lasts for Warm, which is not measured, and then for Span.
	Warm, Span time.Duration
	// Next returns the next record and its topic.
	Next func() (topic string, r record.Record)
}

// tick is the time between two batches of the traffic.
const tick = 100 * time.Millisecond

// MeasureSteady lets a job read what its topics hold, and then measures it under traffic. The run
// fails if the job falls behind, or if its output does not pass the check. Workload.Events is unused.
func (r *Rig) MeasureSteady(t *testing.T, s System, w Workload, traffic Traffic) (got Result) {
	j, name := r.start(t, s, w)
	defer func() { got.CheckpointMB = float64(j.stop()) / 1e6 }()
	if left := r.awaitOffsets(t, j, name, Patience); left != 0 {
		t.Fatalf("%d records are not committed after %v", left, Patience)
	}
	r.send(t, j, traffic, traffic.Warm)

	began, used, written := time.Now(), j.used(), j.written()
	events := float64(r.send(t, j, traffic, traffic.Span))
	used = j.used() - used
	got = Result{
		Micros: used * 1e6 / events, BusySeconds: used, PeakMB: j.sum(proc.PeakMB), FinalMB: j.sum(proc.ResidentMB),
		WrittenBytes: float64(j.written()-written) / events,
	}
	// The sender may overrun by 5% and a second. Beyond that, the job did not get the stated rate.
	if took := time.Since(began); took > traffic.Span*21/20+time.Second {
		t.Fatalf("the traffic of %v has taken %v; lower its rate", traffic.Span, took)
	}

	limit := 10*time.Second + 3*r.setup.Interval
	if left := r.awaitOffsets(t, j, name, limit); left != 0 {
		t.Fatalf("the job has fallen behind: %d records are not committed %v after the traffic", left, limit)
	}
	for _, o := range w.Outputs {
		r.kafka.Settled(name + o.Suffix)
	}
	must(t, r.verify(t, w, name))
	return got
}

// send produces traffic for span, and returns the number of records.
func (r *Rig) send(t *testing.T, j job, traffic Traffic, span time.Duration) (sent int) {
	client := r.producer(t, kgo.Lz4Compression())
	defer client.Close()

	outcome, began := kgo.AbortingFirstErrPromise(client), time.Now()
	for elapsed := tick; elapsed <= span; elapsed += tick {
		for due := int(elapsed.Seconds() * float64(traffic.Rate)); sent < due; sent++ {
			client.Produce(t.Context(), kafkaRecord(traffic.Next()), outcome.Promise())
		}
		// j.written measures the bytes written to the checkpoint store by looking at its files. It
		// must be called often, or it misses files that are soon deleted.
		j.written()
		time.Sleep(time.Until(began.Add(elapsed)))
	}
	must(t, outcome.Err())
	return sent
}
