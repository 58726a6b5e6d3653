package osprocess

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/formats/duration"
)

// hangsAfter is how long the goroutines of an attempt may take to exit after it ends.
const hangsAfter = 2 * time.Minute

// HangError means that part of an attempt does not exit because a system call does not return, for
// example on an unresponsive volume.
type HangError struct{}

// Error says what to look at.
func (*HangError) Error() string {
	return fmt.Sprintf(
		"the last attempt ended %v ago, and a part of it hangs: a disk, a mount or a volume does not respond. "+
			"This process cannot continue and exits; nothing is lost", duration.Format(hangsAfter))
}

// Watchdog delivers a *HangError when work does not return after its context has ended.
type Watchdog chan error

// NewWatchdog returns a Watchdog that keeps the first error until it is received.
func NewWatchdog() Watchdog { return make(Watchdog, 1) }

// Watch supervises work that runs under ctx. The caller calls returned when the work has returned.
func (w Watchdog) Watch(ctx context.Context) (returned func()) {
	ended := make(chan struct{})
	go func() {
		select {
		case <-ctx.Done():
		case <-ended:
			return
		}
		late := time.NewTimer(hangsAfter)
		defer late.Stop()
		select {
		case <-late.C:
			select {
			case w <- &HangError{}:
			default: // one is enough
			}
		case <-ended:
		}
	}()
	return func() { close(ended) }
}
