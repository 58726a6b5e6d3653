package query

import (
	"context"
	"fmt"
	"runtime"
	"runtime/metrics"
	"sync"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"
	"github.com/dustin/go-humanize"

	"github.com/weirstream/weir/config"
)

const (
	// defaultMemory is the limit without memory.limit, unless less memory exists.
	defaultMemory = 4 << 30
	// memoryInterval is the time between two looks at the heap.
	memoryInterval = 20 * time.Millisecond
)

// limitMemory calls work, and ends its context if the live heap outgrows half of the limit. If
// configured is 0, memoryLimit chooses the limit. A goroutine watches the heap, because a check
// between batches could come too late: in a join, the results of one batch can fill the memory.
func limitMemory(ctx context.Context, configured config.Size, work func(context.Context) error) error {
	limit := memoryLimit(configured)
	ctx, cancel := context.WithCancelCause(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer cancel(nil)
	watcher.Go(func() {
		for !heapExceeds(limit) {
			select {
			case <-ctx.Done():
				return
			case <-time.After(memoryInterval):
			}
		}
		cancel(fmt.Errorf("the groups, joined rows and sorted rows of the query do not fit into the memory limit of %s; "+
			"select fewer rows, set WEIR__MEMORY__LIMIT to a larger size, or run a job, which keeps state on disk",
			humanize.IBytes(limit)))
	})
	err := work(ctx)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

func memoryLimit(configured config.Size) uint64 {
	if configured > 0 {
		return uint64(configured)
	}
	limit := uint64(defaultMemory)
	for _, provider := range []memlimit.Provider{memlimit.FromCgroup, memlimit.FromSystem} {
		if size, err := provider(); err == nil && size > 0 {
			limit = min(limit, size)
		}
	}
	return limit
}

// heapExceeds reports whether more than half of the limit stays in use after a garbage collection.
// It collects only if the heap, including its garbage (samples[0]), exceeds two thirds of the
// limit, and otherwise reports false.
func heapExceeds(limit uint64) bool {
	samples := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(samples)
	if samples[0].Value.Uint64() <= limit/3*2 {
		return false
	}
	runtime.GC()
	metrics.Read(samples)
	return samples[1].Value.Uint64() > limit/2
}
