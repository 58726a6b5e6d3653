// Package service calls a user's service over HTTP. It holds the messages of the protocol, their two
// encodings, a client that classifies failures, and a throttle that adapts the load to the service.
// docs/reference/protocol.md is the specification.
//
// A call is one request. It has an entry for each key, with the key's state and its events, which
// are records or timers. The reply has an outcome for each entry. A probe is a call with no keys.
// Weir sends it at the start and after a failure, and the reply to it states which optional
// features the service supports.
package service

import "github.com/weirstream/weir/record"

// Version is the version of the protocol.
const Version = 1

// The limits of a call.
const (
	// MaxCallBytes is the size of keys, state and events at which a call takes no further event.
	MaxCallBytes = 1 << 20
	// MaxReplyBytes limits the body of a reply.
	MaxReplyBytes = 32 << 20
	// MaxReplyItems limits the sum of the results, headers, timers and rejections in a reply. An item
	// can take 2 bytes in the body and 96 in memory, so MaxReplyBytes alone is not enough.
	MaxReplyItems = 500_000
	// MaxRejectionBytes is the length to which the text of a rejection is shortened.
	MaxRejectionBytes = 4 << 10
)

// Call is a request. Times are epoch milliseconds, and values and state are JSON. The encoders do
// not validate that JSON.
type Call struct {
	// Operator is the name of the operator, or of the sink that delivers.
	Operator string
	// Checkpoint is set for the delivery of a sink. It is the number of a checkpoint that includes
	// all records of the call. It is not sent if it is 0.
	Checkpoint record.CheckpointID
	// Now is the wall clock. It is 0, and not sent, if timers run on event time.
	Now int64
	// Raw is true if the values of the events are raw bytes instead of JSON.
	Raw bool
	// Retry is true if the reply may have Outcome.Retry.
	Retry   bool
	Entries []Entry
}

// Entry is one key with its state and its events.
type Entry struct {
	// Key is nil for a record without one, and State is nil if the key has none.
	Key, State []byte
	Events     []Event
}

// Event is a record or a timer.
type Event struct {
	ID   ID
	Time int64
	// Due is the due time of the event: the time at which it is ordered among timers and other
	// events. A service that sets a timer counts from Due, not from Time. It is sent only if it is
	// after Time.
	Due int64
	// Value is nil for a tombstone and for a timer.
	Value []byte
	// Timer is the name of the timer, and empty for a record.
	Timer   string
	Headers []record.Header
	// Tries is how often a reply has postponed the event.
	Tries int
}

// ID is an idempotency key, which is sent as "topic/partition/offset" followed by Suffix.
type ID struct {
	// Topic is empty if the event has no ID.
	Topic     string
	Partition int32
	Offset    int64
	// Suffix has a slash and an index for each flat_map that the record has passed.
	Suffix string
}

// Reply is the service's response to a Call. Its bytes belong to the Reply and are valid until it is
// used for another call.
type Reply struct {
	// Outcomes has one element for each entry of the call.
	Outcomes []Outcome

	memory replyMemory
}

// Outcome is what the service has done with one entry.
type Outcome struct {
	// State is nil to keep the state, and the JSON null to delete it.
	State   []byte
	Results []Result
	Timers  []Timer
	// Rejections are sorted by Of, and name each event at most once.
	Rejections []Rejection
	// Handled is the number of the entry's first events that the outcome covers. It is 0 if the
	// service has not stated it, and the outcome then covers all events.
	Handled int
	// Retry is nil unless the service postpones an event. The outcome covers the events before that one.
	Retry *Retry
}

// Covered returns how many of the entry's events the outcome covers.
func (o *Outcome) Covered(events int) int {
	switch {
	case o.Retry != nil:
		return o.Retry.Of
	case o.Handled > 0:
		return o.Handled
	}
	return events
}

// Retry asks that an event is tried again later, and that the later events of its key wait for it.
type Retry struct {
	// Of is the index of the event in its entry, and Error is the service's reason.
	Of    int
	Error string
}

// Result is a record that the service emits.
type Result struct {
	// Key is nil to keep the key of the event. Value is nil for a tombstone.
	Key, Value []byte
	Headers    []record.Header
	// To is a branch, or empty for the main output.
	To string
	// Of is the index, in its entry, of the event that caused this result. It must be one that the
	// outcome covers. If the service omits it, the decoder fills in the last such event.
	Of int
}

// Timer sets, replaces or cancels the timer with a name.
type Timer struct {
	Name string
	// At is when the timer fires, in epoch milliseconds. It is unused if Cancel is true.
	At     int64
	Cancel bool
}

// Rejection sends a handled event to on_error.
type Rejection struct {
	// Of is the index of the event in its entry, and Error is the service's reason.
	Of    int
	Error string
	// Unexpected is true if the handler has failed, instead of refusing the event on purpose.
	Unexpected bool
}
