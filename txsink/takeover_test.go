package txsink_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/txsink"
)

func TestALateInitProducerID(t *testing.T) {
	virtual.Test(t, testALateInitProducerID)
}

func testALateInitProducerID(t *testing.T) { acceptLateInit(t, kafkatest.Fake(t).Endpoint) }

// acceptLateInit lets a fenced attempt ask for its next epoch after the successor has opened its
// transactions. Only the fenced attempt may conclude that it has been replaced.
func acceptLateInit(t *testing.T, e *kafkatest.Endpoint) {
	s := newStand(t, e)
	s.attempt()
	old := s.txns
	first, _ := s.writeTwo()
	s.commit(1, first)
	s.attempt()
	s.open(0)
	s.open(1)
	if taken, _, err := old.TakenOver(t.Context()); err != nil || taken != txsink.TookAll {
		t.Errorf("before the late request: taken over %v, %v; want TookAll", taken, err)
	}

	// Kafka refuses the request after it has aborted the successor's transaction. kfake accepts it.
	if err := old.Release(t.Context(), 0, first); err != nil && !errors.Is(err, txsink.ErrFenced) {
		t.Fatal(err)
	}
	e.Until("the end of the successor's transaction", func(ctx context.Context) error {
		states, err := s.txns.States(ctx)
		if err == nil && states[0].Open() {
			err = fmt.Errorf("it is %s", states[0].State)
		}
		return err
	})
	if taken, states, err := old.TakenOver(t.Context()); err != nil || taken != txsink.TookBack {
		t.Errorf("the fenced attempt: taken over %v, %v; want TookBack: %+v", taken, err, states)
	}
	taken, states, err := s.txns.TakenOver(t.Context())
	if err != nil || taken != txsink.TookNone && taken != txsink.TookSome {
		t.Errorf("the successor: taken over %v, %v; want TookNone or TookSome: %+v", taken, err, states)
	}
}
