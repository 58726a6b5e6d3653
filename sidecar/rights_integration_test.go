//go:build integration

package sidecar_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/delivertest"
	"github.com/weirstream/weir/tests/kafkatest"
)

// fewRights returns the bench of a job that runs as a user with only the ACLs that it needs.
func fewRights(t *testing.T) (*kafkatest.SecureCluster, *bench) {
	t.Helper()
	s := kafkatest.Secure(t)
	b := newBench(t, s.Endpoint, statestore.Pebble)
	b.settings.Kafka = kafka.Options{
		Brokers: s.Login, SASL: kafka.SASL{Mechanism: "PLAIN", Username: kafkatest.Guest, Password: kafkatest.Password},
	}
	topic, write := kmsg.ACLResourceTypeTopic, kmsg.ACLOperationWrite
	for _, output := range []string{b.counts, b.copies, b.settings.Ledger} {
		s.Allow(kafkatest.Guest, topic, output, write)
	}
	for _, input := range []string{b.in, b.settings.Ledger} {
		s.Allow(kafkatest.Guest, topic, input, kmsg.ACLOperationRead)
	}
	s.Allow(kafkatest.Guest, topic, b.settings.Ledger, kmsg.ACLOperationCreate)
	s.Allow(kafkatest.Guest, kmsg.ACLResourceTypeGroup, b.settings.Group, kmsg.ACLOperationRead)
	s.Allow(kafkatest.Guest, kmsg.ACLResourceTypeTransactionalId, "*", write)
	return s, b
}

// TestFault38ARightLostMidTransaction denies writes to an output while the job runs with minimal
// ACLs. The attempt ends and names the remedy. Once writes are allowed again, the job continues by
// itself, and nothing is lost or repeated.
func TestFault38ARightLostMidTransaction(t *testing.T) {
	s, b := fewRights(t)
	b.produce(500)
	b.start()
	b.awaitCopies()

	lift := s.Deny(kafkatest.Guest, kmsg.ACLResourceTypeTopic, b.counts, kmsg.ACLOperationWrite)
	b.produce(500)
	s.Until("an attempt that ends for want of the right", func(context.Context) error {
		failures := b.job.Status().Failures
		if len(failures) == 0 || !strings.Contains(failures[0].Error, "grant this user") ||
			!strings.Contains(failures[0].Error, b.counts) {
			return fmt.Errorf("failures %+v", failures)
		}
		return nil
	})
	lift()
	b.awaitCopies()
	b.stop()
	b.check()
}

// refuseDeliver checks that a job which may not read its output does not start with deliver.
func refuseDeliver(t *testing.T, few bench) {
	b := &deliverBench{&few, delivertest.Start(t)}
	b.settings.Graph = b.graph("copies", true)
	b.start()
	if err := <-b.done; err == nil || !strings.Contains(err.Error(), b.copies+": the Read ACL on the topic is missing") {
		t.Errorf("Run returned %v", err)
	}
}

// TestAnotherProducersTransactionStopsNoJob where it is open in an output that the job's user may write and not read.
func TestAnotherProducersTransactionStopsNoJob(t *testing.T) {
	s, b := fewRights(t)
	refuseDeliver(t, *b)
	b.produce(500)
	b.start()
	b.awaitCopies()
	other := s.Transactional("other").Begin()
	for p := range int32(2) {
		other.Write(b.copies, kafkatest.Record{Partition: p, Value: []byte("not ours")})
	}
	b.produce(500)
	b.reach(1)
	before := b.job.Status().Checkpoints.Committed.ID
	s.Until("checkpoints beside an open transaction", func(context.Context) error {
		if n := b.job.Status().Checkpoints.Committed.ID; n < before+10 {
			return fmt.Errorf("checkpoint %d after %d", n, before)
		}
		return nil
	})
	other.Abort()
	b.awaitCopies()
	if failures := b.job.Status().Failures; len(failures) > 0 {
		t.Errorf("attempts have failed: %+v", failures)
	}
	b.stop()
	b.check()
}
