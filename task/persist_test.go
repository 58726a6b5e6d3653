package task

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/record"
)

// distantSnapshot takes a second to persist, or fails at once.
type distantSnapshot struct {
	small bool
	err   error
}

func (s distantSnapshot) Small() bool { return s.small }

func (s distantSnapshot) Persist(ctx context.Context) (record.StateHandle, error) {
	if s.err != nil {
		return record.StateHandle{}, s.err
	}
	return record.StateHandle{}, sleep.For(ctx, time.Second)
}

func TestSmallSnapshotsOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cp checkpoint
		for i := range 12 {
			snapshot := distantSnapshot{small: i != 0 && i != 7}
			cp.snapshots = append(cp.snapshots, frozen{operator: strconv.Itoa(i), snapshot: snapshot})
		}

		r := newReporter(&Options{})
		began := time.Now()
		handles, err := r.persist(t.Context(), &cp)
		if took := time.Since(began); err != nil || took != 3*time.Second {
			t.Fatalf("ten small and two large snapshots took %v (%v), want 3s", took, err)
		}
		for i, f := range cp.snapshots {
			if handles[i].Operator != f.operator {
				t.Errorf("handle %d belongs to operator %q", i, handles[i].Operator)
			}
		}

		cp.snapshots[5].snapshot = distantSnapshot{small: true, err: ErrStateLost}
		began = time.Now()
		_, err = r.persist(t.Context(), &cp)
		if took := time.Since(began); !errors.Is(err, ErrStateLost) || took > 0 {
			t.Errorf("got %v after %v, want the failure at once", err, took)
		}
	})
}
