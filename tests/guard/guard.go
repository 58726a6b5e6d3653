// Package guard holds hot paths against their limit: the least that the same work can cost, measured in the same run. A ratio says
// the same on a fast machine and on a slow one, so it can be a test where a time cannot. Bounds are generous, some two times what was
// measured when they were written; they are for the change that doubles the price of a record, not for the one that adds a nanosecond.
//
// What is measured is CPU time of the process, garbage collection included, and the median of many turns. Other work on the machine makes some of them
// longer; and where a hypervisor takes processors away, the kernel counts some of that twice, so that others are much too short.
package guard

import (
	"slices"
	"syscall"
	"testing"
	"time"
)

// Records is what limit and path process in one turn.
const Records = 1 << 16

// Check fails b where path takes more than bound times the CPU of limit. Both process Records records at each call, and begin with a
// call that does not count. The ratio is reported as x-limit.
func Check(b *testing.B, bound float64, limit, path func()) {
	b.Helper()
	CheckTurns(b, Records, bound, limit, path)
}

// CheckTurns is Check for turns of the given number of records. An expensive path needs short turns,
// because the median of a few long ones is not steady.
func CheckTurns(b *testing.B, records int, bound float64, limit, path func()) {
	b.Helper()
	limit()
	path()
	var limits, paths []time.Duration
	for b.Loop() {
		limits = append(limits, cpu(limit))
		paths = append(paths, cpu(path))
	}
	least, took := median(limits), median(paths)
	ratio := float64(took) / float64(least)
	b.ReportMetric(ratio, "x-limit")
	b.ReportMetric(float64(took)/float64(records), "ns/record")
	if ratio > bound {
		b.Errorf("a record costs %.1f times the limit (%d ns to %d), and should stay below %.1f: find the change with a profile, "+
			"or say in the commit why it is worth that", ratio, int(took)/records, int(least)/records, bound)
	}
}

func median(turns []time.Duration) time.Duration {
	slices.Sort(turns)
	return turns[len(turns)/2]
}

// cpu is the processor time that this process spends while f runs.
func cpu(f func()) time.Duration {
	before := Processor()
	f()
	return Processor() - before
}

// Processor is the time that this process has spent on processors, its part of the kernel's included.
func Processor() time.Duration {
	var r syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &r) // it cannot fail for the process itself
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}
