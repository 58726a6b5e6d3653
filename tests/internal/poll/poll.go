// Package poll has the loop with which tests wait for a process or a server.
package poll

import (
	"context"
	"fmt"
	"time"
)

// Until calls try at once, and then at each interval, until it returns nil. If that takes longer than
// patience, it returns the last error. The context of try ends at that time.
func Until(patience, interval time.Duration, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	tick := time.NewTicker(interval)
	defer tick.Stop()

	var last error
	for {
		err := try(ctx)
		if err == nil {
			return nil
		}
		// If the deadline has interrupted this try, its error is only about the timeout. The error of
		// the previous try tells more, so it is kept.
		if last == nil || ctx.Err() == nil {
			last = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("not within %v: %w", patience, last)
		case <-tick.C:
		}
	}
}
