//go:build integration

package chaos

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
)

// resumed waits for the first commit of a later attempt and returns the time from began to it.
func (b *bed) resumed(l *ledger, attempt int64, began time.Time) time.Duration {
	b.t.Helper()
	err := recoveryFrom(began).Poll(func() error {
		if len(l.since(attempt)) == 0 {
			b.alive()
			return errors.New("there is none")
		}
		return nil
	})
	if err != nil {
		b.stuck("a commit of an attempt after %d: %v", attempt, err)
	}
	return l.since(attempt)[0].seen.Sub(began)
}

// load adds the given number of 1 KB state entries as ballast, and waits until they are
// checkpointed.
func (b *bed) load(entries int) {
	b.t.Helper()
	random, noise := rand.NewChaCha8([32]byte{}), make([]byte, 750)
	for at := 0; at < entries; {
		var batch []kafkatest.Record
		for ; at < entries && len(batch) < 5000; at++ {
			_, _ = random.Read(noise) // so that the files do not compress
			pad := base64.StdEncoding.EncodeToString(noise)
			id := fmt.Sprintf("entry-%d", at)
			batch = append(batch, kafkatest.Record{
				Partition: int32(at % partitions), Key: []byte(id), Value: fmt.Appendf(nil, `{"id":%q,"pad":%q}`, id, pad),
			})
		}
		b.kafka.Produce(b.Ballast, batch...)
		b.awaitBallast(at - ballastAhead)
	}
	b.awaitBallast(entries)
}

// ballastAhead is the number of entries by which the load may be ahead of the job.
const ballastAhead = 100_000

func (b *bed) awaitBallast(entries int) {
	b.t.Helper()
	b.kafka.Until("the ballast is in the state", func(ctx context.Context) error {
		s, err := b.members[0].status(ctx)
		if err != nil {
			return err
		}
		var have int64
		for _, o := range s.States {
			if o.Operator == "kept" {
				have += o.Entries
			}
		}
		if have < int64(entries) {
			return fmt.Errorf("%d of %d", have, entries)
		}
		return nil
	})
}

// clustered starts a job of three under the load that RATE and STATE_MB (of each instance) set, on one broker.
func clustered(t *testing.T) (*bed, *ledger) {
	state, rate := testrun.Number(t, "STATE_MB", 10), testrun.Number(t, "RATE", 2000)
	b := newBed(t, testrun.Number(t, "SEED", 1), several(t, 3), func(p *pipeline) {
		p.Interval, p.Rate, p.Ballast, p.Cache, p.Light = time.Second, int(rate), p.Job+"-ballast", "1GiB", true
	})
	b.load(int(3 * state * 1000))
	return b, b.ledger
}

// strike does something to an instance and returns how long there was no commit.
func (b *bed) strike(l *ledger, m *member, what func()) time.Duration {
	b.t.Helper()
	var before jobstatus.Status
	b.kafka.Until("the status of "+m.id, func(ctx context.Context) (err error) {
		before, err = m.status(ctx)
		return err
	})
	began := time.Now()
	what()
	return b.resumed(l, before.Attempt, began)
}

// TestFailover measures how long no commit comes when an instance of three is killed, KILLS times.
func TestFailover(t *testing.T) {
	testrun.OnlyLong(t, "TestClusterAtRandom")
	t.Parallel()
	b, l := clustered(t)
	took := map[jobstatus.Role][]time.Duration{}
	for i := range testrun.Number(t, "KILLS", 4) {
		role := []jobstatus.Role{jobstatus.RoleCoordinator, jobstatus.RoleWorker}[i%2]
		m := b.with(role)
		b.wait(b.between(0, time.Second)) // anywhere between two barriers
		d := b.strike(l, m, func() { b.must(m.Kill()) })
		t.Logf("%s, %s, killed: commits again after %v", m.id, role, d.Round(time.Millisecond))
		if i < 2 {
			b.show(m)
		}
		took[role] = append(took[role], d)
		b.faults.add(string(role)+" killed", d)
		b.must(m.Start())
	}
	for role, all := range took {
		slices.Sort(all)
		t.Logf("%s killed %d times: median %v, longest %v",
			role, len(all), all[len(all)/2].Round(time.Millisecond), all[len(all)-1].Round(time.Millisecond))
	}
	b.judge()
}

// show prints what weir status says at another instance than the one given.
func (b *bed) show(lost *member) {
	b.t.Helper()
	for _, m := range b.members {
		if m != lost {
			text, err := exec.Command(b.program, "status", "--verbose", "--address", "http://"+m.http).CombinedOutput()
			b.t.Logf("weir status at %s (%v):\n%s", m.id, err, text)
			return
		}
	}
}

// TestFault15ACoordinatorIsPaused for PAUSE seconds: another one goes on, and the first does no harm when it is back.
func TestFault15ACoordinatorIsPaused(t *testing.T) {
	t.Parallel()
	b, l := clustered(t)
	m := b.with(jobstatus.RoleCoordinator)
	var next string
	var elected time.Duration
	d := b.strike(l, m, func() {
		began := time.Now()
		b.must(m.Signal(syscall.SIGSTOP))
		next = b.successor(m)
		elected = time.Since(began)
	})
	t.Logf("%s, coordinator, stands still: %s coordinates after %v, commits again after %v",
		m.id, next, elected.Round(time.Millisecond),
		d.Round(time.Millisecond))
	b.wait(time.Duration(testrun.Number(t, "PAUSE", 5)) * time.Second)
	b.must(m.Signal(syscall.SIGCONT))
	b.with(jobstatus.RoleCoordinator) // all three are in the job again
	b.judge()
}

// successor waits until another instance than m says that it coordinates.
func (b *bed) successor(m *member) (id string) {
	b.t.Helper()
	b.kafka.Until("another coordinator than "+m.id, func(ctx context.Context) error {
		for _, other := range b.members {
			if other == m {
				continue
			}
			s, err := other.status(ctx)
			if err != nil {
				return err
			}
			for _, seen := range s.Members {
				if seen.Instance != m.id && seen.Role == jobstatus.RoleCoordinator {
					id = seen.Instance
					return nil
				}
			}
		}
		return errors.New("nobody")
	})
	return id
}

// TestRollingRestart restarts each of three instances in order, the coordinator last, and measures
// the gaps between commits.
func TestRollingRestart(t *testing.T) {
	testrun.OnlyLong(t, "TestDeployment and TestClusterAtRandom")
	t.Parallel()
	b, l := clustered(t)
	began := time.Now()
	for _, role := range []jobstatus.Role{jobstatus.RoleWorker, jobstatus.RoleWorker, jobstatus.RoleCoordinator} {
		m := b.with(role)
		at := time.Now()
		b.must(m.Stop(recovery))
		t.Logf("%s, %s, ended in order within %v", m.id, role, time.Since(at).Round(time.Millisecond))
		b.must(m.Start())
		b.with(role)
	}
	t.Logf("between commits there were at most %v", l.longestGap(began).Round(time.Millisecond))
	b.judge()
}

// longestGap is the longest time between two commits since a moment.
func (l *ledger) longestGap(since time.Time) (longest time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := 1; i < len(l.commits); i++ {
		if l.commits[i].seen.After(since) {
			longest = max(longest, l.commits[i].seen.Sub(l.commits[i-1].seen))
		}
	}
	return longest
}
