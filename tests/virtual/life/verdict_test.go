package life

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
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
func (d *deployment) status(ctx context.Context, i *instance) (admin.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return admin.Fetch(ctx, d.client, "http://"+i.http)
}

// awaitHealthy requires that each instance calls the job healthy once the faults are over, apart
// from the warnings that last by design.
func (l *life) awaitHealthy() {
	l.t.Helper()
	lasting := l.lastingWarnings()
	began := time.Now()
	for _, i := range l.job.instances {
		must(l.t, rig.Poll{Within: eventMemory + 2*watchInterval - time.Since(began), Every: time.Second}.Until(func() error {
			s, err := l.job.status(l.t.Context(), i)
			if err == nil && !isHealthyBut(s, lasting) {
				findings, _ := json.Marshal(s.Verdict.Findings)
				return fmt.Errorf("%s does not call the job healthy: %s", i.name, findings)
			}
			return err
		}))
	}
	l.counts["seconds until healthy"] += int(time.Since(began).Seconds())
}

// lastingWarnings returns a part of each warning that may outlast the faults: the messages that
// validation gives the script, and the shortfall of a repair if the life has had one.
func (l *life) lastingWarnings() (parts []string) {
	l.t.Helper()
	command := l.job.command(l.script, "validate")
	if command.Wait() != 0 {
		l.t.Fatal(command.Stderr.Tail())
	}
	var files []struct {
		Warnings []struct {
			Message string `json:"message"`
		} `json:"warnings"`
	}
	must(l.t, json.Unmarshal([]byte(command.Stdout.String()), &files))
	for _, w := range files[0].Warnings {
		parts = append(parts, w.Message)
	}
	if l.repaired {
		parts = append(parts, "may still have wrong rows")
	}
	return parts
}

// isHealthyBut reports whether a job is healthy without the warnings that have one of the parts.
func isHealthyBut(s admin.Status, parts []string) bool {
	if s.Verdict.Kind != admin.VerdictWarning || len(s.Verdict.Findings) > 1 {
		return s.Verdict.Kind == admin.VerdictHealthy
	}

	past := len(s.PastWarnings)
	for _, w := range s.Warnings {
		if slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(w, part) }) {
			s.PastWarnings = append(s.PastWarnings, w)
		}
	}
	s.Verdict = nil
	return len(s.PastWarnings) > past && jobstatus.VerdictOf(&s).Kind == admin.VerdictHealthy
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

		healthy, overdue := s.Verdict.Kind == admin.VerdictHealthy, -1
		for n, r := range w.waiting {
			reads := slices.ContainsFunc(s.Sources, func(p admin.SourcePartition) bool { return p.Topic == r.Topic })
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
