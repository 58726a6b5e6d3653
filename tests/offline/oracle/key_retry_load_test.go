package oracle

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/tests/servicetest"
)

// A call is not polled while its earlier results wait in the replay queue. If those waited for the
// call to have capacity, the job would deadlock.
func TestAFullCallDoesNotBlockItsOwnResults(t *testing.T) {
	t.Parallel()
	locked := func(e try) bool { return e.key == "stuck" && e.tries == 0 }
	call := serve(t, servicetest.Service{Func: numberingService(locked), Partial: true}, ", lanes: 1")
	down := true
	graph := processCompile(t, `
sources:
  a: {topic: a, format: json}
operators:
  p: {from: a, key: key, `+call+`, retry: {after: 1m, max_waiting: 1}}
  q: {from: p, process: f}
sinks:
  out: {from: q, topic: out}
`, weir.WithFunc("f", func(c *weir.Context[int, string], e weir.Event[string]) error {
		if down {
			return weir.Retry
		}
		c.Emit(*e.Value)
		return nil
	}))
	job, err := offline.Start(offline.Options{Graph: graph, Start: wallClock, Retries: true, Unaligned: true})
	must(t, err)
	t.Cleanup(job.Close)

	want := rows{}
	retrySend(t, job, want, "ann", "1")
	retrySend(t, job, want, "stuck", "1")
	settleOrFill(t, job)
	must(t, job.Checkpoint(t.Context()))
	if !job.HasInFlight() {
		t.Fatal("the checkpoint does not have the result for ann")
	}

	down = false
	must(t, job.Restart(job.Options()))
	job.Wait(time.Minute)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	must(t, job.Settle(ctx))
	must(t, job.Checkpoint(ctx))
	expect(t, "results", output(t, job, "out"), want)
}

func TestABacklogDoesNotStarveRetries(t *testing.T) {
	t.Parallel()
	const keys, backlog = 8, 30_000
	var handled, beforeLastRetry atomic.Int64
	locked := func(e try) bool {
		if n := handled.Add(1); e.tries > 0 {
			beforeLastRetry.Store(n)
		}
		return string(e.value) == "0" && e.tries == 0
	}
	call := serve(t, servicetest.Service{Func: numberingService(locked), Partial: true}, ", lanes: 1, batch: 100")
	job := retryStart(t, "format: json", call+", retry: {after: 1s}", numberingFunc(locked))
	for i := range keys {
		retrySend(t, job, rows{}, fmt.Sprint("stuck", i), "0")
	}
	must(t, job.Commit(t.Context()))

	// With two subtasks, the backlog waits in the channels.
	o := job.Options()
	o.Subtasks = 2
	must(t, job.Restart(o))
	for i := range backlog {
		retrySend(t, job, rows{}, fmt.Sprint(i%50), "1")
	}
	for handled.Load() == keys {
		must(t, job.Checkpoint(t.Context()))
	}

	job.Wait(time.Second)
	must(t, job.Commit(t.Context()))
	if n := beforeLastRetry.Load(); n == 0 || n > backlog*3/4 {
		t.Errorf("the last retry came after %d of %d events", n, backlog)
	}
}

func TestRetryGivesBarriersATimeout(t *testing.T) {
	t.Parallel()
	for option, want := range map[string]time.Duration{"": 0, ", retry: {after: 1m}": time.Second} {
		graph := processCompile(t, processPipeline("format: json", "key: key, process: f"+option), numberingFunc(nil))
		if got := graph.AlignmentTimeout(0); got != want {
			t.Errorf("%q: the timeout is %v, want %v", option, got, want)
		}
	}
}
