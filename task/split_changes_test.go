package task

import (
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/exchange"
	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// The wait needs further input, so it must not pause the sources.
func TestADatabaseWaitsForAPartOfAChangeOnlyIfItsRowsCanBeTransient(t *testing.T) {
	s := timedSubtask(t, &endlessFanOut{}, mapState{&tableMap{}}, new(time.Unix(100, 0)))
	s.opts.Plan.Outputs = []topology.Output{
		{Topic: "count", Tombstones: deletion.HoldFailed},
		{Topic: "balances", Tombstones: deletion.HoldAll},
		{Topic: "sorted", MergedByTime: true},
		{Topic: "unrelated", Tombstones: deletion.HoldAll},
	}
	c, cp := &chain{whole: []int{0, 1, 2, 3}, waiting: setOf(0) | setOf(1) | setOf(2)}, new(checkpoint)

	passWhole(s, c, cp)

	if !slices.Equal(cp.unsettledTopics, []string{"balances", "sorted"}) || cp.asksToSettle {
		t.Errorf("the topics %q wait, and the sources pause: %t", cp.unsettledTopics, cp.asksToSettle)
	}
}

func TestAnUnalignedBarrierPassesOnTheRaisedTime(t *testing.T) {
	s := timedSubtask(t, &endlessFanOut{}, mapState{&tableMap{}}, new(time.Unix(100, 0)))
	c := s.chains[1]
	if _, err := c.aligner.Overtake(record.Barrier{Checkpoint: 1}); err != nil {
		t.Fatal(err)
	}
	c.inputs[0].channel.Send(exchange.Message{Barrier: record.Barrier{Checkpoint: 1, Raised: 7}})

	if err := s.collect(c, 0); err != nil || c.raised != 7 {
		t.Errorf("the raised time is %d, with the error %v", c.raised, err)
	}
}
