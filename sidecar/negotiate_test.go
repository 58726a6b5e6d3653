package sidecar_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/faultproxy"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// product is a Kafka-compatible broker, and the APIs that a job on it warns about.
type product struct {
	profile      faultproxy.Profile
	transactions int
	lacks        []string
}

func products() map[string]product {
	return map[string]product{
		"Redpanda":   {faultproxy.Redpanda(), 2, []string{"Metadata version 10"}},
		"EventHubs":  {faultproxy.EventHubs(), 0, []string{"Metadata version 10", "Metadata version 7"}},
		"WarpStream": {faultproxy.WarpStream(), 2, []string{"OffsetForLeaderEpoch version 3", "DescribeProducers"}},
	}
}

// captureLog returns the log of the job. It may be read while no job runs.
func (b *bench) captureLog() *bytes.Buffer {
	log := new(bytes.Buffer)
	b.settings.Logger = slog.New(slog.NewTextHandler(io.MultiWriter(log, b.t.Output()), nil))
	return log
}

// acceptProduct runs a job with restarts and checks its count and its warnings. Without
// transactions a crash may repeat results, so that job is only stopped.
func acceptProduct(t *testing.T, b *bench, p product) {
	t.Helper()
	b.settings.Checkpoint.Transactions = p.transactions
	log := b.captureLog()
	b.process(500)
	for _, api := range p.lacks {
		if n := strings.Count(log.String(), "the brokers do not support "+api); n != 1 {
			t.Errorf("%d warnings about %s", n, api)
		}
	}
	if n := strings.Count(log.String(), "the brokers do not support"); n != len(p.lacks) {
		t.Errorf("%d warnings about APIs, want %d", n, len(p.lacks))
	}
	if p.transactions > 0 {
		b.produce(300)
		b.start()
		b.awaitCopies()
		b.produce(300)
		b.crash()
	}
	b.process(300)
	b.check()
}

func fakeWith(t *testing.T, p faultproxy.Profile) *kafkatest.FakeCluster {
	t.Helper()
	return kafkatest.Fake(t, kfake.MaxVersions(p.Versions()))
}

func TestOlderRequestVersionsOnFake(t *testing.T) {
	for name, p := range products() {
		virtual.Subtest(t, name, func(t *testing.T) {
			acceptProduct(t, newBench(t, fakeWith(t, p.profile).Endpoint, statestore.Memory), p)
		})
	}
}

func TestAMissingAPIEndsTheJob(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		for want, change := range map[string]func(faultproxy.Profile){
			"ListTransactions (Kafka 3.0 or newer)":         func(p faultproxy.Profile) { delete(p, kmsg.ListTransactions) },
			"InitProducerId version 3 (Kafka 2.5 or newer)": func(p faultproxy.Profile) { p[kmsg.InitProducerID] = 2 },
			"Fetch version 4 (Kafka 0.11 or newer)":         func(p faultproxy.Profile) { delete(p, kmsg.Fetch) },
		} {
			profile := faultproxy.Redpanda()
			change(profile)
			b := newBench(t, fakeWith(t, profile).Endpoint, statestore.Memory)
			b.start()
			if err := <-b.done; !errors.As(err, new(*kafka.UnsupportedError)) || !strings.Contains(err.Error(), want) {
				t.Errorf("want an error with %q, got %v", want, err)
			}
		}
	})
}

// TestARecreatedLedgerIsDetectedWithoutTopicIDs: the job must not start again from nothing.
func TestARecreatedLedgerIsDetectedWithoutTopicIDs(t *testing.T) {
	for name, runs := range map[string]int{"empty ledger": 1, "ledger with other records": 3} {
		virtual.Subtest(t, name, func(t *testing.T) {
			b := newBench(t, fakeWith(t, faultproxy.Redpanda()).Endpoint, statestore.Memory)
			for range runs {
				b.process(100)
			}
			b.e.DeleteTopic(b.settings.Ledger)
			b.e.CreateExactTopic(b.settings.Ledger, 1, "cleanup.policy=compact")
			if runs > 1 {
				b.e.Produce(b.settings.Ledger, kafkatest.Record{Key: []byte("another job"), Value: []byte("{}")})
			}
			b.start()
			if err := <-b.done; !errors.As(err, new(*failure.LostLedgerError)) {
				t.Fatalf("Run returned %v", err)
			}
			b.acceptLoss()
			b.process(100)
			b.check()
		})
	}
}

// TestAnAbortedFirstCheckpointIsNoLostLedger: the store has a checkpoint and the ledger no witness.
func TestAnAbortedFirstCheckpointIsNoLostLedger(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := fakeWith(t, faultproxy.Redpanda())
		b := newBench(t, f.Endpoint, statestore.Memory)
		var refused atomic.Int32
		f.ControlKey(int16(kmsg.EndTxn), func(request kmsg.Request) (kmsg.Response, error, bool) {
			f.KeepControl()
			if !request.(*kmsg.EndTxnRequest).Commit || refused.Add(1) > 2 { // the commit and its roll-forward
				return nil, nil, false
			}
			return &kmsg.EndTxnResponse{Version: request.GetVersion(), ErrorCode: kerr.InvalidTxnState.Code}, nil, true
		})
		b.process(100)
		b.check()
	})
}

// TestAnUnknownTransactionalIDOnRedpanda is answered with UNKNOWN_SERVER_ERROR.
func TestAnUnknownTransactionalIDOnRedpanda(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := fakeWith(t, faultproxy.Redpanda())
		b := newBench(t, f.Endpoint, statestore.Memory)
		b.process(100)
		b.settings.Checkpoint.Transactions = 3
		f.ControlKey(int16(kmsg.DescribeTransactions), func(request kmsg.Request) (kmsg.Response, error, bool) {
			id := request.(*kmsg.DescribeTransactionsRequest).TransactionalIDs[0]
			return &kmsg.DescribeTransactionsResponse{TransactionStates: []kmsg.DescribeTransactionsResponseTransactionState{
				{TransactionalID: id, ErrorCode: kerr.UnknownServerError.Code},
			}}, nil, id == b.settings.Job+"-2"
		})
		b.process(100)
		if failures := b.job.Status().Failures; len(failures) > 0 {
			t.Errorf("attempts failed: %v", failures)
		}
		b.check()
	})
}

// TestThrottledFetchesAreShownAndNotRetried throttles fetches of the input and of the ledger.
func TestThrottledFetchesAreShownAndNotRetried(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := kafkatest.Fake(t)
		b := newBench(t, f.Endpoint, statestore.Memory)
		// The broker can handle a fetch of the input after its job has stopped. The rack marks those.
		const stoppedJob = "first-run"
		b.settings.Kafka.Rack = stoppedJob
		b.process(100)
		b.settings.Kafka.Rack = ""
		b.produce(100)
		log := b.captureLog()
		throttled := map[string]bool{}
		var count atomic.Int64
		f.ControlKey(int16(kmsg.Fetch), func(request kmsg.Request) (kmsg.Response, error, bool) {
			f.KeepControl()
			req := request.(*kmsg.FetchRequest)
			if len(req.Topics) == 0 || req.Topics[0].Topic != b.in && req.Topics[0].Topic != b.settings.Ledger ||
				req.Rack == stoppedJob || throttled[req.Topics[0].Topic] {
				return nil, nil, false
			}
			throttled[req.Topics[0].Topic] = true
			count.Add(1)
			return &kmsg.FetchResponse{Version: req.Version, ThrottleMillis: 50}, nil, true
		})
		b.start()
		b.awaitCopies()
		b.e.Until("two throttled fetches in the status", func(context.Context) error {
			if s := b.job.Status(); len(s.Throttles) != 1 || s.Throttles[0].Responses != 2 || s.Retries["connection"] > 0 {
				return fmt.Errorf("throttles %+v of %d, retries %v", s.Throttles, count.Load(), s.Retries)
			}
			return nil
		})
		b.stop()
		b.check()
		if !strings.Contains(log.String(), "quota=consumer_byte_rate") {
			t.Error("the log does not name the quota")
		}
	})
}
