package service

import (
	"context"

	"github.com/weirstream/weir/internal/remote/service"
)

// turns is the place of one writer at the throttle, which all partitions of a sink share.
type turns struct {
	caller *service.Caller
	// turn has an element when the throttle may admit a call.
	turn chan struct{}
}

func newTurns(throttle *service.Throttle) *turns {
	t := &turns{turn: make(chan struct{}, 1)}
	t.caller = throttle.NewCaller(t.wake)
	return t
}

// wake makes awaitTurn ask the throttle again.
func (t *turns) wake() {
	select {
	case t.turn <- struct{}{}:
	default:
	}
}

// awaitTurn waits until the throttle admits a call, and returns the most records that it may have.
func (t *turns) awaitTurn(ctx context.Context) (size int, err error) {
	for ctx.Err() == nil {
		if size, ok := t.caller.Begin(false); ok { // false: other calls may be in flight too
			return size, nil
		}
		select {
		case <-t.turn:
		case <-ctx.Done():
		}
	}
	t.caller.Cancel()
	return 0, ctx.Err()
}
