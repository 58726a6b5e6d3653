package waiting

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/app/cli"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/tests/virtual"
)

// These tests have an asynchronous function with calls that are slow, or never return.

// The first call of a job is slow. The others need no evidence that more calls at once are safe.
func TestASlowCallDoesNotHoldUpAQuietQueue(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const n = 10
		j := newAsyncJob(t, "job.yaml", posting("", withDeadLetters))
		var began atomic.Bool
		j.before = func(ctx context.Context, id int) error {
			if id > 0 {
				return nil
			}
			began.Store(true)
			return sleep.For(ctx, 9*time.Second)
		}
		j.ask(backlog(1)...)
		j.start()
		j.await("a call", func(jobstatus.Status) bool { return began.Load() })

		j.ask(backlog(n)[1:]...)
		time.Sleep(3 * time.Second)
		if calls := j.calls.Load(); calls != n-1 {
			t.Errorf("%d of %d other events have had their call", calls, n-1)
		}
		j.wantPosts(n, n)
	})
}

// Two events time out at each try. The others need 4000 * 200 ms / 28 = 28.6 s.
func TestTimeoutsDoNotHoldUpABusyQueue(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const n = 4000
		j := newAsyncJob(t, "job.yaml", posting("", withDeadLetters))
		j.before = func(ctx context.Context, id int) error {
			if id == 100 || id == 101 {
				return sleep.For(ctx, time.Hour)
			}
			return nil
		}
		j.ask(backlog(n)...)
		j.start()
		j.await("a call", func(jobstatus.Status) bool { return j.calls.Load() > 0 })

		time.Sleep(32 * time.Second)
		if calls := j.calls.Load(); calls < n-100 { // some wait behind the two
			t.Errorf("%d of %d calls have begun", calls, n)
		}
		time.Sleep(3 * time.Minute)
		dead, done := len(j.kafka.ReadCommitted("dead")), len(j.kafka.ReadCommitted("answers"))
		if dead != 2 || done != n-2 {
			t.Errorf("%d dead letters and %d results, want 2 and %d", dead, done, n-2)
		}
	})
}

func TestAnOutageInWhichAllCallsTimeOutMakesNoDeadLetters(t *testing.T) {
	testrun.Slow(t)
	virtual.Test(t, func(t *testing.T) {
		const n = 500
		j := newAsyncJob(t, "job.yaml", posting("", withDeadLetters))
		var down atomic.Bool
		j.before = func(ctx context.Context, _ int) error {
			if down.Load() {
				return sleep.For(ctx, time.Hour)
			}
			return nil
		}
		j.ask(backlog(n)...)
		j.start()
		j.await("some calls", func(jobstatus.Status) bool { return j.calls.Load() > 100 })

		down.Store(true)
		time.Sleep(2 * time.Minute)
		if s := j.running.Status(); len(s.Services) != 1 || len(s.Services[0].Outages) == 0 {
			t.Errorf("the status shows no outage: %+v", s.Services)
		}
		down.Store(false)
		j.wantPosts(n, n)
	})
}

func TestACallThatDoesNotReturnDoesNotProlongAStop(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const n = 20
		j := newAsyncJob(t, "job.yaml", posting("", withDeadLetters))
		var stuck atomic.Bool
		release := make(chan struct{})
		j.before = func(_ context.Context, id int) error {
			if id == n-1 && !stuck.Swap(true) {
				<-release
			}
			return nil
		}
		j.ask(backlog(n)...)
		j.start()
		j.await("the call", func(jobstatus.Status) bool { return stuck.Load() })

		j.running.Job.Stop()
		select {
		case err := <-j.running.Hangs():
			if !errors.As(err, new(*sidecar.HangError)) || !strings.Contains(err.Error(), "Go function post ") {
				t.Errorf("the process exits with: %v", err)
			}
		case <-time.After(j.settings.Timeouts.Shutdown + time.Second):
			t.Error("the process outlasts shutdown_timeout")
		}
		close(release)
		must(t, j.running.Wait())

		j.start()
		j.wantPosts(n, n)
	})
}

func TestVerifyNeedsConsentToCallAnAsyncFunction(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const n = 20
		j := newAsyncJob(t, "job.yaml", posting("", "  called: {from: asks, key: id, process: post}\n"+
			"  posted: {from: called, key: id, aggregate: {n: count()}, table: true}"))
		j.ask(backlog(n)...)
		j.start()
		j.awaitRecords("answers", n)
		j.stop()

		for accepted, want := range map[string]int64{"timing": 0, "timing,calls": n} {
			j.calls.Store(0)
			var out strings.Builder
			program := cli.Program{Verbs: j.verbs, Network: virtual.NetworkOf(t), Signals: make(chan os.Signal)}
			args := []string{"verify", filepath.Join(j.dir, "job.yaml"), "--accept=" + accepted}
			status := cli.Run(t.Context(), program, args, &out, &out)
			if j.calls.Load() != want || want == 0 && !strings.Contains(out.String(), "--accept=calls") {
				t.Errorf("--accept=%s: %d calls, want %d; status %d: %s", accepted, j.calls.Load(), want, status, &out)
			}
		}
	})
}

// One call takes 9 seconds, and comes again after each restart. The other events arrive meanwhile.
func TestOnlyOneBarrierWaitsForASlowCall(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const perAttempt, gap = 100, 50 * time.Millisecond
		j := newAsyncJob(t, "job.yaml", posting("", withDeadLetters))
		j.delay.Store(int64(gap))
		j.settings.Checkpoint.Interval = 300 * time.Millisecond
		var slowCalls, lastCall atomic.Int64
		j.before = func(ctx context.Context, id int) error {
			if id > 0 {
				lastCall.Store(int64(id))
				return nil
			}
			slowCalls.Add(1)
			return sleep.For(ctx, 9*time.Second)
		}
		events := backlog(1 + 2*perAttempt)
		j.ask(events[0])

		for attempt := range int64(2) {
			j.start()
			j.await("the slow call", func(jobstatus.Status) bool { return slowCalls.Load() > attempt })
			time.Sleep(2 * time.Second) // for the barrier that waits

			late := 0
			for id := 1 + attempt*perAttempt; id <= (attempt+1)*perAttempt; id++ {
				j.ask(events[id])
				time.Sleep(gap)
				if lastCall.Load() < id-2 {
					late++
				}
			}
			if late > 0 {
				t.Errorf("attempt %d: %d of %d events have waited", attempt, late, perAttempt)
			}
			j.kill()
			j.settings.Subtasks = 1 + 2*int(attempt)
		}
		j.start()
		j.wantPosts(len(events), len(events))
	})
}
