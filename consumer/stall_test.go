package consumer

import (
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/IBM/sarama"

	"github.com/weirstream/weir/tests/virtual"
)

func TestOnlyTheWaitForATransactionOutlastsBackpressure(t *testing.T) {
	for stall, lasts := range map[*Stall]bool{{}: true, {Unserved: true}: false, {Err: sarama.ErrUnknown}: false} {
		var p partition
		p.stats.stall.Store(stall)
		p.notePause()
		if got := p.stats.stall.Load(); (got == stall) != lasts {
			t.Errorf("the stall %+v is %+v after a pause", *stall, got)
		}
	}
}

func TestAPartitionIsStalledWhileItsFetchesFail(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.produce(t, 10)
		c, err := New(t.Context(), f.cluster, f.options(nil))
		if err != nil {
			t.Fatal(err)
		}
		var refused atomic.Int64
		var seen atomic.Bool
		f.refuse(sarama.ErrNotLeaderForPartition, func(int32) bool {
			if slices.ContainsFunc(c.Status(), func(p PartitionStatus) bool {
				return errors.Is(p.Stall.Err, sarama.ErrNotLeaderForPartition)
			}) {
				seen.Store(true)
			}
			return refused.Add(1) <= 5
		})
		f.run(t, c)
		f.read(t, c, map[int32]int64{0: 10, 1: 10})
		if !seen.Load() {
			t.Error("no partition was stalled")
		}
	})
}

func TestTheStatusEndsAtTheBound(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.produce(t, 10)
		o := f.options(nil)
		o.Ends = map[string][]int64{o.Sources[0].Name: {4, 4}}
		c, err := New(t.Context(), f.cluster, o)
		if err != nil {
			t.Fatal(err)
		}
		f.run(t, c)
		f.read(t, c, map[int32]int64{0: 4, 1: 4})
		for _, p := range c.Status() {
			if p.HighWatermark != 4 {
				t.Errorf("partition %d ends at %d, want 4", p.Partition, p.HighWatermark)
			}
		}
	})
}
