package exchange

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// stalledAfter is the timeout for a peer to accept one write, or to continue a frame that it has
// begun. Only a hung process takes that long, so further waiting would be useless.
const stalledAfter = 10 * time.Second

// Link carries all channels between this process and one other instance over one connection.
type Link struct {
	mesh   *Mesh
	outbox *outbox
	conn   net.Conn
	stats  LinkStats
	// heard is true once any data has arrived from the peer.
	heard atomic.Bool
}

// LinkStats count what went over a link. Any goroutine may read them.
type LinkStats struct {
	// BatchesOut and BatchesIn count frames of records. A large batch takes several. BytesOut and
	// BytesIn count the bytes of all frames.
	BatchesOut, BytesOut, BatchesIn, BytesIn atomic.Int64
}

// Link connects the mesh to a peer. The other end of conn must be a link of that peer's mesh, for
// the same plan and attempt. The preceding handshake ensures that. There is one link for each peer.
func (m *Mesh) Link(peer int, conn net.Conn) *Link {
	return &Link{mesh: m, outbox: m.outboxes[peer], conn: conn}
}

// Stats returns the counts of the link.
func (l *Link) Stats() *LinkStats { return &l.stats }

// Run moves batches, barriers and grants until ctx ends, the connection breaks or stalls, or the
// peer breaks the protocol (ErrProtocol). It closes the connection and leaves no goroutine. It is
// called once.
func (l *Link) Run(ctx context.Context) error {
	g, running := errgroup.WithContext(ctx)
	g.Go(func() error { return l.write(running) })
	g.Go(l.read)
	g.Go(func() error {
		<-running.Done() // the reader and the writer always end with an error, which cancels running
		return closeErr(l.conn.Close())
	})
	err := g.Wait()
	if ctx.Err() != nil { // report the cause of the cancellation, not the resulting I/O error
		return context.Cause(ctx)
	}
	return err
}

// closeErr ignores net.ErrClosed.
func closeErr(err error) error {
	if errors.Is(err, net.ErrClosed) {
		return nil
	}
	return err
}
