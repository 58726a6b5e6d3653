package sidecar_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/remote/store/kafkastore"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

var retireAll = sidecar.RetireOptions{Outputs: true, Savepoints: true}

func (b *bench) tryRetirement(o sidecar.RetireOptions) error {
	plan, err := sidecar.PlanRetirement(b.t.Context(), b.settings, o)
	if err != nil {
		return err
	}
	defer plan.Close()
	return plan.Remove(b.t.Context())
}

// retire removes the job, and waits until only items of the given kinds are left.
func (b *bench) retire(o sidecar.RetireOptions, left string) {
	b.t.Helper()
	if err := b.tryRetirement(o); err != nil {
		b.t.Fatal(err)
	}
	b.e.Until("only "+left, func(ctx context.Context) error {
		plan, err := sidecar.PlanRetirement(ctx, b.settings, o)
		if err != nil {
			return err
		}
		defer plan.Close()

		var kinds []string
		for _, item := range plan.Items {
			kinds = append(kinds, item.Kind)
		}
		if strings.Join(kinds, ", ") != left {
			return fmt.Errorf("these are left: %+v", plan.Items)
		}
		return nil
	})
}

func (b *bench) refusesRetirement(text string) {
	b.t.Helper()
	if err := b.tryRetirement(retireAll); err == nil || !strings.Contains(err.Error(), text) {
		b.t.Fatalf("the retirement ends with %v, want %q", err, text)
	}
}

func acceptRetirement(t *testing.T, e *kafkatest.Endpoint) {
	b := newBench(t, e, statestore.FS)
	e.CreateExactTopic(b.settings.Job+"-weir-fill-0123456789ab", 1)
	b.process(20)
	b.savepoint("kept")

	b.retire(sidecar.RetireOptions{Outputs: true}, "copy topic, savepoints")
	if offsets := b.groupOffsets(); len(offsets) > 0 {
		t.Errorf("the group still has %v", offsets)
	}
	b.retire(retireAll, "")

	e.CreateExactTopic(b.counts, 4)
	e.CreateExactTopic(b.copies, 2)
	b.process(5) // a new job reads the whole input
	b.check()
}

func acceptRetirementBesideOthers(t *testing.T, e *kafkatest.Endpoint) {
	b := newBench(t, e, statestore.FS)
	b.settings.State.Dir = b.settings.Checkpoint.Store.Dir
	b.process(20)

	reader := "reader-" + b.settings.Job
	e.CreateExactTopic(config.UsualLedger(reader), 1)
	e.CommitGroupOffsets(reader, kafkatest.GroupOffset{Topic: b.copies, Offset: 1, LeaderEpoch: -1})
	other := kafkatest.Record{Key: []byte(b.settings.Job + "-2"), Value: []byte("x")}
	open := e.Transactional(b.settings.Job+"-2-0").Begin().Write(b.counts, other) // kfake describes no other producer
	defer open.Commit()
	e.Produce(b.settings.Ledger, other)
	b.translate(b.settings.Group, 1)
	file := filepath.Join(b.settings.State.Dir, b.settings.Job, "rates.csv")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}

	b.retire(retireAll, "output topic, output topic, consumer group, ledger topic, other files")
	if entries, err := os.ReadDir(filepath.Dir(file)); len(entries) != 1 {
		t.Errorf("the directory has %v (%v)", entries, err)
	}
}

func TestAnInterruptedRetirementIsRepeated(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.Pebble)
		b.process(10)
		b.e.DeleteTopic(b.in)
		plan, err := sidecar.PlanRetirement(t.Context(), b.settings, retireAll)
		if err != nil {
			t.Fatal(err)
		}
		defer plan.Close()

		plan.Items = plan.Items[:len(plan.Items)-2] // all topics go, but not the checkpoints and the directory
		if err := plan.Remove(t.Context()); err != nil {
			t.Fatal(err)
		}
		b.retire(retireAll, "")
		if entries, err := os.ReadDir(b.settings.State.Dir); len(entries) > 0 {
			t.Errorf("state.dir has %v (%v)", entries, err)
		}
	})
}

func TestRetirementOnFake(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		e := kafkatest.Fake(t).Endpoint
		acceptRetirement(t, e)
		acceptRetirementBesideOthers(t, e)
	})
}

func TestRetirementOfJobsThatShareAStoreTopic(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		e := kafkatest.Fake(t).Endpoint
		first, second := newBench(t, e, statestore.Memory), newBench(t, e, statestore.Memory)
		for _, b := range []*bench{first, second} {
			b.settings.Checkpoint.Store = checkpoint.Location{
				Kafka: &kafkastore.Options{Topic: "shared", Connection: b.settings.Kafka},
			}
			b.process(10)
		}
		first.retire(retireAll, "store topic")
		second.process(10)
		second.check()
		second.retire(retireAll, "")
	})
}

func TestRetirementRefusesARunningJobAndAnotherStore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		for _, transactions := range []int{2, 0} {
			b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
			b.settings.Checkpoint.Transactions = transactions
			b.produce(10)
			b.start()
			b.awaitCommit()
			b.refusesRetirement("a process uses")
			elsewhere := *b
			elsewhere.settings.State.Dir = t.TempDir()
			elsewhere.refusesRetirement("is running")
			b.stop()

			elsewhere.settings.Checkpoint.Store.Dir = t.TempDir()
			elsewhere.refusesRetirement("correct checkpoint.store")
			b.process(10)
			b.check()
		}
	})
}
