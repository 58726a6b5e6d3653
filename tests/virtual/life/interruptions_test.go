package life

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/process"
)

// The tests in this file hit a rebuild at one moment, which a drawn life would hardly find.

// sharingJob has two queries that share a table, so the rebuild of notes needs a pause. A replay of
// enriched would need consent.
const sharingJob = "job instances=3 notes=90 enriched=90\ntrade count=20 seed=1\nsettle"

// withLife runs a life, and then gives it to continue. Its last operations follow.
func withLife(t *testing.T, text string, continueWith func(*life)) {
	testrun.Slow(t)
	job, rest, _ := strings.Cut(text, "\n")
	first, err := parse(job)
	must(t, err)
	virtual.Test(t, func(t *testing.T) {
		l := newLife(t, first[0], map[string]int{})
		l.performAll(rest)
		continueWith(l)
		l.performAll(lastOperations)
	})
}

func (l *life) performAll(text string) {
	operations, err := parse(text)
	must(l.t, err)
	for _, o := range operations {
		l.perform(o)
	}
}

// loseCoordinator separates all instances for 25 seconds. It returns when they have noticed that.
func (l *life) loseCoordinator() {
	separate := func(on bool) {
		for _, i := range l.job.instances {
			l.job.isolate(i, on)
		}
	}
	separate(true)
	time.AfterFunc(25*time.Second, func() { separate(false) })
	time.Sleep(15 * time.Second)
}

// tripwire calls do before the first write that contains text.
type tripwire struct {
	io.Writer
	text string
	do   func()
}

func (w tripwire) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte(w.text)) {
		w.do()
	}
	return w.Writer.Write(b)
}

func TestARebuildWaitsForAnElectionAtItsStart(t *testing.T) {
	withLife(t, sharingJob, func(l *life) {
		l.loseCoordinator()
		l.performAll("rebuild notes=50 succeeds")
	})
}

func TestARebuildOutlastsAnElectionAfterItsReplay(t *testing.T) {
	withLife(t, sharingJob, func(l *life) {
		var tripped atomic.Bool
		l.job.log = tripwire{l.job.log, "storing the state", func() {
			if tripped.CompareAndSwap(false, true) {
				l.loseCoordinator()
			}
		}}
		l.performAll("rebuild notes=50 succeeds")
		if !tripped.Load() {
			l.t.Error("the command has not replayed")
		}
	})
}

func TestASlowBrokerDoesNotSkipThePauseOfARebuild(t *testing.T) {
	withLife(t, sharingJob, func(l *life) {
		var former []*process.Process
		for _, i := range l.job.instances {
			former = append(former, i.running)
		}
		handsOver := func(p *process.Process) bool {
			return strings.Contains(p.Stderr.String(), "the cluster has chosen another revision")
		}
		slowed := l.broker.slowDownLedgerReads(func() bool { return slices.ContainsFunc(former, handsOver) })

		l.performAll("rebuild notes=50 in-job succeeds")
		if slowed.Load() == nil {
			l.t.Error("no request was delayed")
		}
		for _, i := range l.job.instances {
			if strings.Contains(i.running.Stderr.String(), "the job has not paused") {
				l.t.Errorf("%s has got the job without a pause", i.name)
			}
		}
	})
}

func TestAFailingStoreDelaysAHandoverOnlyBriefly(t *testing.T) {
	withLife(t, "job instances=3 totals=90\ntrade count=5", func(l *life) {
		// A directory in the place of the request makes each read of it fail.
		request := filepath.Join(l.job.dir, "checkpoints", jobName, "rollbacks", "rebuild.json")
		var failed, gaveUp atomic.Pointer[time.Time]
		l.job.log = tripwire{l.job.log, "the cluster has chosen another revision", func() {
			if failed.CompareAndSwap(nil, new(time.Now())) {
				must(l.t, os.MkdirAll(request, 0o700))
			}
		}}
		l.job.log = tripwire{l.job.log, "handed over without one", func() {
			if gaveUp.CompareAndSwap(nil, new(time.Now())) {
				must(l.t, os.Remove(request))
			}
		}}

		l.performAll("roll\nedit totals=50") // the roll gives the instances that log
		if gaveUp.Load() == nil {
			l.t.Fatal("the coordinator has not met the failure")
		}
		if delay := gaveUp.Load().Sub(*failed.Load()); delay > 10*time.Second {
			l.t.Errorf("the handover has waited %v for the store", delay)
		}
	})
}

// slowDownLedgerReads delays each request for the offsets or the records of the ledger by 2.6 seconds.
// No single request times out, but a read of the last commit takes over five seconds. That lasts for half
// a minute from the first such request at which isDue holds, whose time the result gets.
func (b *broker) slowDownLedgerReads(isDue func() bool) *atomic.Pointer[time.Time] {
	const ledger = jobName + "-weir-ledger"
	began, id := new(atomic.Pointer[time.Time]), b.TopicInfo(ledger).TopicID
	readsLedger := func(req kmsg.Request) bool {
		switch r := req.(type) {
		case *kmsg.ListOffsetsRequest:
			return slices.ContainsFunc(r.Topics, func(t kmsg.ListOffsetsRequestTopic) bool { return t.Topic == ledger })
		case *kmsg.FetchRequest:
			return slices.ContainsFunc(r.Topics, func(t kmsg.FetchRequestTopic) bool {
				return t.Topic == ledger || t.TopicID == id
			})
		}
		return false
	}
	delay := func(req kmsg.Request) (kmsg.Response, error, bool) {
		b.KeepControl()
		if !readsLedger(req) || !isDue() {
			return nil, nil, false
		}
		began.CompareAndSwap(nil, new(time.Now()))
		if time.Since(*began.Load()) < 30*time.Second {
			b.SleepControl(func() { time.Sleep(2600 * time.Millisecond) })
		}
		return nil, nil, false
	}
	b.ControlKey(kmsg.Fetch.Int16(), delay)
	b.ControlKey(kmsg.ListOffsets.Int16(), delay)
	return began
}
