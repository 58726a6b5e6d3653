package exchange

import (
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/record"
)

func TestAChannelHoldsWhatItsReceiverTakesSoon(t *testing.T) {
	for _, placement := range []string{"local", "remote"} {
		t.Run(placement, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testWindow(t, placement == "remote") })
		})
	}
}

func testWindow(t *testing.T, remote bool) {
	const limit, size = 1 << 20, 8 << 10
	mesh := func(me int) *Mesh {
		return NewMesh(MeshOptions{
			Edges: 1, Subtasks: 2, Peers: 1, Limit: limit, Now: time.Now,
			Forward: func(int) bool { return false }, Wake: func(int) {},
			Peer: func(subtask int) int {
				if remote && subtask != me {
					return 0
				}
				return Here
			},
		})
	}
	ours := mesh(0)
	theirs := ours
	if remote {
		theirs = mesh(1)
		var links sync.WaitGroup
		defer links.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		a, b := net.Pipe()
		links.Go(func() { _ = ours.Link(0, a).Run(ctx) })
		links.Go(func() { _ = theirs.Link(0, b).Run(ctx) })
	}

	from, to, queued := ours.Channel(0, 0, 1), theirs.Channel(0, 0, 1), 0
	for _, c := range []struct {
		each        time.Duration
		least, most int
	}{
		{time.Second, size, 3 * leastWindow},
		{time.Millisecond, limit * 3 / 4, 2 * limit},
		{time.Second, size, 3 * leastWindow},
	} {
		for range 400 {
			for synctest.Wait(); !from.Full(); synctest.Wait() {
				from.Append(ours, &record.Record{Value: make([]byte, size)})
				from.Flush()
				queued += size
			}
			if _, ok := to.Receive(); !ok {
				t.Fatal("the sender waits, and the receiver has nothing")
			}
			queued -= size
			time.Sleep(c.each)
		}
		if queued < c.least || queued > c.most {
			t.Errorf("at %s for each batch, %d bytes wait, want %d to %d", c.each, queued, c.least, c.most)
		}
	}
}
