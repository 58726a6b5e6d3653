package task

import (
	"context"
	"testing"
	"time"

	"github.com/weirstream/weir/record"
)

// filling is a state that needs a barrier.
type filling struct{ mapState }

func (filling) Filling() bool { return true }

func withFillingState(o Options) *Subtask {
	o.Now = time.Now
	s := &Subtask{opts: o, keyed: keyedSteps{{state: filling{}}}, reporter: newReporter(&o)}
	s.stats.detail = new(detail)
	return s
}

// TestFillingStateAsksForABarrier once, and again only when that has come.
func TestFillingStateAsksForABarrier(t *testing.T) {
	reports := make(chan Report, 10)
	s := withFillingState(Options{Attempt: 4, Index: 2, Report: func(_ context.Context, r Report) error {
		if r.Urgent {
			reports <- r
		}
		return nil
	}})
	s.Written(8)
	done := make(chan error, 1)
	go func() { done <- s.reporter.run(t.Context()) }()
	for _, n := range []record.CheckpointID{7, 8} {
		s.commands.triggers = []record.Barrier{{Attempt: 4, Checkpoint: n}}
		s.chains = []*chain{{}}
		if _, err := s.obey(); err != nil {
			t.Fatal(err)
		}
		s.urge()
		if r := <-reports; r.Checkpoint != n || r.Attempt != 4 || r.Subtask != 2 {
			t.Errorf("after barrier %d: %+v", n, r)
		}
		s.urge()
	}
	close(s.reporter.handoff)
	if err := <-done; err != nil || len(reports) > 0 {
		t.Errorf("%v, and %d more requests", err, len(reports))
	}
}

// TestANewerRequestTakesThePlaceOfAnOlder that nobody has passed on yet: the coordinator would take that for answered.
func TestANewerRequestTakesThePlaceOfAnOlder(t *testing.T) {
	s := withFillingState(Options{Attempt: 4, InFlight: 2})
	for _, n := range []record.CheckpointID{7, 8} {
		s.commands.triggers = []record.Barrier{{Attempt: 4, Checkpoint: n}}
		s.chains = []*chain{{}}
		if _, err := s.obey(); err != nil {
			t.Fatal(err)
		}
		s.urge()
	}
	if seen := <-s.reporter.urges; seen != 8 {
		t.Errorf("the request is for after barrier %d, want 8", seen)
	}
}

// TestABarrierOnItsWayIsNotAskedForAgain: it comes to the state that fills up later than to the source.
func TestABarrierOnItsWayIsNotAskedForAgain(t *testing.T) {
	s := withFillingState(Options{Attempt: 4, InFlight: 2})
	s.chains = []*chain{{}, {}}
	b := record.Barrier{Attempt: 4, Checkpoint: 7}
	s.commands.triggers = []record.Barrier{b}
	if _, err := s.obey(); err != nil {
		t.Fatal(err)
	}
	s.urge()
	if len(s.reporter.urges) > 0 {
		t.Error("another barrier was asked for while one is on its way")
	}
	if err := s.pass(s.chains[1], b); err != nil {
		t.Fatal(err)
	}
	s.urge()
	if len(s.reporter.urges) == 0 {
		t.Error("no barrier was asked for after that one")
	}
}
