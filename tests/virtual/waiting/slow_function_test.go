package waiting

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/sidecar"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

const (
	// callTime is how long a slow call takes, and posts is the number of events in a backlog.
	callTime = 200 * time.Millisecond
	posts    = 2000
	// postKeys is the number of keys. The key of an event is its ID modulo that number.
	postKeys = 10
	// commitWithin is how soon a call must be committed: a checkpoint interval, the patience of the
	// barrier, and the time that a barrier may take for other reasons.
	commitWithin = 7 * time.Second
)

// poster is a Go function with an effect outside Weir.
type poster struct {
	// delay is the time.Duration that each call takes.
	delay atomic.Int64
	calls atomic.Int64
}

type post struct {
	ID int `json:"id"`
}

func (p *poster) call() {
	p.calls.Add(1)
	time.Sleep(time.Duration(p.delay.Load()))
}

func (p *poster) post(c *weir.Context[int, post], e weir.Event[post]) error {
	p.call()
	c.Emit(*e.Value)
	return nil
}

// postLater posts each event from a timer, 30 s after its record. Its keys have one event each.
func (p *poster) postLater(c *weir.Context[post, post], e weir.Event[post]) error {
	if e.Timer == "" {
		c.SetState(*e.Value)
		c.SetTimer("post", c.Now().Add(30*time.Second))
		return nil
	}
	p.call()
	stored, _ := c.State()
	c.Emit(stored)
	return nil
}

// postOnSecondTry first holds the key of each of the first events.
func (p *poster) postOnSecondTry(c *weir.Context[int, post], e weir.Event[post]) error {
	if e.Value.ID < postKeys && c.Tries() == 0 {
		return weir.RetryKey
	}
	return p.post(c, e)
}

// slowJob is a job with the functions of a poster, and the default settings of checkpoints.
type slowJob struct {
	*job
	*poster
}

func newSlowJob(t *testing.T, file, text string) slowJob {
	j := slowJob{newJob(t), new(poster)}
	j.delay.Store(int64(callTime))
	j.kafka.CreateExactTopic("gates", partitions)

	var err error
	j.verbs, err = weir.Verbs(
		weir.WithFunc("post", j.post), weir.WithFunc("post_later", j.postLater),
		weir.WithFunc("post_on_second_try", j.postOnSecondTry),
		weir.WithScalarFunc("posted", func(e post) (int, error) {
			j.call()
			return e.ID, nil
		}))
	must(t, err)
	j.load(file, text)
	j.settings.Checkpoint.Interval, j.settings.Checkpoint.Alignment.Timeout = time.Second, 0
	return j
}

// posting returns a pipeline whose operator posted writes to the topic answers.
func posting(source, operators string) string {
	return pipelineHead + "sources:\n  asks: {topic: asks, format: json" + source + "}\n" +
		"operators:\n" + operators + "\nsinks:\n  answers: {from: posted, topic: answers}\n"
}

// ask writes the values to the first partition, and leaves the second one empty.
func (j slowJob) ask(values ...string) {
	var records []kafkatest.Record
	for _, v := range values {
		records = append(records, kafkatest.Record{Value: []byte(v)})
	}
	for part := range slices.Chunk(records, 500) {
		j.kafka.Produce("asks", part...)
	}
}

// backlog returns n events, a millisecond apart.
func backlog(n int) (values []string) {
	for id := range n {
		values = append(values, fmt.Sprintf(`{"id":%d,"t":%d}`, id, time.Now().Add(-time.Hour).UnixMilli()+int64(id)))
	}
	return values
}

// oneList returns one event with a list of the others.
func oneList(n int) []string { return []string{`{"list":[` + strings.Join(backlog(n), ",") + `]}`} }

// wantCommits follows the job for half a minute from its next call. Each call must be committed in
// time. Earlier attempts must have ended.
func (j slowJob) wantCommits() {
	j.t.Helper()
	committed := func() int64 { return int64(len(j.kafka.ReadCommitted("answers"))) }
	before := committed()
	j.calls.Store(0)
	j.await("a call", func(jobstatus.Status) bool { return j.calls.Load() > 0 })

	for range 30 * time.Second / commitWithin {
		calls := j.calls.Load()
		time.Sleep(commitWithin)
		if got := committed() - before; got < calls {
			j.t.Fatalf("%d of %d calls are committed after %v", got, calls, commitWithin)
		}
		if j.calls.Load() == calls {
			j.t.Fatalf("no call for %v", commitWithin)
		}
	}
}

// wantPosts lets the function become fast, and demands each of n events once. The events whose IDs
// are equal modulo keys must keep their order within a partition of the topic.
func (j slowJob) wantPosts(n, keys int) {
	j.t.Helper()
	j.delay.Store(0)
	j.awaitRecords("answers", n)
	j.stop()

	seen, last := map[int]bool{}, map[[2]int]int{}
	for _, r := range j.kafka.ReadCommitted("answers") {
		var p post
		must(j.t, json.Unmarshal(r.Value, &p))
		key := [2]int{int(r.Partition), p.ID % keys}
		if seen[p.ID] || p.ID < last[key] || p.ID >= n {
			j.t.Fatalf("event %d follows event %d; it is a repeat: %v", p.ID, last[key], seen[p.ID])
		}
		seen[p.ID], last[key] = true, p.ID
	}
}

const (
	eventTime = ", time: {from: t, disorder: 1s, idle: 5s}, on_late: fail"
	byKey     = `key: "id % 10"`
	once      = "  once: {from: asks, key: id, deduplicate: {within: 24h}}\n"
)

// releases are the ways in which many events reach a function at once.
var releases = map[string]struct {
	source, operators string
	input             func(n int) []string
	// ordered is true if the events keep their order within each of postKeys keys.
	ordered bool
}{
	"batch":       {"", "  posted: {from: asks, process: post}", backlog, true},
	"keyed edge":  {"", "  posted: {from: asks, " + byKey + ", process: post}", backlog, true},
	"one key":     {"", `  posted: {from: asks, key: "id - id", process: post}`, backlog, true},
	"event time":  {eventTime, "  posted: {from: asks, " + byKey + ", process: post}", closedBacklog, true},
	"deduplicate": {"", once + "  posted: {from: once, process: post}", backlog, false},
	"deduplicate and retry": {
		"", once + "  posted: {from: once, key: id, process: post, retry: {after: [1s]}}", backlog, false,
	},
	"deduplicate and an edge": {"", once + "  posted: {from: once, " + byKey + ", process: post}", backlog, false},
	"held keys": {
		"", "  posted: {from: asks, " + byKey + ", process: post_on_second_try, retry: {after: [5s]}}", backlog, true,
	},
	"timers": {"", "  posted: {from: asks, key: id, process: post_later}", backlog, false},
	"timers in event time": {
		eventTime, "  posted: {from: asks, key: id, process: post_later}", closedBacklog, false,
	},
	"window": {
		eventTime, "  ids: {from: asks, key: id, window: {size: 1m}, aggregate: {id: max(id)}}\n" +
			"  posted: {from: ids, process: post}", closedBacklog, false,
	},
	"pending output": {
		"", "  ids: {from: asks, key: id, aggregate: {id: max(id)}, emit: on_checkpoint}\n" +
			"  posted: {from: ids, process: post}", backlog, false,
	},
	"flat map": {"", "  each: {from: asks, flat_map: list}\n  posted: {from: each, process: post}", oneList, true},
	"flat map behind an edge": {
		"", `  lists: {from: asks, key: "'all'", deduplicate: {within: 24h}}` + "\n" +
			"  each: {from: lists, flat_map: list}\n  posted: {from: each, process: post}", oneList, true,
	},
}

// closedBacklog is a backlog followed by an event that moves the watermark past it, and stays behind
// the watermark itself.
func closedBacklog(n int) []string {
	return append(backlog(n), fmt.Sprintf(`{"id":%d,"t":%d}`, n, time.Now().UnixMilli()))
}

// Each job is killed and stopped in the middle of the release, and continues with another parallelism.
func TestCheckpointsPassBetweenTheCallsOfASlowFunction(t *testing.T) {
	for name, r := range releases {
		virtual.Subtest(t, name, func(t *testing.T) {
			if name != "deduplicate and retry" && name != "batch" {
				testrun.Slow(t)
			}
			j := newSlowJob(t, "job.yaml", posting(r.source, r.operators))
			j.ask(r.input(posts)...)
			j.start()
			j.wantCommits()
			j.kill()

			j.settings.Subtasks = 1
			j.start()
			j.wantCommits()
			stopped := int64(len(j.kafka.ReadCommitted("answers")))
			j.stop()
			if now := int64(len(j.kafka.ReadCommitted("answers"))); now == stopped {
				t.Error("the stop has committed nothing")
			}

			j.settings.Subtasks, j.settings.Checkpoint.Alignment.Unaligned = 3, true
			j.start()
			j.wantCommits()
			j.kill()

			j.settings.Checkpoint.Alignment.Unaligned = false
			j.start()
			keys := posts
			if r.ordered {
				keys = postKeys
			}
			j.wantPosts(posts, keys)
		})
	}
}

func TestCheckpointsPassBetweenTheCallsBehindTheFanOutOfAJoin(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newSlowJob(t, "job.yaml", pipelineHead+`sources:
  asks: {topic: asks, format: json`+eventTime+`}
  gates: {topic: gates, format: json`+eventTime+`}
operators:
  pairs: {from: asks, key: "'all'", join: {with: gates, key: "'all'", between: [0s, 1m], select: {id: left.id}}}
  posted: {from: pairs, process: post}
sinks:
  answers: {from: posted, topic: answers}
`)
		j.ask(closedBacklog(posts)...)
		for _, at := range []time.Duration{-time.Hour + 10*time.Second, 10 * time.Minute} {
			j.kafka.Produce("gates", kafkatest.Record{
				Value: fmt.Appendf(nil, `{"t":%d}`, time.Now().Add(at).UnixMilli()), Time: time.Now().Add(max(at, 0)),
			})
		}
		for range 2 {
			j.start()
			j.wantCommits()
			j.kill()
		}
		j.start()
		j.wantPosts(posts, 1)
	})
}

const postingSQL = `SET 'pipeline.name' = 'job'; SET 'parallelism.default' = '2';
SET 'weir.kafka.brokers' = 'BROKERS'; SET 'weir.state.dir' = 'DIR/state';
SET 'weir.checkpoint.store' = 'file://DIR/store';
CREATE FUNCTION posted(id INT) RETURNS INT LANGUAGE GO;
CREATE TABLE asks (id INT, t BIGINT, ts AS TO_TIMESTAMP_LTZ(t, 3), WATERMARK FOR ts AS ts)
  WITH (KAFKA, 'topic' = 'asks', 'scan.watermark.idle-timeout' = '5s');
CREATE TABLE answers (id INT) WITH (KAFKA, 'topic' = 'answers');
INSERT INTO answers SELECT posted(id) FROM (
  SELECT id FROM TABLE(TUMBLE(TABLE asks, DESCRIPTOR(ts), INTERVAL '1' MINUTE)) GROUP BY id, window_start, window_end);
`

func TestCheckpointsPassBetweenTheCallsOfAGoFunctionInSQL(t *testing.T) {
	testrun.Slow(t)
	virtual.Test(t, func(t *testing.T) {
		const rows = 10 * posts // the lanes of the function make several calls at once
		j := newSlowJob(t, "job.sql", postingSQL)
		j.ask(closedBacklog(rows)...)
		j.start()
		j.wantCommits()
		j.kill()
		j.start()
		j.wantCommits()
		j.stop()
		j.start()
		j.wantPosts(rows, rows)
	})
}

// The records before a barrier have more results than a paused step may hold, so an aligned barrier
// cannot reach the step.
func TestBarriersOvertakeMoreRecordsThanAFunctionCanHold(t *testing.T) {
	testrun.Slow(t)
	const copies = 120 * posts
	var ids []int
	for id := range posts {
		ids = append(ids, id)
	}
	list, err := json.Marshal(ids)
	must(t, err)
	pipeline := posting("", `  lists: {from: asks, key: n, deduplicate: {within: 24h}}
  rows: {from: lists, flat_map: "map(list, ({id: # + n * 2000, note: repeat('x', 200)}))"}
  posted: {from: rows, process: post}`)
	for name, instances := range map[string]int{"alone": 1, "cluster": 3} {
		virtual.Subtest(t, name, func(t *testing.T) {
			j := newSlowJob(t, "job.yaml", pipeline)
			for n := range copies / posts {
				j.ask(fmt.Sprintf(`{"n":%d,"list":%s}`, n, list))
			}
			if instances == 1 {
				j.start()
			} else {
				j.job = j.startCluster(instances)[0]
			}
			j.awaitRecords("answers", 100)
			if s := j.running.Status(); s.Attempt != 2 || len(s.Failures) > 0 {
				t.Errorf("attempt %d, want one repeat without a failure: %v", s.Attempt, s.Failures)
			}
			j.wantPosts(copies, copies)
		})
	}
}

// The barriers wait for the whole release, because that takes less than their patience.
func TestAFastFunctionLeavesNoRecordsInFlight(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := newSlowJob(t, "job.yaml", posting("", releases["deduplicate and an edge"].operators))
		j.delay.Store(int64(time.Millisecond))
		j.ask(backlog(posts)...)
		j.start()
		j.await("all results", func(s jobstatus.Status) bool {
			if s.Checkpoints.InFlightBytes > 0 {
				t.Fatalf("a checkpoint has %d bytes in flight", s.Checkpoints.InFlightBytes)
			}
			return len(j.kafka.ReadCommitted("answers")) == posts
		})
	})
}

func TestAFunctionThatDoesNotReturnIsNamed(t *testing.T) {
	for function, file := range map[string][2]string{
		"post":   {"job.yaml", posting("", "  posted: {from: asks, process: post}")},
		"posted": {"job.sql", postingSQL},
	} {
		virtual.Subtest(t, function, func(t *testing.T) {
			j := newSlowJob(t, file[0], file[1])
			j.delay.Store(int64(4 * time.Minute))
			j.ask(closedBacklog(1)...)
			j.start()
			named := "Go function " + function + " "
			j.await("a warning", func(s jobstatus.Status) bool {
				return slices.ContainsFunc(s.Warnings, func(w string) bool { return strings.Contains(w, named) })
			})

			j.running.Job.Stop()
			var hang *sidecar.HangError
			select {
			case err := <-j.running.Hangs():
				if !errors.As(err, &hang) || !strings.Contains(err.Error(), named) || strings.Contains(err.Error(), "disk") {
					t.Errorf("the process exits with: %v", err)
				}
			case <-time.After(3 * time.Minute):
				t.Error("no hang is reported")
			}
			j.delay.Store(0)
			time.Sleep(4 * time.Minute) // the call returns
		})
	}
}

// Each checkpoint moves the records of the channels to the paused step. They must not pile up there.
func TestALongBacklogStaysInKafkaWhileAFunctionIsSlow(t *testing.T) {
	testrun.Slow(t)
	for _, name := range []string{"keyed edge", "deduplicate and an edge"} {
		virtual.Subtest(t, name, func(t *testing.T) {
			j := newSlowJob(t, "job.yaml", posting("", releases[name].operators))
			j.ask(backlog(150 * posts)...)
			j.start()
			for range 10 {
				j.await("a commit", func(s jobstatus.Status) bool { return s.Checkpoints.Committed != nil })
				time.Sleep(30 * time.Second)
			}
			if s := j.running.Status(); s.Attempt != 1 || s.Checkpoints.InFlightBytes > 1<<20 {
				t.Errorf("attempt %d has %d bytes in flight", s.Attempt, s.Checkpoints.InFlightBytes)
			}
		})
	}
}
