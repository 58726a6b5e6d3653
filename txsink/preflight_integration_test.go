//go:build integration

package txsink_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/txsink"
)

func TestPreflightOnKafka(t *testing.T) {
	c := kafkatest.Start(t)
	acceptPreflight(t, c.Run)
	t.Run("ADevelopmentBrokerGetsNoWarningAndATimeoutThatIsTooLongIsRefused", func(t *testing.T) {
		out := c.CreateTopic("out", 1)
		warnings, err := txsink.Preflight(t.Context(), openKnowing(t, c.Endpoint, c.Brokers()), txsink.PreflightOptions{
			Outputs: []string{out}, Ledger: out + "-ledger", TransactionTimeout: 48 * time.Hour, Transactional: true,
		})
		for _, want := range []string{
			"transaction.max.timeout.ms is 900000 (15m)", "kafka.transaction_timeout is 2d",
		} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q is not told in: %v", want, err)
			}
		}
		if len(warnings) > 0 {
			t.Errorf("warnings: %q", warnings)
		}
	})
}

// TestKafkaBefore36ExplainsAHangingLedger recovers a checkpoint whose transaction was aborted. A
// broker without KIP-890 accepts the witness outside any transaction, where it hangs.
func TestKafkaBefore36ExplainsAHangingLedger(t *testing.T) {
	if !kafkatest.ReleaseBefore(t, 3, 6) {
		t.Skip("needs KAFKA_VERSION before 3.6")
	}
	s := newStand(t, kafkatest.Start(t).Endpoint)
	s.attempt()
	first, _ := s.writeTwo()
	if err := s.txns.AbortOpen(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.e.Settled(s.outputs[0].Topic)
	s.e.Until("the abort markers in the ledger", func(context.Context) error {
		if end := s.e.Offsets(s.ledger)[0].High; end < 2 {
			return fmt.Errorf("it ends at %d", end)
		}
		return nil
	})
	next := txsink.NewTransactions(s.cluster, txsink.TransactionOptions{
		Job: s.job(), Slots: s.slots, Outputs: s.outputs, Ledger: s.ledger, Timeout: time.Minute,
	})
	prepared := witness(1, first)
	prepared.Job = s.job()
	_, err := next.Recover(t.Context(), []txsink.Witness{prepared})
	if err == nil || !strings.Contains(err.Error(), "KIP-890") || strings.Contains(err.Error(), "KAFKA-20734") {
		t.Errorf("recovery ended with %v", err)
	}
}

func TestPreflightOnThreeNodes(t *testing.T) {
	c := kafkatest.Start(t, kafkatest.Nodes(3))
	acceptPreflight(t, c.Run)
	t.Run("WhatIsThinIsWarnedOf", func(t *testing.T) {
		out := c.CreateTopic("out", 1, "replication=1")
		ledger := c.CreateTopic("ledger", 1, "replication=1", "cleanup.policy=compact")
		warnings, err := txsink.Preflight(t.Context(), openKnowing(t, c.Endpoint, c.Brokers()), txsink.PreflightOptions{
			Outputs: []string{out}, Ledger: ledger, TransactionTimeout: time.Minute, Transactional: true,
		})
		if err != nil {
			t.Fatal(err)
		}
		all := strings.Join(warnings, "\n")
		if is43 := strings.HasPrefix(kafkatest.Release(t), "4.3."); strings.Contains(all, "KAFKA-20734") != is43 ||
			strings.Contains(all, "KIP-890") {
			t.Errorf("warnings about Kafka %s:\n%s", kafkatest.Release(t), all)
		}
		for _, want := range []string{out + ", " + ledger, ": replication factor 1"} {
			if strings.Count(all, want) != 1 {
				t.Errorf("%q is not told once in:\n%s", want, all)
			}
		}
	})
}
