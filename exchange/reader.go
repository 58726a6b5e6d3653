package exchange

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync/atomic"
	"time"

	"github.com/weirstream/weir/internal/base/reuse"
	"github.com/weirstream/weir/internal/formats/duration"
)

// This file is the goroutine that reads a link's connection. It validates each frame, and passes it
// to this process's end of the channel that the frame names.

const (
	// readSize is the size of the connection's read buffer, in bytes.
	readSize = 64 << 10
	// readPiece is the size of the pieces in which a large frame is read. The timeout stalledAfter
	// applies to each piece, so that a large frame on a slow connection does not count as stalled.
	readPiece = 256 << 10
)

// read passes incoming frames to their channels. It blocks only on the peer: a channel accepts
// everything within its credit, and exceeding the credit is a protocol violation.
func (l *Link) read() error {
	r := linkReader{
		link: l, frames: frames{
			conn: l.conn, silence: l.mesh.silence, buf: bufio.NewReaderSize(l.conn, readSize), heard: &l.heard,
		},
	}
	for {
		if err := r.next(); err != nil {
			return err
		}
	}
}

// linkReader decodes the frames of a link.
type linkReader struct {
	link   *Link
	frames frames
	// raw is the header of the current frame. small is a reused buffer for short bodies other than
	// batches.
	raw   [frameHeader]byte
	small [256]byte
}

// next reads and dispatches one frame.
func (r *linkReader) next() error {
	if err := r.frames.wait(); err != nil {
		return err
	}
	if err := r.frames.read(r.raw[:]); err != nil {
		return err
	}
	h, err := parseHeader(&r.raw)
	if err != nil {
		return err
	}
	if h.kind == frameAlive {
		_, err := r.body(h)
		return err
	}
	to := r.link.mesh.halves[h.number]
	// The channel must exist and lead to this peer. Its sending end receives only credit, and its
	// receiving end receives everything else.
	if to == nil || to.outbox != r.link.outbox || to.sends != (h.kind == frameCredit) {
		return fmt.Errorf("%w: a frame of kind %d for channel %d, which is none of this connection's",
			ErrProtocol, h.kind, h.number)
	}
	if h.kind == frameBatch && to.granted.Load() <= to.received {
		return fmt.Errorf("%w: a batch beyond the credit of channel %d", ErrProtocol, h.number)
	}
	body, err := r.body(h)
	if err != nil {
		return err
	}
	r.link.stats.BytesIn.Add(int64(h.size + frameHeader))
	switch h.kind {
	case frameBatch:
		return r.batch(to, body)
	case frameBarrier:
		return r.barrier(to, body)
	case frameCredit:
		return r.credit(to, body)
	case frameWatermark:
		w, err := decodeWatermark(body)
		if err == nil {
			to.channel.SendWatermark(w)
		}
		return err
	}
	return fmt.Errorf("%w: a frame of unknown kind %d", ErrProtocol, h.kind)
}

// body reads the body of a frame. The records of a batch point into the body, so each batch gets
// its own buffer from the pool. If batches shared a buffer, a small batch could keep more memory
// alive than its channel accounts for.
func (r *linkReader) body(h header) ([]byte, error) {
	body := r.small[:min(h.size, len(r.small))]
	if h.kind == frameBatch || h.size > len(body) {
		body = reuse.Take(min(h.size, firstPiece))
	}
	for at := 0; ; body = enlarged(body, h.size) {
		if err := r.frames.read(body[at:]); err != nil {
			return nil, err
		}
		at = len(body)
		if at == h.size {
			return body, h.check(&r.raw, body)
		}
	}
}

// firstPiece limits the allocation for a body before any of it has arrived, because the length in a
// header is unverified. All frames with more than one record are smaller.
const firstPiece = readPiece

// enlarged copies a partly read body into a slice of twice its length, but of at most size bytes.
func enlarged(body []byte, size int) []byte {
	more := make([]byte, min(2*len(body), size))
	copy(more, body)
	return more
}

// batch decodes and checks a frame of records, charges it to the credit, and queues it. The batch
// takes ownership of body.
func (r *linkReader) batch(to *half, body []byte) error {
	b, err := decodeBatch(body, r.link.mesh.spare.sized)
	if err != nil {
		return err
	}
	if err := r.link.mesh.known.check(b.Records); err != nil {
		return err
	}
	b.Adopt(body)
	to.received += int64(b.Bytes)
	r.link.stats.BatchesIn.Add(1)
	to.channel.Send(Message{Batch: b})
	return nil
}

func (r *linkReader) barrier(to *half, body []byte) error {
	b, err := decodeBarrier(body)
	if err != nil {
		return err
	}
	if to.channel.barriers.Load() >= maxBarriers {
		return fmt.Errorf("%w: more than %d barriers wait in channel %d", ErrProtocol, maxBarriers, to.number)
	}
	to.channel.Send(Message{Barrier: b})
	return nil
}

// credit adds a grant to a sending half, and tells the link's writer that the half may continue.
func (r *linkReader) credit(to *half, body []byte) error {
	n, err := decodeCredit(body)
	if err != nil {
		return err
	}
	if to.credit.Add(n) > maxCredit {
		return fmt.Errorf("%w: a credit of more than %d bytes for channel %d", ErrProtocol, int64(maxCredit), to.number)
	}
	to.mark()
	return nil
}

// frames reads from a connection and enforces the heartbeat timeout, which is in the field silence.
// No timeout applies before the first frame, because the peer's restore may take longer than the
// local one.
type frames struct {
	conn    net.Conn
	silence time.Duration
	// heard points to Link.heard.
	heard *atomic.Bool
	buf   *bufio.Reader
	// limited says that the connection has a deadline.
	limited bool
}

// ErrSilent ends a link whose peer's heartbeat has timed out although the connection is still open.
var ErrSilent = errors.New("the other instance has not been heard of")

var (
	errClosed = errors.New("the other instance has closed the connection for batches")
	errCut    = errors.New("the connection for batches broke within a frame")
)

// wait waits for the next frame.
func (f *frames) wait() error {
	if f.buf.Buffered() > 0 {
		return nil
	}
	var limit time.Time
	if f.heard.Load() && f.silence > 0 {
		limit = time.Now().Add(f.silence)
	}
	if f.limited || !limit.IsZero() {
		_ = f.conn.SetReadDeadline(limit) // if this fails, the read reports the cause
		f.limited = !limit.IsZero()
	}
	_, err := f.buf.Peek(1)
	if err == nil {
		f.heard.Store(true)
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return fmt.Errorf("%w for %v", ErrSilent, duration.Format(f.silence))
	}
	if errors.Is(err, io.EOF) {
		return errClosed
	}
	return broke(err)
}

// broke adds context to an error of the connection.
func broke(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the connection for batches broke: %w", err)
}

// read fills p, which is part of a frame that has begun.
func (f *frames) read(p []byte) error {
	for len(p) > 0 {
		piece := p[:min(len(p), readPiece)]
		if f.buf.Buffered() < len(piece) {
			_ = f.conn.SetReadDeadline(time.Now().Add(stalledAfter)) // if this fails, the read reports the cause
			f.limited = true
		}
		n, err := io.ReadFull(f.buf, piece)
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			return fmt.Errorf("the other instance has sent %d of %d bytes of a frame in %v: %w",
				n, len(piece), stalledAfter, err)
		case errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF):
			return errCut
		case err != nil:
			return broke(err)
		}
		p = p[len(piece):]
	}
	return nil
}
