package sidecar_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/task"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
)

// TestFault37ARecordThatCannotBeProcessedEndsTheJob: with on_error: fail, no restart can help, so
// the job ends and names the record and the remedy. What it has written since the last checkpoint
// is aborted, so that nobody waits for it.
func TestFault37ARecordThatCannotBeProcessedEndsTheJob(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
		graph, faults := topology.Compile(topology.Spec{
			Job:       b.settings.Job,
			Sources:   []topology.SourceSpec{{Name: "src", Topic: b.in, Format: "json"}},
			Operators: []topology.OperatorSpec{{Name: "ones", From: []string{"src"}, Args: spectest.Filter("x == 1")}},
			Sinks:     []topology.SinkSpec{{Name: "copies", Topic: b.copies, From: []string{"ones"}}},
		})
		if len(faults) > 0 {
			t.Fatal(faults)
		}
		b.settings.Graph, b.settings.Checkpoint.Interval = graph, time.Hour // after the first checkpoint
		b.start()
		b.awaitCommit()
		b.e.Produce(b.in, kafkatest.Record{Value: []byte(`{"x":1}`)})
		b.e.Until("an uncommitted result", func(context.Context) error {
			if len(b.e.ReadAll(b.copies)) == 0 {
				return errors.New("not yet")
			}
			return nil
		})
		b.e.Produce(b.in, kafkatest.Record{Value: []byte("no json")})
		err := <-b.done
		var bad *task.RecordError
		if !errors.As(err, &bad) || bad.Source != "src" || bad.Offset != 1 || !bad.OperatorDecides() ||
			!strings.Contains(err.Error(), "sources.src.on_error") {
			t.Errorf("Run returned %v", err)
		}
		if got := b.e.ReadCommitted(b.copies); len(got) != 0 { // waits until nothing is open
			t.Errorf("%d results are committed", len(got))
		}
	})
}

// TestAStopBetweenAttemptsLeavesNothingOpen stops a job that waits for its next attempt.
func TestAStopBetweenAttemptsLeavesNothingOpen(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
		b.settings.Timeouts.Transaction, b.settings.Restart.Min, b.settings.Restart.Max = 5*time.Second, time.Hour, time.Hour
		fail, _ := b.brittle()
		b.produce(100)
		b.start()
		b.awaitCopies()
		fail()
		b.produce(100)
		b.e.Until("the end of the attempt", func(context.Context) error {
			if n := len(b.job.Status().Failures); n == 0 {
				return fmt.Errorf("%d failures", n)
			}
			return nil
		})
		b.job.Stop()
		var stop *sidecar.StopError
		if err := <-b.done; !errors.As(err, &stop) {
			t.Errorf("Run returned %v", err)
		}
		if got := len(b.e.ReadCommitted(b.copies)); got != 100 { // waits until nothing is open
			t.Errorf("%d results are committed, want 100", got)
		}
	})
}

// TestAStopWaitsForTheMarkersOfItsAbort: Kafka answers EndTxn before it writes them, and shows the
// transaction as open until then.
func TestAStopWaitsForTheMarkersOfItsAbort(t *testing.T) {
	virtual.Test(t, testAStopWaitsForTheMarkersOfItsAbort)
}

func testAStopWaitsForTheMarkersOfItsAbort(t *testing.T) {
	f := kafkatest.Fake(t)
	b := newBench(t, f.Endpoint, statestore.Memory)
	// so that one is open and unused at the stop
	b.settings.Checkpoint.Interval, b.settings.Checkpoint.Transactions = 10*time.Second, 3
	var aborted atomic.Pointer[kmsg.EndTxnRequest]
	var asked atomic.Int32
	const unmarked = 3 // answers
	f.Control(func(r kmsg.Request) (kmsg.Response, error, bool) {
		f.KeepControl()
		if end, is := r.(*kmsg.EndTxnRequest); is && !end.Commit {
			aborted.CompareAndSwap(nil, end)
		}
		x := aborted.Load()
		describe, is := r.(*kmsg.DescribeTransactionsRequest)
		if !is || x == nil || describe.TransactionalIDs[0] != x.TransactionalID || asked.Add(1) > unmarked {
			return nil, nil, false
		}
		return &kmsg.DescribeTransactionsResponse{TransactionStates: []kmsg.DescribeTransactionsResponseTransactionState{
			{
				TransactionalID: x.TransactionalID, State: "PrepareAbort", ProducerID: x.ProducerID, ProducerEpoch: x.ProducerEpoch,
			},
		}}, nil, true
	})
	b.process(10)
	if asked.Load() <= unmarked {
		t.Errorf("the job has ended after %d answers, none of which said that its abort is complete", asked.Load())
	}
}
