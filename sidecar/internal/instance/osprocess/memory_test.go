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
		now := heap{time.Unix(2, 0), c.liveMiB << 20, before.allocated + 2*c.perSecond<<20}
		if got := now.growth(before); got != c.percent {
			t.Errorf("%+v: collected at %d %%", c, got)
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
