package sidecar_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// TestTheGuaranteeMayChange after each stop: a job goes on from where it was, whether that was
// committed by a transaction or not.
func TestTheGuaranteeMayChange(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		for _, transactions := range []int{0, 2, 0, 2} {
			b.settings.Checkpoint.Transactions = transactions
			b.process(300)
			b.settings.Checkpoint.Transactions = 2 - transactions // a savepoint may be created with other settings
			refs, err := b.catalog().List(t.Context())
			last, err2 := sidecar.LastCommitted(t.Context(), b.settings, b.catalog())
			if err != nil || err2 != nil || last.Checkpoint != refs[0].Checkpoint {
				t.Fatalf("the last checkpoint is %+v, not the first of %v; %v, %v", last, refs, err, err2)
			}
		}
		b.check()
	})
}

// TestAPreparedCheckpointIsCommittedAlsoByAtLeastOnce: nothing else would have its results.
func TestAPreparedCheckpointIsCommittedAlsoByAtLeastOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		f := kafkatest.Fake(t)
		b := newBench(t, f.Endpoint, statestore.Pebble)
		b.produce(300)
		b.start()
		b.awaitCopies()
		committing, crashed := make(chan struct{}, 100), make(chan struct{})
		f.ControlKey(int16(kmsg.EndTxn), func(kmsg.Request) (kmsg.Response, error, bool) {
			f.KeepControl()
			select {
			case <-crashed:
				return nil, nil, false
			default:
			}
			committing <- struct{}{}
			return nil, errors.New("the connection is lost"), true
		})
		b.produce(300)
		for range 3 { // the first may have had no results
			<-committing
		}
		b.crash()
		close(crashed)
		b.settings.Checkpoint.Transactions = 0
		b.start()
		b.awaitCopies()
		b.stop()
		b.check()
	})
}

// watchful is the checkpoint interval of an instance that must detect another one. It watches for
// two intervals and stops at the first activity, so a stalled machine does not make the other
// instance look dead.
const watchful = 5 * time.Second

// TestASecondInstanceWithoutTransactions is refused as well, and there is no taking over where
// nothing would fence the first.
func TestASecondInstanceWithoutTransactions(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		b.settings.Checkpoint.Transactions = 0
		b.produce(300)
		b.start()
		b.awaitCommit()
		second := *b
		second.settings.Instance, second.settings.State.Dir = "second", t.TempDir()
		second.settings.Checkpoint.Interval = watchful
		for _, second.settings.TakeOver = range []bool{false, true} {
			second.start()
			var other *sidecar.AnotherInstanceError
			if err := <-second.done; !errors.As(err, &other) || !other.Stays {
				t.Fatalf("the second one ends with %v", err)
			}
		}
		b.stop()
		second.settings.Checkpoint.Interval = b.settings.Checkpoint.Interval
		second.produce(100)
		second.start()
		second.running()
		second.stop()
	})
}

// TestBrokersOfAnotherCluster checks that a job does not disturb a running job with the same name
// in another Kafka cluster.
func TestBrokersOfAnotherCluster(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		for _, transactions := range []int{2, 0} {
			b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
			b.settings.Checkpoint.Transactions = transactions
			b.process(300)
			there := *b
			there.e = kafkatest.Fake(t).Endpoint
			for topic, n := range map[string]int{b.in: 4, b.counts: 4, b.copies: 2} {
				there.e.CreateExactTopic(topic, n)
			}
			there.settings.Kafka.Brokers, there.settings.State.Dir, there.settings.Checkpoint.Store.Dir =
				there.e.Brokers(), t.TempDir(), t.TempDir()
			there.start()
			there.running()
			b.settings.Kafka.Brokers = there.e.Brokers()
			b.start()
			var lost *failure.LostLedgerError
			if err := <-b.done; !errors.As(err, &lost) || !lost.Strange {
				t.Errorf("%d transactions: Run returned %v", transactions, err)
			}
			there.stop()
			if n := there.job.Status().Attempt; n != 1 {
				t.Errorf("%d transactions: the other job has come to attempt %d", transactions, n)
			}
		}
	})
}

// wantDamage restarts the stopped job with the same flags, and requires that it then knows of exactly
// one incident, whose description contains text.
func (b *bench) wantDamage(text string) {
	b.t.Helper()
	b.start()
	b.running()
	if list := b.job.Status().Damage; len(list) != 1 || !strings.Contains(list[0].Text, text) {
		b.t.Errorf("the damage is %+v, want one incident with %q", list, text)
	}
	b.stop()
}

// TestAStoreThatIsNotMounted checks that the job does not start from scratch, even if Kafka knows
// of no checkpoint and the store has no file.
func TestAStoreThatIsNotMounted(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
		b.settings.Checkpoint.Transactions = 0
		b.process(300)
		b.settings.Checkpoint.Store.Dir = t.TempDir()
		b.start()
		var empty *failure.EmptyStoreError
		b.fails(&empty)
		b.settings.AcceptLoss = []string{empty.Loss()}
		b.start()
		b.running()
		b.stop()

		// The flag does not accept the loss of the next store.
		store := b.settings.Checkpoint.Store
		b.settings.Checkpoint.Store.Dir = t.TempDir()
		b.start()
		b.fails(&empty)
		b.settings.Checkpoint.Store = store
		b.wantDamage("the checkpoints were lost")
	})
}

// Without transactions and on an empty disk, only the damaged manifests show that the job has run.
func TestDamagedCheckpointsAreNoNewJob(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
		b.settings.Checkpoint.Transactions = 0
		b.process(300)
		b.damage("manifest", func(text []byte) []byte { return text[:len(text)/2] })
		b.settings.State.Dir = t.TempDir()

		b.start()
		var damaged *failure.DamagedStoreError
		b.fails(&damaged)

		b.settings.AcceptLoss = []string{damaged.Loss()}
		b.start()
		b.running()
		b.stop()
		b.wantDamage("the checkpoints were lost")
	})
}

// TestTwoBeginAtOnceWithoutTransactions, when neither can see anything of the other. One of them goes on.
func TestTwoBeginAtOnceWithoutTransactions(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		b.settings.Checkpoint.Transactions = 0
		b.produce(300)
		second := *b
		second.settings.Instance, second.settings.State.Dir = "second", t.TempDir()
		b.start()
		second.start()
		var err error
		left := b
		select {
		case err = <-b.done:
			left = &second
		case err = <-second.done:
		}
		var other *sidecar.AnotherInstanceError
		if !errors.As(err, &other) {
			t.Errorf("one ends with %v", err)
		}
		left.stop()
	})
}

// TestALedgerOfAnotherNameKnowsNothing checks that a job does not start from scratch because its
// renamed ledger has no commit record.
func TestALedgerOfAnotherNameKnowsNothing(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		b.process(300)
		b.settings.Ledger += "-2"
		b.start()
		var lost *failure.LostLedgerError
		if err := <-b.done; !errors.As(err, &lost) || !lost.Renamed {
			t.Fatalf("Run returned %v", err)
		}
		b.settings.AcceptLoss = []string{lost.Loss()}
		b.process(300)
		b.check()
		b.wantDamage("the ledger was lost")
	})
}

// TestASecondInstanceThatSeesNoWitness refuses all the same: the first commit may not be visible
// yet, or be in another ledger.
func TestASecondInstanceThatSeesNoWitness(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		b.produce(300)
		b.start()
		b.awaitCopies()
		second := *b
		second.settings.Instance, second.settings.State.Dir, second.settings.Ledger =
			"second", t.TempDir(), b.settings.Ledger+"-2"
		second.settings.Checkpoint.Interval = watchful
		second.start()
		var other *sidecar.AnotherInstanceError
		if err := <-second.done; !errors.As(err, &other) {
			t.Errorf("the second one ends with %v", err)
		}
		b.produce(300)
		b.awaitCopies()
		b.stop()
		b.check()
	})
}
