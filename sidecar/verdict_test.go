package sidecar_test

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

func TestEveryInstanceKnowsTheDropsAndTheDisksOfAll(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 2, 2).steady()
		for _, m := range g.members {
			m.settings.Graph = g.inEventTimeOrder("1h", "data")
		}

		// Deduplicate drops a record that is too far out of order. Only one instance has its key.
		g.produceAt(0, 10, 1, 2, 20)
		for partition := int32(1); partition < 4; partition++ {
			g.produceAt(partition, 20)
		}
		g.startAll()

		for _, m := range g.members {
			g.e.Until("the whole job at "+m.settings.Instance, func(context.Context) error {
				s := jobstatus.Complete(m.job.Status())
				stored := slices.ContainsFunc(s.States, func(o jobstatus.OperatorState) bool { return o.StoredBytes > 0 })
				if s.Verdict.Kind != jobstatus.VerdictDropping || len(s.Disks) != 4 || !stored {
					return fmt.Errorf("verdict %+v, disks %+v, states %+v", *s.Verdict, s.Disks, s.States)
				}
				return nil
			})
		}
	})
}
