// Package trend adds to the status what no single moment shows: which records were dropped lately,
// whether the input, a watermark or a sink has stopped, how state grows, and when a disk will be full.
//
// Each instance watches its own counters, state and disks, and the coordinator adds them up.
// Stalled watermarks are not added up. A watermark depends on all partitions, so the job's status
// shows only the stalls that the coordinator has found in the combined status.
package trend

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/internal/report/jobstatus"
)

// sampleInterval is the time between two samples of the job and of the disks.
const sampleInterval = 5 * time.Second

// Watcher remembers earlier statuses of one instance. The zero value is ready, and any goroutine may
// use it.
type Watcher struct {
	// Logger, unless it is nil, is told why an operator has no result yet.
	Logger *slog.Logger

	mu      sync.Mutex // guards the fields below
	records recentRecords
	states  stateSizes
	ages    deliveryAges
	outages inputOutages
	disks   []jobstatus.Disk
	attempt attempt
}

// attempt is what a Watcher forgets when another attempt begins.
type attempt struct {
	number int64
	// running is when the attempt was first seen running.
	running time.Time
	// The detectors compare successive statuses of the job; package jobstatus describes each.
	stallDetector jobstatus.StallDetector
	driftDetector jobstatus.DriftDetector
	silences      jobstatus.SilenceDetector
	progress      jobstatus.ProgressDetector
	// noProgressSeconds, stalls and drifts are the latest results of the detectors.
	noProgressSeconds float64
	stalls            []jobstatus.Stall
	drifts            []jobstatus.Drift
	sinks             deliveryWaits
}

// Watch takes samples until stop is called, so that trends do not depend on how often clients ask.
// job returns the status of the whole job, and calls Fill for the part of this instance. On a follower
// the brief is enough, because the job's status shows only what the coordinator's detectors find.
func (w *Watcher) Watch(job func() jobstatus.Status, volumes []*Volume) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())

	// statfs cannot be interrupted, and hangs on a network file system whose server is down. Neither
	// the status nor stop waits for this goroutine.
	go func() {
		w.sampleDisks(volumes)
		for sleep.For(ctx, sampleInterval) == nil {
			w.sampleDisks(volumes)
		}
	}()

	var running sync.WaitGroup
	running.Go(func() {
		for sleep.For(ctx, sampleInterval) == nil {
			for _, hint := range w.sampleJob(jobstatus.Complete(job())) {
				if w.Logger != nil {
					w.Logger.Info(hint)
				}
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func (w *Watcher) sampleDisks(volumes []*Volume) {
	var disks []jobstatus.Disk
	for _, v := range volumes {
		if d, known := v.sample(time.Now()); known {
			disks = append(disks, d)
		}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.disks = disks
}

// sampleJob passes the status of the whole job to the detectors, if the attempt that Fill saw last
// is running. It returns the hints to log about operators that have no result yet.
func (w *Watcher) sampleJob(job jobstatus.Status) (hints []string) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if job.Attempt == w.attempt.number && job.State == jobstatus.Running {
		w.attempt.stalls = w.attempt.stallDetector.Observe(&job)
		w.attempt.drifts = w.attempt.driftDetector.Observe(&job)
		w.attempt.noProgressSeconds = w.attempt.progress.Observe(&job)
		hints = w.attempt.silences.Observe(&job)
	}
	return hints
}

// Fill takes note of the status of this instance, and adds the trends and the disks to it.
func (w *Watcher) Fill(own *jobstatus.Status) {
	w.mu.Lock()
	defer w.mu.Unlock()

	now := time.Now()
	if own.Attempt > w.attempt.number {
		w.attempt = attempt{number: own.Attempt}
		w.records.restart()
		w.outages.restart(now)
	}

	own.Recent = new(jobstatus.Recent)
	if own.Attempt == w.attempt.number { // a slow caller may bring the status of an earlier attempt
		w.records.observe(now, own.RecordTotals())
		w.fillRunning(now, own)
	}
	own.Recent.Records = w.records.list(now)

	for _, d := range w.disks {
		d.Instance = own.Instance
		own.Disks = append(own.Disks, d)
	}
}

// fillRunning adds the trends that only a running attempt has.
func (w *Watcher) fillRunning(now time.Time, own *jobstatus.Status) {
	if own.State != jobstatus.Running {
		return
	}
	if w.attempt.running.IsZero() {
		w.attempt.running = now
	}

	own.Recent.RunningSeconds = now.Sub(w.attempt.running).Seconds()
	own.Recent.Stalls = w.attempt.stalls
	own.Recent.Drifts = w.attempt.drifts
	own.Recent.NoProgressSeconds = w.attempt.noProgressSeconds
	w.attempt.sinks.fill(now, own.Deliveries)
	w.ages.fill(now, own.Deliveries)
	own.Recent.SinceOutageSeconds = w.outages.observe(now, own)
	w.states.fillGrowth(now, own.States)
}
