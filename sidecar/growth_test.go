package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// awaitStoredOffset waits for a checkpoint in which a partition has reached an offset.
func (b *bench) awaitStoredOffset(offset int64) {
	b.t.Helper()
	c := b.catalog()
	b.e.Until(fmt.Sprint("a checkpoint at offset ", offset), func(ctx context.Context) error {
		refs, err := c.List(ctx)
		if err != nil || len(refs) == 0 {
			return errors.Join(errors.New("no checkpoint is listed"), err)
		}
		m, err := c.Read(ctx, refs[0].Location, "")
		if err == nil && !slices.ContainsFunc(m.Positions, func(p record.Position) bool { return p.Offset >= offset }) {
			err = fmt.Errorf("the positions are %+v", m.Positions)
		}
		return err
	})
}

// TestAStateThatOutgrowsItsCache counts new keys until flushes have run in the background, and
// counts them again after a crash. Only then does the status report reloads.
func TestAStateThatOutgrowsItsCache(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		testrun.OnlyLong(t, "statestore's TestCheckpointsDoNotWaitForAFlush and TestReloadShare")
		const keys, perStep = 60_000, 1000
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		b.settings.Subtasks, b.settings.State.Cache = 1, 24<<20
		reloads := 0.0
		pass := func() {
			for from := 0; from < keys; from += perStep {
				records := make([]kafkatest.Record, perStep)
				for i := range records {
					records[i] = kafkatest.Record{Key: fmt.Appendf(nil, "%0800d", from+i), Value: []byte("v")}
				}
				b.e.Produce(b.in, records...)
				b.produced += perStep
				b.awaitStoredOffset(int64(b.produced))
				for _, s := range b.job.Status().States {
					reloads = max(reloads, s.ReloadShare)
				}
			}
		}
		b.start()
		pass()
		if reloads > 0 {
			t.Errorf("new keys have a reload share of %v", reloads)
		}
		b.crash()
		b.start()
		pass()
		if reloads < 0.5 {
			t.Errorf("evicted keys have a reload share of %v", reloads)
		}
		b.stop()
		counts := b.countsByKey()
		for key, got := range counts {
			if !slices.Equal(got, []uint64{1, 2}) {
				t.Fatalf("key %s was counted as %v", strings.TrimLeft(key, "0"), got)
			}
		}
		if len(counts) != keys {
			t.Errorf("%d keys were counted, want %d", len(counts), keys)
		}
	})
}
