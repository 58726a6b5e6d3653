package txsink_test

import (
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/txsink"
)

// beforeRepair returns a job whose next EndTxn fails. kfake loses no marker, so an open transaction
// stands for the hanging one, and the next fence for the timeout of the repair.
func beforeRepair(t *testing.T) (*stand, record.Identity) {
	s, f, _ := fake(t)
	s.attempt()
	id, _ := s.writeTwo()
	s.txns.WriteWitness(t, witness(1, id))
	f.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.EndTxn}, Err: kerr.InvalidTxnState, Count: 1})
	return s, id
}

func (s *stand) successor(acceptLoss ...string) *txsink.Transactions {
	return txsink.NewTransactions(s.cluster, txsink.TransactionOptions{
		Job: s.job(), Slots: s.slots, Outputs: s.outputs, Ledger: s.ledger, Timeout: time.Minute, AcceptLoss: acceptLoss,
	})
}

func TestRule23AnAbortedRepairOfAnOutputStopsEveryStart(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, id := beforeRepair(t)
		topic := s.outputs[0].Topic
		s.txns.InterruptRepair(t, id, topic)
		if _, err := s.successor().AbortAll(t.Context()); err != nil {
			t.Fatal(err)
		}

		want := txsink.LostResultsError{Topic: topic, Transaction: id, Certain: true}
		for range 2 {
			_, err := s.successor(topic, (&txsink.LostResultsError{Topic: topic}).Loss()).Recover(t.Context(), nil)
			if lost, ok := errors.AsType[*txsink.LostResultsError](err); !ok || *lost != want {
				t.Fatalf("recovery ended with %v", err)
			}
		}

		if _, err := s.successor(want.Loss()).Recover(t.Context(), nil); err != nil {
			t.Fatalf("with the loss accepted: %v", err)
		}
		s.attempt()
	})
}

func TestARecoveryCoversFurtherOutputs(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, id := beforeRepair(t)
		former := s.outputs[:1]
		s.txns.InterruptRepair(t, id, former[0].Topic)
		if _, err := s.successor().AbortAll(t.Context()); err != nil {
			t.Fatal(err)
		}

		s.outputs = s.outputs[1:]
		if _, err := s.successor().RecoverWith(t.Context(), nil, former); !errors.As(err, new(*txsink.LostResultsError)) {
			t.Errorf("recovery ended with %v", err)
		}
	})
}

func TestRule23AnIntentWhoseMarkerArrivedIsNoLoss(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, id := beforeRepair(t)
		s.txns.InterruptRepair(t, id, s.outputs[0].Topic)
		s.commit(1, id)
		s.attempt()
		s.wantCommitted(5, 1)
	})
}

// Neither an output nor the aborted witness proves the commit here.
func TestRule23TheIntentRestoresAnAbortedWitness(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		s, id := beforeRepair(t)
		s.txns.InterruptRepair(t, id, s.ledger)
		for range 2 {
			if last := s.attempt(); last == nil || last.Identity != id || last.Manifest.Name != "chk-1" {
				t.Fatalf("the last witness is %+v", last)
			}
		}
	})
}
