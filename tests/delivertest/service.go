// Package delivertest has a service for tests of deliver, the option with which a sink sends its
// committed records to an HTTP service. It decodes calls without Weir's own code, and compares them
// with the records of a topic.
package delivertest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// Event is a delivered record.
type Event struct {
	ID    string          `json:"id"`
	Value json.RawMessage `json:"value"`
	Key   string          `json:"-"`
}

// Service listens on a loopback address. Any goroutine may use it.
type Service struct {
	// URL is the value for deliver.url.
	URL string
	t   testing.TB
	mu  struct {
		sync.Mutex
		// answer returns the status of a call, and may be nil; see Answer.
		answer func([]Event) int
		// accepted has the acknowledged events by ID, and last their highest offset by partition.
		accepted map[string]Event
		last     map[string]int64
		repeats  int
	}
}

// Start returns a service that acknowledges every call. It fails the test if a record first arrives
// after a later one of its partition, or arrives again with other bytes.
func Start(t testing.TB) *Service {
	s := &Service{t: t}
	s.mu.accepted, s.mu.last = map[string]Event{}, map[string]int64{}
	s.URL = virtual.Serve(t, http.HandlerFunc(s.serve)).URL
	return s
}

// Answer sets the function that returns the HTTP status of each call. Nil acknowledges all.
func (s *Service) Answer(status func([]Event) int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.answer = status
}

// serve handles one call. Its events count as delivered only if the status of the reply is 2xx.
func (s *Service) serve(w http.ResponseWriter, r *http.Request) {
	var call struct {
		Keys []struct {
			Key    string
			Events []Event
		}
	}
	if err := json.NewDecoder(r.Body).Decode(&call); err != nil { // the job was killed during the call
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	var events []Event
	for _, k := range call.Keys {
		for _, e := range k.Events {
			e.Key = k.Key
			events = append(events, e)
		}
	}
	s.mu.Lock()
	answer, status := s.mu.answer, http.StatusNoContent
	s.mu.Unlock()
	if answer != nil {
		status = answer(events)
	}
	if status/100 == 2 {
		s.accept(events)
	}
	w.WriteHeader(status)
}

// accept records acknowledged events. Delivery is at least once, so an event may come again, but
// only with the same key and value. The first deliveries of a partition must be in the order of
// their offsets. An ID has the form TOPIC/PARTITION/OFFSET.
func (s *Service) accept(events []Event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range events {
		if first, again := s.mu.accepted[e.ID]; again {
			s.mu.repeats++
			if first.Key != e.Key || !bytes.Equal(first.Value, e.Value) {
				s.t.Errorf("%s was delivered as %s and again as %s", e.ID, first.Value, e.Value)
			}
			continue
		}
		cut := strings.LastIndex(e.ID, "/") + 1
		partition := e.ID[:cut]
		offset, err := strconv.ParseInt(e.ID[cut:], 10, 64)
		if err != nil || offset < s.mu.last[partition] {
			s.t.Errorf("%q was first delivered after offset %d", e.ID, s.mu.last[partition])
		}
		s.mu.accepted[e.ID], s.mu.last[partition] = e, offset
	}
}

// Repeats returns how often the service has acknowledged a record again.
func (s *Service) Repeats() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.repeats
}

// Compare returns an error unless the service has acknowledged exactly these records of a topic.
// Their values must be JSON, or text that needs no escapes.
func (s *Service) Compare(topic string, want []kafkatest.Record) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range want {
		e, found := s.mu.accepted[ID(topic, r)]
		if !found {
			return fmt.Errorf("%s was not delivered; %d of %d records were", ID(topic, r), len(s.mu.accepted), len(want))
		}
		if e.Key != string(r.Key) || !bytes.Equal(bytes.Trim(e.Value, `"`), r.Value) {
			return fmt.Errorf("%s was delivered as %q: %s, want %q: %s", e.ID, e.Key, e.Value, r.Key, r.Value)
		}
	}
	if extra := len(s.mu.accepted) - len(want); extra > 0 {
		return fmt.Errorf("%d records were delivered that must not be", extra)
	}
	return nil
}

// ID returns the ID under which a record of a topic is delivered.
func ID(topic string, r kafkatest.Record) string {
	return fmt.Sprintf("%s/%d/%d", topic, r.Partition, r.Offset)
}

// Without returns the records of all whose partition and offset are not in some.
func Without(all, some []kafkatest.Record) []kafkatest.Record {
	ids := map[string]bool{}
	for _, r := range some {
		ids[ID("", r)] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(r kafkatest.Record) bool { return ids[ID("", r)] })
}
