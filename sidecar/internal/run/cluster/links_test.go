package cluster

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/sidecar/internal/run/worker"
)

// listening is the port of an instance, served until the test ends; what it refuses arrives in the channel.
func listening(t *testing.T, id string) (*peer.Node, chan peer.Reason) {
	t.Helper()
	refused := make(chan peer.Reason, 10)
	port, err := peer.Listen(peer.Options{
		Listen: "127.0.0.1:0", Job: "job", Instance: id, Refused: func(r peer.Reason) { refused <- r },
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- port.Serve(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return port, refused
}

// called connects from one port to another and waits until it is hung up.
func called(t *testing.T, from, to *peer.Node, kind string, attempt record.Attempt) {
	t.Helper()
	conn, err := from.Dial(t.Context(), to.Addr(), kind, int64(attempt))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetReadDeadline(time.Now().Add(10 * time.Second)); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the connection was not closed: %v", err)
	}
}

// TestCallsThatNobodyAwaitsAreRefused: of an attempt that is over, and of one that has all its connections.
func TestCallsThatNobodyAwaitsAreRefused(t *testing.T) {
	a, _ := listening(t, "a")
	b, refused := listening(t, "b")
	l := newLinks(b, time.Second)
	defer l.close()
	b.Handle(peer.KindExchange, l.offer)
	opened := make(chan map[string]worker.Conn, 1)
	go func() {
		conns, err := l.Open(t.Context(), control.Deploy{Attempt: 5, Members: []control.Member{{ID: "a"}, {ID: "b"}}})
		if err != nil {
			t.Error(err)
		}
		opened <- conns
	}()
	conn, err := a.Dial(t.Context(), b.Addr(), peer.KindExchange, 5)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if conns := <-opened; conns["a"] == nil {
		t.Fatalf("opened %v", conns)
	} else {
		defer conns["a"].Close()
	}
	for _, attempt := range []record.Attempt{4, 5} {
		called(t, a, b, peer.KindExchange, attempt)
		if r := <-refused; r != peer.ReasonAttempt {
			t.Errorf("attempt %d: refused for %q", attempt, r)
		}
	}
}

// TestWhoIsNotInTheClusterGetsNoPart, and neither does one that is and does not keep to the protocol.
func TestWhoIsNotInTheClusterGetsNoPart(t *testing.T) {
	a, _ := listening(t, "a")
	b, refused := listening(t, "b")
	r := newRegistry(time.Minute, func(id string) bool { return id == "b" }, slog.New(slog.DiscardHandler))
	r.open(t.Context())
	b.Handle(peer.KindControl, r.serve)
	called(t, a, b, peer.KindControl, 0)
	if got := <-refused; got != peer.ReasonMember {
		t.Errorf("refused for %q", got)
	}
	r.member = func(string) bool { return true }
	conn, err := a.Dial(t.Context(), b.Addr(), peer.KindControl, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Write([]byte{0x7f, 0xff, 0xff, 0xff}); err != nil {
		t.Fatal(err)
	}
	if got := <-refused; got != peer.ReasonFrame {
		t.Errorf("refused for %q", got)
	}
}
