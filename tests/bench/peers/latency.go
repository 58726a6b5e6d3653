package main

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/tests/bench/proc"
)

const (
	// pace is the default input rate in records per second. The sender does not wait for results.
	pace = 20_000
	// shortest is the fewest records to which -scale may reduce a paced workload, because a JVM
	// starts slowly.
	shortest = 15 * pace
)

// latency is the time from a record's scheduled send time until a read_committed consumer has its
// result.
type latency struct {
	P50  float64 `json:"p50_ms,omitempty"`
	P99  float64 `json:"p99_ms,omitempty"`
	P999 float64 `json:"p999_ms,omitempty"`
	// Offered is the input rate in records per second.
	Offered float64 `json:"offered_per_s,omitempty"`
	// Cores is the share of a core that the system used during the measurement. BrokerCores is the
	// broker's share, including its work for the sender and the receiver.
	Cores       float64 `json:"cores,omitempty"`
	BrokerCores float64 `json:"broker_cores,omitempty"`
	// Late is the longest delay in sending a record. The latencies include it.
	Late float64 `json:"sender_late_ms,omitempty"`
	// Behind is true if latency kept growing. The figures then reflect only the length of the run.
	Behind bool `json:"fell_behind,omitempty"`
}

// latencies has the latency of each measured record, in milliseconds.
type latencies struct{ ms []float64 }

func (l *latencies) take(_ int32, due, now time.Time) {
	l.ms = append(l.ms, now.Sub(due).Seconds()*1000)
}

// grow reports whether the median of the last quarter exceeds that of the first by over a second.
func (l *latencies) grow() bool {
	quarter := max(1, len(l.ms)/4)
	return newSpread(l.ms[len(l.ms)-quarter:]).median > newSpread(l.ms[:quarter]).median+1000
}

// quantiles returns the 50th, 99th and 99.9th percentiles.
func (l *latencies) quantiles() (p50, p99, p999 float64) {
	sorted := slices.Sorted(slices.Values(l.ms))
	at := func(share float64) float64 { return sorted[int(share*float64(len(sorted)-1))] }
	return at(0.5), at(0.99), at(0.999)
}

// paced measures a cell whose input arrives at a fixed rate during the run.
func (b *bench) paced(ctx context.Context, c cell, j job, r *result) error {
	if err := b.create(ctx, j.in, c.partitions()); err != nil {
		return err
	}
	p, err := b.start(ctx, c, j)
	if err != nil {
		return err
	}
	var (
		l                    latencies
		from                 time.Time
		before, brokerBefore float64
	)
	s := newStream(c.workload, func(partition int32, due, now time.Time) {
		if from.IsZero() {
			from = now
			before, _ = proc.Used(p.cmd.Process.Pid)
			brokerBefore, _ = proc.Used(b.pid)
		}
		l.take(partition, due, now)
	})
	err = p.during(ctx, func(ctx context.Context) error { return s.flow(ctx, j) })
	cpu, _ := proc.Used(p.cmd.Process.Pid)
	broker, _ := proc.Used(b.pid)
	seconds := time.Since(from).Seconds()
	r.Offered, r.Late = float64(cmp.Or(c.rate, pace)), s.late.Seconds()*1000
	r.PeakMB, r.Cores, r.BrokerCores = proc.PeakMB(p.cmd.Process.Pid), (cpu-before)/seconds, (broker-brokerBefore)/seconds
	if err := p.end(err); err != nil {
		return err
	}
	if err := b.judge(ctx, j.out, newOracle(c.workload)); err != nil {
		return err
	}
	r.P50, r.P99, r.P999 = l.quantiles()
	r.Behind, r.Interval = l.grow(), s.between.Seconds()*1000
	return nil
}
