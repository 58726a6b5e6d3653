package kafka

import (
	"context"
	"fmt"
	"time"

	"github.com/weirstream/weir/internal/base/backoff"
)

// The backoff between two tries starts short, since most causes of a retry pass within
// milliseconds.
const (
	backoffMin = 2 * time.Millisecond
	backoffMax = 250 * time.Millisecond
)

// Repeat calls try, with backoff, until it succeeds or ctx ends. After each failure it passes the
// error to the function again, and gives up if that returns false. That function runs before the
// backoff, and may refresh metadata. op names the request in the error for an ended ctx.
func Repeat(ctx context.Context, op string, try func() error, again func(error) bool) error {
	delay := backoff.Delay{Min: backoffMin, Max: backoffMax}
	for {
		err := try()
		if err == nil || !again(err) {
			return err
		}
		if ctxErr := delay.Sleep(ctx); ctxErr != nil {
			return fmt.Errorf("%s: %w; the last error was: %w", op, ctxErr, err)
		}
	}
}
