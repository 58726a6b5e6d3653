package oracle

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

// retrying makes every nth invocation of f ask for a retry, after f has had its effects.
func retrying[S, R any](
	n int, f func(*weir.Context[S, R], weir.Event[processCommand]) error,
) func(*weir.Context[S, R], weir.Event[processCommand]) error {
	calls := 0
	return func(c *weir.Context[S, R], e weir.Event[processCommand]) error {
		err := f(c, e)
		calls++
		if calls%n == 0 {
			return fmt.Errorf("the database is away: %w", weir.Retry)
		}
		return err
	}
}

// TestProcessRetriesOnEventTime demands the results of a function that never asks for a retry.
func TestProcessRetriesOnEventTime(t *testing.T) {
	t.Parallel()
	scriptOnEventTime(t, 6, func(*testing.T, *rand.Rand) string { return "process: retrying" })
}

func TestProcessRetriesWithoutKey(t *testing.T) {
	t.Parallel()
	forSeeds(t, 8, func(t *testing.T, random *rand.Rand) {
		echo := weir.WithFunc("f", retrying(17, func(c *weir.Context[int, string], e weir.Event[processCommand]) error {
			c.Emit(e.Value.ID)
			return nil
		}))
		events := generate(random, stream{source: "a", partitions: 3, count: 80, step: 2, disorder: 5, keys: 3})
		job := processWithFaults(t, random, processCompile(t, `
sources:
  a: {topic: a, format: json, time: {from: t, disorder: 5ms, idle: never}, on_late: fail}
operators:
  p: {from: a, process: f}
  seen: {from: p, key: key, aggregate: {v: last(value)}}
sinks:
  seen: {from: seen, topic: seen}
`, echo), events)
		seen := rows{}
		for _, e := range inOrder(events) {
			seen.add(e.key, processRow{"v": e.id()})
		}
		expect(t, "results", output(t, job, "seen"), seen)
	})
}

// TestProcessTakesCheckpointsWhileItWaits has aligned barriers without a timeout, and a crash.
func TestProcessTakesCheckpointsWhileItWaits(t *testing.T) {
	t.Parallel()
	for _, key := range []string{"", "key: key, "} {
		away := false
		f := weir.WithFunc("f", func(c *weir.Context[int, int], e weir.Event[int]) error {
			c.Emit(*e.Value)
			if key != "" {
				n, _ := c.State()
				c.SetState(n + 1)
				c.Emit(n)
			}
			if away {
				return weir.Retry
			}
			return nil
		})
		graph := processCompile(t,
			processPipeline("format: json", key+"process: f, on_error: dead_letter, dead_letter: dead"), f)
		job, err := offline.Start(offline.Options{Graph: graph, Start: wallClock, Retries: true, Subtasks: 3})
		must(t, err)
		want := rows{}
		for i := range 60 {
			k := fmt.Sprint("k", i%5)
			want.add(k, i)
			if key != "" {
				want.add(k, i/5)
			}
			_, err := job.Append("a", record.Record{Key: []byte(k), Value: fmt.Append(nil, i)})
			must(t, err)
			away = i >= 20
			if i%10 == 9 {
				waitBriefly(t, job)
				must(t, job.Checkpoint(t.Context()))
			}
			if i == 39 {
				must(t, job.Restart(job.Options()))
			}
		}
		if !job.HasInFlight() || len(job.Output("out")) != len(want["k0"])*5/3 {
			t.Fatalf("%d results are committed during the outage; in-flight records: %v",
				len(job.Output("out")), job.HasInFlight())
		}
		away = false
		must(t, job.Commit(t.Context()))
		expect(t, "results", output(t, job, "out"), want)
		expect(t, "dead letters", output(t, job, "dead"), rows{})
	}
}

// waitBriefly is Settle for a job that may wait for ever.
func waitBriefly(t *testing.T, job *offline.Job) {
	t.Helper()
	for {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
		err := job.Settle(ctx)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			must(t, err)
			return
		}
		for i := range job.Options().Subtasks {
			for j := range job.Stats(i).Steps {
				if job.Stats(i).Steps[j].Waiting.Load() > 0 {
					return
				}
			}
		}
	}
}

func TestProcessRetriesAWallClockTimer(t *testing.T) {
	t.Parallel()
	tries := 0
	f := weir.WithFunc("f", func(c *weir.Context[int, string], e weir.Event[int]) error {
		if e.Timer == "" {
			c.SetTimer("a", wallClock.Add(time.Second))
			c.SetTimer("b", wallClock.Add(time.Second))
			return nil
		}
		c.Emit(e.Timer)
		if e.Timer == "b" {
			tries++
			if tries < 3 {
				return weir.Retry
			}
		}
		return nil
	})
	job, err := offline.Start(offline.Options{
		Graph: processCompile(t, processPipeline("format: json", "key: key, process: f"), f), Start: wallClock, Retries: true,
	})
	must(t, err)
	processSend(t, job, "1")
	job.Wait(time.Second)
	processSend(t, job)
	expect(t, "timers", output(t, job, "out"), rows{"k": {`"a"`, `"b"`}})
	expectNoState(t, job, "p")
}

func TestRetryStopsAJobThatDoesNotWait(t *testing.T) {
	job := processStart(t, processPipeline("format: json", "process: f, on_error: drop"),
		weir.WithFunc("f", func(*weir.Context[int, int], weir.Event[int]) error {
			return fmt.Errorf("%w: no database", weir.Retry)
		}))
	_, err := job.Append("a", record.Record{Value: []byte("1")})
	must(t, err)
	if err := job.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), "no database") {
		t.Fatal(err)
	}
}

// TestLargeResultsWithoutKeyAreNotLost has more results of one batch than a part holds, and a channel
// that they fill.
func TestLargeResultsWithoutKeyAreNotLost(t *testing.T) {
	large := strings.Repeat("x", 300<<10)
	f := weir.WithFunc("f", func(c *weir.Context[int, string], _ weir.Event[string]) error {
		c.Emit(large)
		return nil
	})
	job, err := offline.Start(offline.Options{Start: wallClock, Subtasks: 4, Graph: processCompile(t, `
sources:
  a: {topic: a, format: json}
operators:
  p: {from: a, process: f}
  n: {from: p, key: key, aggregate: {n: count(), v: last(value)}}
sinks:
  out: {from: n, topic: out}
`, f)})
	must(t, err)
	callAppend(t, job, 52, nil)
	must(t, job.Commit(t.Context()))
	if n := len(job.Output("out")); n != 52 {
		t.Fatalf("%d results, want 52", n)
	}
}
