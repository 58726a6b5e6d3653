//go:build integration

package chaos

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/ports"
	"github.com/weirstream/weir/tests/programs"
)

// TestClusterAtFailpoints starts three instances that kill themselves at a failpoint, each of them,
// and starts them again when the first has: the coordinator at some, workers at others.
func TestClusterAtFailpoints(t *testing.T) {
	t.Parallel()
	b := newBed(t, testrun.Number(t, "SEED", 1), several(t, 3))
	for range testrun.Number(t, "ROUNDS", 1) {
		for _, p := range failpoint.Points() {
			b.diesWith(p, b.later(p))
		}
	}
	b.judge()
}

// diesWith lets members kill themselves.
func (b *bed) diesWith(p failpoint.Point, after int) {
	b.t.Helper()
	b.killAll()
	b.startAll(failpointEnv(p, after)...)
	dead := b.firstDeath(p)
	for _, m := range b.members {
		b.must(m.Kill())
		b.must(m.Start())
	}
	what := "killed at " + string(p) + " (" + rows(p) + ")"
	took := b.awaitCommit(what)
	b.t.Logf("%s %s after %d passes: next commit after %.1fs", dead.id, what, after, took.Seconds())
	b.faults.add(what, took)
}

// firstDeath waits until a member has killed itself, and notes all that have by then.
func (b *bed) firstDeath(p failpoint.Point) (dead *member) {
	b.t.Helper()
	err := recoveryFrom(time.Now()).Poll(func() error {
		for _, m := range b.members {
			select {
			case err := <-m.Exited():
				if ended := m.Ended(err); !killed(err) {
					b.t.Fatalf("%s at %s: %v", m.id, p, ended)
				}
				dead = m
				b.faults.jobs++
			default:
			}
		}
		if dead == nil {
			return errors.New("all are running")
		}
		return nil
	})
	if err != nil {
		b.stuck("an instance that passes %s: %v", p, err)
	}
	return dead
}

// TestFault23TheQuorumIsLostAndBack: two of three are gone for a while. Nothing is committed then,
// readers are not held back by what the third one had begun, and everything is committed after.
func TestFault23TheQuorumIsLostAndBack(t *testing.T) {
	b := newBed(t, testrun.Number(t, "SEED", 1), several(t, 3))
	for range testrun.Number(t, "ROUNDS", 1) {
		left := b.with(jobstatus.RoleCoordinator)
		gone := slices.DeleteFunc(slices.Clone(b.members), func(m *member) bool { return m == left })
		for _, m := range gone {
			b.must(m.Kill())
		}
		b.wait(time.Second)                                 // what was decided before may still be committed
		written := b.kafka.Offsets(b.Topics.Ledger)[0].High // with the witness of that, whenever readers get to see it
		b.awaitNoneOpen()
		b.wait(b.between(time.Second, 2*time.Second))
		if b.ledger.end.Load() > written {
			t.Error("a checkpoint was committed by one instance of three")
		}
		for _, m := range gone {
			b.must(m.Start())
		}
		b.faults.jobs += 2
		b.faults.add("two of three killed", b.awaitCommit("the loss of the quorum"))
	}
	b.judge()
}

// TestFault26TheLogOfRaftIsGone: an instance comes back without it, as a new one, while the job works.
func TestFault26TheLogOfRaftIsGone(t *testing.T) {
	t.Parallel()
	b := newBed(t, testrun.Number(t, "SEED", 1), several(t, 3))
	for range testrun.Number(t, "ROUNDS", 1) {
		for _, role := range []jobstatus.Role{jobstatus.RoleWorker, jobstatus.RoleCoordinator} {
			m := b.with(role)
			b.must(m.Kill())
			b.must(os.RemoveAll(filepath.Join(b.Dir, m.id, "raft")))
			b.must(m.Start())
			b.faults.jobs++
			b.with(role) // all three are in the job again
			b.faults.add("log of Raft gone", b.awaitCommit("a new log of Raft"))
		}
	}
	b.judge()
}

// TestFault25AnIdIsTakenTwice: the second instance of an id ends and names the first, and the job goes on.
func TestFault25AnIdIsTakenTwice(t *testing.T) {
	t.Parallel()
	b := newBed(t, testrun.Number(t, "SEED", 1), several(t, 3))
	b.with(jobstatus.RoleCoordinator)
	dir := filepath.Join(b.Dir, "twin")
	twin := programs.Start(t, "the second weir-1", []string{
		"WEIR__CLUSTER__ID=weir-1", "WEIR__CLUSTER__LISTEN=" + ports.Free(t),
		"WEIR__CLUSTER__DIR=" + filepath.Join(dir, "raft"),
		"WEIR__STATE__DIR=" + filepath.Join(dir, "state"), "WEIR__HTTP__LISTEN=" + ports.Free(t),
	}, b.program, "run", filepath.Join(b.Dir, "pipeline.yaml"))
	select {
	case err := <-twin.Exited():
		ended := twin.Ended(err)
		if err == nil || !strings.Contains(err.Error(), "exit status 3") || !strings.Contains(ended.Error(), "weir-1") ||
			!strings.Contains(ended.Error(), b.Peers[1]) {
			t.Error(ended)
		}
		t.Log(ended)
	case <-time.After(recovery):
		t.Errorf("the second weir-1 has not ended:\n%s", twin.LastLines())
	}
	b.awaitCommit("the second weir-1")
	b.judge()
}
