package sidecar_test

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/consenttest"
	"github.com/weirstream/weir/tests/delivertest"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// deliverBench is a job that copies its input as text, and delivers the copies to a service.
type deliverBench struct {
	*bench
	service *delivertest.Service
}

func newDeliverBench(t *testing.T, e *kafkatest.Endpoint) *deliverBench {
	b := &deliverBench{newBench(t, e, statestore.Memory), delivertest.Start(t)}
	b.settings.Graph = b.graph("copies", true)
	return b
}

func (b *deliverBench) graph(sink string, deliver bool) *topology.Graph {
	spec := topology.SinkSpec{Name: sink, Topic: b.copies, From: []string{"src"}}
	if deliver {
		spec.Sections = []verb.Arg{
			{Name: "deliver", Items: []verb.Arg{{Name: "url", Text: b.service.URL}, {Name: "timeout", Text: "10m"}}},
		}
	}
	graph, faults := topology.Compile(topology.Spec{
		Job: b.settings.Job, Sources: []topology.SourceSpec{{Name: "src", Topic: b.in, Format: "string"}},
		Sinks: []topology.SinkSpec{spec}, Network: virtual.NetworkOf(b.t),
	})
	if len(faults) > 0 {
		b.t.Fatal(faults)
	}
	return graph
}

// awaitDelivered waits until all results are committed, and the service has exactly the committed
// records of the topic that are not among skipped.
func (b *deliverBench) awaitDelivered(skipped ...kafkatest.Record) {
	b.t.Helper()
	b.awaitCopies()
	b.awaitExactly(delivertest.Without(b.e.ReadCommitted(b.copies), skipped))
}

func (b *deliverBench) awaitExactly(want []kafkatest.Record) {
	b.t.Helper()
	b.e.Until("the delivery", func(context.Context) error { return b.service.Compare(b.copies, want) })
}

// stopForConsent stops the job, and returns the --accept-loss that its status offers for the topic.
func (b *deliverBench) stopForConsent() []string {
	b.t.Helper()
	s := b.job.Status()
	b.stop()
	return consenttest.Values(b.t, fmt.Sprint(s.Deliveries, s.Warnings), "--accept-loss="+b.copies)
}

func (b *deliverBench) awaitStatus(what string, holds func(jobstatus.Status) bool) {
	b.t.Helper()
	b.e.Until(what, func(context.Context) error {
		if s := b.job.Status(); !holds(s) {
			return fmt.Errorf("deliveries %+v, warnings %q", s.Deliveries, s.Warnings)
		}
		return nil
	})
}

func (b *deliverBench) awaitWarning(text string) {
	b.t.Helper()
	b.awaitStatus("the warning "+text, func(s jobstatus.Status) bool {
		return strings.Contains(strings.Join(s.Warnings, "\n"), text)
	})
}

func (b *deliverBench) wantNoRepeats() {
	b.t.Helper()
	if n := b.service.Repeats(); n > 0 {
		b.t.Errorf("%d records were delivered again", n)
	}
}

// processUndelivered commits n more results while the service is unavailable, and stops the job.
func (b *deliverBench) processUndelivered(n int) {
	b.t.Helper()
	b.service.Answer(unavailable)
	b.process(n)
	b.service.Answer(nil)
}

func unavailable([]delivertest.Event) int { return http.StatusServiceUnavailable }

func TestDeliverPostsCommittedResultsAndNoAbortedOnes(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newDeliverBench(t, kafkatest.Fake(t).Endpoint)
		// Only the first checkpoint is taken.
		b.settings.Checkpoint.Interval, b.settings.Timeouts.Transaction = 5*time.Minute, 15*time.Minute
		b.start()
		b.awaitStatus("the first commit", func(s jobstatus.Status) bool { return s.Checkpoints.Committed != nil })
		b.produce(200)
		b.e.Until("uncommitted results", func(context.Context) error {
			if n := len(b.e.ReadAll(b.copies)); n < 200 {
				return fmt.Errorf("%d of 200", n)
			}
			return nil
		})
		b.crash()
		b.settings.Checkpoint.Interval, b.settings.Subtasks = 50*time.Millisecond, 3
		b.start()
		b.awaitDelivered()
		b.stop()
		if aborted := delivertest.Without(b.e.ReadAll(b.copies), b.e.ReadCommitted(b.copies)); len(aborted) < 200 {
			t.Errorf("the topic has %d aborted results, want 200", len(aborted))
		}
	})
}

// The topic's earlier records are not delivered. No cursor advances before the crash, and results
// also go to a partition that is added later.
func TestDeliverStartsAtTheEndAndLosesNothingAfterThat(t *testing.T) {
	for name, transactions := range map[string]int{"exactly_once": 2, "at_least_once": 0} {
		virtual.Subtest(t, name, func(t *testing.T) {
			b := newDeliverBench(t, kafkatest.Fake(t).Endpoint)
			b.settings.Graph, b.settings.Checkpoint.Transactions = b.graph("copies", false), transactions
			b.process(50)
			earlier := b.e.ReadCommitted(b.copies)
			b.settings.Graph = b.graph("copies", true)
			b.service.Answer(unavailable)
			b.produce(50)
			b.start()
			b.awaitCopies()
			b.awaitStatus("a commit", func(s jobstatus.Status) bool {
				return s.Checkpoints.Committed != nil && !s.Checkpoints.Committed.Restored
			})
			b.crash()
			b.e.AddPartitions(b.copies, 5)
			b.e.Produce(b.copies, kafkatest.Record{Partition: 4, Value: []byte("of another producer")})
			b.service.Answer(nil)
			b.produce(50)
			b.start()
			b.e.Until("the delivery", func(context.Context) error {
				if committed := b.e.ReadCommitted(b.copies); len(committed) > b.produced {
					return b.service.Compare(b.copies, delivertest.Without(committed, earlier))
				}
				return fmt.Errorf("fewer than %d results", b.produced)
			})
			b.stop()
		})
	}
}

// Another producer writes an aborted record, an invalid one, and more than the reader may buffer.
func TestDeliverPostsTheCommittedRecordsOfOtherProducers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newDeliverBench(t, kafkatest.Fake(t).Endpoint)
		b.processUndelivered(10)
		other := b.e.Transactional("other")
		other.Begin().Write(b.copies, kafkatest.Record{Value: []byte("aborted")}).Abort()
		other.Begin().Write(b.copies, kafkatest.Record{Value: []byte("\xff")}).Commit()
		large := kafkatest.Record{Value: bytes.Repeat([]byte("x"), b.settings.Buffers.Prefetch/2)}
		b.e.Produce(b.copies, slices.Repeat([]kafkatest.Record{large}, 8)...)
		want := b.e.ReadCommitted(b.copies)
		want[slices.IndexFunc(want, func(r kafkatest.Record) bool { return r.Value[0] == 0xff })].Value = []byte("/w==")
		b.start()
		b.awaitExactly(want)
		b.stop()
	})
}

func TestAHangingServiceHoldsUpOnlyTheDelivery(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newDeliverBench(t, kafkatest.Fake(t).Endpoint)
		release := make(chan struct{})
		b.service.Answer(func([]delivertest.Event) int {
			select {
			case <-release:
			case <-t.Context().Done():
			}
			return http.StatusServiceUnavailable
		})
		b.start()
		for range 2 {
			b.produce(100)
			b.awaitCopies()
		}
		b.awaitStatus("the lag", func(s jobstatus.Status) bool {
			return len(s.Deliveries) == 2 && s.Deliveries[0].Lag+s.Deliveries[1].Lag >= 200
		})
		b.stop()
		b.service.Answer(nil)
		close(release)
		b.start()
		b.awaitDelivered()
		b.stop()
	})
}

func TestAGracefulStopWaitsForTheCallInFlight(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newDeliverBench(t, kafkatest.Fake(t).Endpoint)
		b.e.Produce(b.in, kafkatest.Record{Key: []byte("k"), Value: []byte("v")})
		b.produced++
		called, release := make(chan struct{}, 1), make(chan struct{})
		b.service.Answer(func([]delivertest.Event) int {
			called <- struct{}{}
			<-release
			return http.StatusNoContent
		})
		b.start()
		<-called
		b.service.Answer(nil)
		b.job.Stop()
		b.awaitStatus("a final checkpoint that waits", func(s jobstatus.Status) bool {
			waits := func(c jobstatus.InProgress) bool { return time.Since(c.Since) > 200*time.Millisecond }
			return s.State == jobstatus.Stopped || s.State == jobstatus.Draining &&
				slices.ContainsFunc(s.Checkpoints.InProgress, waits)
		})
		close(release)
		b.stop()
		b.produce(20)
		b.start()
		b.awaitDelivered()
		b.stop()
		b.wantNoRepeats()
	})
}

func TestARefusedRecordBlocksOnlyItsPartitionAndIsNamed(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newDeliverBench(t, kafkatest.Fake(t).Endpoint)
		b.processUndelivered(300)
		all := b.e.ReadCommitted(b.copies)
		poison := all[40]
		id := delivertest.ID(b.copies, poison)
		b.service.Answer(func(events []delivertest.Event) int {
			switch {
			case len(events) > 20:
				return http.StatusRequestEntityTooLarge
			case slices.ContainsFunc(events, func(e delivertest.Event) bool { return e.ID == id }):
				return http.StatusInternalServerError
			}
			return http.StatusOK
		})
		b.start()
		b.awaitExactly(slices.DeleteFunc(all, func(r kafkatest.Record) bool {
			return r.Partition == poison.Partition && r.Offset >= poison.Offset
		}))
		b.awaitWarning("sink copies: deliver is blocked at record " + id + ": ")
		b.service.Answer(nil)
		b.awaitDelivered()
		b.awaitStatus("no warning", func(s jobstatus.Status) bool { return len(s.Warnings) == 0 })
		b.stop()
		b.wantNoRepeats()
	})
}

func TestDeliverStartsSmallAndStaysBelowTheTimeoutOfAProxy(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newDeliverBench(t, kafkatest.Fake(t).Endpoint)
		b.processUndelivered(300)
		var first atomic.Int64
		b.service.Answer(func(events []delivertest.Event) int {
			first.CompareAndSwap(0, int64(len(events)))
			if len(events) > 20 {
				return http.StatusGatewayTimeout
			}
			return http.StatusOK
		})
		b.start()
		b.awaitDelivered()
		b.stop()
		if first.Load() != 1 {
			t.Errorf("the first call had %d records", first.Load())
		}
	})
}

func TestAnIdleJobStoresAnAdvancedCursor(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newDeliverBench(t, kafkatest.Fake(t).Endpoint)
		allowIdle(&b.settings)
		b.service.Answer(unavailable)
		b.produce(50)
		b.start()
		b.awaitCopies()
		awaitIdle(b.e, b.job)
		b.awaitStatus("the outage", func(s jobstatus.Status) bool {
			return len(s.Services) == 1 && s.Services[0].Operator == "copies.deliver" && s.Services[0].Retries > 0 &&
				len(s.Services[0].Outages) == 1
		})
		b.service.Answer(nil)
		b.awaitDelivered()
		results := b.e.ReadCommitted(b.copies)
		b.e.Until("stored cursors behind all results", func(ctx context.Context) error {
			m, err := sidecar.LastCommitted(ctx, b.settings, b.catalog())
			if err != nil {
				return err
			}
			for _, r := range results {
				if !slices.ContainsFunc(m.Cursors, func(c record.Position) bool {
					return c.Partition == r.Partition && c.Offset > r.Offset
				}) {
					return fmt.Errorf("the cursors are %+v", m.Cursors)
				}
			}
			return nil
		})
		awaitIdle(b.e, b.job)
		b.stop()
	})
}

func TestRetentionThatOvertakesACursorHaltsThePartition(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		fake := kafkatest.Fake(t)
		b := newDeliverBench(t, fake.Endpoint)
		b.processUndelivered(100)
		lost := slices.DeleteFunc(b.e.ReadCommitted(b.copies), func(r kafkatest.Record) bool { return r.Partition != 0 })
		if err := fake.DeleteRecords(b.copies, 0, lost[len(lost)-1].Offset+1); err != nil {
			t.Fatal(err)
		}
		b.produce(100)
		b.produced -= len(lost)
		b.start()
		b.awaitCopies()
		b.awaitExactly(slices.DeleteFunc(b.e.ReadCommitted(b.copies),
			func(r kafkatest.Record) bool { return r.Partition == 0 }))
		b.awaitWarning("were deleted before they were delivered; restart with --accept-loss=" + b.copies)
		b.settings.AcceptLoss = b.stopForConsent()
		b.start()
		b.awaitDelivered()
		b.stop()
		b.wantDamage("lacks records that Kafka had deleted")
	})
}

func TestDeliverStartsAgainInARecreatedTopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newDeliverBench(t, kafkatest.Fake(t).Endpoint)
		b.processUndelivered(100)
		b.e.DeleteTopic(b.copies)
		b.e.CreateExactTopic(b.copies, 1)
		b.e.Produce(b.copies, kafkatest.Record{Value: []byte("mirrored")})
		earlier := b.e.ReadCommitted(b.copies)
		b.start()
		var loss interface{ Loss() string }
		b.fails(&loss)
		b.settings.AcceptLoss, b.produced = []string{loss.Loss()}, 1
		b.produce(30)
		b.start()
		b.awaitDelivered(earlier...)
		b.stop()
	})
}

func TestCursorsFollowTheTopicAndAreNotDroppedSilently(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newDeliverBench(t, kafkatest.Fake(t).Endpoint)
		b.processUndelivered(50)
		b.settings.Graph = b.graph("copies", false)
		c, err := sidecar.Compare(t.Context(), b.settings, b.catalog(), "checkpoint")
		if err != nil || len(c.Refusals) != 1 || len(c.Changes) != 1 || !c.Changes[0].Loses {
			t.Errorf("the comparison is %+v, %v", c, err)
		}
		b.start()
		var loss *sidecar.StateLossError
		b.fails(&loss)
		consenttest.Flag(t, loss.Option(), "--drop-state=deliver:"+b.copies)

		b.settings.Graph = b.graph("renamed", true)
		b.start()
		b.awaitDelivered()
		b.stop()

		b.settings.Graph = b.graph("renamed", false)
		b.process(10) // needs no flag, because the service has all records
		if m, err := sidecar.LastCommitted(t.Context(), b.settings, b.catalog()); err != nil || len(m.Cursors) > 0 {
			t.Errorf("the last checkpoint is %+v, %v", m, err)
		}
	})
}

func TestASavepointCarriesTheCursors(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newDeliverBench(t, kafkatest.Fake(t).Endpoint)
		b.processUndelivered(50)
		b.savepoint("behind")
		b.settings.Restore.Savepoint = b.settings.Job + "/behind"
		b.settings.Job += "-2"
		b.settings.Ledger, b.settings.Group, b.settings.State.Dir = b.settings.Job+"-ledger", b.settings.Job, t.TempDir()
		b.start()
		b.awaitDelivered()
		b.awaitStatus("the acknowledgements", func(s jobstatus.Status) bool {
			return s.Deliveries[0].Records+s.Deliveries[1].Records == 50
		})
		b.stop()

		// Going back to the savepoint does not take the job's own cursors back.
		m, err := sidecar.LastCommitted(t.Context(), b.settings, b.catalog())
		if err != nil {
			t.Fatal(err)
		}
		b.settings.Restore.Replay = m.Checkpoint
		b.produce(50)
		b.start()
		b.awaitDelivered()
		b.stop()
		b.wantNoRepeats()
	})
}

func TestEachPartitionIsDeliveredByOneInstance(t *testing.T) {
	virtual.TestUnlessRace(t, func(t *testing.T) {
		g := newEnsemble(t, kafkatest.Fake(t).Endpoint, 2, 2).steady()
		b := &deliverBench{g.bench, delivertest.Start(t)}
		for _, m := range g.members {
			m.settings.Graph = b.graph("copies", true)
		}
		g.startAll()
		g.role(jobstatus.RoleWorker)
		b.produce(200)
		b.awaitDelivered()
		for _, m := range g.members {
			b.job = m.job
			b.awaitStatus("both partitions", func(s jobstatus.Status) bool {
				return len(s.Deliveries) == 2 && len(m.job.Own().Deliveries) == 1
			})
		}
		b.wantNoRepeats()
	})
}
