package timers

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir"
	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const partitions, users = 3, 7

// origin is the wall clock at the start of a job. The first event time is an hour earlier.
var origin = time.Date(2030, 1, 1, 12, 0, 0, 0, time.UTC)

const (
	// clicksTable takes further columns.
	clicksTable = `SET 'pipeline.name' = 'clicks'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE clicks (who INT, seq INT, n INT, ts TIMESTAMP(3), due TIMESTAMP(3)%s,
  WATERMARK FOR ts AS ts - INTERVAL '1' SECOND) WITH ('weir.time.idle' = 'never', 'weir.on_late' = 'fail', ` +
		onKafka + `'clicks');
CREATE TABLE results (who INT, a INT, b INT, at TIMESTAMP(3))
  WITH ('key.format' = 'json', 'key.fields' = 'who', ` + onKafka + `'results');
`
	onKafka = `'connector' = 'kafka', 'format' = 'json', 'topic' = `
	// windowOfClicks gives the table event time.
	windowOfClicks = `CREATE TABLE counts (n BIGINT) WITH (` + onKafka + `'counts');
INSERT INTO counts SELECT COUNT(*) FROM clicks GROUP BY TUMBLE(ts, INTERVAL '1' SECOND);
`
)

var clicks = fmt.Sprintf(clicksTable, "")

// click is a row of the table clicks.
type click struct {
	Who int       `json:"who"`
	Seq int       `json:"seq"`
	N   int       `json:"n"`
	TS  time.Time `json:"ts"`
	Due time.Time `json:"due"`
}

// result is a row of the table results. At is empty for null.
type result struct {
	Who, A, B int
	At        string
}

func sqlTime(t time.Time) string { return t.Format("2006-01-02 15:04:05.999") }

// job runs a script with random schedules, and remembers its input.
type job struct {
	*offline.Job
	t         *testing.T
	random    *rand.Rand
	functions []weir.Option
	script    string
	input     []click
}

// eachSeed runs a test with several jobs that have not started.
func eachSeed(t *testing.T, functions []weir.Option, test func(*job)) {
	for seed := range max(testrun.Seeds(t, 10), 2) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			test(&job{t: t, random: rand.New(rand.NewPCG(seed, 1)), functions: functions})
		})
	}
}

// started returns a running job.
func started(t *testing.T, script string, functions ...weir.Option) *job {
	j := &job{t: t, random: rand.New(rand.NewPCG(1, 1)), functions: functions}
	j.start(script)
	return j
}

func compile(script string, functions ...weir.Option) (*topology.Graph, error) {
	verbs, err := weir.Verbs(functions...)
	if err != nil {
		return nil, err
	}
	c, err := config.ParseWith("job.sql", []byte(script), verbs)
	if err != nil {
		return nil, err
	}
	return c.Graph, nil
}

// options draws the parallelism and the kind of checkpoints.
func (j *job) options(script string) offline.Options {
	j.t.Helper()
	graph, err := compile(script, j.functions...)
	must(j.t, err)
	return offline.Options{
		Graph: graph, Partitions: topology.Partitions{"clicks": partitions}, Start: origin, Random: j.random,
		Subtasks: 1 + j.random.IntN(3), Groups: 6, Unaligned: j.random.IntN(2) == 0,
	}
}

func (j *job) start(script string) {
	j.t.Helper()
	var err error
	j.Job, err = offline.Start(j.options(script))
	must(j.t, err)
	j.script = script
	j.t.Cleanup(func() { j.Close() })
}

// restart crashes the job, and continues it with a script.
func (j *job) restart(script string) error {
	o := j.options(script)
	o.Start = j.Now()
	err := j.Restart(o)
	if err == nil {
		j.script = script
	}
	return err
}

func (j *job) commit() {
	j.t.Helper()
	must(j.t, j.Commit(j.t.Context()))
}

// feed appends random clicks, with crashes in between. They are out of order but not late, and many
// have the same time. The clicks of a user share a partition.
func (j *job) feed(count int, due func(click) time.Time) {
	for range count {
		c := click{Who: j.random.IntN(users), Seq: len(j.input) + 1, N: 1 + j.random.IntN(9)}
		c.TS = origin.Add(-time.Hour + time.Duration(c.Seq/2-j.random.IntN(4))*200*time.Millisecond)
		c.Due = due(c)
		j.send(c)
		j.disturb()
	}
}

func (j *job) send(c click) { j.sendAt(c, j.Now()) }

// sendAt appends a click with the given Kafka timestamp.
func (j *job) sendAt(c click, written time.Time) {
	j.input = append(j.input, c)
	value := fmt.Appendf(nil, `{"who":%d,"seq":%d,"n":%d,"ts":%q,"due":%q,"note":"x"}`,
		c.Who, c.Seq, c.N, sqlTime(c.TS), sqlTime(c.Due))
	r := record.Record{Partition: int32(c.Who % partitions), Value: value, Timestamp: written.UnixMilli()}
	_, err := j.Append("clicks", r)
	must(j.t, err)
}

// disturb lets the job do some work, and may start a checkpoint or crash it.
func (j *job) disturb() {
	must(j.t, j.Step(j.t.Context(), j.random.IntN(8)))
	switch j.random.IntN(16) {
	case 0:
		must(j.t, j.restart(j.script))
	case 1, 2, 3:
		j.Trigger()
	}
}

// elapse commits all work, and then moves the wall clock. The job may crash while its timers fire.
func (j *job) elapse(d time.Duration) {
	j.commit()
	j.SetClock(j.Now().Add(d))
	for range 5 {
		j.disturb()
	}
	j.commit()
}

func (j *job) finish() {
	j.t.Helper()
	j.End()
	j.commit()
}

// expect compares the committed results of each user, in their order.
func (j *job) expect(want []result) {
	j.t.Helper()
	var got []result
	for _, r := range j.Output("results") {
		var row result
		must(j.t, json.Unmarshal(r.Value, &row))
		got = append(got, row)
	}
	if g, w := byUser(got), byUser(want); !maps.EqualFunc(g, w, slices.Equal) {
		j.t.Fatalf("the results are\n%v, want\n%v", g, w)
	}
}

// expectValues compares the values of a topic, in any order.
func (j *job) expectValues(topic string, want ...string) {
	j.t.Helper()
	var got []string
	for _, r := range j.Output(topic) {
		got = append(got, string(r.Value))
	}
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want))) {
		j.t.Errorf("%s has\n%v, want\n%v", topic, got, want)
	}
}

func byUser(results []result) map[int][]result {
	grouped := map[int][]result{}
	for _, r := range results {
		grouped[r.Who] = append(grouped[r.Who], r)
	}
	return grouped
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
