package faultnet

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/weirstream/weir/internal/remote/peer"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// three are instances a, b and c that send back what they get.
func three(t *testing.T) (*Network, map[string]*peer.Node) {
	n, nodes := New(), map[string]*peer.Node{}
	ctx, cancel := context.WithCancel(context.Background())
	var served []chan error
	t.Cleanup(func() {
		cancel()
		n.Close()
		for _, s := range served {
			if err := <-s; err != nil {
				t.Error(err)
			}
		}
	})
	for _, id := range []string{"a", "b", "c"} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		target := l.Addr().String()
		if err := l.Close(); err != nil {
			t.Fatal(err)
		}
		at, err := n.Attach(id, target)
		if err != nil {
			t.Fatal(err)
		}
		node, err := peer.Listen(peer.Options{Listen: target, Advertise: at, Job: "job", Instance: id})
		if err != nil {
			t.Fatal(err)
		}
		node.Handle(peer.KindControl, func(c *peer.Conn) { _, _ = io.Copy(c, c) })
		done := make(chan error, 1)
		go func() { done <- node.Serve(ctx) }()
		nodes[id], served = node, append(served, done)
	}
	return n, nodes
}

// call opens a connection and sends a word through it.
func call(t *testing.T, from, to *peer.Node) net.Conn {
	t.Helper()
	c, err := from.Dial(t.Context(), to.Addr(), peer.KindControl, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	if err := ask(c, time.Minute); err != nil {
		t.Fatalf("a connection on which nothing fails: %v", err)
	}
	return c
}

func ask(c net.Conn, wait time.Duration) error {
	if _, err := c.Write([]byte("word")); err != nil {
		return err
	}
	return answer(c, wait)
}

func answer(c net.Conn, wait time.Duration) error {
	if err := c.SetReadDeadline(time.Now().Add(wait)); err != nil {
		return err
	}
	_, err := io.ReadFull(c, make([]byte, 4))
	return err
}

const short = 50 * time.Millisecond

func TestHeldBytesArriveLater(t *testing.T) {
	for _, way := range [][2]string{{"a", "b"}, {"b", "a"}} {
		n, nodes := three(t)
		ab, ac := call(t, nodes["a"], nodes["b"]), call(t, nodes["a"], nodes["c"])
		n.Hold(way[0], way[1], true)
		if err := ask(ab, short); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("from %s to %s held: %v", way[0], way[1], err)
		}
		if err := ask(ac, time.Minute); err != nil {
			t.Errorf("another pair: %v", err)
		}
		n.Hold(way[0], way[1], false)
		if err := answer(ab, time.Minute); err != nil {
			t.Errorf("after the hold: %v", err)
		}
	}
}

func TestNobodyGetsThroughAHeldRoute(t *testing.T) {
	n, nodes := three(t)
	n.Hold("b", "a", true)
	ctx, cancel := context.WithTimeout(t.Context(), short)
	defer cancel()
	if c, err := nodes["a"].Dial(ctx, nodes["b"].Addr(), peer.KindControl, 0); err == nil {
		_ = c.Close()
		t.Error("a handshake came through")
	}
	n.Hold("b", "a", false)
	call(t, nodes["a"], nodes["b"])
}

func TestACutHitsTwo(t *testing.T) {
	n, nodes := three(t)
	ab, ba, ac := call(t, nodes["a"], nodes["b"]), call(t, nodes["b"], nodes["a"]), call(t, nodes["a"], nodes["c"])
	if cut := n.Cut("b", "a"); cut != 2 {
		t.Errorf("%d connections were cut, want 2", cut)
	}
	for _, c := range []net.Conn{ab, ba} {
		if err := ask(c, time.Minute); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a connection that was cut: %v", err)
		}
	}
	if err := ask(ac, time.Minute); err != nil {
		t.Errorf("another pair: %v", err)
	}
}

func TestAFrozenConnectionStaysAndIsOfNoUse(t *testing.T) {
	n, nodes := three(t)
	c := call(t, nodes["a"], nodes["b"])
	if frozen := n.Freeze("b", "a"); frozen != 1 {
		t.Errorf("%d connections froze, want 1", frozen)
	}
	if err := ask(c, short); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a frozen connection: %v", err)
	}
	call(t, nodes["a"], nodes["b"])
}

func TestADelayedRouteTakesLonger(t *testing.T) {
	n, nodes := three(t)
	c := call(t, nodes["a"], nodes["b"])
	n.Delay("b", "a", short)
	begin := time.Now()
	if err := ask(c, time.Minute); err != nil || time.Since(begin) < short {
		t.Errorf("an answer after %v (%v), want at least %v", time.Since(begin), err, short)
	}
}

func TestTheEndOfOneSideEndsTheOther(t *testing.T) {
	_, nodes := three(t)
	c := call(t, nodes["a"], nodes["b"])
	if err := c.(*peer.Conn).Unwrap().(*net.TCPConn).CloseWrite(); err != nil {
		t.Fatal(err)
	}
	if err := answer(c, time.Minute); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("after the end of one side: %v", err)
	}
}
