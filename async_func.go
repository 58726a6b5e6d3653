package weir

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
	"github.com/weirstream/weir/topology/invoke"
)

const (
	defaultConcurrency, maxConcurrency = 16, 1000
	defaultTimeout                     = 10 * time.Second
)

// AsyncOptions limit the calls of a function of [WithAsyncFunc]. The zero value has the defaults.
type AsyncOptions struct {
	// Concurrency is the most calls that an operator has in flight in one process, whatever the
	// parallelism. It is at most 1000, and 16 by default. Weir does not reduce it when calls
	// are slow, so choose a number that the server can bear.
	Concurrency int
	// Timeout limits one call. It is 10 seconds by default.
	Timeout time.Duration
}

// WithAsyncFunc is [WithFunc] for a function that waits for I/O. Weir calls fn for many keys at once,
// so fn must be safe for concurrent use. The events of one key come one at a time, in order, and
// checkpoints pass while calls are in flight. A SQL script can declare fn too, with "LANGUAGE GO". The
// value of the event then has the arguments, and fn emits the result.
//
// ctx ends after the timeout, and when the job stops or restarts. Weir still waits for fn to return,
// before it makes another call for the key and before it restarts.
//
// Errors and panics mean what they do for [WithFunc], but [Retry] pauses only some of the keys. An
// error other than Retry and [RetryKey] that comes after the timeout makes Weir repeat the event. It
// goes to on_error after four timeouts, or after up to thirteen if other events time out too.
//
// Main exits with status 2 if fn is nil, if an option is out of range, or if the name is invalid or
// taken.
func WithAsyncFunc[E, S, R any](
	name string, fn func(ctx context.Context, c *Context[S, R], e Event[E]) error, options AsyncOptions,
) Option {
	if err := options.check(); err != nil {
		return Option{func(p *program) { p.err = fmt.Errorf("weir.WithAsyncFunc: function %s: %w", name, err) }}
	}

	f := invoke.Function{
		Name:        name,
		Concurrency: cmp.Or(options.Concurrency, defaultConcurrency),
		Timeout:     cmp.Or(options.Timeout, defaultTimeout),
	}
	if fn != nil {
		withContext := func(c *Context[S, R], e Event[E]) error { return fn(c.event.Context, c, e) }
		f.New = func() invoke.Func { return untyped(name, valueDecoder[E](), withContext) }
	}
	return Option{func(p *program) { p.functions = append(p.functions, f) }}
}

func (o AsyncOptions) check() error {
	switch {
	case o.Concurrency < 0 || o.Concurrency > maxConcurrency:
		return fmt.Errorf("the option Concurrency is %d, expected 1 to %d", o.Concurrency, maxConcurrency)
	case o.Timeout != 0 && o.Timeout < time.Millisecond:
		return fmt.Errorf("the option Timeout is %s, expected at least 1ms, such as 30 * time.Second",
			duration.Format(o.Timeout))
	}
	return nil
}
