package jobstatus

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// Cause is the category of an attempt's failure. It is a metric label, so there are few values.
type Cause string

// The causes.
const (
	// CauseKafka: a broker was unreachable or returned an unexpected error.
	CauseKafka Cause = "kafka"
	// CauseFenced: another process has taken over the job's transactions.
	CauseFenced Cause = "fenced"
	// CauseTimeout: a checkpoint came near its transaction's timeout.
	CauseTimeout Cause = "transaction_timeout"
	// CauseStore: the checkpoint store failed to store state or a manifest.
	CauseStore Cause = "store"
	// CauseState: state could not be read or restored, or is not what the pipeline's operators keep.
	CauseState Cause = "state"
	// CauseOperator: an operator returned an error or panicked.
	CauseOperator Cause = "operator"
	// CauseData: the error needs an administrator, as when the input does not match the checkpoint.
	CauseData Cause = "data"
	// CauseUndecided: Kafka did not tell whether a transaction was committed, which recovery finds out.
	CauseUndecided Cause = "undecided"
	// CauseOther: none of these.
	CauseOther Cause = "other"
)

// Causes lists the causes of failures.
func Causes() []Cause {
	return []Cause{
		CauseKafka, CauseFenced, CauseTimeout, CauseStore, CauseState, CauseOperator, CauseData, CauseUndecided, CauseOther,
	}
}

// Failure describes a failed attempt.
type Failure struct {
	Time    time.Time `json:"time"`
	Attempt int64     `json:"attempt"`
	Cause   Cause     `json:"cause"`
	Error   string    `json:"error"`
}

const (
	failuresKept     = 10
	failureTextBytes = 4 << 10
)

// Failures remembers how attempts ended: the latest ones, and how many of each cause were followed
// by another attempt. The zero value is ready; any goroutine may use it.
type Failures struct {
	mu struct {
		sync.Mutex
		latest []Failure
		// redacted has, for each element of latest, the error text that clients without
		// authorization see.
		redacted []string
		restarts map[Cause]int64
	}
}

// Record notes the end of an attempt; restart says that another follows. Only the beginning of a
// very long text is kept.
func (f *Failures) Record(e Failure, restart bool) { f.RecordRedacted(e, e.Error, restart) }

// RecordRedacted is like Record, but clients without authorization see the text redacted in place
// of e.Error.
func (f *Failures) RecordRedacted(e Failure, redacted string, restart bool) {
	e.Error = e.Error[:min(len(e.Error), failureTextBytes)]
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.latest = append(f.mu.latest, e)
	f.mu.latest = f.mu.latest[max(0, len(f.mu.latest)-failuresKept):]
	f.mu.redacted = append(f.mu.redacted, redacted[:min(len(redacted), failureTextBytes)])
	f.mu.redacted = f.mu.redacted[max(0, len(f.mu.redacted)-failuresKept):]
	if !restart {
		return
	}
	if f.mu.restarts == nil {
		f.mu.restarts = map[Cause]int64{}
	}
	f.mu.restarts[e.Cause]++
}

// Fill sets s's Failures and Restarts.
func (f *Failures) Fill(s *Status) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s.Failures, s.Restarts = slices.Clone(f.mu.latest), maps.Clone(f.mu.restarts)
	for i, e := range f.mu.latest {
		if e.Error != f.mu.redacted[i] {
			s.AddRedaction(e.Error, f.mu.redacted[i])
		}
	}
}
