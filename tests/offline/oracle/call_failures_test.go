package oracle

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/servicetest"
	"github.com/weirstream/weir/tests/virtual"
)

// callCount emits the number of a key's events so far.
func callCount(in *servicetest.Invocation) error {
	var n int
	_ = json.Unmarshal(in.State, &n)
	in.State, in.Results = fmt.Append(nil, n+1), []servicetest.Result{{Value: n + 1}}
	return nil
}

// callStart starts a job that calls a service with the key of each record and has dead letters.
func callStart(t testing.TB, verb string, o offline.Options) *offline.Job {
	t.Helper()
	pipeline := processPipeline("format: json", verb+", on_error: dead_letter, dead_letter: dead")
	file := filepath.Join(t.TempDir(), "pipeline.yaml")
	must(t, os.WriteFile(file, []byte(preamble+pipeline), 0o600))
	c, err := config.Load(config.Options{File: file, Network: virtual.NetworkOf(t)})
	must(t, err)

	o.Graph, o.Start = c.Graph, wallClock
	job, err := offline.Start(o)
	must(t, err)
	t.Cleanup(job.Close)
	return job
}

// callAppend appends n records with 13 keys. Those with an index in poison have the value "poison".
func callAppend(t testing.TB, job *offline.Job, n int, poison func(i int) bool) (counts rows) {
	t.Helper()
	counts = rows{}
	for i := range n {
		key, value := fmt.Sprint("k", i%13), `"poison"`
		if poison == nil || !poison(i) {
			counts.add(key, len(counts[key])+1)
			value = `"fine"`
		}
		_, err := job.Append("a", record.Record{Key: []byte(key), Value: []byte(value)})
		must(t, err)
	}
	return counts
}

func hasPoison(c *servicetest.Call) bool {
	for _, k := range c.Keys {
		for _, e := range k.Events {
			if string(e.Value) == `"poison"` {
				return true
			}
		}
	}
	return false
}

// settleUntil lets a job work until the service has had n more requests.
func settleUntil(t *testing.T, job *offline.Job, requests <-chan struct{}, n int) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer cancel()
		for ; n > 0 && ctx.Err() == nil; n-- {
			select {
			case <-requests:
			case <-ctx.Done():
			}
		}
	}()
	err := job.Settle(ctx)
	finished := ctx.Err() == nil
	cancel()
	<-done
	if finished {
		t.Fatalf("the job has not waited for the service: %v", err)
	}
}

func header(r record.Record, name string) string {
	for _, h := range r.Headers {
		if string(h.Key) == name {
			return string(h.Value)
		}
	}
	return ""
}

func TestCallIsolatesAPoisonRecord(t *testing.T) {
	outcomes := func(outcome string) func(http.ResponseWriter, *http.Request, *servicetest.Call) {
		return func(w http.ResponseWriter, _ *http.Request, c *servicetest.Call) {
			_, _ = fmt.Fprintf(w, `{"keys":[%s]}`, strings.TrimPrefix(strings.Repeat(","+outcome, len(c.Keys)), ","))
		}
	}
	for want, fail := range map[string]func(http.ResponseWriter, *http.Request, *servicetest.Call){
		"500": func(w http.ResponseWriter, _ *http.Request, _ *servicetest.Call) {
			w.WriteHeader(http.StatusInternalServerError)
		},
		"this event alone": func(http.ResponseWriter, *http.Request, *servicetest.Call) { panic(http.ErrAbortHandler) },
		"stat":             outcomes(`{"stat":1}`),
		`branch "nowhere"`: outcomes(`{"state":666,"emit":[{"value":1,"to":"nowhere"}]}`),
		"valid timer name": outcomes(`{"state":666,"emit":[{"value":1}],"timers":{"` + strings.Repeat("x", 200) + `":1}}`),
	} {
		t.Run(want, func(t *testing.T) {
			virtual.TestUnlessRace(t, func(t *testing.T) {
				verb := serve(t, servicetest.Service{Func: callCount,
					Intercept: func(w http.ResponseWriter, r *http.Request, c *servicetest.Call) bool {
						if hasPoison(c) {
							fail(w, r, c)
						}
						return hasPoison(c)
					}}, "")
				job := callStart(t, "key: key, "+verb, offline.Options{})
				counts := callAppend(t, job, 5000, func(i int) bool { return i == 3210 })
				must(t, job.Commit(t.Context()))
				expect(t, "counts", output(t, job, "out"), counts)
				dead := job.Output("dead")
				if len(dead) != 1 || string(dead[0].Value) != `"poison"` || !strings.Contains(header(dead[0], "weir.error"), want) {
					t.Fatalf("%d dead letters, want one about %q: %s", len(dead), want, dead[0].Headers)
				}
			})
		})
	}
}

// TestCallWaitsOutABrokenRelease has a release that rejects bad input on purpose, works for a few
// events, and fails for all others.
func TestCallWaitsOutABrokenRelease(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var broken atomic.Bool
		broken.Store(true)
		requests := make(chan struct{}, 1000)
		job := callStart(t, "key: key, "+serve(t, servicetest.Service{Func: func(in *servicetest.Invocation) error {
			if string(in.Value) == `"poison"` {
				return errors.New("bad input")
			}
			if broken.Load() && !strings.HasSuffix(in.ID, "77") {
				return servicetest.ErrBug
			}
			return callCount(in)
		}, Intercept: func(http.ResponseWriter, *http.Request, *servicetest.Call) bool {
			requests <- struct{}{}
			return false
		}}, ", lanes: 1"), offline.Options{Retries: true})
		counts := callAppend(t, job, 2000, func(i int) bool { return i == 5 })
		settleUntil(t, job, requests, 7)
		broken.Store(false)
		must(t, job.Commit(t.Context()))
		expect(t, "counts", output(t, job, "out"), counts)
		expect(t, "dead letters", output(t, job, "dead"), rows{"k5": {`"poison"`}})
	})
}

// TestCallBlamesAtMostNineEventsInARow uses a job that fails where a real one would wait.
func TestCallBlamesAtMostNineEventsInARow(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		job := callStart(t, "key: key, "+
			serve(t, servicetest.Service{Intercept: func(w http.ResponseWriter, _ *http.Request, c *servicetest.Call) bool {
				if len(c.Keys) > 0 {
					http.Error(w, "no such column", http.StatusInternalServerError)
				}
				return len(c.Keys) > 0
			}}, ""), offline.Options{})
		callAppend(t, job, 2000, nil)
		err := job.Commit(t.Context())
		if dead := job.Stats(0).DeadLetters.Load(); dead != 9 || err == nil ||
			!strings.Contains(err.Error(), "no such column") {
			t.Fatalf("%d dead letters, and the error %v", dead, err)
		}
	})
}

func TestCallRejectsAnyNumberOfEventsOnPurpose(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		job := callStart(t, "key: key, "+serve(t, servicetest.Service{Func: func(in *servicetest.Invocation) error {
			if string(in.Value) == `"poison"` {
				return fmt.Errorf("%s is refused", in.ID)
			}
			return callCount(in)
		}}, ", batch: 20"), offline.Options{})
		counts := callAppend(t, job, 500, func(i int) bool { return i < 400 })
		must(t, job.Commit(t.Context()))
		expect(t, "counts", output(t, job, "out"), counts)
		for _, r := range job.Output("dead") {
			if want := "a/0/" + header(r, "weir.offset") + " is refused"; header(r, "weir.error") != want {
				t.Fatalf("a dead letter has the headers %s, want the error %q", r.Headers, want)
			}
		}
		if n := len(job.Output("dead")); n != 400 {
			t.Fatalf("%d dead letters", n)
		}
	})
}

// TestCallTakesCheckpointsDuringAnOutage also crashes the job while its records are in flight.
func TestCallTakesCheckpointsDuringAnOutage(t *testing.T) {
	for _, status := range []int{401, 404, 408, 429, 502, 503, 504} {
		t.Run(fmt.Sprint(status), func(t *testing.T) {
			virtual.TestUnlessRace(t, func(t *testing.T) {
				var up atomic.Bool
				requests := make(chan struct{}, 1000)
				job := callStart(t, "key: key, "+serve(t, servicetest.Service{Func: callCount,
					Intercept: func(w http.ResponseWriter, _ *http.Request, c *servicetest.Call) bool {
						refuses := !up.Load() && len(c.Keys) > 0
						if refuses {
							requests <- struct{}{}
							w.WriteHeader(status)
						}
						return refuses
					}}, ", lanes: 1, batch: 1"), offline.Options{Retries: true, Unaligned: true})
				counts := callAppend(t, job, 100, nil)
				settleUntil(t, job, requests, 4) // one more than isolates an event
				must(t, job.Checkpoint(t.Context()))
				if !job.HasInFlight() {
					t.Fatal("the checkpoint has no in-flight records")
				}
				up.Store(true)
				must(t, job.Restart(job.Options()))
				must(t, job.Commit(t.Context()))
				expect(t, "counts", output(t, job, "out"), counts)
				expect(t, "dead letters", output(t, job, "dead"), rows{})
			})
		})
	}
}

// TestCallShrinksCallsThatAreRefusedForNow has a proxy that gives up on large calls, or a service in
// which some event of every large call asks for a retry.
func TestCallShrinksCallsThatAreRefusedForNow(t *testing.T) {
	for _, status := range []int{503, 504} {
		virtual.Subtest(t, fmt.Sprint(status), func(t *testing.T) {
			var first atomic.Int64
			job := callStart(t, "key: key, "+serve(t, servicetest.Service{Func: callCount,
				Intercept: func(w http.ResponseWriter, _ *http.Request, c *servicetest.Call) bool {
					events := 0
					for _, k := range c.Keys {
						events += len(k.Events)
					}
					first.CompareAndSwap(0, int64(events))
					if events > 20 {
						w.WriteHeader(status)
					}
					return events > 20
				}}, ", lanes: 1"), offline.Options{Retries: true})
			counts := callAppend(t, job, 120, nil)
			must(t, job.Commit(t.Context()))
			expect(t, "counts", output(t, job, "out"), counts)
			if first.Load() != 1 {
				t.Errorf("the first call had %d events", first.Load())
			}
		})
	}
}

func TestCallBlamesATimeoutOnlyAtTheLeastLoad(t *testing.T) {
	testrun.Slow(t)
	virtual.Test(t, func(t *testing.T) {
		var timeouts atomic.Int64
		job := callStart(t, "key: key, "+serve(t, servicetest.Service{Func: callCount,
			Intercept: func(_ http.ResponseWriter, r *http.Request, c *servicetest.Call) bool {
				if hasPoison(c) {
					if len(c.Keys) == 1 && len(c.Keys[0].Events) == 1 {
						timeouts.Add(1)
					}
					<-r.Context().Done()
				}
				return hasPoison(c)
			}}, ", timeout: 500ms"), offline.Options{Retries: true, Subtasks: 2})
		counts := callAppend(t, job, 40, func(i int) bool { return i == 0 })
		must(t, job.Commit(t.Context()))
		expect(t, "counts", output(t, job, "out"), counts)
		expect(t, "dead letters", output(t, job, "dead"), rows{"k0": {`"poison"`}})
		if timeouts.Load() < 4 {
			t.Errorf("the event was blamed after %d timeouts, of which the first was among other calls", timeouts.Load())
		}
	})
}

func TestCallLeavesNoGoroutineWhileItsServiceHangs(t *testing.T) {
	requests := make(chan struct{}, 100)
	job := callStart(t, "key: key, "+
		serve(t, servicetest.Service{Intercept: func(_ http.ResponseWriter, r *http.Request, c *servicetest.Call) bool {
			if len(c.Keys) > 0 {
				requests <- struct{}{}
				<-r.Context().Done()
			}
			return len(c.Keys) > 0
		}}, ", timeout: 1h"), offline.Options{})
	before := goleak.IgnoreCurrent()
	callAppend(t, job, 100, nil)
	settleUntil(t, job, requests, 1)
	job.Close()
	goleak.VerifyNone(t, before)
}

func TestCallLimitsTheSizeOfACall(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		var most, largest atomic.Int64
		job := callStart(t, "key: key, "+serve(t, servicetest.Service{Func: callCount,
			Intercept: func(_ http.ResponseWriter, r *http.Request, c *servicetest.Call) bool {
				events, seen := 0, map[string]bool{}
				for _, k := range c.Keys {
					events += len(k.Events)
					if seen[k.Key] {
						t.Errorf("key %s is in a call twice", k.Key)
					}
					seen[k.Key] = true
				}
				most.Store(max(most.Load(), int64(events)))
				largest.Store(max(largest.Load(), r.ContentLength))
				return false
			}}, ", lanes: 1, batch: 70"), offline.Options{})
		callAppend(t, job, 1000, nil)
		for range 60 {
			_, err := job.Append("a", record.Record{Key: []byte("large"), Value: fmt.Appendf(nil, `"%0100000d"`, 1)})
			must(t, err)
		}
		must(t, job.Commit(t.Context()))
		if most.Load() != 70 || largest.Load() > 1<<20 || largest.Load() < 1<<19 || len(job.Output("out")) != 1060 {
			t.Fatalf("the calls had up to %d events and %d bytes, and gave %d results",
				most.Load(), largest.Load(), len(job.Output("out")))
		}
	})
}

func TestCallWithoutKeyRefusesState(t *testing.T) {
	job := callStart(t, serve(t, servicetest.Service{Func: callCount}, ""), offline.Options{})
	callAppend(t, job, 3, nil)
	if err := job.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), "requires key in the operator") ||
		job.Stats(0).DeadLetters.Load() > 0 {
		t.Fatal(err)
	}
}

// TestCallNoticesAServiceThatNoLongerStopsAtTimers has the probe answered by another release.
func TestCallNoticesAServiceThatNoLongerStopsAtTimers(t *testing.T) {
	scriptOnEventTime(t, 3, func(t *testing.T, _ *rand.Rand) string {
		return serve(t, servicetest.Service{Func: callScript,
			Intercept: func(w http.ResponseWriter, _ *http.Request, c *servicetest.Call) bool {
				if len(c.Keys) == 0 {
					_, _ = w.Write([]byte(`{"keys":[],"partial":true}`))
				}
				return len(c.Keys) == 0
			}}, "")
	})
}

func TestCallKeepsItsStateWhenTheEndpointChanges(t *testing.T) {
	job := callStart(t, "key: key, "+serve(t, servicetest.Service{Func: callCount}, ""), offline.Options{})
	processSend(t, job, "1")
	o := job.Options()
	o.Graph = compile(t, processPipeline("format: json",
		"key: key, "+serve(t, servicetest.Service{Func: callCount}, ", batch: 7, headers: {A: b}")))
	must(t, job.Restart(o))
	processSend(t, job, "1")
	expect(t, "counts", output(t, job, "out"), rows{"k": {"1", "2"}})
}
