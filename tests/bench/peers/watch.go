package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/weirstream/weir/tests/bench/proc"

	"github.com/weirstream/weir/internal/base/sleep"
)

// moment is a sample taken when more output became visible to read_committed consumers.
type moment struct {
	// at counts from the start of the process.
	at time.Duration
	// committed is how many records have results.
	committed int64
	// system, broker and machine are CPU seconds so far.
	system, broker, machine float64
	// durable is how many bytes have gone into checkpoints, where that is measured.
	durable int64
}

// watched has the external observations of a run.
type watched struct {
	moments []moment
	peakMB  float64
	// taken are the checkpoints from the start to the last result.
	taken checkpoints
	// cut is true if the run was ended before all records were done.
	cut bool
}

// watch follows a process until it has committed the results of all records, and nothing more comes
// for a while. It polls the last stable offsets of the output topic, and takes a sample whenever
// new results have appeared. The sum of those offsets stands for the number of results, although it
// includes the transaction markers.
//
// It returns early, with w.cut set, if the run has lasted long enough, or if a grown workload has
// stopped sending (cell.over).
func (b *bench) watch(ctx context.Context, p *process, c cell, j job) (w watched, err error) {
	longest, sent := c.longest(), uploads{}
	ctx, cancel := context.WithTimeoutCause(ctx, longest, fmt.Errorf("not done after %v", longest))
	defer cancel()
	pid := p.cmd.Process.Pid
	quiet, before := max(time.Second, 2*c.interval), int64(0)
	for last := time.Now(); ; {
		cpu, running := proc.Used(pid)
		ends, err := b.committed(ctx, j.out)
		if err != nil {
			return w, errors.Join(err, context.Cause(ctx))
		}
		now, sum := time.Now(), int64(0)
		for _, end := range ends {
			sum += end
		}
		w.peakMB = max(w.peakMB, proc.PeakMB(pid))
		// A transaction without results still leaves a marker in each partition, and those are no progress.
		if sum > before+int64(len(ends)) {
			of, _ := proc.Used(b.pid)
			m := moment{
				at: now.Sub(p.began), committed: sum, system: cpu, broker: of, machine: proc.Busy(),
				durable: sent.look(b.durable(c, j)),
			}
			w.moments, last = append(w.moments, m), now
			if sum >= c.records {
				// Query only now: an earlier query would cost the system CPU, and later checkpoints
				// are empty.
				w.taken, _ = j.checkpoints(ctx, c.program) // on error the table omits the figure
			}
		}
		before = sum
		switch {
		case sum >= c.records && (!running || now.Sub(last) > quiet):
			return w, nil
		case running && (w.suffices(c.workload, now.Sub(p.began)) || c.over != nil && c.over.Load()):
			w.cut = true
			w.taken, _ = j.checkpoints(ctx, c.program) // as above
			return w, nil
		case !running:
			return w, fmt.Errorf("the process ended after %d of %d records", sum, c.records)
		}
		if err := sleep.For(ctx, pause(now.Sub(p.began), c.interval)); err != nil {
			return w, fmt.Errorf("%w, with %d of %d records", context.Cause(ctx), sum, c.records)
		}
	}
}

// suffices reports whether a run may be cut short after the duration lasted. The run must have
// lasted longer than the constant enough. A workload with the flag full is measured only once its
// state has all keys, so it must also have run for half that time since then. Half is sufficient,
// because startup is over by then.
func (w watched) suffices(of workload, lasted time.Duration) bool {
	if !of.shortens() || lasted <= enough {
		return false
	}
	if !of.full {
		return true
	}
	full := slices.IndexFunc(w.moments, func(m moment) bool { return m.committed >= of.start() })
	return full >= 0 && lasted-w.moments[full].at > enough/2
}

// pause returns the polling interval for a run of the duration lasted. Each poll costs the broker
// CPU. The interval therefore grows, so that a slow system gets no more polls per record than a
// fast one. It is capped at a third of the commit interval, and at a third of a second.
func pause(lasted, interval time.Duration) time.Duration {
	return max(10*time.Millisecond, min(lasted/200, interval/3, time.Second/3))
}

// figures are the steady-state costs of a run.
type figures struct {
	// CPU and BrokerCPU are CPU microseconds per record.
	CPU       float64 `json:"cpu_us,omitempty"`
	BrokerCPU float64 `json:"broker_cpu_us,omitempty"`
	// Rate is records a second.
	Rate float64 `json:"rate,omitempty"`
	// Interval is the observed time between commits, in milliseconds.
	Interval float64 `json:"seen_interval_ms,omitempty"`
	// Durable is how many bytes go into checkpoints for each record.
	Durable float64 `json:"durable_bytes,omitempty"`
	// Others is how many cores were busy with anything but the system and the broker, including
	// this harness.
	Others float64 `json:"others_cores,omitempty"`
}

// others returns Others for display, clamped to 0. Others is a difference of counters that are not
// read simultaneously, so it can be slightly negative.
func (f figures) others() float64 { return max(0, f.Others) }

// steady computes the figures of a run without its warm-up. It begins at the first commit that has
// at least the given number of records (after). It ends at the second-to-last commit, because the
// last one has fewer records but still takes a whole interval, which would lower the rate.
func steady(all []moment, after int64, interval time.Duration) (figures, error) {
	from, to := 0, len(all)-2
	for from < len(all) && all[from].committed < after {
		from++
	}
	if from >= to {
		return figures{}, fmt.Errorf("only %d commits were seen: too few records for this interval", len(all))
	}
	a, z := all[from], all[to]
	n, seconds := float64(z.committed-a.committed), (z.at - a.at).Seconds()
	system, broker := z.system-a.system, z.broker-a.broker
	// A commit reaches the partitions one after the other, so two samples can show the same commit.
	// Samples that are at most half an interval apart therefore count as one.
	commits, last := 0, a.at
	for _, m := range all[from : to+1] {
		if m.at-last > interval/2 {
			commits, last = commits+1, m.at
		}
	}
	return figures{
		CPU: system * 1e6 / n, BrokerCPU: broker * 1e6 / n, Rate: n / seconds,
		Interval: seconds * 1000 / float64(max(commits, 1)), Others: (z.machine - a.machine - system - broker) / seconds,
		Durable: float64(z.durable-a.durable) / n,
	}, nil
}
