package jobstatus

import (
	"maps"
	"sync"
	"time"
)

// Retry is a request that had to be repeated.
type Retry struct {
	Time time.Time `json:"time"`
	// Code is Kafka's error code, "connection" where there was no answer.
	Code  string `json:"code"`
	Error string `json:"error"`
}

// Retries counts retried requests. It keeps the last error, which shows what a stalled job is
// waiting for. The zero value is ready to use, and any goroutine may use it.
type Retries struct {
	mu struct {
		sync.Mutex
		counts map[string]int64
		last   *Retry
	}
}

// Record notes that a request is repeated because of an error.
func (r *Retries) Record(code string, err error) {
	text := err.Error()
	last := &Retry{Time: time.Now(), Code: code, Error: text[:min(len(text), failureTextBytes)]}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.counts == nil {
		r.mu.counts = map[string]int64{}
	}
	r.mu.counts[code]++
	r.mu.last = last
}

// Add adds counts from another component.
func (r *Retries) Add(counts map[string]int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.mu.counts == nil {
		r.mu.counts = map[string]int64{}
	}
	for code, n := range counts {
		r.mu.counts[code] += n
	}
}

// Fill adds the counts to those of s, and sets LastRetry. s must already have its last commit,
// because the error of a retry is shown as Checkpoints.Error only if no commit has followed it.
func (r *Retries) Fill(s *Status) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s.LastRetry = r.mu.last
	s.noteRetry()
	sum := maps.Clone(r.mu.counts)
	if sum == nil {
		sum = map[string]int64{}
	}
	for code, n := range s.Retries {
		sum[code] += n
	}
	s.Retries = sum
}
