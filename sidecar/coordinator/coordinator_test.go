package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/weirstream/weir/barrier"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/task"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// world plays everything around a coordinator and writes down what happens.
type world struct {
	interval time.Duration
	mu       sync.Mutex
	log      []string
	epoch    int16
	c        *Coordinator
	fail     map[string]error
	// shown has the transactions with offsets in them, ended those that are committed, in order.
	shown  sync.Map
	ended  []record.Identity
	commit chan record.CheckpointID
	// silent subtasks do not report.
	silent bool
	// first and second are what the two subtasks report besides. paused counts the barriers with Settle.
	first, second task.Report
	paused        int
	// busy is what the first trigger takes; triggered gets the time of each.
	busy      time.Duration
	triggered []time.Time
}

func (w *world) note(what string) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.log = append(w.log, what)
	return w.fail[what]
}

func (w *world) Open(_ context.Context, slot int) (record.Identity, error) {
	w.mu.Lock()
	w.epoch++
	id := record.Identity{TransactionalID: fmt.Sprintf("job-%d", slot), ProducerID: int64(slot), Epoch: w.epoch}
	w.mu.Unlock()
	return id, w.note("open")
}

func (w *world) CommitOffsets(_ context.Context, id record.Identity, at []record.Position) error {
	if len(at) != 2 {
		return fmt.Errorf("%d positions in %v", len(at), id)
	}
	w.mu.Lock()
	late := slices.Contains(w.ended, id)
	w.mu.Unlock()
	if late {
		return fmt.Errorf("offsets for %v after its commit", id)
	}
	w.shown.Store(id, true)
	return w.note("offsets")
}

func (w *world) Commit(_ context.Context, p barrier.Permit, m record.Blob, c Complete) error {
	if want := fmt.Sprintf("manifest-%d", p.Checkpoint()); m.Name != want || len(c.Positions) != 2 || len(c.States) != 2 {
		return fmt.Errorf("commit of %v with manifest %q, %d positions, %d states",
			p, m.Name, len(c.Positions), len(c.States))
	}
	w.mu.Lock()
	w.ended = append(w.ended, p.Identity())
	w.mu.Unlock()
	return w.note(fmt.Sprintf("commit %d", p.Checkpoint()))
}

func (w *world) Release(context.Context, int, record.Identity) error { return w.note("release") }
func (w *world) Abort(context.Context, int, record.Identity) error   { return w.note("abort") }

func (w *world) Prepare(_ context.Context, c Complete) (record.Blob, error) {
	return record.Blob{Name: fmt.Sprintf("manifest-%d", c.Checkpoint)}, w.note(fmt.Sprintf("prepare %d", c.Checkpoint))
}

func (w *world) Committed(n record.CheckpointID, _ record.Blob) { w.commit <- n }

func (w *world) Phase(record.CheckpointID, string, time.Duration) {}
func (w *world) Begin(record.Identity)                            {}

func (w *world) Resume() { _ = w.note("resume") }

func (w *world) Trigger(b record.Barrier) {
	w.triggered = append(w.triggered, time.Now())
	if len(w.triggered) == 1 {
		time.Sleep(w.busy)
	}
	if b.Settle {
		w.paused++
	}
	if w.silent {
		return
	}
	go func() {
		for i, r := range []task.Report{w.first, w.second} {
			r.Attempt, r.Checkpoint, r.Subtask = b.Attempt, b.Checkpoint, i
			r.Positions, r.States = make([]record.Position, 1), make([]record.StateHandle, 1)
			if err := w.c.Report(context.Background(), r); err != nil {
				panic(err)
			}
		}
	}()
}

func start(t *testing.T, w *world, timeout time.Duration) <-chan error {
	t.Helper()
	w.commit = make(chan record.CheckpointID, 1000)
	c, err := New(Options{
		Core:     barrier.CoordinatorOptions{Attempt: 3, Subtasks: 2, Next: 1, Slots: 2, MaxInFlight: 2},
		Interval: cmp.Or(w.interval, time.Millisecond), TransactionTimeout: timeout,
		Transactions: w, Checkpoints: w, Subtasks: w, Observer: w,
	})
	if err != nil {
		t.Fatal(err)
	}
	w.c = c
	done := make(chan error, 1)
	go func() { done <- c.Run(t.Context()) }()
	return done
}

func TestCheckpointsCommitInOrderUntilStopped(t *testing.T) {
	w := &world{}
	done := start(t, w, time.Hour)
	for n := record.CheckpointID(1); n <= 5; n++ {
		if got := <-w.commit; got != n {
			t.Fatalf("committed %d, want %d", got, n)
		}
	}
	w.c.Stop()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	s := w.c.Status()
	if s.Last.Checkpoint < 5 || len(s.Open) > 0 {
		t.Errorf("after the stop: last %d, %d open", s.Last.Checkpoint, len(s.Open))
	}
	for n := 1; n <= int(s.Last.Checkpoint); n++ {
		p, c := slices.Index(w.log, fmt.Sprintf("prepare %d", n)), slices.Index(w.log, fmt.Sprintf("commit %d", n))
		if p < 0 || c < p {
			t.Errorf("checkpoint %d: prepared at %d, committed at %d of %v", n, p, c, w.log)
		}
	}
}

// TestTheIntervalIsHeld where the coordinator was busy when a checkpoint was due: the ones after it
// come when they would have.
func TestTheIntervalIsHeld(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const interval = 100 * time.Millisecond
		w := &world{interval: interval, busy: interval * 3 / 2}
		begin := time.Now()
		done := start(t, w, time.Hour)
		for range 4 {
			<-w.commit
		}
		w.c.Stop()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		for i, want := range []time.Duration{interval, interval * 5 / 2, interval * 3, interval * 4} {
			if at := w.triggered[i].Sub(begin); at != want {
				t.Errorf("checkpoint %d is triggered after %v, want %v", i+1, at, want)
			}
		}
	})
}

// TestTheFirstCheckpointComesSoon though the interval is long; the second does not.
func TestTheFirstCheckpointComesSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{interval: time.Hour}
		begin := time.Now()
		done := start(t, w, 10*time.Hour)
		for n, want := range []time.Duration{firstInterval, firstInterval + time.Hour} {
			<-w.commit
			if took := time.Since(begin); took < want || took > want+time.Second {
				t.Errorf("checkpoint %d is committed after %v, want %v", n+1, took, want)
			}
		}
		w.c.Stop()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	})
}

// TestAnUrgentCheckpointComesAtOnce and once, however many ask for it.
func TestAnUrgentCheckpointComesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{interval: time.Hour}
		done := start(t, w, 10*time.Hour)
		<-w.commit
		begin := time.Now()
		for _, attempt := range []record.Attempt{2, 3, 3} { // the first one is of an attempt that is over
			if err := w.c.Report(t.Context(), task.Report{Urgent: true, Attempt: attempt, Checkpoint: 1}); err != nil {
				t.Fatal(err)
			}
		}
		for n, want := range []time.Duration{0, time.Hour} {
			<-w.commit
			if took := time.Since(begin); took < want || took > want+time.Second {
				t.Errorf("checkpoint %d is committed after %v, want %v", n+2, took, want)
			}
		}
		w.c.Stop()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if _, ok := w.shown.Load(w.ended[1]); !ok {
			t.Error("the group has no offsets of the urgent checkpoint, and gets none for an hour")
		}
	})
}

// TestSourcesResumeWhenAllHaveReplayed, and once; checkpoints do not wait for that.
func TestSourcesResumeWhenAllHaveReplayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{interval: time.Hour}
		done := start(t, w, 10*time.Hour)
		<-w.commit
		for i, step := range []struct {
			attempt          record.Attempt
			subtask, resumed int
		}{{3, 0, 0}, {3, 0, 0}, {2, 1, 0}, {3, 1, 1}, {3, 1, 1}} {
			if err := w.c.Report(t.Context(),
				task.Report{Replayed: true, Attempt: step.attempt, Subtask: step.subtask}); err != nil {
				t.Fatal(err)
			}
			synctest.Wait()
			if n := len(slices.DeleteFunc(slices.Clone(w.log),
				func(s string) bool { return s != "resume" })); n != step.resumed {
				t.Errorf("resumed %d times after report %d", n, i)
			}
		}
		w.c.Stop()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
	})
}

func TestAFailureEndsTheAttempt(t *testing.T) {
	for _, step := range []string{"open", "prepare 2", "offsets", "commit 2", "release"} {
		cause := errors.New("no luck")
		w := &world{fail: map[string]error{step: cause}}
		if err := <-start(t, w, time.Hour); !errors.Is(err, cause) {
			t.Errorf("%s failed: Run returned %v", step, err)
		}
	}
}

func TestATransactionNearItsTimeoutEndsTheAttempt(t *testing.T) {
	w := &world{silent: true}
	if err := <-start(t, w, 20*time.Millisecond); !errors.Is(err, barrier.ErrExpiring) {
		t.Errorf("Run returned %v, want ErrExpiring", err)
	}
}

func TestStaleAndRepeatedReportsAddNothing(t *testing.T) {
	w := &world{}
	done := start(t, w, time.Hour) // Commit fails where positions were counted twice
	for range 20 {
		n := <-w.commit
		for _, r := range []task.Report{{Attempt: 2, Checkpoint: n + 1}, {Attempt: 3, Checkpoint: n}} {
			r.Positions = make([]record.Position, 1)
			if err := w.c.Report(t.Context(), r); err != nil {
				t.Fatal(err)
			}
		}
	}
	w.c.Stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// lateOffsets is a world in which the offsets of the first checkpoint are written only when those
// of another could be as well.
type lateOffsets struct {
	*world
	mu                 sync.Mutex
	written, committed []record.Identity
	// left are the checkpoints whose offsets may still come before the first does.
	left atomic.Int32
}

func (l *lateOffsets) CommitOffsets(ctx context.Context, id record.Identity, at []record.Position) error {
	if l.left.Add(-1) == 1 {
		time.Sleep(3 * time.Second)
	}
	l.mu.Lock()
	l.written = append(l.written, id)
	l.mu.Unlock()
	return l.world.CommitOffsets(ctx, id, at)
}

func (l *lateOffsets) Commit(ctx context.Context, p barrier.Permit, m record.Blob, c Complete) error {
	l.mu.Lock()
	l.committed = append(l.committed, p.Identity())
	l.mu.Unlock()
	return l.world.Commit(ctx, p, m, c)
}

// TestTheGroupGetsOffsetsInOrder, for it keeps those that were written last.
func TestTheGroupGetsOffsetsInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &lateOffsets{world: &world{commit: make(chan record.CheckpointID, 1000)}}
		l.left.Store(2)
		c, err := New(Options{
			Core:     barrier.CoordinatorOptions{Attempt: 3, Subtasks: 2, Next: 1, Slots: 3, MaxInFlight: 2},
			Interval: time.Second, TransactionTimeout: time.Minute, Transactions: l, Checkpoints: l, Subtasks: l, Observer: l,
		})
		if err != nil {
			t.Fatal(err)
		}
		l.c = c
		done := make(chan error, 1)
		go func() { done <- c.Run(t.Context()) }()
		<-l.commit
		<-l.commit
		c.Stop()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(l.written[:2], l.committed[:2]) {
			t.Errorf("offsets were written in the order %v, and committed in the order %v", l.written, l.committed)
		}
	})
}

// TestTheGroupGetsOffsetsEachSecond where checkpoints are more frequent, and those of the last one.
func TestTheGroupGetsOffsetsEachSecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &world{interval: 100 * time.Millisecond}
		done := start(t, w, time.Hour)
		for range 25 {
			<-w.commit
		}
		w.c.Stop()
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		var shown []int
		for i, id := range w.ended {
			if _, ok := w.shown.Load(id); ok {
				shown = append(shown, i)
			}
		}
		if want := []int{0, 10, 20, len(w.ended) - 1}; !slices.Equal(shown, want) {
			t.Errorf("of %d checkpoints %v have offsets, want %v", len(w.ended), shown, want)
		}
	})
}

func TestSourcesPauseOnlyIfThatCanSettleABarrier(t *testing.T) {
	for _, other := range []task.Report{{}, {ServiceDown: true}, {NeedsInput: true}} {
		synctest.Test(t, func(t *testing.T) {
			w := &world{interval: time.Second, first: other, second: task.Report{AsksToSettle: true}}
			done := start(t, w, time.Hour)
			for range 3 {
				<-w.commit
			}
			w.c.Stop()
			if err := <-done; err != nil {
				t.Fatal(err)
			}
			if want := !other.ServiceDown && !other.NeedsInput; (w.paused > 0) != want {
				t.Errorf("%d barriers pause the sources after the report %+v", w.paused, other)
			}
		})
	}
}
