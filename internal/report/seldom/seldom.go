// Package seldom provides a rate-limited log for failures that repeat many times a second.
package seldom

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// Every is the least time between two lines of one Log.
const Every = 5 * time.Second

// Log writes lines of one kind: the first at once, then at most one in Every, which tells how many
// were left out. The zero value is ready. Any goroutine may use it.
type Log struct {
	// told says that a line was written and Over was not called since.
	told atomic.Bool
	mu   sync.Mutex
	// last is when Warn wrote its last line, and skipped counts the calls left out since then.
	last    time.Time
	skipped int
	// began is when the failures began, and tries counts them.
	began time.Time
	tries int
}

// Warn is slog.Logger.Warn with the rate limit.
func (l *Log) Warn(logger *slog.Logger, msg string, args ...any) {
	skipped, due := l.due(time.Now())
	if !due {
		return
	}
	if skipped > 0 {
		args = append(args, "left_out", skipped)
	}
	logger.Log(context.Background(), slog.LevelWarn, msg, args...)
}

// Over logs once that the failures have ended, with their duration and count. It is nearly free if
// Warn has logged nothing, so it may be called after every success.
func (l *Log) Over(logger *slog.Logger, msg string, args ...any) {
	if !l.told.Load() || !l.told.CompareAndSwap(true, false) {
		return
	}
	l.mu.Lock()
	after, tries := time.Since(l.began), l.tries
	l.skipped, l.began, l.tries = 0, time.Time{}, 0
	l.mu.Unlock()
	logger.Log(context.Background(), slog.LevelInfo, msg,
		append(args, "after", after.Round(time.Millisecond), "tries", tries)...)
}

// due counts one failure, and reports whether a line is to be written for it. If so, skipped is the
// number of failures that were left out before it.
func (l *Log) due(now time.Time) (skipped int, due bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.began.IsZero() {
		l.began = now
	}
	l.tries++
	if !l.last.IsZero() && now.Sub(l.last) < Every {
		l.skipped++
		return 0, false
	}
	skipped, l.skipped, l.last = l.skipped, 0, now
	l.told.Store(true)
	return skipped, true
}
