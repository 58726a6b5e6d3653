// Package guard compares the cost of a hot path with that of a baseline, called its limit, in the
// same run. The ratio is about the same on fast and slow machines. The bounds are meant to catch a
// change that doubles the cost of a record.
//
// The cost is the CPU time of the process, including garbage collection. On a shared core, the same
// work can take twice as long from one moment to the next. The limit and the path therefore run
// alternately. Each run of the path is compared with the run of the limit just before it, and the
// median of those ratios counts.
package guard

import (
	"cmp"
	"slices"
	"syscall"
	"testing"
	"time"
)

// Records is the number of records that limit and path each process in one call.
const Records = 1 << 16

// Check fails b if path takes more than bound times the CPU of limit. Both process Records records
// at each call, and their first call is not measured. The ratio is reported as x-limit.
func Check(b *testing.B, bound float64, limit, path func()) {
	b.Helper()
	CheckTurns(b, Records, bound, limit, path)
}

// CheckTurns is Check for functions that process the given number of records in each call, which is
// called a turn. An expensive path needs short turns, because the median of a few long ones is not
// steady.
func CheckTurns(b *testing.B, records int, bound float64, limit, path func()) {
	b.Helper()
	limit()
	path()
	var limits, paths []time.Duration
	var ratios []float64
	for b.Loop() {
		least := cpu(limit)
		took := cpu(path)
		limits = append(limits, least)
		paths = append(paths, took)
		ratios = append(ratios, float64(took)/float64(max(least, 1)))
	}

	least, took := median(limits), median(paths)
	ratio := median(ratios)
	b.ReportMetric(ratio, "x-limit")
	b.ReportMetric(float64(took)/float64(records), "ns/record")
	if ratio > bound {
		b.Errorf("a record costs %.2f times the limit (%d ns to %d), and should stay below %.2f: "+
			"find the change with a profile, "+
			"or say in the commit why it is worth that", ratio, int(took)/records, int(least)/records, bound)
	}
}

func median[T cmp.Ordered](turns []T) T {
	slices.Sort(turns)
	return turns[len(turns)/2]
}

// cpu returns the CPU time that this process spends while f runs.
func cpu(f func()) time.Duration {
	before := Processor()
	f()
	return Processor() - before
}

// Processor returns the user and system CPU time of this process.
func Processor() time.Duration {
	var r syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &r) // it cannot fail for the process itself
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}
