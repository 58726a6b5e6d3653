// Package invoke is the contract between Weir and a function that a pipeline runs. Values and state
// are JSON here. Programs use the typed form, weir.WithFunc.
package invoke

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/weirstream/weir/record"
)

// ErrRetry makes Weir discard the effects of a Func and repeat the event after a pause. It may be
// wrapped.
var ErrRetry = errors.New("retry later")

// ErrRetryKey makes Weir discard the effects of a Func and repeat the event later, on the schedule
// of the operator's option retry. Only the events with the same key wait meanwhile. ErrRetryKey
// wraps ErrRetry, and an operator without that option treats it as ErrRetry.
var ErrRetryKey = fmt.Errorf("%w with this key", ErrRetry)

// The limits. An invocation that exceeds one fails.
const (
	// MaxStateBytes limits the JSON of one key's state.
	MaxStateBytes = 1 << 20
	// MaxTimers limits the pending timers of one key.
	MaxTimers = 64
	// MaxTimerName limits the bytes of a timer's name.
	MaxTimerName = 128
	// MaxResults limits the number of results of one invocation.
	MaxResults = 10_000
	// MaxResultBytes limits the size of the results of one invocation.
	MaxResultBytes = 16 << 20
)

// Function is a function that a pipeline file can name.
type Function struct {
	Name string
	// New returns an instance of the function. Weir makes one call at a time to each instance.
	New func() Func
	// Concurrency is positive for an asynchronous function, which waits for I/O and is called like a
	// service. It limits the calls that one operator has in flight in this process, and Timeout
	// limits each call. Both are 0 for any other function.
	Concurrency int
	Timeout     time.Duration
}

// StandIn returns the name under which a test registers its replacement for a function. An operator
// calls that replacement instead of the function that the pipeline names.
func StandIn(function string) string { return "weir-test-" + function }

// Func handles one event, and fills in effects, which is empty at the start of each call. Weir
// applies the effects only if the function returns nil. The event is valid during the call, and the
// bytes of the effects must stay valid until the next call.
type Func func(e *Event, effects *Effects) error

// Event is a record or a timer, with the state of its key. Times are epoch milliseconds.
type Event struct {
	// Key is nil for a record without one.
	Key []byte
	// Value is nil for a tombstone and for a timer.
	Value   []byte
	Headers []record.Header
	// Timer is the name of the timer, and empty for a record.
	Timer string
	// Time is the time of the record or of the timer. Now is the current time on the clock that fires
	// timers: the event's due time if the input has event time, and the wall clock otherwise.
	Time, Now int64
	// Topic, Partition and Offset together are the ID of the event. Topic is empty if the event has
	// no such ID.
	Topic     string
	Partition int32
	Offset    int64
	// Suffix tells apart the events that flat_map has made from one input record. It has a slash
	// and an index for each flat_map that the record has passed, such as "/2/0".
	Suffix string
	// Tries is how often the event has ended with ErrRetryKey before.
	Tries int
	// State is nil if the key has none.
	State []byte
	// Context ends when an asynchronous function should give up. It is nil for any other function.
	Context context.Context //nolint:containedctx // an Event is the argument of one call
}

// Effects is what one invocation does.
type Effects struct {
	// State is the JSON of the new state. nil keeps the state, and the JSON null deletes it.
	State   []byte
	Results []Result
	// Timers are applied in order.
	Timers []Timer
}

// Result is a record that a function emits.
type Result struct {
	// Key is nil to keep the key of the event. Value is nil for a tombstone.
	Key, Value []byte
	// Headers are added to those of the event, and replace those with the same name.
	Headers []record.Header
	// To names a branch, which is a further output of the operator. It is empty for the main output.
	To string
}

// Timer sets, replaces or cancels the timer with a name.
type Timer struct {
	Name string
	// At is when the timer fires, in epoch milliseconds on the clock of Event.Now.
	At     int64
	Cancel bool
}
