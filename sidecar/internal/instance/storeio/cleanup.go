package storeio

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/report/clip"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// Cleanup remembers which removals from the checkpoint store are failing. The job goes on without
// them, but the store grows. The zero value is ready to use, and any goroutine may use it.
type Cleanup struct {
	// Backlog covers the removals that succeed too slowly.
	Backlog Backlog

	mu      sync.Mutex
	failing map[string]failingRemoval
}

type failingRemoval struct {
	since time.Time
	last  error
}

// Note records the result of a removal. what names the kind of files, in words.
func (c *Cleanup) Note(what string, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		delete(c.failing, what)
		return
	}
	f, known := c.failing[what]
	if !known {
		f.since = time.Now()
	}
	f.last = err
	if c.failing == nil {
		c.failing = map[string]failingRemoval{}
	}
	c.failing[what] = f
}

// Reset forgets all failures, when this instance stops coordinating and so stops removing files.
func (c *Cleanup) Reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failing = nil
}

// Fill adds the removal that has been failing longest to s.Store, and a warning for each.
func (c *Cleanup) Fill(s *jobstatus.Status) {
	if warning := c.Backlog.Warning(); warning != "" {
		s.Warnings = append(s.Warnings, warning)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	for _, what := range slices.Sorted(maps.Keys(c.failing)) {
		f := c.failing[what]
		cause := clip.Middle(f.last.Error(), maxCleanupError)
		if s.Store.CleanupError == "" || f.since.Before(s.Store.CleanupFailingSince) {
			s.Store.CleanupFailingSince, s.Store.CleanupError = f.since, cause
		}
		s.Warnings = append(s.Warnings, fmt.Sprintf("the checkpoint store grows, because %s cannot be deleted since %s: %s",
			what, f.since.UTC().Format(time.RFC3339), cause))
	}
}

// maxCleanupError limits an error in the status, in bytes. It may list many files.
const maxCleanupError = 1 << 10
