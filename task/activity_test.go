package task

import (
	"testing"

	"github.com/weirstream/weir/record"
)

func TestOnlyTheFirstRecordAfterAnIdleBarrierIsReported(t *testing.T) {
	a := activity{awoke: make(chan record.CheckpointID, 1)}
	a.read(0)
	if a.barrier() {
		t.Error("barrier 1 follows a record and is idle")
	}
	if !a.barrier() || len(a.awoke) != 0 {
		t.Errorf("barrier 2 follows no record and is not idle, or %d reports wait", len(a.awoke))
	}
	a.read(2)
	if seen := <-a.awoke; seen != 2 {
		t.Errorf("the report names barrier %d", seen)
	}
	a.read(2)
	if len(a.awoke) != 0 || a.barrier() {
		t.Error("the second record was reported too, or barrier 3 is idle")
	}
}
