package sidecar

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

const boundPipeline = `version: 1
job: bound
parallelism: 2
memory: {limit: 1GiB}
sources: {in: {topic: a}}
operators: {count: {from: in, key: key, aggregate: {n: count()}}}
sinks: {out: {from: count, topic: b}}
`

// TestTheLimitOfMemoryReachesTheCache and the status, and the garbage collector stays below it.
func TestTheLimitOfMemoryReachesTheCache(t *testing.T) {
	c, err := config.Parse("p.yaml", []byte(boundPipeline), nil)
	if err != nil {
		t.Fatal(err)
	}
	s, err := FromConfig(c, "test", slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	if s.Memory != 1<<30 || s.State.Cache != int64(c.CacheWithin(1<<30)) || s.State.Cache <= 256<<20 {
		t.Errorf("limit %d, cache %d", s.Memory, s.State.Cache)
	}
	status := New(s).Own()
	if m := status.Memory; m.LimitBytes != 1<<30 || m.Bytes < 1<<20 {
		t.Errorf("the status says %+v", m)
	}
	before := debug.SetMemoryLimit(-1)
	defer debug.SetMemoryLimit(before)
	LimitMemory(0)
	if got := debug.SetMemoryLimit(-1); got != before {
		t.Errorf("no limit sets one of %d", got)
	}
	LimitMemory(s.Memory)
	if got := debug.SetMemoryLimit(-1); got >= 1<<30-outsideHeap || got < 900<<20 {
		t.Errorf("the soft limit is %d", got)
	}
}

// TestAContainerThatIsTooSmall is warned of, where the cache was chosen.
func TestAContainerThatIsTooSmall(t *testing.T) {
	var log bytes.Buffer
	logger := slog.New(slog.NewTextHandler(&log, nil))
	for text, want := range map[string]int{"state: {cache: 300MiB}\n": 1, "": 0} {
		c, err := config.Parse("p.yaml", []byte(strings.Replace(boundPipeline, "memory: {limit: 1GiB}\n", text, 1)), nil)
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
	state := make([]byte, 20*mostGarbage)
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
	}{{40, 0, 11}, {40, 160, 21}, {40, 5000, 31}, {1, 0, collectAt}, {0, 0, collectAt}, {1000, 5000, leastGrowth}} {
		before := heap{at: time.Unix(0, 0), allocated: 1 << 30}
		now := heap{time.Unix(2, 0), c.liveMiB << 20, before.allocated + 2*c.perSecond<<20}
		if got := now.growth(before); got != c.percent {
			t.Errorf("%+v: collected at %d %%", c, got)
		}
	}
}

// TestAnEndedAttemptLetsGoOfItsState, for the job remembers the attempt while the next one restores.
func TestAnEndedAttemptLetsGoOfItsState(t *testing.T) {
	j := &Job{slot: make(chan struct{}, 1)}
	j.slot <- struct{}{}
	w := &ownWorker{job: j, share: &share{job: j}}
	if w.close(); w.share != nil || len(j.slot) != 0 {
		t.Errorf("it has %+v still, and %d shares are in the process", w.share, len(j.slot))
	}
}
