package sidecar_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/sidecar/internal/instance/failure"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// requestRollback replaces the job's request by one for its own revision, after change.
func (b *bench) requestRollback(saved *checkpoint.Saved, change func(*checkpoint.Rollback)) {
	b.t.Helper()
	ctx, catalog := b.t.Context(), b.catalog()
	revision, err := sidecar.Revision(b.settings)
	if err != nil {
		b.t.Fatal(err)
	}
	last, err := sidecar.LastCommitted(ctx, b.settings, catalog)
	if err != nil {
		b.t.Fatal(err)
	}
	r := &checkpoint.Rollback{
		Created: time.Now().Add(-time.Hour), Expires: time.Now().Add(time.Hour), For: checkpoint.Release{Revision: revision},
		Savepoint: saved.Name, Digest: saved.Digest, Origin: last.Savepoint,
	}
	change(r)
	if err = catalog.RemoveRollback(ctx); err == nil {
		err = catalog.RequestRollback(ctx, r)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

// processRepeating runs the job until it has committed n new records, and crashes it. The copies
// must then hold the given number of repeated records.
func (b *bench) processRepeating(n, repeated int) {
	b.t.Helper()
	b.produce(n)
	b.start()
	copies := 0
	b.e.Until("a copy of every record", func(context.Context) error {
		all, distinct := b.e.ReadCommitted(b.copies), map[string]bool{}
		for _, r := range all {
			distinct[string(r.Value)] = true
		}
		copies = len(all)
		if len(distinct) < b.produced {
			return fmt.Errorf("%d of %d", len(distinct), b.produced)
		}
		return nil
	})
	b.crash()
	if got := copies - b.produced; got != repeated {
		b.t.Fatalf("%d records are repeated, want %d", got, repeated)
	}
}

func TestARollbackRequestTakesEffectOnce(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
		b.process(100)
		saved := b.savepoint("before")
		for _, notForThisJob := range []func(*checkpoint.Rollback){
			func(r *checkpoint.Rollback) { r.For.Revision = "another" },
			func(r *checkpoint.Rollback) { r.For.Version = "another" },
			func(r *checkpoint.Rollback) { r.Expires = time.Now() },
		} {
			b.requestRollback(saved, notForThisJob)
			b.processRepeating(20, 0)
		}

		b.requestRollback(saved, func(*checkpoint.Rollback) {})
		if c, err := sidecar.Compare(t.Context(), b.settings, b.catalog(), "checkpoint"); err != nil ||
			c.Against != "savepoint before" {
			t.Errorf("weir plan --against checkpoint compares with %+v (%v)", c, err)
		}
		b.processRepeating(20, 60)
		b.processRepeating(20, 60) // the request is still in the store

		b.requestRollback(saved, func(r *checkpoint.Rollback) { r.Digest = saved.Manifest })
		b.start()
		b.fails(new(*sidecar.SavepointError))
	})
}

// A deployment may keep the flags of a restore for months.
func TestARollbackRequestOverridesTheFlagsOfAnEarlierRestore(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		b := newBench(t, kafkatest.Fake(t).Endpoint, statestore.FS)
		b.process(100)
		b.savepoint("earlier")
		b.process(20)
		b.settings.Restore = sidecar.Restore{Savepoint: "earlier", Claim: true}
		b.start()
		var newer *failure.NewerResultsError
		b.fails(&newer)
		b.settings.Restore.Replay = newer.Committed
		b.processRepeating(20, 20)

		saved := b.savepoint("before")
		b.processRepeating(30, 20)
		b.requestRollback(saved, func(*checkpoint.Rollback) {})
		b.processRepeating(20, 50)
		b.processRepeating(20, 50)
		if _, err := b.catalog().Savepoint(t.Context(), "before"); err != nil {
			t.Errorf("--claim has deleted the savepoint of the rollback: %v", err)
		}
	})
}
