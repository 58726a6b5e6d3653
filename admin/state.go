package admin

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const statePath = "/api/v1/state/"

// A look-up may read much of the checkpoint store, which the job writes to as well.
const (
	lookupsAtOnce = 4
	lookupTimeout = 10 * time.Second
)

// StateReader is what the server asks for keyed state. Any goroutine may call it.
type StateReader interface {
	// Lookup returns what an operator keeps for a key in the last committed checkpoint, as a JSON object. Where there is nothing to show it
	// fails with a *StateError.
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
)

func stateReasons() []StateReason {
	return []StateReason{UnknownOperator, BadKey, NoEntry, NoCheckpoint, Busy, OnlyLocal, BadToken}
}

func (r StateReason) status() int {
	switch r {
	case UnknownOperator, NoEntry:
		return http.StatusNotFound
	case BadKey:
		return http.StatusBadRequest
	case OnlyLocal:
		return http.StatusForbidden
	case BadToken:
		return http.StatusUnauthorized
	case NoCheckpoint, Busy:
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

// lookups bounds and counts what is asked of the state.
type lookups struct {
	running chan struct{}
	count   *prometheus.CounterVec
}

const (
	lookupMetric = "weir_state_lookups_total"
	lookupHelp   = "Look-ups of keyed state over HTTP, by result: found, failed, or the reason why there was nothing to show."
)

func newLookups(m *Metrics) *lookups {
	for _, result := range append(stateReasons(), "found", "failed") {
		m.lookups.WithLabelValues(string(result)) // so that the first one shows as an increase
	}
	return &lookups{running: make(chan struct{}, lookupsAtOnce), count: m.lookups}
}

func (s *Server) lookup(l *lookups) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		text, err := s.find(l, r)
		result, status := "found", http.StatusOK
		if err != nil {
			result, status = "failed", http.StatusInternalServerError
			refusal := &StateError{Text: err.Error()}
			if errors.As(err, &refusal) {
				result, status = string(refusal.Reason), refusal.Reason.status()
			}
			text, _ = json.Marshal(refusal) // two strings can always be written
		}
		l.count.WithLabelValues(result).Inc()
		s.writeStatus(w, status, "application/json", append(text, '\n'))
	}
}

func (s *Server) find(l *lookups, r *http.Request) ([]byte, error) {
	if refusal := s.authorize(r, "reading keyed state"); refusal != nil {
		if refusal.Reason == Unauthorized {
			return nil, &StateError{BadToken, refusal.Text}
		}
		return nil, &StateError{OnlyLocal, refusal.Text}
	}
	select {
	case l.running <- struct{}{}:
		defer func() { <-l.running }()
	default:
		return nil, &StateError{Busy, "too many concurrent state lookups: retry the request"}
	}
	ctx, cancel := context.WithTimeout(r.Context(), lookupTimeout)
	defer cancel()
	return s.opts.State.Lookup(ctx, r.PathValue("operator"), r.PathValue("key"))
}
