package kafkastore

import (
	"sync"
	"sync/atomic"
)

// sentEntries has the entries that Store.publishShared has sent to partition 0, and for which it
// still needs the outcome. Such an entry counts only if it lands at the offset that it states. If
// the broker's response is lost, the writer learns that from the view, which calls markCounted when
// it reads the entry or its removal.
//
// The zero value is ready, and any goroutine may use it.
type sentEntries struct {
	mu sync.Mutex
	// counts maps the key of each entry to a flag, which is set if the entry counts.
	counts map[string]*atomic.Bool
}

func (s *sentEntries) add(key []byte, counts *atomic.Bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.counts == nil {
		s.counts = map[string]*atomic.Bool{}
	}
	s.counts[string(key)] = counts
}

func (s *sentEntries) remove(key []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.counts, string(key))
}

// markCounted sets the flag of an entry, if a writer is still waiting for its outcome.
func (s *sentEntries) markCounted(key []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if counts, open := s.counts[string(key)]; open {
		counts.Store(true)
	}
}
