package txsink

import (
	"errors"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/IBM/sarama"
)

// WriterStats count what a writer did since its start. Any goroutine may read them.
type WriterStats struct {
	outputs []outputStats
	mu      sync.Mutex
	retries map[string]int64
}

type outputStats struct{ records, bytes atomic.Int64 }

// Written returns the acknowledged records and bytes of an output. bytes is the encoded size before
// compression.
func (w *Writer) Written(output int) (records, bytes int64) {
	o := &w.stats.outputs[output]
	return o.records.Load(), o.bytes.Load()
}

// retry counts a failure under its Kafka error code, or under "connection" if it has none.
func (s *WriterStats) retry(err error) {
	name := "connection"
	var code sarama.KError
	if errors.As(err, &code) {
		name = strconv.Itoa(int(code))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.retries == nil {
		s.retries = map[string]int64{}
	}
	s.retries[name]++
}

// Retries returns the number of failed writes of batches by cause. A cause is a Kafka error code in
// decimal, such as "19", or "connection" for a failure without a code.
func (s *WriterStats) Retries() map[string]int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := map[string]int64{}
	for k, v := range s.retries {
		m[k] = v
	}
	return m
}

// Stats returns the writer's counters.
func (w *Writer) Stats() *WriterStats { return &w.stats }
