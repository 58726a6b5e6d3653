package waiting

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/app/cli"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology/step"
)

// These tests register the functions of a poster with weir.WithAsyncFunc.

const concurrency = 30

// asyncJob is a slowJob that counts the calls in flight.
type asyncJob struct {
	slowJob
	// before runs at the start of each call, unless it is nil. Its error ends the call.
	before func(ctx context.Context, id int) error

	mu           sync.Mutex // guards the fields below
	keys         map[string]bool
	active, peak int
}

func newAsyncJob(t *testing.T, file, text string) *asyncJob {
	j := &asyncJob{slowJob: newSlowJob(t, file, text), keys: map[string]bool{}}
	j.useAsync(file, text)
	return j
}

// useAsync makes the next start use the asynchronous functions.
func (j *asyncJob) useAsync(file, text string) {
	var err error
	j.verbs, err = weir.Verbs(
		counted(j, "post", j.post), counted(j, "post_later", j.postLater),
		counted(j, "post_on_second_try", j.postOnSecondTry),
		counted(j, "posted", func(c *weir.Context[int, int], e weir.Event[post]) error {
			j.call()
			c.Emit(e.Value.ID)
			return nil
		}))
	must(j.t, err)
	j.load(file, text)
	j.settings.Checkpoint.Interval, j.settings.Checkpoint.Alignment.Timeout = time.Second, 0
}

func counted[S, R any](j *asyncJob, name string, fn func(*weir.Context[S, R], weir.Event[post]) error) weir.Option {
	return weir.WithAsyncFunc(name, func(ctx context.Context, c *weir.Context[S, R], e weir.Event[post]) error {
		j.count(e.Key, 1)
		defer j.count(e.Key, -1)
		if j.before != nil && e.Value != nil {
			if err := j.before(ctx, e.Value.ID); err != nil {
				return err
			}
		}
		return fn(c, e)
	}, weir.AsyncOptions{Concurrency: concurrency})
}

func (j *asyncJob) count(key string, change int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if key != "" && change > 0 && j.keys[key] {
		j.t.Errorf("key %s has two calls at once", key)
	}
	j.keys[key] = change > 0
	j.active += change
	j.peak = max(j.peak, j.active)
}

func (j *asyncJob) wantPeak(want int) {
	j.t.Helper()
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.peak != want {
		j.t.Errorf("at most %d calls were in flight, want %d", j.peak, want)
	}
}

// Each job is killed and stopped while calls are in flight, and continues with another parallelism.
func TestAnAsyncFunctionRunsForManyKeysAtOnce(t *testing.T) {
	for name, r := range releases {
		virtual.Subtest(t, name, func(t *testing.T) {
			if name != "deduplicate and retry" {
				testrun.Slow(t)
			}
			// A graceful stop alone finishes 1,500 calls.
			const n = 3000
			// Records without a key have no order.
			keys, peak := n, concurrency
			if strings.Contains(r.operators, byKey) {
				peak = postKeys
			} else if name == "one key" || name == "flat map behind an edge" {
				peak = 1
			}
			if r.ordered && peak < concurrency {
				keys = postKeys
			}

			j := newAsyncJob(t, "job.yaml", posting(r.source, r.operators))
			j.ask(r.input(n)...)
			for i, end := range []func(){j.kill, j.stop, j.kill} {
				j.start()
				j.awaitRecords("answers", len(j.kafka.ReadCommitted("answers"))+5*peak)
				end()
				j.settings.Subtasks = 1 + 2*(i%2)
			}
			if len(j.kafka.ReadCommitted("answers")) == n {
				t.Error("no checkpoint has passed before the last call")
			}
			j.wantPeak(peak)
			j.start()
			j.wantPosts(n, keys)
		})
	}
}

// The calls take 2000 * 200 ms / 30 = 13.3 s if no lane is ever idle.
func TestAnAsyncFunctionStaysBusy(t *testing.T) {
	for name, file := range map[string][2]string{
		"process": {"job.yaml", posting("", "  posted: {from: asks, key: id, process: post}")},
		"sql":     {"job.sql", postingSQL},
	} {
		virtual.Subtest(t, name, func(t *testing.T) {
			j := newAsyncJob(t, file[0], file[1])
			if name == "sql" {
				j.ask(closedBacklog(posts)...)
			} else {
				j.ask(backlog(posts)...)
			}
			j.start()
			j.await("a call", func(jobstatus.Status) bool { return j.calls.Load() > 0 })
			time.Sleep(16 * time.Second)
			if calls := j.calls.Load(); calls < posts {
				t.Errorf("%d of %d calls have begun", calls, posts)
			}
			j.wantPeak(concurrency)
			j.wantPosts(posts, posts)
		})
	}
}

// Each form finds state, timers and in-flight records of the other one.
func TestAFunctionChangesItsFormAtARestart(t *testing.T) {
	for _, name := range []string{"timers", "timers in event time", "batch", "held keys"} {
		virtual.Subtest(t, name, func(t *testing.T) {
			if name != "timers" {
				testrun.Slow(t)
			}
			pipeline := posting(releases[name].source, releases[name].operators)
			j := &asyncJob{slowJob: newSlowJob(t, "job.yaml", pipeline), keys: map[string]bool{}}
			verbs, settings := j.verbs, j.settings
			j.ask(releases[name].input(posts)...)
			for range 2 {
				j.start()
				j.awaitRecords("answers", len(j.kafka.ReadCommitted("answers"))+1)
				j.kill()

				j.useAsync("job.yaml", pipeline)
				j.start()
				j.awaitRecords("answers", len(j.kafka.ReadCommitted("answers"))+100)
				// The events of held keys wait in the state instead.
				hasInFlight := func() bool { return name == "held keys" || j.inFlight() > 0 }
				j.await("in-flight records", func(jobstatus.Status) bool { return hasInFlight() })
				j.kill()
				if !hasInFlight() {
					t.Error("the checkpoint has no in-flight records")
				}
				j.verbs, j.settings = verbs, settings
			}
			j.start()
			j.wantPosts(posts, posts)
		})
	}
}

const withDeadLetters = "  posted: {from: asks, key: id, process: post, on_error: dead_letter, dead_letter: dead, " +
	"retry: {after: [1s, 1s]}}"

func TestTheFailuresOfAnAsyncFunction(t *testing.T) {
	wait := func(ctx context.Context) error { return sleep.For(ctx, time.Hour) }
	for name, c := range map[string]struct {
		// fail runs for the first tries of the last event.
		fail  func(context.Context) error
		tries int64
		// dead is in the dead letter. It is empty if the event succeeds at the next try.
		dead string
	}{
		"error":         {func(context.Context) error { return errors.New("no such job") }, 1, "no such job"},
		"panic":         {func(context.Context) error { panic("boom") }, 1, "panic: boom"},
		"retry":         {func(context.Context) error { return weir.Retry }, 7, ""},
		"retry key":     {func(context.Context) error { return weir.RetryKey }, 2, ""},
		"last retry":    {func(context.Context) error { return fmt.Errorf("locked: %w", weir.RetryKey) }, 3, "locked"},
		"one timeout":   {wait, 1, ""},
		"many timeouts": {wait, 4, "timed out after 10s"},
		"timeout and retry key": {
			func(ctx context.Context) error { return errors.Join(wait(ctx), weir.RetryKey) }, 3, "deadline exceeded",
		},
	} {
		virtual.Subtest(t, name, func(t *testing.T) {
			const last = 50
			j := newAsyncJob(t, "job.yaml", posting("", withDeadLetters))
			var tries atomic.Int64
			j.before = func(ctx context.Context, id int) error {
				if id == last && tries.Add(1) <= c.tries {
					return c.fail(ctx)
				}
				return nil
			}
			j.ask(backlog(last + 1)...)
			j.start()
			if c.dead == "" {
				j.wantPosts(last+1, last+1)
				return
			}

			j.awaitRecords("dead", 1)
			j.wantPosts(last, last)
			dead := j.kafka.ReadCommitted("dead")
			if text := fmt.Sprintf("%s", dead[0].Headers); len(dead) != 1 || !strings.Contains(text, c.dead) {
				t.Errorf("%d dead letters, and the first lacks %q: %s", len(dead), c.dead, text)
			}
			if tries.Load() != c.tries {
				t.Errorf("the event had %d tries, want %d", tries.Load(), c.tries)
			}
		})
	}
}

func TestAStopCancelsTheContextOfAnAsyncFunction(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newAsyncJob(t, "job.yaml", posting("", withDeadLetters))
		causes := make(chan error, 1)
		j.before = func(ctx context.Context, _ int) error {
			j.calls.Add(1)
			<-ctx.Done()
			causes <- ctx.Err()
			return ctx.Err()
		}
		j.ask(backlog(1)...)
		j.start()
		j.await("a call", func(jobstatus.Status) bool { return j.calls.Load() > 0 })
		j.kill()
		if err := <-causes; !errors.Is(err, context.Canceled) {
			t.Errorf("the context has ended with: %v", err)
		}

		j.before = nil
		j.start()
		j.wantPosts(1, 1)
	})
}

// The call outlasts its timeout and its attempt. Neither may lead to a second call for its key.
func TestAnAsyncFunctionThatIgnoresItsContextIsAwaited(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const n, stuck, breaks = 200, 100, 200
		j := newAsyncJob(t, "job.yaml", posting("", "  posted: {from: asks, key: id, process: post}"))
		var stuckCalls, broken atomic.Int64
		var returned atomic.Bool
		j.before = func(_ context.Context, id int) error {
			if id == stuck && stuckCalls.Add(1) == 1 {
				time.Sleep(80 * time.Second)
				returned.Store(true)
			}
			if id == breaks && broken.Add(1) == 1 {
				return step.Fatal(errors.New("the attempt ends"))
			}
			return nil
		}
		warns := func(s jobstatus.Status) bool {
			return slices.ContainsFunc(s.Warnings, func(w string) bool {
				return strings.Contains(w, "Go function post ") && strings.Contains(w, "weir.WithAsyncFunc")
			})
		}

		j.ask(backlog(n)...)
		j.start()
		j.awaitRecords("answers", n-concurrency) // checkpoints pass
		j.await("a warning", warns)
		j.ask(backlog(n + 1)[breaks])
		j.await("the failure", func(jobstatus.Status) bool { return broken.Load() > 0 })
		if returned.Load() {
			t.Fatal("the call has returned before the end of its attempt")
		}
		time.Sleep(time.Minute)
		j.wantPosts(n+1, n+1)
		if stuckCalls.Load() != 2 || len(j.running.Hangs()) > 0 {
			t.Errorf("%d calls of the stuck key, want 2 and no hang", stuckCalls.Load())
		}
	})
}

func TestARebuildNeedsConsentToCallAnAsyncFunction(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const n = 20
		pipeline := posting("", "  posted: {from: asks, key: id, process: post}")
		j := newAsyncJob(t, "job.yaml", pipeline)
		j.ask(backlog(n)...)
		j.start()
		j.wantPosts(n, n)

		j.useAsync("job.yaml", pipeline+"  copies: {from: posted, topic: copies}\n")
		for accepted, want := range map[string]int64{"timing,unfinished": 0, "timing,unfinished,calls": n} {
			j.calls.Store(0)
			var out strings.Builder
			program := cli.Program{Verbs: j.verbs, Network: virtual.NetworkOf(t), Signals: make(chan os.Signal)}
			args := []string{"rebuild", filepath.Join(j.dir, "job.yaml"), "--dry-run", "--accept=" + accepted}
			status := cli.Run(t.Context(), program, args, &out, &out)
			if j.calls.Load() != want || want == 0 && !strings.Contains(out.String(), "--accept=calls") {
				t.Errorf("--accept=%s: %d calls, want %d; status %d: %s", accepted, j.calls.Load(), want, status, &out)
			}
		}
	})
}
