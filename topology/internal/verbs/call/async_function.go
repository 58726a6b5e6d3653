package call

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/internal/remote/service"
	"github.com/weirstream/weir/topology/internal/runtime/managed"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/verb"
)

// An asynchronous Go function waits for I/O, and is called like a service. Each call has one event,
// because a failure must not repeat the outside effects of other events. The throttle limits the
// calls of all subtasks together, and each subtask has enough lanes to make all of them.
//
// That limit is the user's, and does not adapt as that of a service does. The calls of a job queue go
// to many servers, so a slow one says little about the others. An adaptive limit is also as low as
// the recent demand, and one slow call would then stop a quiet queue.
//
// A lane waits for its call to return even after the call's context has ended, and dispatcher.Close
// waits for all lanes. So a key never has two calls at once, not even across attempts.

// asyncBatch stands in for the option batch, which here only sizes the backlogs.
const asyncBatch = 8

// CompileAsyncFunction adds the operator that calls code to f.Compiled.
func CompileAsyncFunction(c *verb.Compiler, code *invoke.Function, f *Function) verb.Compiled {
	s := &settings{operator: c.Name, local: code}
	s.limitAsyncFunction()
	f.State.Async = true
	if !c.HasKey {
		s.stateError = managed.ErrNeedsKey
	}
	return s.complete(c, f)
}

func (s *settings) callsAsyncFunction() bool { return s.local != nil && s.local.Concurrency > 0 }

// limitAsyncFunction takes the limits of the load from the registration of the function.
func (s *settings) limitAsyncFunction() {
	s.lanes, s.batch = s.local.Concurrency, asyncBatch
	s.throttle = service.NewFixedThrottle(s.local.Concurrency)
}

// refuseLimits reports the keys of a section that an asynchronous function would ignore.
func refuseLimits(c *verb.Compiler, section verb.Arg) {
	for _, key := range []string{"batch", "lanes"} {
		if a := section.Get(key); a.Given() {
			c.Errorf(a, "has no effect on a function of weir.WithAsyncFunc; remove it, and set Concurrency there")
		}
	}
}

// withTimeout returns a function that calls f with a context that ends after the timeout. calls shows
// a call only once its context has ended, because it is not stuck until then.
func withTimeout(f invoke.Func, timeout time.Duration, calls *service.Function) invoke.Func {
	return func(e *invoke.Event, effects *invoke.Effects) error {
		ctx, cancel := context.WithTimeout(e.Context, timeout)
		defer cancel()
		stopWatching := watchOverdue(ctx, calls)
		defer stopWatching()

		e.Context = ctx
		err := f(e, effects)
		// A deadline that f has passed on to a connection can fire just before the context's own timer.
		if deadline, _ := ctx.Deadline(); err != nil && !time.Now().Before(deadline) {
			return timeoutError{fmt.Errorf("the function has timed out after %s: %w", duration.Format(timeout), err)}
		}
		return err
	}
}

// watchOverdue shows a call in calls from the end of ctx until returned is called.
func watchOverdue(ctx context.Context, calls *service.Function) (returned func()) {
	entered := make(chan struct{})
	stop := context.AfterFunc(ctx, func() {
		calls.Enter()
		close(entered)
	})
	return func() {
		if !stop() {
			<-entered
			calls.Leave()
		}
	}
}

// timeoutError is an error that a function has returned after its timeout.
type timeoutError struct{ error }

// Unwrap returns the cause.
func (e timeoutError) Unwrap() error { return e.error }

func timedOut(err error) bool { return errors.As(err, new(timeoutError)) }
