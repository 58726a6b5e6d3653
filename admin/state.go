package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// This file serves the routes below /api/v1/state, which read keyed state from the last committed
// checkpoint.

const statePath = "/api/v1/state/"

// Limits of lookups.
const (
	// lookupsAtOnce limits the concurrent lookups, and thus the memory that their replies take. A
	// further request waits for up to lookupWait.
	lookupsAtOnce = 32
	lookupWait    = time.Second
	lookupTimeout = 10 * time.Second
)

// StateReader is the server's access to keyed state. Any goroutine may call it.
type StateReader interface {
	// Lookup returns what an operator keeps for a key in the last committed checkpoint, as a JSON
	// object. Where there is nothing to show it fails with a *StateError.
	Lookup(ctx context.Context, operator, key string) ([]byte, error)
}

// StateReason says why no state is shown.
type StateReason string

// The reasons.
const (
	// UnknownOperator: no operator of that name keeps state.
	UnknownOperator StateReason = "unknown_operator"
	// BadKey: the operator cannot have such a key.
	BadKey StateReason = "bad_key"
	// NoEntry: the operator keeps nothing for the key.
	NoEntry StateReason = "no_entry"
	// NoCheckpoint: nothing is committed yet, as far as the instance knows.
	NoCheckpoint StateReason = "no_checkpoint"
	// Busy: other look-ups are under way.
	Busy StateReason = "busy"
	// OnlyLocal: state is shown to this machine only.
	OnlyLocal StateReason = "only_local"
	// BadToken: the server has a token, and the request has none or another.
	BadToken StateReason = "unauthorized"
	// BadRequest: the body of a multi-key read is malformed.
	BadRequest StateReason = "bad_request"
	// TooLarge: the request or its reply exceeds a limit.
	TooLarge StateReason = "too_large"
	// Unavailable: the committed checkpoint cannot be read just now.
	Unavailable StateReason = "unavailable"
)

func stateReasons() []StateReason {
	return []StateReason{
		UnknownOperator, BadKey, NoEntry, NoCheckpoint, Busy, OnlyLocal, BadToken, BadRequest, TooLarge, Unavailable,
	}
}

// status returns the HTTP status for r. The temporary reasons get 503.
func (r StateReason) status() int {
	switch r {
	case UnknownOperator, NoEntry:
		return http.StatusNotFound
	case BadKey, BadRequest:
		return http.StatusBadRequest
	case TooLarge:
		return http.StatusRequestEntityTooLarge
	case OnlyLocal:
		return http.StatusForbidden
	case BadToken:
		return http.StatusUnauthorized
	case NoCheckpoint, Busy, Unavailable:
	}
	return http.StatusServiceUnavailable
}

// StateError means that there is no state to show.
type StateError struct {
	Reason StateReason `json:"reason"`
	// Text is a line for people.
	Text string `json:"error"`
}

// Error returns Text.
func (e *StateError) Error() string { return e.Text }

// NoEntryError is a StateError with the reason NoEntry, and the checkpoint that lacks the key.
type NoEntryError struct {
	*StateError
	Checkpoint int64     `json:"checkpoint"`
	Taken      time.Time `json:"taken"`
}

// Unwrap returns the StateError.
func (e *NoEntryError) Unwrap() error { return e.StateError }

// lookups limits and counts state reads.
type lookups struct {
	// running is a semaphore with lookupsAtOnce places.
	running chan struct{}
	count   *prometheus.CounterVec
}

const (
	lookupMetric = "weir_state_lookups_total"
	lookupHelp   = "Look-ups of keyed state over HTTP, by result: found, failed, " +
		"or the reason why there was nothing to show."
)

// newLookups creates the counter of each result at 0. Prometheus would not see the first lookup as
// an increase if the counter appeared with the value 1.
func newLookups(m *Metrics) *lookups {
	for _, result := range append(stateReasons(), "found", "failed") {
		m.lookups.WithLabelValues(string(result))
	}
	return &lookups{running: make(chan struct{}, lookupsAtOnce), count: m.lookups}
}

// stateRoutes adds the routes that read keyed state. The POST route, which reads several keys,
// exists only if Options.State is also a KeysReader.
func (s *Server) stateRoutes(mux *http.ServeMux) {
	l := newLookups(s.opts.Metrics)
	mux.HandleFunc("GET "+statePath+"{operator}/{key...}", s.lookup(l, func(r *http.Request) (read, error) {
		return func(ctx context.Context) ([]byte, error) {
			return s.opts.State.Lookup(ctx, r.PathValue("operator"), r.PathValue("key"))
		}, nil
	}))
	if state, ok := s.opts.State.(KeysReader); ok {
		mux.HandleFunc("POST "+statePath+"{operator}", s.lookup(l, func(r *http.Request) (read, error) {
			keys, err := readKeys(r.Body)
			return func(ctx context.Context) ([]byte, error) { return state.LookupKeys(ctx, r.PathValue("operator"), keys) }, err
		}))
	}
}

// read is a lookup that a request asks for.
type read func(context.Context) ([]byte, error)

// lookup returns the handler of a route that reads state. The handler checks the access, lets parse
// turn the request into a read, and runs that read within lookupsAtOnce and lookupTimeout.
func (s *Server) lookup(l *lookups, parse func(*http.Request) (read, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if err := s.authorizeLookup(r); err != nil {
			s.answerLookup(w, l, nil, err)
			return
		}
		s.connections.keepAlive(w)
		do, err := parse(r)
		if err == nil {
			err = l.begin(r.Context())
		}
		if err != nil {
			s.answerLookup(w, l, nil, err)
			return
		}
		defer l.end() // only after the reply is sent, because the limit bounds the memory of replies
		ctx, cancel := context.WithTimeout(r.Context(), lookupTimeout)
		defer cancel()
		text, err := do(ctx)
		s.answerLookup(w, l, text, err)
	}
}

// authorizeLookup is authorize with a refusal in the form of a *StateError.
func (s *Server) authorizeLookup(r *http.Request) error {
	refusal := s.authorize(r, "reading keyed state")
	switch {
	case refusal == nil:
		return nil
	case refusal.Reason == Unauthorized:
		return &StateError{BadToken, refusal.Text}
	}
	return &StateError{OnlyLocal, refusal.Text}
}

// begin waits until fewer than lookupsAtOnce lookups are running. It fails with the reason Busy
// after lookupWait, or when ctx ends. After a success the caller must call end.
func (l *lookups) begin(ctx context.Context) error {
	select {
	case l.running <- struct{}{}:
		return nil
	case <-time.After(lookupWait):
	case <-ctx.Done():
	}
	return &StateError{
		Busy, fmt.Sprintf("too many concurrent state lookups, the limit is %d: retry the request", lookupsAtOnce),
	}
}

func (l *lookups) end() { <-l.running }

// answerLookup counts the result of a lookup and sends it.
func (s *Server) answerLookup(w http.ResponseWriter, l *lookups, text []byte, err error) {
	result, status := "found", http.StatusOK
	if err != nil {
		result, status = "failed", http.StatusInternalServerError
		refusal := &StateError{Text: err.Error()}
		if errors.As(err, &refusal) {
			result, status = string(refusal.Reason), refusal.Reason.status()
		}
		var body any = refusal
		if absent := (*NoEntryError)(nil); errors.As(err, &absent) {
			body = absent
		}
		text, _ = json.Marshal(body) // cannot fail: strings, a number and a time read from JSON
	}
	l.count.WithLabelValues(result).Inc()
	s.writeStatus(w, status, "application/json", append(text, '\n'))
}
