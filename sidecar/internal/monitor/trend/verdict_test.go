package trend

import (
	"cmp"
	"encoding/json"
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
)

// fakeJob is an instance with a window over two partitions. It runs on the clock of synctest.
type fakeJob struct {
	t       *testing.T
	watcher Watcher
	mu      sync.Mutex // guards raw
	raw     jobstatus.Status
}

// A step changes the status of a fakeJob.
type step func(*jobstatus.Status)

func startJob(t *testing.T, volumes ...*Volume) *fakeJob {
	j := &fakeJob{t: t, raw: jobstatus.Status{
		State: jobstatus.Running, Attempt: 1, Checkpoints: jobstatus.Checkpoints{IntervalSeconds: 1},
		Operators: []jobstatus.Operator{{Operator: "w", Sources: []string{"in"}}},
		Sources:   []jobstatus.SourcePartition{{Source: "in"}, {Source: "in", Partition: 1}},
		States:    []jobstatus.OperatorState{{Operator: "w"}},
		Clocks: []jobstatus.SourceClock{{
			Source: "in", PartitionCount: 2, Time: &jobstatus.SourceTime{DisorderSeconds: 1, IdleSeconds: 10},
			Partitions: []jobstatus.PartitionClock{{CaughtUp: true}, {Partition: 1, CaughtUp: true}},
		}},
	}}
	j.run(time.Second, commits, reads(0), reads(1))
	t.Cleanup(j.watcher.Watch(j.status, volumes))
	return j
}

func inBubble(t *testing.T, name string, test func(*fakeJob)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { test(startJob(t)) }) })
}

// sent returns a status as another instance receives it.
func sent(t *testing.T, s jobstatus.Status) *jobstatus.Status {
	received := new(jobstatus.Status)
	text, err := json.Marshal(s)
	if err == nil {
		err = json.Unmarshal(text, received)
	}
	if err != nil {
		t.Error(err)
	}
	return received
}

func (j *fakeJob) status() jobstatus.Status {
	j.mu.Lock()
	defer j.mu.Unlock()

	s := sent(j.t, j.raw)
	j.watcher.Fill(s)
	return *s
}

// run applies the steps once a second.
func (j *fakeJob) run(d time.Duration, steps ...step) {
	for range d / time.Second {
		j.mu.Lock()
		for _, apply := range steps {
			apply(&j.raw)
		}
		j.mu.Unlock()

		time.Sleep(time.Second)
		synctest.Wait()
	}
}

func (j *fakeJob) expect(kind jobstatus.VerdictKind, text string) {
	j.t.Helper()
	expectVerdict(j.t, j.status(), kind, text)
}

func expectVerdict(t *testing.T, s jobstatus.Status, kind jobstatus.VerdictKind, text string) {
	t.Helper()
	v := jobstatus.Complete(s).Verdict
	if v.Kind != kind || text != "" && !strings.Contains(v.Findings[0].Text, text) {
		t.Fatalf("the verdict is %+v, want %s with %q", *v, kind, text)
	}
}

func commits(s *jobstatus.Status) { s.Checkpoints.Committed = &jobstatus.Committed{Time: time.Now()} }

func idles(s *jobstatus.Status) { s.Checkpoints.Committed.IdleAt = time.Now() }

func restarts(s *jobstatus.Status) {
	s.Attempt++
	s.Notices, s.Deliveries = nil, nil
	s.Checkpoints.Committed.Restored = true
}

func enters(state jobstatus.State) step { return func(s *jobstatus.Status) { s.State = state } }

func reads(partition int) step {
	return func(s *jobstatus.Status) {
		p := &s.Clocks[0].Partitions[partition]
		s.Operators[0].RecordsIn++
		p.Greatest = jobstatus.WatermarkOf(time.Now().UnixMilli())
		p.Watermark = jobstatus.WatermarkOf(time.Now().UnixMilli() - 1000)
	}
}

func counts(cause string, total int64) step {
	return func(s *jobstatus.Status) { s.Notices = []jobstatus.Notice{{Node: "w", Cause: cause, Count: total}} }
}

func TestVerdictFollowsCommits(t *testing.T) {
	inBubble(t, "an idle job restarts after a long restore", func(j *fakeJob) {
		j.run(10*time.Minute, idles)
		j.expect(jobstatus.VerdictHealthy, "")

		j.run(time.Second, restarts, enters(jobstatus.Recovering))
		j.run(10 * time.Minute)
		j.expect(jobstatus.VerdictNotRunning, "recovering")

		j.run(20*time.Second, enters(jobstatus.Running))
		j.expect(jobstatus.VerdictAwaitingCommit, "Attempt 2")
		j.run(20 * time.Second)
		j.expect(jobstatus.VerdictNotCommitting, "Attempt 2")
		j.run(time.Second, commits)
		j.expect(jobstatus.VerdictHealthy, "")
	})
	inBubble(t, "a long interval", func(j *fakeJob) {
		j.run(3*time.Minute, func(s *jobstatus.Status) { s.Checkpoints.IntervalSeconds = 60 })
		j.expect(jobstatus.VerdictHealthy, "")
		j.run(time.Minute)
		j.expect(jobstatus.VerdictNotCommitting, "nothing for 4m")
	})
	inBubble(t, "attempts fail quickly", func(j *fakeJob) {
		j.run(3*time.Second, restarts, enters(jobstatus.Recovering), func(s *jobstatus.Status) {
			s.Failures = append(s.Failures, jobstatus.Failure{Time: time.Now(), Error: "no topic"})
		})
		j.expect(jobstatus.VerdictNotCommitting, "no topic")
		j.run(time.Second, enters(jobstatus.Running), commits)
		j.expect(jobstatus.VerdictWarning, "no topic")
		j.run(jobstatus.Recently, commits)
		j.expect(jobstatus.VerdictHealthy, "")
	})
}

func TestDroppedRecordsCountForFiveMinutes(t *testing.T) {
	drops := map[string]step{"rejected": func(s *jobstatus.Status) {
		s.Deliveries = []jobstatus.Delivery{{Sink: "db", Rejected: 90}, {Sink: "db", Rejected: 9}}
	}}
	for _, cause := range []string{"delayed_dropped", "dropped", "dead_letter", "match_cut"} {
		drops[cause] = counts(cause, 99)
	}

	for cause, drop := range drops {
		inBubble(t, cause, func(j *fakeJob) {
			j.run(time.Minute, commits, drop)
			j.expect(jobstatus.VerdictDropping, "99 records")
			j.run(time.Second, restarts, commits, drop)
			j.expect(jobstatus.VerdictDropping, "198 records")
			j.run(jobstatus.Recently-time.Second, commits)
			j.expect(jobstatus.VerdictDropping, " 99 records")
			j.run(time.Second, commits)
			j.expect(jobstatus.VerdictHealthy, "")
		})
	}
	for _, cause := range []string{"late", "late_dropped"} {
		inBubble(t, cause, func(j *fakeJob) {
			j.run(time.Minute, commits, counts(cause, 99))
			j.expect(jobstatus.VerdictDropping, "99 records")
			j.run(time.Second, restarts, commits, counts(cause, 7))
			j.expect(jobstatus.VerdictDropping, " 7 records")
			j.run(jobstatus.Recently-time.Second, commits)
			j.expect(jobstatus.VerdictDropping, " 7 records")
			j.run(time.Second, commits)
			j.expect(jobstatus.VerdictHealthy, "")
		})
	}
	inBubble(t, "the start cuts a window", func(j *fakeJob) {
		j.run(time.Second, counts("window_skipped", 99))
		j.expect(jobstatus.VerdictWarning, "99 rows")
	})
	inBubble(t, "an inner join drops on purpose", func(j *fakeJob) {
		j.run(time.Second, counts("unmatched", 99))
		j.expect(jobstatus.VerdictHealthy, "")
	})
}

func TestASinkThatHangsIsBlocked(t *testing.T) {
	inBubble(t, "files", func(j *fakeJob) {
		buffers := func(s *jobstatus.Status) { s.Deliveries = []jobstatus.Delivery{{Sink: "lake", Lag: 5, Buffered: 5}} }
		receives := func(s *jobstatus.Status) { s.Deliveries[0].Lag += 2 }
		takes := func(s *jobstatus.Status) { s.Deliveries[0].Buffered++ }

		j.run(3*time.Minute, commits, buffers)
		j.expect(jobstatus.VerdictHealthy, "")
		j.run(3*time.Minute, commits, receives)
		j.expect(jobstatus.VerdictSinkBlocked, "Sink lake has delivered nothing")
		j.run(3*time.Minute, commits, receives, takes)
		j.expect(jobstatus.VerdictSinkBehind, "A result of sink lake")
		j.run(3*time.Minute, commits, func(s *jobstatus.Status) { s.Deliveries[0].Destination = "postgres" })
		j.expect(jobstatus.VerdictSinkBehind, "for its database")
	})
}

func TestASinkThatFallsBehindIsNotHealthy(t *testing.T) {
	// delivers makes the job write 40 results a second, of which the database takes the given number.
	var written, taken int64
	delivers := func(rate int64) step {
		return func(s *jobstatus.Status) {
			written += 40
			taken = min(written, taken+rate)
			s.Deliveries = []jobstatus.Delivery{{Sink: "db", Destination: "postgres", Cursor: taken, Lag: written - taken}}
		}
	}
	expectAge := func(j *fakeJob) {
		j.t.Helper()
		got, want := j.status().Deliveries[0].AgeSeconds, float64(written-taken)/40
		if math.Abs(got-want) > sampleInterval.Seconds()+want/agePrecision {
			j.t.Fatalf("the age is %.0f s, want %.0f s", got, want)
		}
	}

	inBubble(t, "a slow database", func(j *fakeJob) {
		j.run(10*time.Second, commits, delivers(10))
		j.run(10*time.Minute, commits, delivers(40)) // a short, constant delay
		j.expect(jobstatus.VerdictHealthy, "")
		j.run(90*time.Second, commits, delivers(10))
		j.expect(jobstatus.VerdictSinkBehind, "A result of sink db has waited 1m")

		j.run(time.Second, restarts, commits, delivers(10))
		expectAge(j)
		j.run(30*time.Minute, commits, delivers(10))
		expectAge(j)
		j.run(8*time.Minute, commits, delivers(120))
		expectAge(j)
		j.run(10*time.Minute, commits, delivers(120))
		j.expect(jobstatus.VerdictHealthy, "")

		j.run(3*time.Minute, commits, delivers(10))
		written, taken = 0, 0 // the topic is recreated
		j.run(10*time.Second, commits, delivers(30))
		j.expect(jobstatus.VerdictHealthy, "")
	})
}

func TestTheAgesOfAYearTakeLittleMemory(t *testing.T) {
	var b backlog
	for second := int64(1); second < 365*24*3600; second += 5 + second/1000 {
		b.observe(time.Unix(second, 0), &jobstatus.Delivery{Lag: second})
	}
	if len(b.marks) > 500 {
		t.Errorf("%d marks", len(b.marks))
	}
}

func TestAJobIsNotHealthyBetweenAnOutageAndItsNextCommit(t *testing.T) {
	for name, fails := range map[string]step{
		"logins":  func(s *jobstatus.Status) { s.RefusedLogins = []jobstatus.RefusedLogin{{Seconds: 58}} },
		"fetches": func(s *jobstatus.Status) { s.Sources[0].Error, s.Sources[0].UnavailableSeconds = "refused", 58 },
	} {
		recovers := func(s *jobstatus.Status) {
			s.RefusedLogins, s.Sources[0] = nil, jobstatus.SourcePartition{Source: "in"}
		}
		inBubble(t, name, func(j *fakeJob) {
			coordinator := startJob(j.t)
			j.run(10*time.Second, idles, fails)
			j.run(5*time.Second, recovers, commits, func(s *jobstatus.Status) { // it has not fetched yet
				s.Sources[0].Position, s.Checkpoints.History = 153, []jobstatus.PastCheckpoint{{}}
			})
			j.expect(jobstatus.VerdictAwaitingCommit, "The input was unreadable")
			j.run(time.Second, idles, recovers)
			j.expect(jobstatus.VerdictAwaitingCommit, "The input was unreadable")
			j.run(5 * time.Second)
			j.expect(jobstatus.VerdictAwaitingCommit, "The input was unreadable")

			job := coordinator.status()
			job.AddShare(sent(j.t, j.status()))
			expectVerdict(j.t, job, jobstatus.VerdictAwaitingCommit, "The input was unreadable")

			j.run(time.Second, commits, func(s *jobstatus.Status) { // its barrier came before the outage
				s.Checkpoints.History = []jobstatus.PastCheckpoint{{TotalSeconds: 60}}
			})
			j.expect(jobstatus.VerdictAwaitingCommit, "The input was unreadable")
			j.run(time.Second, commits, func(s *jobstatus.Status) { s.Checkpoints.History[0].TotalSeconds = 0.1 })
			j.expect(jobstatus.VerdictHealthy, "")

			j.run(time.Second, restarts, commits)
			j.expect(jobstatus.VerdictAwaitingCommit, "The input was unreadable")
			j.run(2*time.Second, commits)
			j.expect(jobstatus.VerdictHealthy, "")
		})
	}
}

func TestVerdictCoversOtherInstances(t *testing.T) {
	inBubble(t, "a worker drops", func(coordinator *fakeJob) {
		t := coordinator.t
		worker := startJob(t)
		worker.run(time.Second, counts("dropped", 7))

		job := coordinator.status()
		job.AddShare(sent(t, worker.status()))
		expectVerdict(t, job, jobstatus.VerdictDropping, "dropped 7 records")

		spare := startJob(t).status()
		expectVerdict(t, spare.Within(sent(t, job)), jobstatus.VerdictDropping, "dropped 7 records")
	})
}

func TestWatermarkMustFollowTheInput(t *testing.T) {
	second := func(change func(*jobstatus.PartitionClock)) step {
		return func(s *jobstatus.Status) { change(&s.Clocks[0].Partitions[1]) }
	}
	idle := func(seconds float64) step {
		return func(s *jobstatus.Status) { s.Clocks[0].Time.IdleSeconds = seconds }
	}
	tombstones := func(s *jobstatus.Status) { s.Sources[1].Records++ }
	lags := func(s *jobstatus.Status) {
		s.Clocks[0].Partitions[1].CaughtUp = false
		s.Sources[1].HighWatermark = 1e6
		s.Graph = &jobstatus.Graph{Nodes: []jobstatus.GraphNode{{ID: "in", Name: "in", Kind: jobstatus.SourceNode}}}
	}
	backpressure := func(s *jobstatus.Status) { s.Loads = []jobstatus.Load{{Node: "in", Backpressured: 1}} }
	empty := second(func(p *jobstatus.PartitionClock) { p.Watermark = jobstatus.WatermarkOf(math.MinInt64) })
	follows := second(func(p *jobstatus.PartitionClock) { p.Idle, p.CaughtUp = true, true })
	loading := second(func(p *jobstatus.PartitionClock) { p.Loading = true })
	hidden := second(func(p *jobstatus.PartitionClock) { p.OpenTransaction = true })

	for name, steps := range map[string][]step{
		"a partition never becomes idle": {reads(0)},
		"an empty partition":             {reads(0), empty, idle(0)},
		"records without a time":         {reads(0), tombstones},
		"an open transaction":            {reads(0), lags, hidden},
		"a table that cannot load":       {loading, lags, hidden},
	} {
		inBubble(t, name, func(j *fakeJob) {
			j.run(25*time.Second, append(steps, commits)...)
			j.expect(jobstatus.VerdictHealthy, "")
			j.run(35*time.Second, append(steps, commits)...)
			j.expect(jobstatus.VerdictWatermarkStalled, "partition 1 of in")
			j.run(sampleInterval, commits, reads(0), reads(1))
			j.expect(jobstatus.VerdictHealthy, "")
		})
	}

	for name, steps := range map[string][]step{
		"steady input":           {reads(0), reads(1)},
		"quiet without idleness": {idle(0)},
		"a long idle period":     {reads(0), idle(600)},
		"a backlog":              {reads(0), lags, tombstones},
		"backpressure":           {reads(0), lags, backpressure},
		"idle and backpressure":  {reads(0), lags, follows, backpressure},
		"a table that loads":     {reads(0), lags, loading},
	} {
		inBubble(t, name, func(j *fakeJob) {
			j.run(3*time.Second, reads(0))
			j.run(5*time.Minute, append(steps, commits)...)
			j.expect(jobstatus.VerdictHealthy, "")
		})
	}
}

func TestWatermarkMustNotFallBehind(t *testing.T) {
	// advances moves the event time of a partition by d in each second.
	advances := func(partition int, d time.Duration) step {
		return func(s *jobstatus.Status) {
			p := &s.Clocks[0].Partitions[partition]
			s.Operators[0].RecordsIn++
			p.Greatest = jobstatus.WatermarkOf(p.Greatest.Time.Add(d).UnixMilli())
			p.Watermark = jobstatus.WatermarkOf(p.Watermark.Time.Add(d).UnixMilli())
		}
	}
	backlog := func(growth int64) step {
		return func(s *jobstatus.Status) {
			s.Clocks[0].Partitions[1].CaughtUp = false
			s.Sources[1].HighWatermark = cmp.Or(s.Sources[1].HighWatermark, 1e6) + growth
		}
	}
	seldom := func(s *jobstatus.Status) {
		if time.Now().Unix()%45 == 0 {
			reads(1)(s)
		}
	}
	const slow = time.Second / 2

	for name, steps := range map[string][]step{
		"a producer falls behind": {reads(0), advances(1, slow)},
		"the job is too slow":     {advances(0, slow), advances(1, slow), backlog(50)},
	} {
		inBubble(t, name, func(j *fakeJob) {
			j.run(time.Minute, append(steps, commits)...)
			j.expect(jobstatus.VerdictHealthy, "")
			j.run(3*time.Minute, append(steps, commits)...)
			j.expect(jobstatus.VerdictWatermarkBehind, "partition 1 of in")
			j.run(sampleInterval, commits, reads(0), reads(1))
			j.expect(jobstatus.VerdictHealthy, "")
		})
	}

	for name, steps := range map[string][]step{
		"a constant distance":      {reads(0), advances(1, time.Second)},
		"a sparse partition":       {reads(0), seldom},
		"all input is slow":        {advances(0, slow), advances(1, slow)},
		"a backlog shrinks":        {reads(0), advances(1, slow), backlog(-50)},
		"history is being written": {advances(0, time.Hour), advances(1, time.Minute), backlog(50)},
	} {
		inBubble(t, name, func(j *fakeJob) {
			j.run(70*time.Second, commits, reads(0), advances(1, slow))
			for range 30 {
				j.run(20*time.Second, append(steps, commits)...)
				j.expect(jobstatus.VerdictHealthy, "")
			}
		})
	}
}

func TestRecordsThatASinkHasMissedCountAsDropped(t *testing.T) {
	inBubble(t, "compaction", func(j *fakeJob) {
		j.run(time.Second, func(s *jobstatus.Status) {
			s.Deliveries = []jobstatus.Delivery{{Sink: "lake", Incomplete: true}, {Sink: "lake", Partition: 1}}
		})
		j.expect(jobstatus.VerdictDropping, "Kafka has removed records of 1 partition before sink lake")
	})
}
