package main

import (
	"context"
	"os"
	"slices"
	"time"
)

const (
	// pace is how many records are sent each second as a rule, whatever comes back.
	pace = 20_000
	// slowPace is for three processes on one core that keep their state on disk.
	slowPace = 5_000
	// shortest is the least number of records, for a JVM takes its time to start.
	shortest = 15 * pace
)

// latency is what a record takes from the moment that it was to be sent to the moment that a read_committed reader has its result.
type latency struct {
	P50  float64 `json:"p50_ms,omitempty"`
	P99  float64 `json:"p99_ms,omitempty"`
	P999 float64 `json:"p999_ms,omitempty"`
	// Offered is how many records came each second.
	Offered float64 `json:"offered_per_s,omitempty"`
	// Cores is how much of one the system used, from its start on.
	Cores float64 `json:"cores,omitempty"`
	// Late is how long a record waited to be sent at worst, which is in the latencies.
	Late float64 `json:"sender_late_ms,omitempty"`
}

// latencies are those of the records that count, in milliseconds.
type latencies struct{ ms []float64 }

func (l *latencies) take(_ int32, due, now time.Time) {
	l.ms = append(l.ms, now.Sub(due).Seconds()*1000)
}

// quantiles are the latencies that 50, 99 and 99.9 % of the records kept.
func (l *latencies) quantiles() (p50, p99, p999 float64) {
	slices.Sort(l.ms)
	at := func(share float64) float64 { return l.ms[int(share*float64(len(l.ms)-1))] }
	return at(0.5), at(0.99), at(0.999)
}

// paced measures a cell whose input comes while it runs.
func (b *bench) paced(ctx context.Context, c cell, j job, r *result) error {
	r.Offered = pace
	if c.loaded != "" {
		rate, err := b.load(c)
		if err != nil {
			return err
		}
		c.workload = c.at(rate)
		r.Offered = float64(c.rate)
	}
	ctx, cancel := context.WithTimeout(ctx, c.lasts()+2*patience)
	defer cancel()
	if err := b.create(ctx, j.in, c.partitions()); err != nil {
		return err
	}
	var l latencies
	s := newStream(c.workload, l.take)
	p, err := b.start(ctx, c, j)
	if err != nil {
		return err
	}
	err = s.flow(ctx, j)
	cpu, _ := used(p.cmd.Process.Pid)
	r.Late, r.PeakMB, r.Cores = s.late.Seconds()*1000, peakMB(p.cmd.Process.Pid), cpu/time.Since(p.began).Seconds()
	if err := p.end(err); err != nil {
		return err
	}
	if err := pin(ctx, os.Getpid(), allCores); err != nil {
		return err
	}
	if err := b.judge(ctx, j.out, newOracle(c.workload)); err != nil {
		return err
	}
	r.P50, r.P99, r.P999 = l.quantiles()
	return nil
}
