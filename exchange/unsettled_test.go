package exchange

import (
	"testing"

	"github.com/weirstream/weir/record"
)

func TestABarrierTellsItsPeerThatItHasOvertakenRecords(t *testing.T) {
	for _, overtakes := range []bool{false, true} {
		c := NewChannel(1<<20, func() {}, func() {})
		if overtakes {
			c.Send(Message{Batch: records(2, 3)})
		}
		c.Send(Message{Barrier: record.Barrier{Checkpoint: 1}})
		c.Overtake(1)

		p, _ := c.piece(false)
		got, err := decodeBarrier(appendBarrier(nil, p.barrier))
		if want := (record.Barrier{Checkpoint: 1, Unsettled: overtakes}); got != want {
			t.Errorf("got %+v (%v), want %+v", got, err, want)
		}
	}
}
