package osprocess

import (
	"log/slog"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/weirstream/weir/config"
)

// MemoryLimit returns memory.limit if it is set, and otherwise most of the limit of the container.
// Zero means no limit.
func MemoryLimit(c *config.Config, logger *slog.Logger) config.Size {
	container := cgroupLimit()
	if c.Memory.Limit > 0 {
		if container > 0 && c.Memory.Limit > container {
			logger.Warn("memory.limit exceeds the memory limit of the container, so the process may be killed; "+
				"lower memory.limit or raise the container's limit",
				"container", container, "memory.limit", c.Memory.Limit)
		}
		return c.Memory.Limit
	}
	if container == 0 {
		return 0
	}
	return withinContainer(c, container, logger)
}

// withinContainer returns the part of a container's memory that an instance may use, which is 90%.
// most is the container's limit. It warns if the user has set state.cache and the settings may need
// more than that part.
func withinContainer(c *config.Config, most config.Size, logger *slog.Logger) config.Size {
	limit := most / 10 * 9
	if need := c.Within(limit).MemoryNeeded(); c.Origin("state.cache").Layer != "default" && need > limit {
		logger.Warn("the memory limit of the container is lower than the settings may need; raise it, "+
			"or lower state.cache", "container", most,
			"need", need)
	}
	return limit
}

// outsideHeap is the memory that the Go runtime does not count, mostly the executable.
// Up to 68 MiB of it are resident in a SQL job.
const outsideHeap = 72 << 20

// collectAt is Go's default GC percentage, and the highest one used here.
const collectAt = 100

// The heap may grow between collections by what the process allocates in collectEach, clamped to
// [leastGarbage, mostGarbage] bytes. State has few pointers, so a collection costs about the same
// for any size of it.
const (
	collectEach               = 250 * time.Millisecond
	leastGarbage, mostGarbage = 16 << 20, 32 << 20
)

// Records between operators do have pointers, so many steps and subtasks make a collection
// expensive. The heap may then grow by garbagePerScanned times what a collection scans. That growth
// has two limits. It is at most what the process allocates in busySpan, so that an idle process
// stays small. It is also at most roomShare of the memory between the live heap and the memory
// limit.
const (
	garbagePerScanned = 8
	busySpan          = 4 * time.Second
	roomShare         = 1.0 / 3
)

// leastGrowth is the lowest GC percentage. Without it, a 0.5 GB state with updates throughout is
// collected 15 times a second, which takes a tenth of the CPU time.
const leastGrowth = 8

// heap has the heap statistics after a collection.
type heap struct {
	at time.Time
	// live is the bytes in use. allocated is the total bytes ever allocated.
	live, allocated uint64
	// scanned is the bytes that can hold pointers. limit is the soft limit of the runtime.
	scanned, limit uint64
}

func readHeap() heap {
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/heap/allocs:bytes"},
		{Name: "/gc/scan/total:bytes"}, {Name: "/gc/gomemlimit:bytes"},
	}
	metrics.Read(samples)
	value := func(i int) uint64 { return samples[i].Value.Uint64() }
	return heap{at: time.Now(), live: value(0), allocated: value(1), scanned: value(2), limit: value(3)}
}

// growth returns the GC percentage for the next collection. before has the statistics of the
// previous one. It works out how many bytes of garbage to allow, by the two rules at the constants
// above, and expresses the larger result as a percentage of the live heap.
func (h heap) growth(before heap) int {
	rate := float64(h.allocated-before.allocated) / max(h.at.Sub(before.at), time.Millisecond).Seconds()
	garbage := min(max(rate*collectEach.Seconds(), leastGarbage), mostGarbage)
	room := float64(h.limit) - float64(h.live)
	whileBusy := min(garbagePerScanned*float64(h.scanned), rate*busySpan.Seconds(), roomShare*room)
	garbage = max(garbage, whileBusy)
	return int(min(collectAt, max(leastGrowth, 100*garbage/float64(max(h.live, 1))+1)))
}

// cycle is a garbage object whose finalizer signals each collection. It is larger than 16 bytes,
// because the tiny allocator combines smaller objects.
type cycle struct{ _ [4]uint64 }

// watchHeap adjusts the GC percentage after each collection. percent is the value in force, which
// stays unless the new one differs by more than a tenth. Each finalizer sets up the next one.
func watchHeap(before heap, percent int) {
	runtime.SetFinalizer(new(cycle), func(*cycle) {
		h := readHeap()
		if now := h.growth(before); now < percent*9/10 || now > percent*11/10 { // each change stops the world for a moment
			debug.SetGCPercent(now)
			percent = now
		}
		watchHeap(h, percent)
	})
}

// LimitMemory tunes the garbage collector to keep the process small, and below limit bytes unless
// limit is 0. Call it once from main, before the job is created. It respects GOGC, and also
// GOMEMLIMIT if limit is 0.
func LimitMemory(limit int64) {
	if os.Getenv("GOGC") == "" {
		watchHeap(readHeap(), collectAt)
	}
	if limit > 0 {
		// Leave a margin of about 3%, and room for the memory that the runtime does not count.
		// Under a small limit, the runtime still gets half.
		debug.SetMemoryLimit(max(limit-limit/32-outsideHeap, limit/2))
	}
}

// MemoryInUse returns the bytes that the Go runtime holds and has not returned to the system.
func MemoryInUse() int64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64() - samples[1].Value.Uint64()) //nolint:gosec // sizes of memory
}
