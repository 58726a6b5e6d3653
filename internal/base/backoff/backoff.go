// Package backoff computes the growing delays between retries.
package backoff

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
)

// Delay starts at Min and doubles with each use, up to Max. One goroutine uses it at a time.
type Delay struct {
	Min, Max time.Duration
	// Jitter spreads each delay from half to one and a half times its length, so that clients that
	// failed together do not retry together.
	Jitter bool
	// last is the previous delay before jitter, or 0.
	last time.Duration
}

// Next returns the next delay.
func (d *Delay) Next() time.Duration {
	d.last = min(max(2*d.last, d.Min), d.Max)
	if d.Jitter && d.last > 0 {
		return Spread(d.last)
	}
	return d.last
}

// Spread returns a random delay from half to one and a half times d, which must be positive.
func Spread(d time.Duration) time.Duration { return d/2 + rand.N(d) }

// Sleep waits for the next delay. It returns the cause if ctx ends first.
func (d *Delay) Sleep(ctx context.Context) error { return sleep.For(ctx, d.Next()) }

// AtMax reports whether the last delay was Max.
func (d *Delay) AtMax() bool { return d.last >= d.Max }

// Reset makes the next delay Min again.
func (d *Delay) Reset() { d.last = 0 }
