//go:build bench

package driver

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/bench/proc"
)

// job is a query that a system is running.
type job struct {
	pids []int
	// inputs are the topics that the job reads.
	inputs []string
	// used returns the CPU seconds since the start of the job.
	used func() float64
	// written watches the checkpoint store.
	written meter
	// counts reads the Counts of a job that has finished its work. events is the size of its input.
	// It is nil for Flink.
	counts func(events int) Counts
	// stop ends the job and returns the size of its last checkpoint in bytes.
	stop func() int64
}

// sum adds up a figure of the job's processes.
func (j job) sum(of func(pid int) float64) (total float64) {
	for _, pid := range j.pids {
		total += of(pid)
	}
	return total
}

func (j job) running() bool {
	for _, pid := range j.pids {
		if _, running := proc.Used(pid); !running {
			return false
		}
	}
	return true
}

// busyDuring waits for span, and reports whether the job has used a fifth of a core meanwhile.
func (j job) busyDuring(span time.Duration) bool {
	before := j.used()
	time.Sleep(span)
	return j.used()-before >= span.Seconds()/5
}

// awaitRest returns when the job is not busy, or after ten seconds.
func (j job) awaitRest() {
	const span = 250 * time.Millisecond
	for range 10 * time.Second / span {
		if !j.busyDuring(span) {
			return
		}
	}
}

// watch measures the time for which the job is busy, until the test ends. It returns a function
// that reads the total so far. The time until the last commit would be a coarser measure, because
// it is a multiple of the checkpoint interval.
func (j job) watch(t *testing.T) (busy func() time.Duration) {
	var total atomic.Int64
	ctx := t.Context()
	go func() {
		for ctx.Err() == nil {
			began := time.Now()
			if j.busyDuring(100 * time.Millisecond) {
				total.Add(int64(time.Since(began)))
			}
		}
	}()
	return func() time.Duration { return time.Duration(total.Load()) }
}
