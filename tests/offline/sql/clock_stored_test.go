package sql

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// clockQueries read a table each, which is @. Releases count Kafka timestamps for their TTLs, except
// for those whose names begin with "timed".
var clockQueries = map[string]string{
	"filtered": "SELECT k, SUM(n) FROM (SELECT *, n + 1 AS unused FROM @) GROUP BY k HAVING COUNT(*) > 0",
	"nested":   "SELECT MOD(k, 2), SUM(s) FROM (SELECT k, SUM(n) AS s FROM @ GROUP BY k) GROUP BY MOD(k, 2)",
	"firsts": "SELECT k, n FROM (SELECT k, n, ROW_NUMBER() OVER (PARTITION BY k ORDER BY pt) AS rn FROM @) " +
		"WHERE rn = 1",
	"counted": "SELECT k, SUM(n) OVER (PARTITION BY k ORDER BY pt) FROM @",
	"best": "SELECT k, SUM(n) FROM (SELECT k, n, ROW_NUMBER() OVER (PARTITION BY k ORDER BY n DESC) AS rn FROM @) " +
		"WHERE rn <= 20 GROUP BY k",
	"united":      "SELECT k, SUM(n) FROM (SELECT k, n FROM @ UNION ALL SELECT k, n FROM plain) GROUP BY k",
	"timed_group": "SELECT k, SUM(n) FROM @ GROUP BY k",
	"timed_total": "SELECT 0, SUM(n) FROM @",
}

// clockJob is a script with clockQueries. It lacks the query called without.
type clockJob struct{ settings, without string }

func (c clockJob) queries() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(clockQueries)), func(name string) bool { return name == c.without })
}

func (c clockJob) script() string {
	const input = " WITH ('connector' = 'kafka', 'topic' = 'events', 'format' = 'json');"
	var script strings.Builder
	script.WriteString("SET 'pipeline.name' = 'clocks'; SET 'table.exec.state.ttl' = '1 h';" +
		"CREATE TABLE plain (k INT, n BIGINT)" + input)

	for _, name := range c.queries() {
		column := "skewed"
		if strings.HasPrefix(name, "timed") {
			column = "written"
		}
		fmt.Fprintf(&script, `
			CREATE TABLE in_%[1]s (k INT, n BIGINT, pt AS PROCTIME(), %[2]s TIMESTAMP(3), WATERMARK FOR %[2]s AS %[2]s) %[3]s
			CREATE TABLE %[1]s (k INT PRIMARY KEY NOT ENFORCED, n BIGINT)
			  WITH ('connector' = 'upsert-kafka', 'topic' = '%[1]s', 'key.format' = 'json', 'value.format' = 'json');
			INSERT INTO %[1]s %[4]s;`, name, column, input, strings.ReplaceAll(clockQueries[name], "@", "in_"+name))
	}
	return c.settings + script.String()
}

var clockStart = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

// The events are clockStep apart, and the stored checkpoints have read up to clockStored of them.
const clockStep, clockStored, clockEvents = 20 * time.Second, 40, 80

func (c clockJob) start(t *testing.T, seed uint64) *offline.Job {
	o := load(t, "job.sql", c.script())
	o.Subtasks, o.Groups, o.Partitions = 2, 2, topology.Partitions{"events": 2}
	o.Start, o.Unaligned, o.Random = clockStart.Add(clockEvents*clockStep), true, rand.New(rand.NewPCG(seed, 0))
	job, err := offline.Start(o)
	must(t, err)
	return job
}

// appendClockEvents appends events whose event times are skew after their Kafka timestamps.
func appendClockEvents(t *testing.T, job *offline.Job, from, to int, skew time.Duration) {
	for i := from; i < to; i++ {
		at := clockStart.Add(time.Duration(i) * clockStep).UnixMilli()
		value := fmt.Appendf(nil, `{"k":%d,"n":%d,"written":%d,"skewed":%d}`, i%5, i, at, at+skew.Milliseconds())
		_, err := job.Append("events", record.Record{Value: value, Timestamp: at, Partition: int32(i % 5 % 2)})
		must(t, err)
	}
}

// The files are checkpoints of a clockJob with in-flight records, which the named releases wrote.
func TestJobsContinueWhenTheirTTLsGainEventTime(t *testing.T) {
	testrun.Slow(t)
	for file, c := range map[string]clockJob{
		"23b9540/clocks.json":         {without: "united"},
		"d4beb77/clocks.json":         {},
		"d4beb77/clocks-batched.json": {settings: miniBatch},
	} {
		for _, skew := range []time.Duration{0, -50 * time.Second, -240 * time.Hour, 8 * time.Hour} {
			t.Run(fmt.Sprint(file, " ", skew), func(t *testing.T) {
				whole, restored := clockJob{}.start(t, 1), c.start(t, 2)
				appendClockEvents(t, whole, 0, clockEvents, 0)
				appendClockEvents(t, restored, 0, clockEvents, skew)

				saved := storedCheckpoint(t, "testdata/"+file, nil)
				if len(saved.InFlight) == 0 {
					t.Fatal("the file has no in-flight records")
				}
				must(t, restored.Restore(saved, restored.Options()))
				must(t, restored.Checkpoint(t.Context()))
				must(t, restored.Restart(restored.Options()))
				changing := slices.DeleteFunc(c.queries(), func(name string) bool { return name == "firsts" })
				wantSameTopics(t, restored, whole, changing)
				if repeated := restored.Output("firsts"); len(repeated) > 0 {
					t.Errorf("%d duplicates have passed", len(repeated))
				}

				// A month later, each key starts again. The branches of the union would be many TTLs apart.
				const later = int(720 * time.Hour / clockStep)
				for job, skew := range map[*offline.Job]time.Duration{whole: 0, restored: skew} {
					appendClockEvents(t, job, later, later+10, skew)
					job.SetClock(clockStart.Add(721 * time.Hour))
					job.End()
				}
				wantSameTopics(t, restored, whole, clockJob{without: "united"}.queries())
			})
		}
	}
}

func TestEventTimeTakesOverOnceTheClocksAgree(t *testing.T) {
	job := clockJob{}.start(t, 1)
	appendClockEvents(t, job, 0, clockEvents, 0)
	must(t, job.Restore(storedCheckpoint(t, "testdata/d4beb77/clocks.json", nil), job.Options()))

	// These events are written a day later, but follow the others at once in event time.
	const day = int(24 * time.Hour / clockStep)
	appendClockEvents(t, job, day+clockEvents, day+clockEvents+5, -24*time.Hour)
	job.SetClock(clockStart.Add(25 * time.Hour))
	must(t, job.Finish(t.Context()))

	if got, want := compactedTopic(job, "filtered")[`{"k":0}`], `{"k":0,"n":5000}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func wantSameTopics(t *testing.T, restored, whole *offline.Job, topics []string) {
	t.Helper()
	must(t, restored.Commit(t.Context()))
	must(t, whole.Commit(t.Context()))

	for _, topic := range topics {
		got, want := compactedTopic(restored, topic), compactedTopic(whole, topic)
		if len(want) == 0 {
			t.Errorf("%s is empty", topic)
		}
		if !maps.Equal(got, want) {
			t.Errorf("%s has %v, want %v", topic, got, want)
		}
	}
}
