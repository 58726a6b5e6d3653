package raftcoord

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/weirstream/weir/internal/remote/peer"
	"github.com/weirstream/weir/tests/virtual"
)

// hugeCall begins a call of Raft, AppendEntries, whose one entry claims to have 2 GiB.
func hugeCall() []byte {
	const appendEntries = 0
	call := append([]byte{appendEntries, 0x81, 0xa7}, "Entries"...)
	call = append(append(call, 0x91, 0x81, 0xa4), "Data"...)
	return append(call, 0xdb, 0x7f, 0xff, 0xff, 0xff)
}

// TestAHugeCallIsRefused sends as much of a call of 2 GiB as the called takes, which is not much,
// and less of other frames.
func TestAHugeCallIsRefused(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		refused := make(chan peer.Reason, 10)
		c.refused = func(r peer.Reason) {
			if r != peer.ReasonSelf { // each finds itself in its list
				refused <- r
			}
		}
		a, b := c.start(id(0), c.addresses[0]), c.start(id(1), c.addresses[1])
		c.leader()
		raftConn := func() net.Conn {
			conn, err := b.stream.Dial(raft.ServerAddress(a.stream.Addr().String()), patience)
			if err != nil {
				t.Fatal(err)
			}
			return conn
		}
		bare := func(kind string) func() net.Conn {
			return func() net.Conn {
				conn, err := b.port.Dial(t.Context(), a.port.Addr(), kind, 0)
				if err != nil {
					t.Fatal(err)
				}
				return conn
			}
		}
		for name, test := range map[string]struct {
			dial  func() net.Conn
			begin []byte
		}{
			"call":     {raftConn, hugeCall()},
			"preamble": {bare(peer.KindRaft), binary.BigEndian.AppendUint32(nil, 2<<30)},
			"question": {bare(peer.KindJoin), binary.BigEndian.AppendUint32(nil, 2<<30)},
		} {
			conn := test.dial()
			defer conn.Close()
			before := allocated()
			n, err := conn.Write(test.begin)
			for piece := make([]byte, 1<<20); err == nil; {
				var more int
				more, err = conn.Write(piece)
				n += more
				synctest.Wait() // a write in memory does not wait for the reader
			}
			if n > 3*maxCall {
				t.Errorf("%s: %d bytes were taken", name, n)
			}
			select {
			case r := <-refused:
				if r != peer.ReasonFrame {
					t.Errorf("%s: refused for %q", name, r)
				}
			case <-time.After(patience):
				t.Errorf("%s: not counted", name)
			}
			if more := allocated() - before; more > 4*maxCall {
				t.Errorf("%s: %d bytes more than before", name, more)
			}
		}
		c.attempts(1)
	})
}

// allocated is what the process has in use.
func allocated() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// TestACallThatStandsStillIsRefused, while the time between calls has no bound.
func TestACallThatStandsStillIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		caller, called := net.Pipe()
		defer caller.Close()
		refused := make(chan error, 1)
		c := newAcceptedConn(called, func(err error) { refused <- err })
		defer c.Close()
		go func() {
			for range 2 {
				time.Sleep(time.Hour)
				_, _ = caller.Write([]byte("call"))
				_, _ = io.ReadFull(caller, make([]byte, 6))
			}
			_, _ = caller.Write([]byte("ca"))
		}()
		for range 2 {
			if _, err := io.ReadFull(c, make([]byte, 4)); err != nil {
				t.Fatal(err)
			}
			if _, err := c.Write([]byte("answer")); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := io.ReadFull(c, make([]byte, 2)); err != nil {
			t.Fatal(err)
		}
		began := time.Now()
		if _, err := c.Read(make([]byte, 2)); !errors.Is(err, os.ErrDeadlineExceeded) || time.Since(began) != stalledAfter {
			t.Errorf("ended after %v with %v", time.Since(began), err)
		}
		if err := <-refused; !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("refused for %v", err)
		}
	})
}
