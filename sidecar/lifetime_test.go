package sidecar_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/view"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

// mortal gives the keys of the job a lifetime.
func mortal(t *testing.T, b *bench, ttl, by string) {
	t.Helper()
	graph, faults := topology.Compile(topology.Spec{
		Job:     b.settings.Job,
		Sources: []topology.SourceSpec{{Name: "src", Topic: b.in, Format: "raw"}},
		Operators: []topology.OperatorSpec{{Name: "count", From: []string{"src"}, Key: "key",
			Args: spectest.With(spectest.Aggregate("count", "count()"), "ttl", ttl, "ttl_time", by)}},
		Sinks: []topology.SinkSpec{
			{Name: "counts", Topic: b.counts, From: []string{"count"}, Format: "int64"},
			{Name: "copies", Topic: b.copies, From: []string{"src"}},
		},
	})
	if len(faults) > 0 {
		t.Fatal(faults)
	}
	b.settings.Graph = graph
}

// countsByKey are the counts that came for each key, in their order.
func (b *bench) countsByKey() map[string][]uint64 {
	counts := map[string][]uint64{}
	for _, r := range b.e.ReadCommitted(b.counts) {
		counts[string(r.Key)] = append(counts[string(r.Key)], binary.BigEndian.Uint64(r.Value))
	}
	return counts
}

// awaitCounts waits until each record has a committed count.
func (b *bench) awaitCounts() {
	b.t.Helper()
	b.awaitRecords(b.counts)
}

// TestLifetimesByEventTime hold over crashes, other numbers of subtasks, other back ends and a
// savepoint: the counts are those of the timestamps.
func TestLifetimesByEventTime(t *testing.T) {
	testrun.Slow(t)
	for name, backends := range map[string][]statestore.Backend{
		"pebble": {statestore.Pebble}, "all back ends": {statestore.FS, statestore.Memory, statestore.Pebble},
	} {
		virtual.Subtest(t, name, func(t *testing.T) { testEventTime(t, backends) })
	}
}

func testEventTime(t *testing.T, backends []statestore.Backend) {
	b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
	mortal(t, b, "1h", "")
	in := &visits{at: time.Now().Add(-1000 * time.Hour), want: map[string][]uint64{}, last: map[string]time.Time{}}
	for round := range 8 {
		b.e.Produce(b.in, in.next(b, 200)...)
		b.start()
		b.awaitCopies()
		if round == 7 { // the earlier rounds end while records of their backlog still wait
			b.awaitCounts()
		}
		if round%2 == 0 {
			b.crash()
		} else {
			b.stop()
		}
		b.settings.Subtasks = 1 + round%3
		b.settings.State.Backend = backends[round%len(backends)]
		if round == 5 {
			b.savepoint("v1")
			b.settings.Restore.Savepoint = "v1"
		}
	}
	got := b.countsByKey()
	for key := range in.want {
		if !slices.Equal(got[key], in.want[key]) {
			t.Errorf("counts of %s are %v, want %v", key, got[key], in.want[key])
		}
	}
}

// visits are records seven minutes apart, of keys that come often or after hours.
type visits struct {
	at   time.Time
	last map[string]time.Time
	// want are the counts that each key should have, one for each record.
	want map[string][]uint64
}

func (v *visits) next(b *bench, n int) []kafkatest.Record {
	var rs []kafkatest.Record
	for i := range n {
		v.at = v.at.Add(7 * time.Minute)
		key, count := fmt.Sprintf("k%d", i*i%11), uint64(1)
		if before := v.want[key]; v.at.Sub(v.last[key]) < time.Hour {
			count = before[len(before)-1] + 1
		}
		v.last[key], v.want[key] = v.at, append(v.want[key], count)
		rs = append(rs, kafkatest.Record{
			Partition: kafkatest.ByKey, Key: []byte(key), Value: fmt.Append(nil, b.produced), Time: v.at,
		})
		b.produced++
	}
	return rs
}

// TestLifetimesByProcessingTime end keys while nothing comes, and weir state shows none that is over.
func TestLifetimesByProcessingTime(t *testing.T) {
	testrun.Slow(t)
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		mortal(t, b, "1s", "processing")
		for range 3 {
			b.start()
			b.produce(17)
			b.awaitCopies()
			b.e.Until("no key is left", func(context.Context) error {
				left := 0
				b.inside(sidecar.StateOf{}, func(ctx context.Context, v *view.View) error {
					left = 0
					if _, err := v.Get(ctx, "count", "k3"); err == nil {
						left++
					}
					return sidecar.DumpState(ctx, b.settings, v, v.Operators(), func(*view.Row) error { left++; return nil })
				})
				if left > 0 {
					return fmt.Errorf("%d keys", left)
				}
				return nil
			})
			b.crash()
		}
		for key, counts := range b.countsByKey() {
			if !slices.Equal(counts, []uint64{1, 1, 1}) {
				t.Errorf("counts of %s are %v, want 1 each time", key, counts)
			}
		}
	})
}

// TestAProcessingTimeBeginsWithTheJob switches to a TTL by processing time. No key may expire
// because of the job's downtime, or the age of its input.
func TestAProcessingTimeBeginsWithTheJob(t *testing.T) {
	for name, before := range map[string]string{"without a ttl": "", "by event time": "5s"} {
		virtual.Subtest(t, name, func(t *testing.T) {
			b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
			mortal(t, b, before, "")
			b.start()
			old := time.Now().Add(-time.Hour)
			b.e.Produce(b.in, kafkatest.Record{Partition: kafkatest.ByKey, Key: []byte("k"), Value: []byte("0"), Time: old})
			b.produced++
			b.awaitCounts()
			b.stop()
			if before == "" {
				time.Sleep(5500 * time.Millisecond)
			}
			mortal(t, b, "5s", "processing")
			b.start()
			b.e.Produce(b.in, kafkatest.Record{Partition: kafkatest.ByKey, Key: []byte("k"), Value: []byte("1"), Time: old})
			b.produced++
			b.awaitCopies()
			b.stop()
			if got := b.countsByKey()["k"]; !slices.Equal(got, []uint64{1, 2}) {
				t.Errorf("counts %v, want 1 and 2", got)
			}
		})
	}
}
