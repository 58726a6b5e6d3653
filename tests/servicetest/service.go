// Package servicetest is a service for tests of the verb call. It is written from docs/reference/protocol.md
// with encoding/json, and shares no code with Weir's side of the protocol.
package servicetest

import (
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"net/http"
)

// Call is a request.
type Call struct {
	Version  int
	Operator string
	// Now, unless it is 0, is the clock of all events in the call. The clock of an event is the
	// time from which its timers count.
	Now int64
	// Raw is true if the values are bytes in base64, and not JSON.
	Raw  bool
	Keys []Entry
}

// Entry is one key of a call.
type Entry struct {
	Key    string
	State  json.RawMessage
	Events []Event
}

// Event is a record or a timer. Timer is "" for a record. If the call has no Now, the clock of the
// event is Due, or Time if Due is nil. Tries is above 0 in a retry.
type Event struct {
	ID, Timer string
	Time      int64
	Due       *int64
	Tries     int
	Value     json.RawMessage
	Headers   map[string]string
}

// Outcome is one key of a reply. Handled is the number of events that were processed, and is set
// only with Service.Partial. Retry names the event that is to be sent again later.
type Outcome struct {
	State   json.RawMessage   `json:"state,omitempty"`
	Emit    []Result          `json:"emit,omitempty"`
	Timers  map[string]*int64 `json:"timers,omitempty"`
	Reject  []Rejection       `json:"reject,omitempty"`
	Handled int               `json:"handled,omitempty"`
	Retry   *Rejection        `json:"retry,omitempty"`
}

// Result is an emitted record. Of is the index of the event that caused it, within its entry.
type Result struct {
	Value   any               `json:"value"`
	Key     string            `json:"key,omitempty"`
	Headers map[string]string `json:"headers,omitempty"`
	To      string            `json:"to,omitempty"`
	Of      int               `json:"of"`
}

// Rejection refuses the event with the index Of. Unexpected is true if the handler has failed, and
// has not refused the event on purpose.
type Rejection struct {
	Of         int    `json:"of"`
	Error      string `json:"error"`
	Unexpected bool   `json:"unexpected,omitempty"`
}

// ErrBug makes the rejection of an event an unexpected one.
var ErrBug = errors.New("bug in the handler")

// ErrRetryKey is the result of Service.Func that asks Weir to send the event again later. The
// remaining events of the same key in the call are not processed.
var ErrRetryKey = errors.New("the key is locked")

// Invocation is one event with its effects, which count only if the function returns nil.
type Invocation struct {
	Event
	Key string
	// Now is the clock of the timers.
	Now int64
	// State is the JSON of the key's state, which the function may replace.
	State   json.RawMessage
	Results []Result
	// Timers has nil for a timer to cancel.
	Timers map[string]*int64
}

// Service calls a function for each event.
type Service struct {
	Func func(*Invocation) error
	// Partial announces "partial" to Weir, which may then put events of different times into one
	// entry. In return, the service stops an entry before an event that comes after a timer which
	// the entry has set. Weir fires the timer, and sends the remaining events again.
	Partial bool
	// Intercept, if set, sees each call first, and reports whether it has answered it.
	Intercept func(w http.ResponseWriter, r *http.Request, c *Call) bool
}

// ServeHTTP implements http.Handler.
func (s Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var call Call
	if err := json.NewDecoder(r.Body).Decode(&call); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if s.Intercept != nil && s.Intercept(w, r, &call) {
		return
	}
	outcomes := make([]Outcome, len(call.Keys))
	for i := range call.Keys {
		outcomes[i] = s.handle(&call.Keys[i], call.Now)
	}
	reply := map[string]any{"keys": outcomes}
	// A call without keys is a probe, and the reply to it announces what the service supports.
	if s.Partial && len(outcomes) == 0 {
		reply["partial"] = true
	}
	_ = json.NewEncoder(w).Encode(reply) // Weir may have given up
}

// handle calls s.Func for the events of one key in order, and collects their effects. now is
// Call.Now. A rejected event has no effects. ErrRetryKey ends the entry, and so may a timer; see
// Partial.
func (s Service) handle(entry *Entry, now int64) Outcome {
	o := Outcome{State: entry.State, Timers: map[string]*int64{}}
	// fires has the time of each pending timer that this entry has set. A timer that is set in the
	// past fires at the clock of the event that set it.
	fires := map[string]int64{}
	for i, e := range entry.Events {
		in := Invocation{Event: e, Key: entry.Key, Now: cmp.Or(now, e.Time), State: o.State, Timers: map[string]*int64{}}
		if e.Due != nil {
			in.Now = *e.Due
		}
		// If the call has a Now, all events have the same clock, so no timer can come between them.
		if s.Partial && now == 0 {
			if earliest(fires) < in.Now {
				break
			}
			o.Handled++
		}
		if err := s.Func(&in); errors.Is(err, ErrRetryKey) {
			o.Retry, o.Handled = &Rejection{Of: i, Error: err.Error()}, min(o.Handled, i)
			break
		} else if err != nil {
			o.Reject = append(o.Reject, Rejection{Of: i, Error: err.Error(), Unexpected: errors.Is(err, ErrBug)})
			continue
		}
		for _, r := range in.Results {
			r.Of = i
			o.Emit = append(o.Emit, r)
		}
		o.State = in.State
		maps.Copy(o.Timers, in.Timers)
		for name, at := range in.Timers {
			delete(fires, name)
			if at != nil {
				fires[name] = max(*at, in.Now)
			}
		}
	}
	return o
}

func earliest(times map[string]int64) int64 {
	least := int64(math.MaxInt64)
	for _, t := range times {
		least = min(least, t)
	}
	return least
}
