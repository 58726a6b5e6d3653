package weir

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/weirstream/weir/internal/formats/typedjson"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/invoke"
	"github.com/weirstream/weir/topology/step"
)

// This file is the API for Go functions in a pipeline. It puts typed values on top of package
// invoke, which passes events, state and results as JSON.

// Retry is the error with which a function says that it cannot handle an event now, for example
// while a database is unavailable. Return it as it is, or wrapped with %w. Weir discards the
// event's effects, and repeats the event after a pause, for as long as it takes. Retry never sends
// the event to on_error.
var Retry = invoke.ErrRetry //nolint:errname // it has the same name in every SDK

// RetryKey is [Retry] for a cause that concerns only the event's key, such as a locked account. The
// event and the later ones of its key wait in the state, and other keys go on. Weir tries again on
// the schedule of the operator's option retry, and applies on_error after the last try. In an
// operator without that option, RetryKey means Retry.
var RetryKey = invoke.ErrRetryKey //nolint:errname // it has the same name in every SDK

// WithFunc registers a function that a pipeline file runs with "process: name". E is the type of the
// input values, S that of a key's state, and R that of the results. All three are converted by
// encoding/json. A number in an interface value is a json.Number, which keeps its digits. A script
// can declare fn with "CREATE FUNCTION name(input TABLE) RETURNS TABLE (...) LANGUAGE GO".
//
// Weir calls fn for each record and each timer, in order within a key. Subtasks call it concurrently.
// State, timers and results count exactly once, and only if fn returns nil. After a panic, or an error
// other than [Retry] and [RetryKey], the event goes to on_error. An event may be repeated after a
// restart; see [Context.ID]. A subtask makes one call at a time, so register a function that waits for
// I/O with [WithAsyncFunc].
//
// Main exits with status 2 if fn is nil, or if the name is invalid or taken.
func WithFunc[E, S, R any](name string, fn func(c *Context[S, R], e Event[E]) error) Option {
	f, decode := invoke.Function{Name: name}, valueDecoder[E]()
	if fn != nil {
		f.New = func() invoke.Func { return untyped(name, decode, fn) }
	}
	return Option{func(p *program) { p.functions = append(p.functions, f) }}
}

// Event is a record or a timer.
type Event[E any] struct {
	// Key is empty for a record without a key, which only an operator without key receives.
	Key string
	// Value is nil for a timer and for a tombstone.
	Value *E
	// Timer is the name of the timer that is due, and empty for a record.
	Timer string
	// Time is the record's event time, or else its Kafka timestamp, or the time of the timer.
	Time time.Time
}

// Tombstone reports whether the event is a record without a value.
func (e Event[E]) Tombstone() bool { return e.Value == nil && e.Timer == "" }

// Result is a record for [Context.EmitResult].
type Result[R any] struct {
	Value R
	// Tombstone makes a record without a value.
	Tombstone bool
	// Key replaces the key of the event, unless it is empty.
	Key string
	// Headers are added to those of the event, and replace those with the same name.
	Headers map[string]string
	// To is one of the operator's branches, or empty for its main output.
	To string
}

// Context gives a function the state and the timers of the event's key, and takes its results. It is
// valid until the function returns, and not safe for concurrent use. If a method gets a value that
// has no JSON form or exceeds a limit of package invoke, the event fails as if the function had
// returned an error.
type Context[S, R any] struct {
	// event is the input of the current call. effects collects its new state, timers and results.
	event   *invoke.Event
	effects *invoke.Effects
	// state is the decoded state of the key. hasState is false if the key has none.
	state    S
	hasState bool
	// result is the value that is being encoded. It is a field because the encoder takes its
	// address, so a local variable would cost a heap allocation for each result.
	result R
	// encoder holds the JSON that states and results write during the call.
	encoder encoder
	states  *typedjson.Encoder[S]
	results *typedjson.Encoder[R]
}

// State returns the state of the key, or the zero value and false. A change to the returned value is
// stored only by SetState.
func (c *Context[S, R]) State() (state S, ok bool) { return c.state, c.hasState }

// SetState replaces the state of the key. A value whose JSON is null clears it.
func (c *Context[S, R]) SetState(state S) {
	c.state = state
	c.effects.State = encode(&c.encoder, c.states, "the state", &c.state)
	c.hasState = string(c.effects.State) != "null"
}

// ClearState deletes the state of the key. Its timers remain.
func (c *Context[S, R]) ClearState() {
	var zero S
	c.state, c.hasState, c.effects.State = zero, false, []byte("null")
}

// Emit sends a value with the key of the event to the operator's main output.
func (c *Context[S, R]) Emit(value R) { c.EmitResult(Result[R]{Value: value}) }

// EmitResult sends a result that has its own key or headers, or that goes to a branch.
func (c *Context[S, R]) EmitResult(r Result[R]) {
	if len(c.effects.Results) > invoke.MaxResults { // over the limit, so the event fails anyway
		return
	}
	result := invoke.Result{To: r.To}
	if !r.Tombstone {
		c.result = r.Value
		result.Value = encode(&c.encoder, c.results, "a result", &c.result)
	}
	if r.Key != "" {
		result.Key = []byte(r.Key)
	}
	if len(r.Headers) > 0 {
		for _, name := range slices.Sorted(maps.Keys(r.Headers)) {
			result.Headers = append(result.Headers, record.Header{Key: []byte(name), Value: []byte(r.Headers[name])})
		}
	}
	c.effects.Results = append(c.effects.Results, result)
}

// Now returns the clock on which timers run. If the input has event time, that is the time at which
// the event is due, which is after Event.Time for a late record. Otherwise it is the wall clock.
func (c *Context[S, R]) Now() time.Time { return time.UnixMilli(c.event.Now).UTC() }

// SetTimer asks for an event with the given name at a time, in whole milliseconds. It replaces the
// key's timer with that name. A time in the past fires as soon as possible. A timer that is set while
// another is handled is at least a millisecond after that one.
func (c *Context[S, R]) SetTimer(name string, at time.Time) {
	c.effects.Timers = append(c.effects.Timers, invoke.Timer{Name: name, At: at.UnixMilli()})
}

// CancelTimer removes the key's timer with the given name, if there is one.
func (c *Context[S, R]) CancelTimer(name string) {
	c.effects.Timers = append(c.effects.Timers, invoke.Timer{Name: name, Cancel: true})
}

// ID returns an idempotency key for effects outside Weir, as "topic/partition/offset" followed by
// an index for each flat_map. It is empty for a timer. A record has an ID only if it has come from
// its source on a single path of filter, map, set, route, flat_map and deduplicate operators.
func (c *Context[S, R]) ID() string {
	e := c.event
	if e.Topic == "" {
		return ""
	}
	return e.Topic + "/" + strconv.Itoa(int(e.Partition)) + "/" + strconv.FormatInt(e.Offset, 10) + e.Suffix
}

// Tries returns how often the event has been postponed by [RetryKey]. A restart forgets the tries
// since the last checkpoint.
func (c *Context[S, R]) Tries() int { return c.event.Tries }

// Header returns the last header of the record with the given name.
func (c *Context[S, R]) Header(name string) (value string, ok bool) {
	for _, h := range slices.Backward(c.event.Headers) {
		if string(h.Key) == name {
			return string(h.Value), true
		}
	}
	return "", false
}

// untyped adapts fn to an invoke.Func, which decodes the state and the value from JSON and calls
// fn. All calls reuse one Context, so each concurrent caller needs its own adapter.
func untyped[E, S, R any](
	name string, decodeValue func([]byte, *E) error, fn func(*Context[S, R], Event[E]) error,
) invoke.Func {
	c := &Context[S, R]{states: typedjson.NewEncoder[S](), results: typedjson.NewEncoder[R]()}
	decodeState := typedjson.Decoder[S]()
	return func(in *invoke.Event, effects *invoke.Effects) error {
		var zero S
		c.event, c.effects, c.state, c.hasState = in, effects, zero, in.State != nil
		c.encoder.reset()
		if c.hasState {
			if err := decodeState(in.State, &c.state); err != nil {
				// The state type of the program is wrong, not the record, so step.Stop stops the
				// job. An ordinary error would go to on_error, which would reject every record of
				// the key.
				return step.Stop(fmt.Errorf("function %s cannot read the stored state of key %.80q; "+
					"its state type must accept what earlier versions wrote: %w", name, in.Key, err))
			}
		}
		e := Event[E]{Key: string(in.Key), Timer: in.Timer, Time: time.UnixMilli(in.Time).UTC()}
		if in.Value != nil {
			e.Value = new(E)
			if err := decodeValue(in.Value, e.Value); err != nil {
				return fmt.Errorf("function %s cannot read the value: %w", name, err)
			}
		}
		if err := fn(c, e); err != nil {
			return err
		}
		return c.encoder.err
	}
}
