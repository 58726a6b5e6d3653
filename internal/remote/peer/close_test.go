package peer

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
)

// slowListener fails its Accept as soon as Close begins, like a listener of package net. Close ends
// only after release.
type slowListener struct {
	net.Listener
	closing, release chan struct{}
}

func (l slowListener) Accept() (net.Conn, error) {
	<-l.closing
	return nil, net.ErrClosed
}

func (l slowListener) Close() error {
	close(l.closing)
	<-l.release
	return nil
}

func TestServeReturnsOnlyWhenThePortIsFree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := slowListener{closing: make(chan struct{}), release: make(chan struct{})}
		n := &Node{listener: l, callers: newCallers(1, 1)}
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- n.Serve(ctx) }()

		cancel()
		synctest.Wait()
		if len(ended) > 0 {
			t.Error("Serve has returned while the port is still being closed")
		}
		close(l.release)
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}
