package control

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/formats/duration"
)

const (
	// maxFrame bounds a frame in bytes. Only a Deploy may have several; see parts.go.
	maxFrame = 256 << 20
	// maxQueue bounds the messages that wait to be written. Each checkpoint adds only a few.
	maxQueue = 4096
)

// Conn carries messages over a connection. Its creator calls Run. Any goroutine may call Send.
type Conn struct {
	conn net.Conn
	// silence is the heartbeat timeout.
	silence time.Duration
	queue   chan Message
}

// ErrSilent ends a connection whose peer's heartbeat has timed out.
var ErrSilent = errors.New("no heartbeat from the peer")

// ErrBehind ends a connection whose peer does not read fast enough.
var ErrBehind = errors.New("the peer does not read its messages")

// ErrMessage marks a message that is too large, or that this version does not understand.
var ErrMessage = errors.New("invalid control message")

// NewConn returns a Conn that owns c. silence is the heartbeat timeout, and each side sends
// heartbeats at a shorter interval.
func NewConn(c net.Conn, silence time.Duration) *Conn {
	return &Conn{conn: c, silence: silence, queue: make(chan Message, maxQueue)}
}

// Send puts a message into the queue. It fails with ErrBehind where that is full.
func (c *Conn) Send(m Message) error {
	select {
	case c.queue <- m:
		return nil
	default:
		return ErrBehind
	}
}

// Run sends and receives until ctx ends, the connection breaks or handle fails, and closes the
// connection. handle is called for each message in order, by one goroutine; it must not block for
// long.
func (c *Conn) Run(ctx context.Context, handle func(Message) error) error {
	defer c.conn.Close()
	g, both := errgroup.WithContext(ctx)
	// A deadline in the past interrupts a blocked read or write.
	stop := context.AfterFunc(both, func() { _ = c.conn.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	g.Go(func() error { return c.write(both) })
	g.Go(func() error { return c.read(both, handle) })
	err := g.Wait()
	// A context cancels its children one by one. If the other end of the connection runs under ctx
	// too, it may close before this end sees the cancellation, which is the real cause.
	if errors.Is(err, errClosed) && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// pieces reads and writes the connection during one Run. It renews the deadline for each piece of a
// message, so that a large message may take longer than the heartbeat timeout.
type pieces struct {
	*Conn
	ctx context.Context
}

// pieceBytes is the size of one write.
const pieceBytes = 64 << 10

func (p pieces) Read(b []byte) (int, error) {
	if err := p.renew(p.conn.SetReadDeadline); err != nil {
		return 0, err
	}
	return p.conn.Read(b)
}

func (p pieces) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		if err = p.renew(p.conn.SetWriteDeadline); err == nil {
			var more int
			more, err = p.conn.Write(b[n:min(len(b), n+pieceBytes)])
			n += more
		}
	}
	return n, err
}

// renew extends a deadline. It returns an error if Run has ended, so that the new deadline cannot
// undo the cancellation.
func (p pieces) renew(set func(time.Time) error) error {
	if err := set(time.Now().Add(p.silence)); err != nil {
		return err
	}
	return context.Cause(p.ctx)
}

// write sends the queued messages until ctx ends or a write fails. It also sends an empty message
// as a heartbeat at each tick. It flushes only when the queue is empty, so that messages share a
// write.
func (c *Conn) write(ctx context.Context) error {
	w := bufio.NewWriter(pieces{c, ctx})
	period := exchange.SignsOfLife(c.silence)
	tick := time.NewTimer(period)
	defer tick.Stop()
	for {
		var m Message
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case m = <-c.queue:
		case <-tick.C:
			tick.Reset(time.Until(sleep.NextTick(time.Now(), period)))
		}
		if err := put(w, m, maxFrame); err != nil {
			return c.explain(ctx, err)
		}
		if len(c.queue) > 0 {
			continue
		}
		if err := w.Flush(); err != nil {
			return c.explain(ctx, err)
		}
	}
}

func (c *Conn) read(ctx context.Context, handle func(Message) error) error {
	r := bufio.NewReader(pieces{c, ctx})
	for {
		m, err := readWhole(r, maxFrame)
		if err != nil {
			return c.explain(ctx, err)
		}
		if err := handle(m); err != nil {
			return err
		}
	}
}

// readMessage reads one frame.
func readMessage(r io.Reader) (Message, error) {
	var header [4]byte
	if _, err := io.ReadFull(r, header[:]); err != nil {
		return Message{}, err
	}
	size := int64(binary.BigEndian.Uint32(header[:]))
	if size > maxFrame {
		return Message{}, fmt.Errorf("%w of %d bytes: the limit is %d", ErrMessage, size, maxFrame)
	}
	text, err := io.ReadAll(io.LimitReader(r, size)) // allocates as it reads, because size is unverified
	if err != nil {
		return Message{}, err
	}
	if int64(len(text)) < size {
		return Message{}, io.ErrUnexpectedEOF
	}
	return decode(text)
}

// explain converts a connection error into a readable cause.
func (c *Conn) explain(ctx context.Context, err error) error {
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("%w for %v", ErrSilent, duration.Format(c.silence))
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.ErrClosedPipe),
		errors.Is(err, syscall.EPIPE), errors.Is(err, syscall.ECONNRESET): // depends on which call notices
		return errClosed
	}
	return err
}

var errClosed = errors.New("the connection was closed")
