package life

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/internal/rig"
)

const (
	// longestWait is how long readable input may wait while the verdict is healthy.
	longestWait = time.Minute
	// eventMemory is how long an event, such as a dead letter, may affect the verdict.
	eventMemory = 5 * time.Minute
	// watchInterval is the time between two looks at the input and the verdicts.
	watchInterval = 5 * time.Second
)

// status asks an instance for the status of the job.
func (d *deployment) status(ctx context.Context, i *instance) (jobstatus.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return admin.Fetch(ctx, d.client, "http://"+i.http)
}

// awaitHealthy requires that each instance calls the job healthy once the faults are over, and its
// known damage is acknowledged.
func (l *life) awaitHealthy() {
	l.t.Helper()
	l.followWarnings()
	l.acceptDoubts()
	l.acknowledge()
	began := time.Now()
	for _, i := range l.job.instances {
		must(l.t, rig.Poll{Within: eventMemory + 2*watchInterval - time.Since(began), Every: time.Second}.Until(func() error {
			s, err := l.job.status(l.t.Context(), i)
			if err == nil && s.Verdict.Kind != jobstatus.VerdictHealthy {
				findings, _ := json.Marshal(s.Verdict.Findings)
				return fmt.Errorf("%s does not call the job healthy: %s", i.name, findings)
			}
			return err
		}))
	}
	l.counts["seconds until healthy"] += int(time.Since(began).Seconds())
}

// followWarnings does what the lasting warnings of the job say. It reads them as a user does.
//
// The life does so only at its end, so that its faults also meet the scripts with those mistakes. No
// request follows the last edit, which gives up the order of all lookups.
func (l *life) followWarnings() {
	if l.warns("declare its topic a second time") {
		l.counts["declared the orders twice"]++
		next := l.script
		next.ordersTwice = true
		l.edit(operation{}, next)
		l.performAll(lastOperations)
	}
	if l.warns("or to 'arrival' to accept that") {
		l.counts["accepted the order of arrival"]++
		l.job.set("weir.order", "arrival")
		l.edit(operation{}, l.script)
	}
}

// warns reports whether the job has a warning that affects its verdict and contains part.
func (l *life) warns(part string) bool {
	var s jobstatus.Status
	l.job.await(func() (err error) {
		s, err = l.job.status(l.t.Context(), l.job.instances[0])
		return err
	})
	return slices.ContainsFunc(s.Warnings, func(w string) bool {
		return strings.Contains(w, part) && !slices.Contains(s.PastWarnings, w)
	})
}

// verdictWatcher compares the verdicts with what the broker shows: which records a read_committed
// consumer gets, and which offsets the job has committed.
type verdictWatcher struct {
	life     *life
	consumer *kgo.Client
	// waiting has the readable records that the job has not committed.
	waiting []waitingRecord
	// overdue counts the verdicts that were checked while a record had waited for too long.
	overdue int
	// recreated is true if the topic of the customers was replaced since the last check.
	recreated atomic.Bool
}

type waitingRecord struct {
	*kgo.Record
	since time.Time
}

// watchVerdicts fails the test if a verdict is healthy while input waits, until stop is called.
func (l *life) watchVerdicts() (stop func()) {
	consumer, err := kgo.NewClient(kgo.SeedBrokers(l.broker.Brokers()...), kgo.Dialer(virtual.NetworkOf(l.t).Dial),
		kgo.DisableClientMetrics(), kgo.ConsumeRegex(), kgo.ConsumeTopics("^("+strings.Join(inputs, "|")+`)(-\d+)?$`),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.MetadataMaxAge(watchInterval))
	must(l.t, err)

	w := &verdictWatcher{life: l, consumer: consumer}
	l.watcher = w
	ctx, cancel := context.WithCancel(l.t.Context())
	var watching sync.WaitGroup
	watching.Go(func() {
		for w.consume(ctx); ctx.Err() == nil; w.consume(ctx) {
			w.check(ctx)
		}
	})
	return func() {
		cancel()
		watching.Wait()
		consumer.Close()
		l.counts["verdicts while input waited"] += w.overdue
	}
}

// consume reads the inputs for one watchInterval, and forgets what the job has committed.
func (w *verdictWatcher) consume(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, watchInterval)
	defer cancel()
	for ctx.Err() == nil {
		for r := range w.consumer.PollFetches(ctx).RecordsAll() {
			w.waiting = append(w.waiting, waitingRecord{r, time.Now()})
		}
	}

	if w.recreated.Swap(false) {
		w.waiting = slices.DeleteFunc(w.waiting, func(r waitingRecord) bool { return r.Topic == customers })
	}
	if group := w.life.broker.GroupInfo(jobName); group != nil {
		w.waiting = slices.DeleteFunc(w.waiting, func(r waitingRecord) bool {
			return r.Offset < group.Commits[r.Topic][r.Partition].Offset
		})
	}
}

func (w *verdictWatcher) check(ctx context.Context) {
	for _, i := range w.life.job.instances {
		s, err := w.life.job.status(ctx, i)
		if err != nil { // the instance is down
			continue
		}

		healthy, overdue := s.Verdict.Kind == jobstatus.VerdictHealthy, -1
		for n, r := range w.waiting {
			reads := slices.ContainsFunc(s.Sources, func(p jobstatus.SourcePartition) bool { return p.Topic == r.Topic })
			if !reads && len(s.Sources) > 0 {
				w.waiting[n].since = time.Now() // the wait begins when an edit adds a query on the topic
			} else if reads && time.Since(r.since) >= longestWait {
				overdue = n
			}
		}
		if overdue < 0 {
			continue
		}
		w.overdue++
		if r := w.waiting[overdue]; healthy {
			w.life.t.Errorf("%s calls the job healthy, but offset %d of %s-%d has waited for %v",
				i.name, r.Offset, r.Topic, r.Partition, time.Since(r.since))
		}
	}
}
