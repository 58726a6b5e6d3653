package exchange

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
)

// All channels to another instance share one connection, the link. This file is the goroutine that
// writes to it. It serves this process's end of each channel, called a half, in turn: a sending
// half writes records, barriers and watermarks, and a receiving half grants credit for more.

const (
	// writeSize is the number of bytes buffered for one write. Much larger writes are slower on
	// loopback and no faster elsewhere.
	writeSize = 32 << 10
	// writePiece limits the size of one write, because each has a deadline. A large record may take
	// several writes.
	writePiece = 256 << 10
)

// SignsOfLife returns the heartbeat interval between instances for a given heartbeat timeout,
// silence. There are four heartbeats per timeout. There are also at least four per second, because
// the peer may already be configured with a shorter timeout.
func SignsOfLife(silence time.Duration) time.Duration { return min(silence, time.Second) / 4 }

// write sends the pending frames of the link's halves, round-robin. It flushes when no half has
// anything left, and sends the heartbeats. It returns only with an error.
func (l *Link) write(ctx context.Context) error {
	l.grantAll()
	w := linkWriter{link: l}
	var life <-chan time.Time
	period := SignsOfLife(l.mesh.silence)
	if l.mesh.silence > 0 {
		life = time.After(period)
		w.alive()
	}
	var ready []*half
	for {
		ready = l.outbox.take(ready)
		for _, h := range ready {
			h.marked.Store(false) // clear first, so that a concurrent send marks the half again
			if err := w.serve(h); err != nil {
				return err
			}
		}
		if len(ready) > 0 {
			continue
		}
		if err := w.flush(); err != nil {
			return err
		}
		select {
		case <-l.outbox.filled:
		case <-life:
			life = time.After(time.Until(sleep.NextTick(time.Now(), period)))
			// Repeat heartbeats only once the peer has sent something. Until then it may restore
			// state for hours without reading, and they would fill the connection.
			if l.heard.Load() {
				w.alive()
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// grantAll grants each receiving channel its first window, which lets the peer begin.
func (l *Link) grantAll() {
	for _, h := range l.mesh.halves {
		if h.outbox == l.outbox && !h.sends {
			h.mark()
		}
	}
}

// linkWriter gathers frames.
type linkWriter struct {
	link *Link
	buf  []byte
}

// alive writes a heartbeat.
func (w *linkWriter) alive() {
	w.buf = appendFrame(w.buf, frameAlive, 0, 0, func(to []byte) []byte { return to })
}

// serve writes one frame of a sending half, or the grant of a receiving one.
func (w *linkWriter) serve(h *half) error {
	if h.sends {
		if err := w.send(h); err != nil {
			return err
		}
	} else if owed := h.owed.Swap(0); owed > 0 {
		h.granted.Add(owed)
		w.buf = appendFrame(w.buf, frameCredit, h.number, binary.MaxVarintLen64, func(to []byte) []byte {
			return binary.AppendUvarint(to, uint64(owed))
		})
	}
	if len(w.buf) >= writeSize {
		return w.flush()
	}
	return nil
}

// send writes the next piece of the channel's first message, if credit allows. A piece is a
// barrier, a watermark, or one frame of records that a watermark may follow. If more remains, the
// channel is served again after the others.
func (w *linkWriter) send(h *half) error {
	p, ok := h.channel.piece(h.credit.Load() > 0)
	if !ok {
		return nil
	}
	if p.batch {
		if err := w.records(h, p); err != nil {
			return err
		}
	} else if !p.hasWatermark {
		w.buf = appendFrame(w.buf, frameBarrier, h.number, maxBarrier(p.barrier),
			func(to []byte) []byte { return appendBarrier(to, p.barrier) })
	}
	if p.hasWatermark {
		w.buf = appendFrame(w.buf, frameWatermark, h.number, maxWatermark,
			func(to []byte) []byte { return appendWatermark(to, p.watermark) })
	}
	if p.last != nil {
		w.link.mesh.Recycle(p.last)
	}
	if !h.channel.Empty() {
		h.mark()
	}
	return nil
}

// records writes a frame of records.
func (w *linkWriter) records(h *half, p piece) error {
	if err := checkSize(p.records, p.size); err != nil {
		return err
	}
	at := len(w.buf) + frameHeader
	w.buf = appendFrame(w.buf, frameBatch, h.number, p.size, func(to []byte) []byte {
		return appendBatch(to, p.records, p.headers, 0)
	})
	h.credit.Add(-int64(weightOf(len(w.buf)-at, len(p.records), p.headers)))
	w.link.stats.BatchesOut.Add(1)
	return nil
}

// flush writes what is gathered.
func (w *linkWriter) flush() error {
	for rest := w.buf; len(rest) > 0; {
		piece := rest[:min(len(rest), writePiece)]
		if err := w.link.conn.SetWriteDeadline(time.Now().Add(stalledAfter)); err != nil {
			return broke(err)
		}
		n, err := w.link.conn.Write(piece)
		w.link.stats.BytesOut.Add(int64(n))
		if errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("the other instance has accepted %d of %d bytes in %v: %w", n, len(piece), stalledAfter, err)
		}
		if err != nil {
			return broke(err)
		}
		rest = rest[n:]
	}
	w.buf = w.buf[:0]
	if cap(w.buf) > 8*writeSize { // after a large record
		w.buf = nil
	}
	return nil
}
