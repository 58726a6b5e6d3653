package oracle

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

// slowCalls makes barriers pass between two calls of a function.
type slowCalls struct {
	// job is nil while all calls are fast.
	job *offline.Job
}

// slowed makes some calls of f trigger a barrier, and then outlast its patience.
func slowed[S, R any](
	slow *slowCalls, f func(*weir.Context[S, R], weir.Event[processCommand]) error,
) func(*weir.Context[S, R], weir.Event[processCommand]) error {
	return func(c *weir.Context[S, R], e weir.Event[processCommand]) error {
		if j := slow.job; j != nil && j.Options().Random.IntN(4) == 0 {
			j.Trigger()
			j.SetClock(j.Now().Add(time.Hour))
		}
		return f(c, e)
	}
}

// TestSlowFunctionsOnEventTime demands the results of a fast function, also of its timers and of a
// window behind it.
func TestSlowFunctionsOnEventTime(t *testing.T) {
	t.Parallel()
	scriptOnEventTime(t, 20, func(*testing.T, *rand.Rand) string { return "process: slow" })
}

// TestWatermarksWaitForTheRecordsOfSlowFunctions has functions without a key in the chain of the
// source, and behind a flat map in a later chain. A watermark that overtook their records would
// change the order in which the last operator gets them.
func TestWatermarksWaitForTheRecordsOfSlowFunctions(t *testing.T) {
	t.Parallel()
	forSeeds(t, 40, func(t *testing.T, random *rand.Rand) {
		slow := new(slowCalls)
		echo := weir.WithFunc("f", slowed(slow, func(c *weir.Context[int, processRow], e weir.Event[processCommand]) error {
			c.Emit(processRow{"id": e.Value.ID})
			return nil
		}))
		events := generate(random, stream{source: "a", partitions: 3, count: 120, step: 2, disorder: 5, keys: 3})
		job := processWithSlowCalls(t, random, processCompile(t, `
sources:
  a: {topic: a, format: json, time: {from: t, disorder: 5ms, idle: never}, on_late: fail}
operators:
  first: {from: a, process: f}
  keyed: {from: first, key: key, process: f}
  twice: {from: keyed, flat_map: "[{'id': id + '/0'}, {'id': id + '/1'}]"}
  last: {from: twice, process: f}
  seen: {from: last, key: key, aggregate: {v: last(id)}}
sinks:
  seen: {from: seen, topic: seen}
`, echo), events, slow)
		seen := rows{}
		for _, e := range inOrder(events) {
			for i := range 2 {
				seen.add(e.key, processRow{"v": fmt.Sprint(e.id(), "/", i)})
			}
		}
		expect(t, "results", output(t, job, "seen"), seen)
	})
}

// TestAFastFunctionDoesNotYieldToADelayedBarrier lets hours pass outside the function, as a slow
// broker would. All results of a record must then stay in one checkpoint.
func TestAFastFunctionDoesNotYieldToADelayedBarrier(t *testing.T) {
	t.Parallel()
	forSeeds(t, 20, func(t *testing.T, random *rand.Rand) {
		echo := weir.WithFunc("f", func(c *weir.Context[int, int], e weir.Event[int]) error {
			c.Emit(*e.Value)
			return nil
		})
		job, err := offline.Start(offline.Options{
			Graph: processCompile(t, processPipeline("format: json", "key: key, process: f"), echo),
			Start: wallClock, Retries: true, Subtasks: 3, Random: random,
		})
		must(t, err)
		t.Cleanup(job.Close)
		for i := range 200 {
			_, err := job.Append("a", record.Record{Key: fmt.Append(nil, i), Value: fmt.Append(nil, i)})
			must(t, err)
		}

		for range 5 {
			must(t, job.Step(t.Context(), 3))
			job.Trigger()
			job.SetClock(job.Now().Add(2 * time.Hour))
			must(t, job.Checkpoint(t.Context()))
			if job.HasInFlight() {
				t.Fatal("an aligned checkpoint has in-flight records")
			}
		}
	})
}
