// Package functions has the user functions that the jobs of the releases call.
//
// The stored fixtures have the state and the results of these functions. Add a function instead of
// changing one.
package functions

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/servicetest"
)

// LockedKey is the key that the route /charge can postpone.
const LockedKey = "locked"

// Service has the routes /echo and /charge. Any other path runs countRemotely. The service also
// receives the records that the sink "delivered" posts.
type Service struct {
	// Down makes each call fail with the status 503.
	Down atomic.Bool
	// Locked makes /charge ask for a retry of LockedKey.
	Locked atomic.Bool
	// delivered has the ID of each delivered record as a key.
	delivered sync.Map
}

// ServeHTTP implements http.Handler.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	handler := servicetest.Service{Func: countRemotely, Intercept: s.intercept}
	switch r.URL.Path {
	case "/echo":
		handler.Func = echo
	case "/charge":
		handler.Func = s.charge
	}
	handler.ServeHTTP(w, r)
}

// intercept answers a call itself if the service is down, or if the call is a delivery of the sink
// "delivered". For a delivery, it notes the IDs of the records.
func (s *Service) intercept(w http.ResponseWriter, _ *http.Request, c *servicetest.Call) (answered bool) {
	if s.Down.Load() {
		w.WriteHeader(http.StatusServiceUnavailable)
		return true
	}
	if c.Operator != "delivered" {
		return false
	}
	for _, entry := range c.Keys {
		s.AddDeliveries(entry.Events[0].ID)
	}
	return true
}

// AddDeliveries notes the IDs of delivered records.
func (s *Service) AddDeliveries(ids ...string) {
	for _, id := range ids {
		s.delivered.Store(id, true)
	}
}

// Deliveries returns the sorted IDs of the delivered records.
func (s *Service) Deliveries() (ids []string) {
	for id := range s.delivered.Range {
		ids = append(ids, id.(string))
	}
	slices.Sort(ids)
	return ids
}

// Has reports whether a record of a topic has been delivered.
func (s *Service) Has(topic string, r kafkatest.Record) bool {
	_, ok := s.delivered.Load(fmt.Sprintf("%s/%d/%d", topic, r.Partition, r.Offset))
	return ok
}

// echo is a function for the verb apply. It returns the object of its arguments.
func echo(in *servicetest.Invocation) error {
	in.Results = append(in.Results, servicetest.Result{Value: in.Value})
	return nil
}

// charge returns its event, and whether the call is a retry.
func (s *Service) charge(in *servicetest.Invocation) error {
	if in.Key == LockedKey && s.Locked.Load() {
		return servicetest.ErrRetryKey
	}
	result := map[string]any{"event": in.Value, "retried": in.Tries > 0}
	in.Results = append(in.Results, servicetest.Result{Value: result})
	return nil
}

// countRemotely does the same as the Go function count, but as a service. in.Timer is "" for a
// record, and setting in.State to the JSON null clears the state.
func countRemotely(in *servicetest.Invocation) (err error) {
	var state tally
	if in.State != nil {
		if err := json.Unmarshal(in.State, &state); err != nil {
			return err
		}
	}
	switch in.Timer {
	case "quiet":
		in.State = json.RawMessage("null")
	case "":
		var e event
		if err := json.Unmarshal(in.Value, &e); err != nil {
			return err
		}
		state.Count, state.Sum = state.Count+1, state.Sum+e.V
		in.State, err = json.Marshal(state)
		in.Timers["quiet"] = new(in.Now + (2 * time.Hour).Milliseconds() + 1)
		if e.RingAt != 0 {
			in.Timers["ring"] = &e.RingAt
		}
	}
	state.Timer = in.Timer
	in.Results = append(in.Results, servicetest.Result{Value: state})
	return err
}
