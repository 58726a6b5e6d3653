package cluster

import (
	"context"
	"errors"
	"fmt"
	"testing"
)

func TestAFailureIsNoGracefulStop(t *testing.T) {
	for cause, want := range map[error]bool{
		gracefulStop(endingLeft):                             true,
		fmt.Errorf("follower: %w", gracefulStop(endingIdle)): true,
		context.Canceled:                                     true,
		context.DeadlineExceeded:                             false,
		errors.New("the disk is full"):                       false,
	} {
		if got := isGraceful(cause); got != want {
			t.Errorf("%v: got %t, want %t", cause, got, want)
		}
	}
}
