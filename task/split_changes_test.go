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
	c, cp := &chain{whole: []int{0, 1, 2, 3}, waiting: setOf(0).with(setOf(1)).with(setOf(2))}, new(checkpoint)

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

// A raised time of another subtask may be on its way, so no row of a merged table is known to be true.
func TestAnUnalignedBarrierDoubtsEachDueTime(t *testing.T) {
	s := timedSubtask(t, &endlessFanOut{}, mapState{&tableMap{}}, new(time.Unix(100, 0)))
	c := s.chains[1]
	cp := s.checkpointOf(record.Barrier{Checkpoint: 1})
	h := &heldOutput{planned: &topology.Output{MergedByTime: true}, log: rowLog{groups: 1}}
	h.log.add(&record.Record{Key: []byte("k"), Value: []byte("v"), Timestamp: 50})
	c.held = append(c.held, h)

	if err := s.overtake(cp); err != nil || !h.stored || !cp.asksToSettle {
		t.Errorf("the row waits: %t, for a settled barrier: %t, with the error %v", h.stored, cp.asksToSettle, err)
	}
	if c.raisedBound() != 0 {
		t.Errorf("the next barrier has the raised time %d", c.raisedBound())
	}
}

func TestNoOutputWaitsForTheChangeOfAnother(t *testing.T) {
	const outputs = 200
	for waiting := range outputs {
		set := setOf(3).with(setOf(waiting))
		for other := range outputs {
			want := other == waiting || other == 3
			if set.has(other) != want || set.meets(setOf(other)) != want {
				t.Fatalf("the set of 3 and %d is wrong about %d", waiting, other)
			}
		}
	}
}
