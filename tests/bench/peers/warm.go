package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"time"
)

// warmUp exercises the broker until its JIT has compiled the code that w needs. Otherwise the first
// system measured would look worst.
func (b *bench) warmUp(ctx context.Context, w workload) (err error) {
	if !b.warm {
		b.warm, err = true, b.warmRecords(ctx)
	}
	// Before the first workload that measures latency, the broker's code for commits is warmed up
	// too. Such a workload has paced input. One that kills a process (killed) is paced as well, but
	// measures the time without results instead.
	if err == nil && w.paced && !w.killed && !b.practised {
		b.practised, err = true, b.warmCommits(ctx)
	}
	if err != nil {
		return fmt.Errorf("warming the broker up: %w", err)
	}
	return nil
}

// The broker is warm after steadyRuns consecutive runs without an improvement, or after mostWarmUps
// runs in all. A run is an improvement if the broker's CPU time is below the best so far,
// multiplied by the factor cheaper.
const (
	steadyRuns  = 3
	cheaper     = 0.97
	mostWarmUps = 24
)

// warmRecords copies a topic until the broker's CPU time per record stops falling. A cold broker
// needs up to three times as much.
func (b *bench) warmRecords(ctx context.Context) error {
	const in = "in-warm"
	w := workload{work: copying, records: 10_000_000, keys: 1_000_000}
	if err := b.provide(ctx, in, w); err != nil {
		return err
	}
	cheapest, since := math.Inf(1), 0
	for run := 0; run < mostWarmUps && since < steadyRuns; run++ {
		one, err := b.rehearse(ctx, in, cell{workload: w, system: weir, interval: 100 * time.Millisecond})
		if err != nil {
			return err
		}
		since++
		if one.BrokerCPU < cheaper*cheapest {
			cheapest, since = one.BrokerCPU, 0
		}
		fmt.Fprintf(os.Stderr, "peers: warming the broker up, run %d: %.2f µs a record\n", run+1, one.BrokerCPU)
	}
	return b.remove(ctx, in)
}

// warmCommits makes the broker commit thousands of transactions, from Weir and from Go and Java
// consumer groups. warmRecords commits only a few hundred.
func (b *bench) warmCommits(ctx context.Context) error {
	w := workload{work: copying, records: 40 * pace, keys: 1_000_000, paced: true}
	for _, s := range []system{weir, franz, streams, weir} {
		one, err := b.rehearse(ctx, "", cell{workload: w, system: s, interval: 10 * time.Millisecond})
		if err != nil {
			return err
		}
		fmt.Fprintf(os.Stderr, "peers: warming the broker up, commits of %s: p99 %.0f ms\n", s.name, one.P99)
	}
	return nil
}

// rehearse runs a cell for the warm-up. The result is not stored, so a void one is an error.
func (b *bench) rehearse(ctx context.Context, in string, c cell) (result, error) {
	if err := b.enter(ctx); err != nil {
		return result{}, err
	}
	one, err := b.one(ctx, in, c)
	if one.Void != "" {
		err = errors.Join(err, errors.New(one.Void))
	}
	return one, err
}
