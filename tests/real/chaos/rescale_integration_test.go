//go:build integration

package chaos

import (
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/failpoint"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

// TestRescaleUnderLoad changes the number of subtasks again and again while the input flows. Each
// time the job is killed while it restores, several times at random and once when it is about to
// begin, and once more while it runs. The first step uses the fs backend. Its state goes straight
// into databases on restore, and the later steps inherit those. Most of the state does not fit in
// memory.
func TestRescaleUnderLoad(t *testing.T) {
	t.Parallel()
	b := newBed(t, testrun.Number(t, "SEED", 1), large)
	steps := []struct {
		subtasks int
		backend  string
	}{{1, "fs"}, {1, "pebble"}, {3, "pebble"}, {2, "pebble"}, {5, "pebble"}, {2, "pebble"}}
	if !testrun.Long() {
		steps = steps[:4]
	}
	for _, next := range steps {
		env := []string{
			fmt.Sprintf("WEIR__PARALLELISM=%d", next.subtasks),
			fmt.Sprintf("WEIR__STATE__CACHE=%dMiB", 2*next.subtasks), "WEIR__STATE__BACKEND=" + next.backend,
		}
		b.must(b.job.Kill())
		for range 3 {
			b.must(b.job.Start(env...))
			b.wait(b.between(0, time.Second))
			b.must(b.job.Kill())
			b.faults.jobs++
		}
		b.dies(failpoint.Restored, 0, env...)
		b.must(b.job.Start(env...))
		what := fmt.Sprintf("%d subtasks with %s", next.subtasks, next.backend)
		b.faults.add("a change of the number of subtasks", b.awaitCommit(what))
		b.wait(b.between(time.Second, 3*time.Second))
		b.must(b.job.Kill())
		b.must(b.job.Start(env...))
		b.faults.jobs++
		b.awaitCommit("a kill with " + what)
	}
	b.awaitLarge()
	b.judge()
}

// TestOtherInstancesUnderLoad changes the number of instances, and with it that of the subtasks,
// while the input flows. Each time all of them are killed: at random moments of the first starts,
// when one of them has restored its subtasks, and one more while it runs. An instance that was left
// out for a while comes back with its old disk.
func TestOtherInstancesUnderLoad(t *testing.T) {
	t.Parallel()
	var addresses pipeline
	several(t, 5)(&addresses)
	b := newBed(t, testrun.Number(t, "SEED", 1), func(p *pipeline) { p.Peers = addresses.Peers[:1] })
	all := b.members
	for _, n := range []int{3, 2, 5} {
		b.killAll()
		b.Peers = addresses.Peers[:n]
		for file := b.writePipeline(); len(all) < n; {
			all = append(all, b.newMember(len(all), b.program, file))
		}
		b.members = all[:n]
		for range 2 {
			b.startAll()
			b.wait(b.between(0, 2*time.Second))
			b.killAll()
		}
		b.diesWith(failpoint.Restored, 0)
		b.restart(b.early(jobstatus.RoleCoordinator))
		what := fmt.Sprintf("%d instances", n)
		b.faults.add(what, b.awaitCommit(what))
		b.with(jobstatus.RoleCoordinator) // all of them are in the job
	}
	b.judge()
}
