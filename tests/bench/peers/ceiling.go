package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/weirstream/weir/tests/bench/proc"
)

// ceiling is workload W0: what the broker gives to a client that does nothing else, on the core that systems have.
func (b *bench) ceiling(ctx context.Context, w workload, r *report) error {
	for turn := len(r.results) / 2; turn < b.repeat; turn++ {
		if err := b.extremes(ctx, fmt.Sprintf("ceiling-%d", turn), w, r); err != nil {
			return err
		}
	}
	return nil
}

// extremes writes a topic and reads it again.
func (b *bench) extremes(ctx context.Context, topic string, w workload, r *report) error {
	if err := b.warmUp(ctx, w); err != nil {
		return err
	}
	if err := b.enter(ctx); err != nil {
		return err
	}
	defer b.leave()
	if err := errors.Join(b.create(ctx, topic, w.partitions()), proc.Pin(ctx, os.Getpid(), proc.SystemCore)); err != nil {
		return err
	}
	writing, written, err := b.extreme("writing", func() (int64, error) { return b.flood(ctx, topic, w) })
	reading, read, err2 := b.extreme("reading", func() (int64, error) { return b.drain(ctx, topic) })
	if err = errors.Join(err, err2); err == nil && read != written {
		err = fmt.Errorf("%d records were written, and %d are there", written, read)
	}
	if err == nil {
		err = errors.Join(r.add(writing), r.add(reading))
	}
	return errors.Join(err, proc.Pin(ctx, os.Getpid(), proc.AllCores), b.remove(ctx, topic))
}

// extreme measures this process and the broker while it does something with records, and returns how many those were.
func (b *bench) extreme(name string, do func() (int64, error)) (result, int64, error) {
	one := result{System: name, Load: load(), At: time.Now().UTC().Truncate(time.Second)}
	system, _ := proc.Used(os.Getpid())
	broker, _ := proc.Used(b.pid)
	machine, began := proc.Busy(), time.Now()
	records, err := do()
	if err != nil {
		return one, 0, err
	}
	seconds, n := time.Since(began).Seconds(), float64(records)
	now, _ := proc.Used(os.Getpid())
	of, _ := proc.Used(b.pid)
	one.figures = figures{CPU: (now - system) * 1e6 / n, BrokerCPU: (of - broker) * 1e6 / n, Rate: n / seconds,
		Others: (proc.Busy() - machine - (now - system) - (of - broker)) / seconds}
	return one, records, nil
}
