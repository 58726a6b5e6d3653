package osprocess

import (
	"bytes"
	"log/slog"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/config"
)

const pipeline = `version: 1
job: small
parallelism: 2
sources: {in: {topic: a}}
operators: {count: {from: in, key: key, aggregate: {n: count()}}}
sinks: {out: {from: count, topic: b}}
`

// TestAContainerThatIsTooSmall is warned of, where the cache was chosen.
func TestAContainerThatIsTooSmall(t *testing.T) {
	var log bytes.Buffer
	logger := slog.New(slog.NewTextHandler(&log, nil))
	for text, want := range map[string]int{"state: {cache: 300MiB}\n": 1, "": 0} {
		c, err := config.Parse("p.yaml", []byte(pipeline+text), nil)
		if err != nil {
			t.Fatal(err)
		}
		log.Reset()
		if got := withinContainer(c, 512<<20, logger); got != 512<<20/10*9 || strings.Count(log.String(), "WARN") != want {
			t.Errorf("with %q: %d, logged %q", text, got, log.String())
		}
	}
}

// TestALargeHeapIsCollectedSooner, for it is state, in which there is little to look through.
func TestALargeHeapIsCollectedSooner(t *testing.T) {
	t.Setenv("GOGC", "")
	before := debug.SetGCPercent(100)
	defer debug.SetGCPercent(before)
	LimitMemory(0)
	percent := func() uint64 {
		s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(s)
		return s[0].Value.Uint64()
	}
	state := make([]byte, 16*mostGarbage)
	for deadline := time.Now().Add(time.Minute); percent() > leastGrowth; runtime.GC() {
		if time.Now().After(deadline) {
			t.Fatalf("%d MB are collected after they have grown by %d %%", len(state)>>20, percent())
		}
	}
	runtime.KeepAlive(state)
}

// TestGarbageFollowsHowFastItComes, within bounds.
func TestGarbageFollowsHowFastItComes(t *testing.T) {
	for _, c := range []struct {
		liveMiB, perSecond uint64
		percent            int
	}{{40, 0, 41}, {40, 96, 61}, {40, 5000, 81}, {1, 0, collectAt}, {0, 0, collectAt}, {1000, 5000, leastGrowth}} {
		before := heap{at: time.Unix(0, 0), allocated: 1 << 30}
		now := heap{at: time.Unix(2, 0), live: c.liveMiB << 20, allocated: before.allocated + 2*c.perSecond<<20}
		if got := now.growth(before); got != c.percent {
			t.Errorf("%+v: collected at %d %%", c, got)
		}
	}
}

func TestABusyHeapWithManyPointersIsCollectedLater(t *testing.T) {
	for name, c := range map[string]struct {
		scannedMiB, perSecond, limitMiB uint64
		percent                         int
	}{
		"few pointers":     {2, 500, 4000, 17},
		"many pointers":    {20, 500, 4000, 81},
		"light traffic":    {20, 1, 4000, 9},
		"little room":      {20, 500, 353, 26},
		"beyond the limit": {20, 500, 150, 17},
	} {
		now := heap{
			at: time.Unix(1, 0), live: 200 << 20, allocated: c.perSecond << 20,
			scanned: c.scannedMiB << 20, limit: c.limitMiB << 20,
		}
		if got := now.growth(heap{at: time.Unix(0, 0)}); got != c.percent {
			t.Errorf("%s: collected at %d %%, want %d", name, got, c.percent)
		}
	}
}

func TestTheGarbageCollectorStaysBelowTheLimit(t *testing.T) {
	before := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(before)
	LimitMemory(0)
	if got := debug.SetMemoryLimit(-1); got != before {
		t.Errorf("no limit sets one of %d", got)
	}
	LimitMemory(1 << 30)
	if got := debug.SetMemoryLimit(-1); got >= 1<<30-outsideHeap || got < 900<<20 {
		t.Errorf("the soft limit is %d", got)
	}
}
