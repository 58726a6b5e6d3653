package cluster

import (
	"log/slog"
	"sync"
	"time"
)

// longRoll is how long an instance may have another revision than the job before that is a warning.
const longRoll = 5 * time.Minute

// exclusionLog logs the exclusion of one instance. During a roll it is normal that an instance gets
// no subtasks because it has another revision than the job. Such an exclusion therefore becomes a
// warning only after longRoll. The zero value is ready, and any goroutine may use it.
type exclusionLog struct {
	mu sync.Mutex
	// since is when the exclusion began, or zero.
	since  time.Time
	warned bool
}

// note is called regularly with the reason why the instance is excluded, or "" if it is not. unable
// is true if attempts with the instance fail or its revision cannot run, which is a warning at
// once. Any other exclusion is logged as information first, and as a warning after longRoll.
func (l *exclusionLog) note(log *slog.Logger, message, reason string, unable bool) {
	l.mu.Lock()
	defer l.mu.Unlock()

	isNew := l.since.IsZero()
	if isNew {
		l.since = time.Now()
	}
	switch {
	case reason == "":
		l.since, l.warned = time.Time{}, false
	case l.warned:
	case unable || time.Since(l.since) >= longRoll:
		l.warned = true
		log.Warn(message, "because", reason)
	case isNew:
		log.Info(message, "because", reason)
	}
}
