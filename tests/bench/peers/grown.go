package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/base/sleep"
)

// growth writes input that first builds a large state and then updates it. It slows down if the
// system does not keep up.
type growth struct {
	*bench
	cell
	job
	running *process
	records *input
	client  *kgo.Client
	written int64
	// from and to are the checkpoint statistics at the start and the end of the updates.
	from, to checkpoints
	// built is the time from the start of the process to the first update.
	built time.Duration
}

// ahead returns the maximum backlog, in records, while the state is built. Only committed results
// reduce the backlog, so a longer commit interval needs a larger one.
func (c cell) ahead() int64 { return 400_000 * int64(1+c.interval/(5*time.Second)) }

// grown builds the state of a cell, and then measures the cost of updating it.
func (b *bench) grown(ctx context.Context, c cell, j job, r *result) error {
	// The broker retains little more than the backlog. It shares this machine's page cache with the
	// system, unlike in production, and the whole input would push the system's state out of it.
	kept := 3 * c.ahead() * largeBytes / int64(c.partitions())
	if err := b.create(ctx, j.in, c.partitions(), fmt.Sprint("retention.bytes=", kept), "segment.bytes=16777216",
		"file.delete.delay.ms=1000"); err != nil {
		return err
	}
	client, err := b.producer(j.in)
	if err != nil {
		return err
	}
	defer client.Close()
	c.over = new(atomic.Bool)
	p, err := b.start(ctx, c, j)
	if err != nil {
		return err
	}
	g, sent := &growth{bench: b, cell: c, job: j, running: p, records: newInput(c.workload), client: client},
		make(chan error, 1)
	both, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() {
		err := g.send(both)
		if err != nil {
			stop(err)
		}
		sent <- err
	}()
	w, err := b.watch(both, p, c, j)
	stop(err)
	err = p.end(errors.Join(err, <-sent))
	r.Checkpoint, r.Acknowledged = g.to.mean(g.from)
	// Only the samples of the update phase count.
	w.moments = slices.DeleteFunc(w.moments, func(m moment) bool { return m.at < g.built })
	return b.conclude(ctx, c, j, r, w, err)
}

// send writes the input in two phases. It first writes each key once, and waits until the system
// has committed all results and has come to rest. It then updates a hundredth of the keys in each
// second, which is the phase that is measured.
func (g *growth) send(ctx context.Context) (err error) {
	for most := g.ahead(); g.written < g.keys; {
		g.write(ctx, min(most/4, g.keys-g.written))
		if err := g.caughtUp(ctx, most); err != nil {
			return err
		}
	}
	if err := g.caughtUp(ctx, 0); err != nil {
		return err
	}
	// RocksDB has much left to compact by now, on the same core. That is a cost of building the state, not of changing it.
	if err := g.running.awaitRest(ctx, 5*time.Second); err != nil {
		return err
	}
	if g.from, err = g.checkpoints(ctx, g.program); err != nil {
		return err
	}
	g.built = time.Since(g.running.began)
	// The updates of each second are written in this many portions.
	const steps = 10
	each := max(1, g.keys/100/steps)
	ticks := time.NewTicker(time.Second / steps)
	defer ticks.Stop()
	for end := time.Now().Add(g.changes()); g.written < g.cell.records && time.Now().Before(end); {
		<-ticks.C
		// Results appear only once per commit interval, so some lag is normal. The input pauses if
		// the system is behind by more than two intervals and three seconds of updates.
		behind := each * steps * int64(3+2*g.interval/time.Second)
		if err := g.caughtUp(ctx, behind); err != nil {
			return err
		}
		g.write(ctx, min(each, g.cell.records-g.written))
	}
	g.to, err = g.checkpoints(ctx, g.program)
	// If the time has run out before all records were sent, tell the watcher not to wait for the
	// rest. The system is lagging, and more input would show nothing new.
	g.over.Store(g.written < g.cell.records)
	return errors.Join(err, g.client.Flush(ctx))
}

func (g *growth) write(ctx context.Context, n int64) {
	for range n {
		g.client.Produce(ctx, g.records.next(), nil) // a failed write shows up as a missing result
	}
	g.written += n
}

// caughtUp waits until the number of records without a committed result is at most behind.
func (g *growth) caughtUp(ctx context.Context, behind int64) error {
	for {
		ends, err := g.committed(ctx, g.out)
		if err != nil {
			return err
		}
		left := g.written - behind
		for _, end := range ends {
			left -= end
		}
		if left <= 0 {
			return nil
		}
		if err := sleep.For(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
}
