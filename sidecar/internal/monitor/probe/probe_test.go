package probe

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/base/sleep"
	"github.com/weirstream/weir/sidecar/control"
	"github.com/weirstream/weir/topology"
)

func TestAnOutageBecomesLastingAndEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var down atomic.Bool
		var changes atomic.Int64
		m := New([]topology.Service{{Name: "totals", Probe: func(context.Context) error {
			if down.Load() {
				return errors.New("refused")
			}
			return nil
		}}}, 10*time.Second, slog.New(slog.DiscardHandler))
		stop := m.Start(t.Context(), func() { changes.Add(1) })
		defer stop()
		time.Sleep(maxInterval / 2) // so that the steps fall between the probes
		for i, step := range []struct {
			down    bool
			after   time.Duration
			lasting bool
		}{
			{false, 0, false}, {true, 9 * time.Second, false}, {true, time.Second, true}, {false, time.Second, false},
			{true, time.Second, false},
		} {
			down.Store(step.down)
			time.Sleep(step.after)
			got, _ := m.Outages()
			if (len(got) == 1) != step.down || step.down && got[0].Lasting != step.lasting || changes.Load() != int64(i+1) {
				t.Errorf("step %d: outages %+v after %d changes", i, got, changes.Load())
			}
		}
	})
}

func TestAServiceThatHangsDoesNotDelayTheStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New([]topology.Service{{Name: "totals", Probe: func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		}}}, 10*time.Second, slog.New(slog.DiscardHandler))
		began := time.Now()
		stop := m.Start(t.Context(), func() {})
		defer stop()
		if got, _ := m.Outages(); len(got) != 1 || time.Since(began) != maxInterval {
			t.Errorf("outages %+v after %v", got, time.Since(began))
		}
	})
}

func TestAFailureCountsFromTheFirstFailedProbe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		m := New([]topology.Service{{Name: "totals", Probe: func(context.Context) error {
			if at := time.Since(began); at != 5*time.Second {
				return fmt.Errorf("refused at %v", at)
			}
			return nil
		}}}, 10*time.Second, slog.New(slog.DiscardHandler))
		stop := m.Start(t.Context(), func() {})
		time.Sleep(time.Minute + maxInterval/2)
		got := m.Failures()
		if len(got) != 1 || got[0].Name != "totals" || got[0].Since.Sub(began) != 6*time.Second ||
			got[0].Err.Error() != "refused at 1m0s" {
			t.Errorf("failures %+v", got)
		}
		stop()
		if len(m.Failures()) > 0 {
			t.Errorf("failures %+v after the last probe", m.Failures())
		}
	})
}

func TestEachOutageExtendsTheProbation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const timeout = 10 * time.Second
		broker := &target{Target: Target{Kind: control.TargetBroker}}
		broker.reset()
		for _, want := range []int{10, 20, 30, 40, 50, 60, 60} {
			for !broker.noteFailure(errors.New("refused"), timeout) {
				time.Sleep(time.Second)
			}

			seconds := 0
			for broker.noteSuccess(timeout); broker.troubled(); broker.noteSuccess(timeout) {
				time.Sleep(time.Second)
				seconds++
			}
			if seconds != want {
				t.Errorf("the probation lasted %d s, want %d s", seconds, want)
			}
		}
	})
}

func TestASlowServiceRecoversButIsNoWitness(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var probed atomic.Bool
		m := New([]topology.Service{{Name: "totals", Probe: func(ctx context.Context) error {
			if !probed.Swap(true) {
				return errors.New("refused")
			}
			return sleep.For(ctx, 20*time.Second)
		}}}, 10*time.Second, slog.New(slog.DiscardHandler))
		stop := m.Start(t.Context(), func() {})
		defer stop()

		time.Sleep(43 * time.Second) // just after the second success
		if got, _ := m.Results(); got[0].Error != "" || got[0].Steady {
			t.Errorf("results %+v", got)
		}
	})
}
