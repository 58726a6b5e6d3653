package oracle

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/observe"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/tests/servicetest"
)

// retriesOf returns the status of the job's only operator with the option retry, or nil.
func retriesOf(job *offline.Job) *jobstatus.KeyRetries {
	var stats []*task.Stats
	for i := range job.Options().Subtasks {
		stats = append(stats, job.Stats(i))
	}

	var s jobstatus.Status
	observe.FillOperators(&s, job.Plan(), stats, func(string, int32) observe.Backlog { return observe.Backlog{} })
	for _, o := range s.Operators {
		if o.Retries != nil {
			return o.Retries
		}
	}
	return nil
}

// settleOrFill is Settle for a job whose operator may become full, and then waits for the clock.
func settleOrFill(t *testing.T, job *offline.Job) {
	t.Helper()
	for {
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		err := job.Settle(ctx)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			must(t, err)
			return
		}
		if retriesOf(job).Full {
			return
		}
	}
}

// outlastRetries moves the clock until no event waits. It calls disturb after the first tries.
func outlastRetries(t *testing.T, job *offline.Job, disturb func()) {
	t.Helper()
	for round := 0; retriesOf(job) != nil; round++ {
		settleOrFill(t, job)
		if retriesOf(job).Keys == 0 {
			return
		}

		job.Wait(time.Minute)
		if round < 30 {
			disturb()
		}
	}
}

// stillLocked tells whether a try fails. Some events need two tries, and some all three.
func stillLocked(at int64, tries int) bool {
	return tries < [8]int{1: 1, 4: 2}[at&7]
}

// postponingScript is processScript with retries. An event that the script refuses fails every try.
func postponingScript(c *weir.Context[int, processRow], e weir.Event[processCommand]) error {
	if processScript(c, e) != nil || stillLocked(e.Time.UnixMilli(), c.Tries()) {
		return weir.RetryKey
	}
	return nil
}

func postponingService(in *servicetest.Invocation) error {
	if in.Timer == "bad" || stillLocked(in.Time, in.Tries) {
		return servicetest.ErrRetryKey
	}
	return callScript(in)
}

// TestKeyRetriesOnEventTime demands the results of a run without retries, also of timers, of the TTL
// and of windows downstream.
func TestKeyRetriesOnEventTime(t *testing.T) {
	t.Parallel()
	t.Run("process", func(t *testing.T) {
		scriptOnEventTime(t, 12, func(*testing.T, *rand.Rand) string {
			return "process: postponing, retry: {after: [1s, 2s]}"
		})
	})
	t.Run("call", func(t *testing.T) {
		scriptOnEventTime(t, 5, func(t *testing.T, random *rand.Rand) string {
			option := fmt.Sprintf(", retry: {after: [1s, 2s], max_waiting: %d}", 1<<random.IntN(9))
			return serveRandomly(t, random, postponingService) + option
		})
	})
}

// try is an invocation of a function or a service.
type try struct {
	key, id, timer string
	value          json.RawMessage
	tries          int
}

// numberer returns the verb of an operator, and the function that the verb may name.
type numberer func(locked func(try) bool) (string, weir.Option)

// forBothVerbs runs a test with a function and with a service. Both emit "NUMBER ID VALUE" for each
// event, with a number for each key, unless locked postpones it. The value "timer" sets one in 5 s.
func forBothVerbs(t *testing.T, test func(t *testing.T, numbering numberer)) {
	t.Helper()
	for _, name := range []string{"process", "call"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, func(locked func(try) bool) (string, weir.Option) {
				if name == "call" {
					return serve(t, servicetest.Service{Func: numberingService(locked), Partial: true}, ""), numberingFunc(locked)
				}
				return "process: f", numberingFunc(locked)
			})
		})
	}
}

func (e try) result(n int) string {
	return fmt.Sprintf("%d %s%s %s", n, e.id, e.timer, string(e.value))
}

func numberingFunc(locked func(try) bool) weir.Option {
	return weir.WithFunc("f", func(c *weir.Context[int, string], e weir.Event[json.RawMessage]) error {
		this := try{key: e.Key, id: c.ID(), timer: e.Timer, tries: c.Tries()}
		if e.Value != nil {
			this.value = *e.Value
		}

		n, _ := c.State()
		c.SetState(n + 1)
		c.Emit(this.result(n))
		if string(this.value) == `"timer"` {
			c.SetTimer("ring", c.Now().Add(5*time.Second))
		}
		if locked(this) {
			return fmt.Errorf("the key is locked: %w", weir.RetryKey)
		}
		return nil
	})
}

func numberingService(locked func(try) bool) func(*servicetest.Invocation) error {
	return func(in *servicetest.Invocation) error {
		this := try{key: in.Key, id: in.ID, timer: in.Timer, value: in.Value, tries: in.Tries}
		var n int
		_ = json.Unmarshal(in.State, &n)
		in.State, in.Results = fmt.Append(nil, n+1), []servicetest.Result{{Value: this.result(n)}}
		if string(in.Value) == `"timer"` {
			in.Timers["ring"] = new(in.Now + 5000)
		}
		if locked(this) {
			return servicetest.ErrRetryKey
		}
		return nil
	}
}

// TestKeyRetriesKeepOrderAndIDs has values that tell how many tries fail.
func TestKeyRetriesKeepOrderAndIDs(t *testing.T) {
	t.Parallel()
	forBothVerbs(t, func(t *testing.T, numbering numberer) {
		verb, f := numbering(func(e try) bool { return e.tries < int(e.value[0]-'0') })
		forSeeds(t, 8, func(t *testing.T, random *rand.Rand) {
			s := stream{source: "a", partitions: 1, count: 50, step: 2, keys: 6}
			s.fields = func(random *rand.Rand, v map[string]any) {
				v["items"] = []int{max(random.IntN(12)-8, 0), max(random.IntN(12)-8, 0)}
			}
			events := generate(random, s)
			job := processWithFaults(t, random, processCompile(t, `
sources:
  a: {topic: a, format: json}
operators:
  items: {from: a, flat_map: items}
  p: {from: items, key: key, `+verb+`, retry: {after: [1s, 2s]}, on_error: dead_letter, dead_letter: dead}
sinks:
  out: {from: p, topic: out}
`, f), events)

			out, dead := rows{}, rows{}
			for _, e := range events {
				for i, failures := range e.fields["items"].([]int) {
					if failures == 3 {
						dead.add(e.key, failures)
					} else {
						out.add(e.key, fmt.Sprintf("%d a/0/%d/%d %d", len(out[e.key]), e.offset, i, failures))
					}
				}
			}
			expect(t, "results", output(t, job, "out"), out)
			expect(t, "dead letters", output(t, job, "dead"), dead)
			if r := retriesOf(job); r.Events != 0 || r.Bytes != 0 || len(job.State()["p"]) != len(out) {
				t.Errorf("%+v and %d entries are left for %d keys", r, len(job.State()["p"]), len(out))
			}
		})
	})
}
