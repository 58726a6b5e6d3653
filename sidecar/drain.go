package sidecar

import (
	"context"
	"errors"
	"time"
)

// errDrainBlocked ends an attempt whose final barrier waits for an unreachable service. The next
// attempt restores the last checkpoint, so it sends the service those records again that got no
// response.
var errDrainBlocked = errors.New("the final checkpoint waits for an unreachable service or a full disk")

// drainPatience is how long a drain may take before an unreachable service ends it. If no record
// waits for a response from that service, the drain succeeds in spite of the outage.
const drainPatience = time.Second

// drain asks for a final checkpoint, after which the job restarts or this instance stops.
func (a *attempt) drain() {
	a.draining.Store(true)
	a.coordinator.Stop()
}

// watchBlocked returns an error if a worker cannot reach a broker (CutOff) or a drain cannot
// complete. It returns nil when ctx ends.
func (a *attempt) watchBlocked(ctx context.Context) error {
	tick := time.NewTicker(drainPatience)
	defer tick.Stop()
	for {
		// This is read before the wait, so a drain counts as overdue only after a whole tick.
		overdue := a.draining.Load()
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
		if err := a.membership.CutOff(a.team); err != nil {
			return err
		}
		if overdue && a.membership.DrainBlocked(a.team) {
			return errDrainBlocked
		}
	}
}
