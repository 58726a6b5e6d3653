package deliver

import (
	"context"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// A writer of files takes records long before it makes them durable, because it keeps each file
// open for as long as the option roll.every says. The code here makes it close its files early:
// when someone waits for the results, and when reading ends.

// Flush ends the wait for roll.every. From now on, a partition makes its records durable whenever it
// has reached the end of its topic. Call it before waiting for a lag of zero. It does not block.
func (g *Group) Flush() {
	for _, r := range g.readers {
		if r.flushing.Swap(true) {
			continue
		}
		for _, p := range r.partitions {
			signal(p.fetched)
		}
	}
}

// buffers reports whether a writer has taken records that are not durable.
func (g *Group) buffers() bool {
	return slices.ContainsFunc(g.readers, func(r *reader) bool {
		return slices.ContainsFunc(r.partitions, func(p *partition) bool { return p.progress().buffered > 0 })
	})
}

// flushAtEnd implements Group.Flush for a partition whose writer has taken all records before next.
// It retries failures, and returns an error only when ctx ends, or when the cursor that the
// destination stores has changed unexpectedly (destination.ErrMoved).
func (p *partition) flushAtEnd(ctx, calls context.Context, next record.Position) error {
	// Flush only after Group.Flush, if the writer has records that are not durable, and if the
	// partition has no more records to deliver.
	if now := p.progress(); !p.reader.flushing.Load() || now.buffered == 0 || next.Offset < now.end {
		return nil
	}
	for err := p.flush(calls); err != nil; err = p.flush(calls) {
		if err := p.awaitRetry(ctx, err, destination.Batch{Next: next}); err != nil {
			return err
		}
	}
	return nil
}

// flushLast tries once to make the taken records durable when reading ends. If that fails, the
// cursor stays before them, so they are read again later.
func (p *partition) flushLast(calls context.Context) {
	if calls.Err() != nil {
		return
	}
	if err := p.flush(calls); err != nil && !errors.Is(err, destination.ErrMoved) {
		p.reader.logger.Info("the last records are not written yet, and will be read again",
			"partition", p.number, "error", err)
	}
}

// flush makes the taken records durable and advances the cursor. It does nothing for a writer that
// does not buffer records.
func (p *partition) flush(ctx context.Context) error {
	f, ok := p.writer.(destination.Flusher)
	if !ok {
		return nil
	}
	cursor, err := f.Flush(ctx)
	if err == nil {
		p.advance(destination.Progress{Cursor: cursor}, cursor)
	}
	return err
}
