package task

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// heldRig has one output that holds tombstones, with memory for only a few records. It is also the
// sink, and notes each record as KEY=VALUE.
type heldRig struct {
	valve
	t       *testing.T
	s       *Subtask
	c       *chain
	h       *heldOutput
	now     time.Time
	last    record.CheckpointID
	written []string
	// timestamp is that of the next rows.
	timestamp int64
}

func newHeldRig(t *testing.T, planned topology.Output) *heldRig {
	r := &heldRig{t: t, now: time.Unix(100, 0), timestamp: 5}
	r.s = timedSubtask(t, &endlessFanOut{}, mapState{&tableMap{}}, &r.now)
	r.s.opts.Sink, r.s.opts.SpillDir, r.c = r, t.TempDir(), r.s.chains[1]
	planned.Name, planned.Tombstones = "out", deletion.HoldAll
	addHeldOutput(r.s, r.c, 0, &planned)
	r.h = r.c.held.of(0)
	r.h.limit, r.h.tombstones.limit = 1000, 1000
	return r
}

func (r *heldRig) Full() bool { return false }

func (r *heldRig) Write(_ int, records []record.Record) error {
	for i := range records {
		r.written = append(r.written, fmt.Sprintf("%s=%s", records[i].Key, records[i].Value))
	}
	return nil
}

// send gives the output a row, or a tombstone for nil.
func (r *heldRig) send(key string, value []byte) {
	row := record.Record{Key: []byte(key), Value: value, Group: record.NoGroup, Timestamp: r.timestamp}
	if err := r.h.add(r.s, []record.Record{row}); err != nil {
		r.t.Fatal(err)
	}
}

func (r *heldRig) sendAll(rows int, value []byte) {
	for key := range rows {
		r.send(strconv.Itoa(key), value)
	}
}

func (r *heldRig) barrier() {
	r.last++
	r.c.passing = &checkpoint{id: r.last}
	if done, err := passHeld(r.s, r.c); err != nil || !done {
		r.t.Fatalf("the barrier has passed: %t, with the error %v", done, err)
	}
}

func (r *heldRig) notices(cause notice.Cause) (count int64) {
	for _, n := range r.s.stats.Notices.Read() {
		if n.Cause == cause {
			count += n.Count
		}
	}
	return count
}

// The rows wait only to keep their place behind the tombstones. A raised time may even stem from
// another query in the chain.
func TestRowsBehindOverflowingTombstonesKeepEveryUpdate(t *testing.T) {
	r := newHeldRig(t, topology.Output{})
	r.sendAll(20, nil)
	r.send("a", []byte("1"))
	r.send("a", []byte("2"))
	r.c.raised = 10
	r.barrier()

	if !slices.Contains(r.written, "a=1") || len(r.written) != 22 {
		t.Errorf("the topic has %q", r.written)
	}
}

func TestASortedRowThatReturnsCancelsATombstoneOnDisk(t *testing.T) {
	r := newHeldRig(t, topology.Output{MergedByTime: true})
	r.sendAll(20, nil)
	r.sendAll(20, []byte("1"))
	r.barrier()

	if slices.Contains(r.written, "0=") || len(r.written) != 20 {
		t.Errorf("the topic has %q", r.written)
	}
}

// Each barrier is unaligned, as it can be while a slow function works through a long queue.
func TestSortedRowsWaitForAnAlignedBarrierForHalfAMinute(t *testing.T) {
	r := newHeldRig(t, topology.Output{MergedByTime: true})
	r.c.unsettled, r.c.raisedUnknown = true, true
	r.send("a", []byte("1"))
	r.send("a", []byte("2"))
	r.barrier()
	if len(r.written) > 0 {
		t.Fatalf("the topic has %q at once", r.written)
	}

	r.now = r.now.Add(maxHold)
	r.barrier()
	if n := r.notices(notice.UnsettledWritten); !slices.Equal(r.written, []string{"a=1", "a=2"}) || n != 2 {
		t.Errorf("the topic has %q, and the notice counts %d", r.written, n)
	}
}

func TestSortedRowsOutlastOneUnalignedBarrierAfterALongWait(t *testing.T) {
	r := newHeldRig(t, topology.Output{MergedByTime: true})
	r.holdUntilOverdue()

	r.c.unsettled, r.c.raisedUnknown, r.timestamp = true, true, r.timestamp+1
	r.send("a", []byte("2"))
	r.barrier()
	if !slices.Equal(r.written, []string{"a=1"}) {
		t.Errorf("the topic has %q", r.written)
	}
}

// holdUntilOverdue sends a row with a raised time, of which a part waits in a step for maxHold.
func (r *heldRig) holdUntilOverdue() {
	r.c.waiting, r.c.raised = setOf(0), r.timestamp
	r.send("a", []byte("1"))
	r.barrier()
	r.now = r.now.Add(maxHold)
	r.barrier()
}

func TestSortedRowsThatAllLeaveEarlyAreCounted(t *testing.T) {
	r := newHeldRig(t, topology.Output{MergedByTime: true})
	r.holdUntilOverdue()

	r.send("b", make([]byte, r.h.limit))
	r.barrier()
	if n := r.notices(notice.UnsettledWritten); len(r.written) != 2 || n != 2 {
		t.Errorf("the topic has %d rows, and the notice counts %d", len(r.written), n)
	}
}

// The last barrier before a quiet period is unaligned, and so is the first one after it.
func TestAQuietPeriodDoesNotCountAsHolding(t *testing.T) {
	r := newHeldRig(t, topology.Output{MergedByTime: true})
	r.c.unsettled, r.c.raisedUnknown = true, true
	r.barrier()

	r.now = r.now.Add(maxHold)
	r.send("a", []byte("1"))
	r.barrier()
	if len(r.written) > 0 {
		t.Errorf("the topic has %q", r.written)
	}
}

func TestTombstonesBeyondTheMemoryAreWrittenAfterHalfAMinute(t *testing.T) {
	r := newHeldRig(t, topology.Output{})
	r.c.unsettled = true
	r.sendAll(1, nil)
	r.barrier()
	r.now = r.now.Add(maxHold)
	r.barrier()

	r.sendAll(20, nil)
	if early := r.notices(notice.DeletedEarly); early == 0 || early == 20 || early != int64(len(r.written)) {
		t.Errorf("the notice counts %d of %q", early, r.written)
	}
	r.c.unsettled = false
	r.barrier()
	if len(r.written) != 20 {
		t.Errorf("the topic has %q", r.written)
	}
}
