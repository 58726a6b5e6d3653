// Package process defines the verb process, which runs a Go function of the program.
//
// An event is a record or a timer for which the function is invoked. Its effects are the results,
// the new state and the changes to timers; package managed stores the last two. A function can ask
// to get its event again in two ways. invoke.ErrRetry pauses the whole operator. With the option
// retry, invoke.ErrRetryKey holds only the key of the event (retry.go).
//
// The operators of this package call the function on the subtask's goroutine. An asynchronous
// function gets those of package call instead.
package process

import (
	"cmp"
	"errors"
	"slices"

	"github.com/weirstream/weir/topology/internal/runtime/args"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/managed"
	"github.com/weirstream/weir/topology/internal/runtime/retry"
	"github.com/weirstream/weir/topology/internal/verbs/call"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Verb returns the definition for a program with the given functions. aggregate is the verb of that
// name, from which the definitions of the options ttl and ttl_time are copied.
func Verb(functions []invoke.Function, aggregate *verb.Verb) verb.Verb {
	return verb.Verb{
		Property: verb.Property{
			Name: "process",
			Doc: "Name of a Go function that the program has registered with weir.WithFunc or weir.WithAsyncFunc. " +
				"With key, the function has state and timers, and ttl and ttl_time apply to its state.",
		},
		Options:  call.Options(aggregate),
		Roles:    verb.Roles{call.ReturnsKey: verb.RoleNone},
		Compile:  func(c *verb.Compiler) verb.Compiled { return compile(c, find(c, functions)) },
		NewState: func() verb.State { return new(managed.State) },
	}
}

// find returns the function that the operator names, or the replacement of a test for it. It reports
// an error if there is none.
func find(c *verb.Compiler, functions []invoke.Function) invoke.Function {
	name := c.Args.Get("process")
	if standIn, found := call.StandInFor(name.Text, functions); found {
		return standIn
	}

	var names []string
	for _, f := range functions {
		names = append(names, f.Name)
	}
	switch i := slices.Index(names, name.Text); {
	case i >= 0:
		return functions[i]
	case len(names) == 0:
		c.Errorf(name, "this binary has no functions; build one whose main function calls "+
			"weir.Main(weir.WithFunc(%q, fn)), as docs/yaml/go.md describes", name.Text)
	default:
		c.Errorf(name, "%q is not a registered function%s", name.Text, args.OneOf(name.Text, names))
	}
	return invoke.Function{}
}

// compile returns an operator with state and timers if the pipeline gives it a key, and otherwise a
// stateless one.
func compile(c *verb.Compiler, f invoke.Function) verb.Compiled {
	shared := call.CompileFunction(c, "process "+f.Name)
	shared.Compiled.Traits.RejectsCleanly = true
	shared.Compiled.Traits.Nondeterminism = &verb.Nondeterminism{
		Kind: "function", Cause: c.Args.Get("process"),
		Text: "Weir cannot tell whether the function is deterministic. It should depend only on its event and its state.",
	}
	if f.Concurrency > 0 {
		return call.CompileAsyncFunction(c, &f, shared)
	}

	compiled, hasKey, policy := shared.Compiled, c.HasKey, retry.ParsePolicy(c)
	compiled.Retries = true
	compiled.New = func(ctx *verb.Context) (verb.Operator, error) {
		events, err := managed.NewEvents(ctx, shared.Input)
		if err != nil {
			return nil, err
		}
		v := invoker{ctx: ctx, function: guarded(ctx, f), events: events, branches: shared.Outputs}
		if !hasKey {
			return &stateless{invoker: v, validator: ctx.Validator()}, nil
		}
		return newKeyed(v, shared, policy)
	}
	return compiled
}

// guard is a verb.Retrier that pauses the operator after a call of the function, if the calls have
// kept a barrier waiting for too long.
type guard interface {
	Guard(name string, f invoke.Func) invoke.Func
}

// guarded returns the instance of f for one subtask.
func guarded(ctx *verb.Context, f invoke.Function) invoke.Func {
	if g, ok := ctx.Retrier.(guard); ok {
		return g.Guard(f.Name, f.New())
	}
	return f.New()
}

// invoker calls the function in one subtask.
type invoker struct {
	ctx      *verb.Context
	function invoke.Func
	events   *managed.Events
	branches managed.Outputs
	event    invoke.Event
	effects  invoke.Effects
	// held has the keys whose events wait for a retry. It is nil unless the operator has the option
	// retry.
	held *retry.Keys
	// retries is true if the operator has paused since the last invocation began. If the next
	// invocation does not pause again, the cause of the pause is gone; see recovered.
	retries bool
}

// invoke calls the function for v.event and checks its results. It returns a panic as an error,
// and keyed.ErrPaused if the event must wait. That is also so without a call, if the operator has
// paused after the previous one.
func (v *invoker) invoke() (err error) {
	if v.paused() {
		return keyed.ErrPaused
	}

	defer step.Recover(&err)
	v.effects = invoke.Effects{Results: v.effects.Results[:0], Timers: v.effects.Timers[:0]}
	if v.retries {
		v.retries = false
		defer v.recovered()
	}

	switch err := v.function(&v.event, &v.effects); {
	case err == nil:
		return v.branches.Check(v.effects.Results)
	// A request for a retry pauses the operator through ctx.Retrier. If there is no Retrier, the
	// request counts as an ordinary error. A request that holds only its key is returned too, and
	// handler.handle then holds the key.
	case errors.Is(err, invoke.ErrRetry) && v.ctx.Retrier != nil && !v.holdsKey(err):
		return v.pause(err)
	default:
		return err
	}
}

// holdsKey reports whether an error of the function asks for a retry that holds only its key.
func (v *invoker) holdsKey(err error) bool {
	return v.held != nil && errors.Is(err, invoke.ErrRetryKey)
}

// pause makes the whole step wait. It returns keyed.ErrPaused. If there is no Retrier, or the
// Retrier refuses to wait, as in a test, it returns an error that ends the attempt or the job.
func (v *invoker) pause(cause error) error {
	if v.ctx.Retrier == nil {
		return step.Fatal(cause)
	}
	v.retries = true
	return cmp.Or(v.ctx.Retrier.Pause(cause), keyed.ErrPaused)
}

func (v *invoker) paused() bool { return v.ctx.Retrier != nil && v.ctx.Retrier.Paused() }

// recovered runs after the first invocation that follows a pause. It tells the Retrier that the
// operator works again, unless that invocation has paused too.
func (v *invoker) recovered() {
	if !v.retries {
		v.ctx.Retrier.Recovered()
	}
}
