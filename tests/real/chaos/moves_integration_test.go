//go:build integration

package chaos

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/s3test"
)

// moveLimit bounds each step of the benchmark.
const moveLimit = 30 * time.Minute

// TestPausesOfMoves reports the longest time between two commits during a roll of three pods onto empty
// disks, and after a kill. STATE_MB is the state of each pod, and STORE_KB_S the download rate of the
// store. BASELINE is the path of a binary without preloads, which runs for comparison.
func TestPausesOfMoves(t *testing.T) {
	testrun.OnlyLong(t, "the tests of moves in package sidecar")
	t.Setenv("WEIR__SHUTDOWN_TIMEOUT", moveLimit.String())

	store := throttle(t, s3test.Start(t).URL, testrun.Number(t, "STORE_KB_S", 2000)*1000)
	d := &deployment{bed: idleBed(t, 1, withBallast, func(p *pipeline) { p.S3 = store })}
	current := d.program
	d.program = cmp.Or(os.Getenv("BASELINE"), current)

	d.file = d.writePipeline()
	d.startFeed(1)
	d.add(3)
	d.with(jobstatus.RoleCoordinator)
	d.load(int(3 * 1000 * testrun.Number(t, "STATE_MB", 10)))
	d.awaitCommit("the ballast")

	if d.program != current {
		d.measure("baseline, roll", d.rollOntoEmptyDisks)
		d.measureKill("baseline, kill of a worker", jobstatus.RoleWorker)
		d.program = current
		d.measure("roll from the baseline onto this binary", d.rollOntoEmptyDisks)
	}
	d.measure("roll", d.rollOntoEmptyDisks)

	t.Setenv("WEIR__CLUSTER__STANDBYS", "1")
	d.measure("roll that turns standbys on", d.rollOntoEmptyDisks)
	d.awaitStandbys()
	d.measureKill("kill of a worker with a standby", jobstatus.RoleWorker)
	d.awaitStandbys()
	d.measureKill("kill of the coordinator with a standby", jobstatus.RoleCoordinator)
	d.judge()
}

// withBallast prepares a job for a benchmark with large state.
func withBallast(p *pipeline) {
	p.Ballast = p.Job + "-ballast"
	p.Light = true
	p.DefaultTimeouts = true
}

// measure reports the longest time between two commits during change.
func (d *deployment) measure(name string, change func()) {
	began := time.Now()
	change()
	d.t.Logf("%s: took %.0f s, longest pause %.1f s",
		name, time.Since(began).Seconds(), d.ledger.longestGap(began).Seconds())
}

func (d *deployment) rollOntoEmptyDisks() {
	for _, old := range slices.Clone(d.members) {
		pod := d.add(1)[0]
		d.awaitStatus(pod, func(s jobstatus.Status) bool { return len(s.Members) == len(d.members) })
		d.must(old.Stop(moveLimit))
		d.members = d.except(old)
		d.awaitWork()
	}
}

// measureKill kills a pod, and replaces it after the measurement.
func (d *deployment) measureKill(name string, role jobstatus.Role) {
	d.measure(name, func() {
		d.killPods(d.with(role))
		d.awaitWork()
	})

	d.add(1)
	d.awaitWork()
}

func (d *deployment) awaitStandbys() {
	for _, m := range d.members {
		d.awaitStatus(m, func(s jobstatus.Status) bool {
			p := s.Peers.Preload
			return p != nil && !p.Move && p.Bytes > 0 && p.MissingBytes == 0
		})
	}
}

// awaitWork waits for a commit of an attempt in which exactly the present pods have subtasks.
func (d *deployment) awaitWork() {
	idle := func(m jobstatus.Member) bool { return len(m.Subtasks) == 0 }
	d.awaitStatus(d.members[0], func(s jobstatus.Status) bool {
		return len(s.Members) == len(d.members) && !slices.ContainsFunc(s.Members, idle)
	})
	d.awaitCommit("a move")
}

// awaitStatus waits for a status of the running job, for as long as a large download may take.
func (d *deployment) awaitStatus(m *member, wanted func(jobstatus.Status) bool) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), moveLimit)
	defer cancel()

	for {
		s, err := m.status(ctx)
		if err == nil && s.State == jobstatus.Running && wanted(s) {
			return
		}
		d.alive()
		d.must(ctx.Err())
		d.wait(100 * time.Millisecond)
	}
}

// throttle returns the URL of a proxy whose downloads of state files share rate bytes a second.
func throttle(t *testing.T, server string, rate uint64) string {
	target, err := url.Parse(server)
	if err != nil {
		t.Fatal(err)
	}

	link := &slowLink{rate: rate}
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.ModifyResponse = func(r *http.Response) error {
		if strings.Contains(r.Request.URL.Path, "/shared/") {
			r.Body = slowBody{r.Body, link}
		}
		return nil
	}

	front := httptest.NewServer(proxy)
	t.Cleanup(front.Close)
	return front.URL
}

// slowLink carries rate bytes a second, and is busy until free.
type slowLink struct {
	rate uint64
	mu   sync.Mutex
	free time.Time
}

// reserve returns when n more bytes will have passed.
func (l *slowLink) reserve(n int) time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()

	// The slack makes up for sleeps that last too long.
	if earliest := time.Now().Add(-10 * time.Millisecond); l.free.Before(earliest) {
		l.free = earliest
	}
	l.free = l.free.Add(time.Duration(n) * time.Second / time.Duration(l.rate))
	return l.free
}

type slowBody struct {
	io.ReadCloser
	link *slowLink
}

func (b slowBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if n > 0 {
		time.Sleep(time.Until(b.link.reserve(n)))
	}
	return n, err
}
