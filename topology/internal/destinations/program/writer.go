package program

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/weirstream/weir/internal/remote/custom"
	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/internal/report/redact"
	"github.com/weirstream/weir/record"
)

// customBatch and customTimeout limit one call of a destination that a Go program has added.
const customBatch, customTimeout = 1000, time.Minute

// customDestination adapts a destination that a Go program has added.
type customDestination struct {
	target *custom.Target
	logger *slog.Logger
	// opened is set by the first Resume.
	opened custom.Destination
}

// Writer implements destination.Destination.
func (d *customDestination) Writer(int32) destination.Writer { return &customWriter{to: d} }

// Close implements destination.Destination.
func (d *customDestination) Close() {
	if d.opened == nil {
		return
	}
	if err := d.call(context.Background(), func(context.Context) error { return d.opened.Close() }); err != nil {
		d.logger.Warn("closing the destination failed", "error", err)
	}
}

// call runs code of the program with a timeout, and turns a panic into an error.
func (d *customDestination) call(ctx context.Context, f func(context.Context) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, customTimeout)
	defer cancel()
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v", p)
		}
		if err != nil {
			err = fmt.Errorf("%s: %w", d.target.Name, redact.Wrap(err))
		}
	}()
	return f(ctx)
}

// customWriter passes one partition to the program's destination, which stores the position
// together with the records.
type customWriter struct {
	to *customDestination
	// first is where a new destination starts. stored is the position that the destination is
	// expected to have.
	first, stored record.Position
	// inDoubt is true if the destination's position may differ from stored. A write that returned an
	// error may still have taken effect. And after a record was refused, an administrator may skip it
	// by changing the position in the destination. The next Write then reads the position again, and
	// returns ErrMoved if it has changed.
	inDoubt bool
}

// Resume implements destination.Resumer. It opens the program's destination if that is not open yet,
// and returns the position that the destination has stored for this partition.
func (w *customWriter) Resume(ctx context.Context, first record.Position, _ []int64) (_ record.Position, err error) {
	if d := w.to; d.opened == nil {
		err = d.call(ctx, func(ctx context.Context) error {
			opened, err := d.target.Open(ctx, maps.Clone(d.target.Options))
			if err == nil {
				d.opened = opened
			}
			return err
		})
	}
	w.first, w.inDoubt = first, false
	if err == nil {
		w.stored, err = w.load(ctx)
	}
	return w.cursor(), err
}

// load asks the destination for its stored position.
func (w *customWriter) load(ctx context.Context) (stored record.Position, err error) {
	err = w.to.call(ctx, func(ctx context.Context) (err error) {
		stored, err = w.to.opened.Resume(ctx, w.first)
		return err
	})
	return stored, err
}

// cursor returns the stored position with the topic name and the partition of w.first. Only the
// topic ID, the offset and the leader epoch are taken from the destination.
func (w *customWriter) cursor() record.Position {
	at := w.first
	at.TopicID, at.Offset, at.LeaderEpoch = w.stored.TopicID, w.stored.Offset, w.stored.LeaderEpoch
	return at
}

// Write implements destination.Writer. An empty batch reaches the destination only if it moves the
// position, as after a transaction marker. No new write starts once ctx has ended, but one that has
// started may go on until the context requests ends.
func (w *customWriter) Write(
	ctx, requests context.Context, b destination.Batch,
) (done destination.Progress, err error) {
	if w.inDoubt {
		if stored, err := w.load(ctx); err != nil {
			return done, err
		} else if stored != w.stored {
			return done, destination.ErrMoved
		}
	}
	n, refusal := b.Decodable(customBatch)
	switch {
	case ctx.Err() != nil:
		return done, ctx.Err()
	case refusal != nil:
		w.inDoubt = true // an administrator may skip the record
		return done, &destination.Error{Cause: refusal, Refused: true}
	case n == 0 && b.Next == w.cursor():
		return destination.Progress{Cursor: b.Next}, nil
	}
	next := b.After(n)
	err = w.to.call(requests, func(ctx context.Context) error {
		return w.to.opened.Write(ctx, b.Records[:n:n], w.stored, next)
	})
	if w.inDoubt = err != nil; w.inDoubt {
		return done, err
	}
	w.stored = next
	return destination.Progress{Taken: n, Cursor: next}, nil
}
