package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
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
	if err := errors.Join(b.create(ctx, topic, w.partitions()), pin(ctx, os.Getpid(), systemCore)); err != nil {
		return err
	}
	var read int64
	err := errors.Join(
		b.extreme(r, "franz-go writes", w.records, func() error { return b.fill(ctx, topic, w) }),
		b.extreme(r, "franz-go reads", w.records, func() error { return b.read(ctx, topic, func(*kgo.Record) { read++ }) }),
		pin(ctx, os.Getpid(), allCores), b.remove(ctx, topic))
	if err == nil && read != w.records {
		err = fmt.Errorf("%d records were written, and %d are there", w.records, read)
	}
	return err
}

// extreme measures this process and the broker while it does something with so many records.
func (b *bench) extreme(r *report, name string, records int64, do func() error) error {
	one := result{System: name, Load: load(), At: time.Now().UTC().Truncate(time.Second)}
	system, _ := used(os.Getpid())
	broker, _ := used(b.pid)
	machine, began := busy(), time.Now()
	if err := do(); err != nil {
		return err
	}
	seconds, n := time.Since(began).Seconds(), float64(records)
	now, _ := used(os.Getpid())
	of, _ := used(b.pid)
	one.figures = figures{CPU: (now - system) * 1e6 / n, BrokerCPU: (of - broker) * 1e6 / n, Rate: n / seconds,
		Others: (busy() - machine - (now - system) - (of - broker)) / seconds}
	return r.add(one)
}
