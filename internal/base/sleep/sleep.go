// Package sleep waits for a time that a context can cut short.
package sleep

import (
	"context"
	"time"
)

// For waits for d. If ctx ends first, it returns the cause.
func For(ctx context.Context, d time.Duration) error {
	if d <= 0 {
		return ctx.Err()
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// NextTick returns the first multiple of period after now, which is at most one period later.
// Periodic tasks that all wait for such times wake the process together instead of one by one.
// Wake-ups are most of the cost of an idle process.
func NextTick(now time.Time, period time.Duration) time.Time {
	return now.Add(period - now.Sub(now.Truncate(period))) // Truncate alone would drop the monotonic reading
}

// ForTick waits until the next multiple of period; see NextTick. If ctx ends first, it returns the
// cause.
func ForTick(ctx context.Context, period time.Duration) error {
	return For(ctx, time.Until(NextTick(time.Now(), period)))
}
