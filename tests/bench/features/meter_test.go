//go:build bench

package features

import (
	"runtime"
	"syscall"

	"github.com/weirstream/weir/tests/bench/proc"
)

// A meter returns the result of work, plus the CPU seconds that a server has used meanwhile.
type meter func(work func() float64) float64

func noServer(work func() float64) float64 { return work() }

// meterOf returns the meter of a server, given its CPU seconds so far.
func meterOf(used func() float64) meter {
	return func(work func() float64) float64 {
		before := used()
		seconds := work()
		return seconds + used() - before
	}
}

func processMeter(pid int) meter {
	return meterOf(func() float64 { return proc.UsedWithChildren(pid) })
}

// ownMeter is the meter of a server or a client in the benchmark's own process.
func (x trial) ownMeter(work func() float64) float64 {
	runtime.GC()
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	return meterOf(func() float64 {
		var usage syscall.Rusage
		must(x.t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
		return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
	})(work)
}

// during returns the CPU seconds of the server alone.
func (m meter) during(work func()) float64 {
	return m(func() float64 {
		work()
		return 0
	})
}

// withClient is during, plus the CPU seconds of the client in the benchmark's own process.
func (x trial) withClient(m meter, work func()) float64 {
	return m(func() float64 { return meter(x.ownMeter).during(work) })
}
