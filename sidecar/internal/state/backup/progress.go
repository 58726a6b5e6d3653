package backup

import (
	"sync"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// progress is what the status shows of the schedule while this instance coordinates. Any goroutine
// may use it.
type progress struct {
	mu sync.Mutex
	// newest and creating name the newest savepoint and the one being written. failure is the error
	// of the last round. Each may be empty.
	newest, creating, failure string
	// current is the last time at which the newest savepoint was known to be up to date, because
	// the job had committed no later checkpoint. The age in the status counts from this time.
	current time.Time
}

// setNewest records the newest savepoint. For the same savepoint, current only advances.
func (p *progress) setNewest(name string, current time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if name != p.newest || current.After(p.current) {
		p.newest, p.current = name, current
	}
}

// setNone records that the store has no scheduled savepoint. The age goes on growing.
func (p *progress) setNone() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.newest = ""
}

func (p *progress) setCreating(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.creating = name
}

func (p *progress) setError(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failure = ""
	if err != nil {
		p.failure = err.Error()
	}
}

func (p *progress) fill(s *jobstatus.SavepointSchedule) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.Active, s.Newest, s.Creating, s.Error = true, p.newest, p.creating, p.failure
	s.AgeSeconds = max(0, time.Since(p.current).Seconds())
}
