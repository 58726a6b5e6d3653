package txsink_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/txsink"
)

// preflightOptions creates an input and an output. The ledger does not exist yet.
func preflightOptions(e *kafkatest.Endpoint) txsink.PreflightOptions {
	in, out := e.CreateTopic("in", 2), e.CreateTopic("out", 3)
	return txsink.PreflightOptions{
		Inputs: []string{in}, Outputs: []string{out}, Ledger: out + "-ledger",
		TransactionTimeout: time.Minute, Transactional: true,
	}
}

// acceptPreflight is what must hold on every broker.
func acceptPreflight(t *testing.T, run kafkatest.Runner) {
	run(t, "ANewLedgerIsCreated", func(t *testing.T, e *kafkatest.Endpoint) {
		o := preflightOptions(e)
		ledger := o.Ledger
		warnings, err := txsink.Preflight(t.Context(), openKnowing(t, e, e.Brokers()), o)
		if err != nil {
			t.Fatal(err)
		}
		t.Log(strings.Join(warnings, "\n"))
		e.Produce(ledger, kafkatest.Record{Key: []byte("k")})
		again := openKnowing(t, e, e.Brokers())
		if _, err := txsink.Preflight(t.Context(), again, o); err != nil {
			t.Fatal("with the ledger there:", err)
		}
		s, err := again.TopicSettings(t.Context(), []string{ledger}, "cleanup.policy", "segment.bytes")
		if err != nil || s[ledger]["cleanup.policy"] != "compact" || s[ledger]["segment.bytes"] != "16777216" {
			t.Errorf("settings of the ledger: %v, %v", s, err)
		}
	})
	run(t, "AllFaultsAreToldAtOnce", func(t *testing.T, e *kafkatest.Endpoint) {
		o := preflightOptions(e)
		o.Ledger = e.CreateTopic("wide", 2)
		o.Inputs, o.Outputs = append(o.Inputs, "absent-in"), append(o.Outputs, "absent-out")
		_, err := txsink.Preflight(t.Context(), openKnowing(t, e, e.Brokers()), o)
		if err == nil {
			t.Fatal("no fault")
		}
		for _, want := range []string{
			"input topic absent-in", "output topic absent-out", "has 2 partitions", "cleanup.policy=delete",
		} {
			if strings.Count(err.Error(), want) != 1 {
				t.Errorf("%q is not told once in:\n%v", want, err)
			}
		}
	})
	run(t, "ThinTopicsAreToldOfInOneLine", func(t *testing.T, e *kafkatest.Endpoint) {
		o := preflightOptions(e)
		o.Outputs = []string{e.CreateTopic("thin", 1, "replication=1"), e.CreateTopic("thin", 2, "replication=1")}
		o.Transactional = false
		warnings, err := txsink.Preflight(t.Context(), openKnowing(t, e, e.Brokers()), o)
		want := 1
		if len(e.Brokers()) == 1 { // a development broker
			want = 0
		}
		thin := containing(warnings, "topics "+strings.Join(o.Outputs, ", ")+": replication factor 1")
		if err != nil || len(warnings) != want || len(thin) != want {
			t.Errorf("%q, %v", warnings, err)
		}
	})
	run(t, "WithoutTransactionsThereIsNoLedger", func(t *testing.T, e *kafkatest.Endpoint) {
		o := preflightOptions(e)
		o.Transactional = false
		c := openKnowing(t, e, e.Brokers())
		if _, err := txsink.Preflight(t.Context(), c, o); err != nil {
			t.Error(err)
		}
		if _, err := c.Topic(t.Context(), o.Ledger); err == nil {
			t.Error("a ledger was created")
		}
	})
}

func TestPreflightOnFake(t *testing.T) { acceptPreflight(t, kafkatest.RunOnFake) }

// TestWhatMayPassIsToldApart from what lasts: brokers do not answer, and the ledger that is known already is wrong.
func TestWhatMayPassIsToldApart(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := kafkatest.Fake(t)
		o := txsink.PreflightOptions{
			Inputs: []string{f.Endpoint.CreateTopic("in", 2)}, Outputs: []string{f.Endpoint.CreateTopic("out", 3)},
			Ledger: f.Endpoint.CreateTopic("wide", 2), TransactionTimeout: time.Minute,
		}
		c := openKnowing(t, f.Endpoint, f.Brokers(), o.Ledger)
		f.ControlKey(kmsg.Metadata.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			f.KeepControl()
			return nil, errors.New("the broker restarts"), true
		})
		for _, transactional := range []bool{false, true} {
			o.Transactional = transactional
			_, err := txsink.Preflight(t.Context(), c, o)
			var unready *txsink.UnreadyError
			if err == nil || errors.As(err, &unready) == transactional {
				t.Errorf("with a ledger %v: %v", transactional, err)
			}
		}
	})
}

// TestLedgerFallsBackToCompactAlone uses brokers that refuse segment.bytes, as Confluent Cloud does.
func TestLedgerFallsBackToCompactAlone(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		for _, c := range []struct {
			code            *kerr.Error
			refused, wanted string
			kept            int
		}{
			{kerr.PolicyViolation, "segment.bytes", "", 2},
			{kerr.InvalidConfig, "segment.bytes", "", 2},
			{kerr.PolicyViolation, "cleanup.policy", "POLICY_VIOLATION (44)", 0},
			{kerr.TopicAuthorizationFailed, "segment.bytes", "TOPIC_AUTHORIZATION_FAILED (29)", 0},
		} {
			f := kafkatest.Fake(t)
			f.ControlKey(kmsg.CreateTopics.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				f.KeepControl()
				topic := r.(*kmsg.CreateTopicsRequest).Topics[0]
				if !slices.ContainsFunc(topic.Configs,
					func(s kmsg.CreateTopicsRequestTopicConfig) bool { return s.Name == c.refused }) {
					compacts := func(s kmsg.CreateTopicsRequestTopicConfig) bool { return *s.Value == "compact" }
					if len(topic.Configs) != c.kept || !slices.ContainsFunc(topic.Configs, compacts) {
						t.Errorf("the fallback has the settings %+v", topic.Configs)
					}
					return nil, nil, false
				}
				resp := r.ResponseKind().(*kmsg.CreateTopicsResponse)
				resp.Topics = []kmsg.CreateTopicsResponseTopic{{Topic: topic.Topic, ErrorCode: c.code.Code}}
				return resp, nil, true
			})
			warnings, err := txsink.Preflight(t.Context(), openKnowing(t, f.Endpoint, f.Brokers()), transactional())
			if c.wanted != "" {
				if err == nil || strings.Count(err.Error(), "ledger topic") != 1 || !strings.Contains(err.Error(), c.wanted) {
					t.Errorf("%s for %s: %v", c.code.Message, c.refused, err)
				}
			} else if err != nil || len(containing(warnings, "created with cleanup.policy=compact")) != 1 {
				t.Errorf("%s: %q, %v", c.code.Message, warnings, err)
			}
		}
	})
}

// TestANewLedgerIsKnownToAllBrokers when the preflight is over, of which one is slow to learn of it.
func TestANewLedgerIsKnownToAllBrokers(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := kafkatest.Fake(t)
		cluster := openKnowing(t, f.Endpoint, f.Brokers())
		const ledger, unaware = "ledger", 7 // answers
		slow := f.Fault(kfake.Fault{
			Keys: []kmsg.Key{kmsg.Metadata}, Nodes: []int32{1}, Topic: ledger, Err: kerr.UnknownTopicOrPartition, Count: unaware,
		})
		_, err := txsink.Preflight(t.Context(), cluster, txsink.PreflightOptions{
			Ledger: ledger, TransactionTimeout: time.Minute, Transactional: true,
		})
		if err != nil || slow.Hits() < unaware {
			t.Errorf("over after %d of the %d answers for which a broker does not know the ledger, with error %v",
				slow.Hits(), unaware, err)
		}
	})
}
