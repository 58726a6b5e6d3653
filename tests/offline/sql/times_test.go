package sql

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/formats/timetext"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// timedTables takes the zone and the type of the times. A late record fails the job.
const timedTables = `SET 'pipeline.name' = 'times';
SET 'table.exec.state.ttl' = '0';
SET 'table.local-time-zone' = '%s';
CREATE TABLE a (k INT, n BIGINT, ts %[2]s, WATERMARK FOR ts AS ts - INTERVAL '9' MINUTE)
  WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json', 'weir.on_late' = 'fail');
CREATE TABLE b (k INT, n BIGINT, ts %[2]s METADATA FROM 'timestamp', WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'b', 'format' = 'json', 'weir.on_late' = 'fail');
CREATE TABLE rates (k INT PRIMARY KEY, n BIGINT, ts %[2]s, WATERMARK FOR ts AS ts)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'rates', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE fees (k INT PRIMARY KEY, n BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'fees', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE results (k INT, n BIGINT, ts %[2]s, other %[2]s)
  WITH ('connector' = 'kafka', 'topic' = 'results', 'format' = 'json');
`

// timedKeys is the number of keys. Rows with the next key only move the watermarks.
const timedKeys = 3

type timedInput struct {
	topic     string
	partition int32
	row       timedRow
}

func (in timedInput) send(t *testing.T, job *offline.Job) {
	r := in.row
	value := fmt.Appendf(nil, `{"k":%d,"n":%d,"ts":%d}`, r.k, r.n, r.ts)
	if r.n == deletedItem {
		value = nil
	}

	_, err := job.Append(in.topic, record.Record{
		Key: fmt.Appendf(nil, `{"k":%d}`, r.k), Value: value, Partition: in.partition, Timestamp: int64(r.ts),
	})
	must(t, err)
}

// isReplacedByIdleness reports whether in only moves a watermark that can follow another partition.
func (in timedInput) isReplacedByIdleness() bool {
	return in.row.k == timedKeys && (in.partition == 1 || in.topic == "rates")
}

// inputs returns about two hours of records, and declares their streams. Many lie on the edge of a
// window or of a join's bounds.
func (c *timeComposer) inputs(now int) (inputs []timedInput) {
	rows := map[string][]timedRow{}
	for range 80 {
		now += c.IntN(4) * minute
		in := timedInput{topic: []string{"a", "a", "b", "b", "rates"}[c.IntN(5)]}
		at := now
		if in.topic == "a" {
			at -= c.IntN(9)*minute + c.IntN(2)
			in.partition = c.Int32N(2)
		}

		in.row = timedRow{c.IntN(timedKeys), c.IntN(9), at, at}
		inputs = append(inputs, in)
		rows[in.topic] = append(rows[in.topic], in.row)
	}

	c.rates = rows["rates"]
	for _, topic := range []string{"a", "b"} {
		stream := c.view(rows[topic], "SELECT *, ts AS other FROM %s WHERE k < %d", topic, timedKeys)
		c.streams = append(c.streams, stream)
	}

	last := timedRow{k: timedKeys, ts: now + 30*24*60*minute}
	return append(inputs, []timedInput{{"a", 0, last}, {"a", 1, last}, {"b", 0, last}, {"rates", 0, last}}...)
}

func timedResults(t *testing.T, job *offline.Job) (rows []timedRow) {
	millis := func(text string) int {
		if at, _, ok := timetext.Parse(text); ok {
			return int(at.UnixMilli())
		}
		return 0
	}

	for _, r := range job.Output("results") {
		var row struct {
			K, N      int
			TS, Other string
		}
		must(t, json.Unmarshal(r.Value, &row))
		rows = append(rows, timedRow{row.K, row.N, millis(row.TS), millis(row.Other)})
	}
	slices.SortFunc(rows, compareTimed)
	return rows
}

// startTimed starts a job, and loads the table fees.
func startTimed(t *testing.T, graph *topology.Graph, random *rand.Rand) *offline.Job {
	job, err := offline.Start(offline.Options{
		Graph: graph, Partitions: topology.Partitions{"a": 2}, Start: time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC),
		Subtasks: 1 + random.IntN(2), Groups: 4, Unaligned: random.IntN(2) == 0, Random: random,
	})
	must(t, err)

	topics, _ := graph.Topics()
	if slices.Contains(topics, "fees") {
		for k := range timedKeys {
			timedInput{"fees", 0, timedRow{k: k, n: k + 1}}.send(t, job)
		}
		must(t, job.Commit(t.Context()))
	}
	return job
}

// runTimed returns the results that the watermarks release. The input does not end.
func runTimed(t *testing.T, graph *topology.Graph, inputs []timedInput, random *rand.Rand) []timedRow {
	job := startTimed(t, graph, random)
	defer job.Close()

	topics, _ := graph.Topics()
	for _, in := range inputs {
		if slices.Contains(topics, in.topic) {
			in.send(t, job)
			disturb(t, job, random)
		}
	}
	must(t, job.Commit(t.Context()))

	if slices.Contains(topics, "a") && !slices.ContainsFunc(inputs, timedInput.isReplacedByIdleness) {
		must(t, job.Restart(job.Options()))
		for range 4 {
			job.Wait(time.Minute)
			must(t, job.Commit(t.Context()))
		}
	}
	return timedResults(t, job)
}

func TestEveryBoundedTimeFeedsEveryTimeOperation(t *testing.T) {
	spring, autumn := time.Date(2026, 3, 29, 0, 0, 0, 0, time.UTC), time.Date(2026, 10, 25, 0, 0, 0, 0, time.UTC)
	settings := []struct {
		zone, timeType string
		start          time.Time
	}{
		{"UTC", "TIMESTAMP(3)", spring}, {"Asia/Tokyo", "TIMESTAMP_LTZ(3)", spring},
		{"Europe/Berlin", "TIMESTAMP_LTZ(3)", spring}, {"Europe/Berlin", "TIMESTAMP_LTZ(3)", autumn},
	}

	var queries, refused, empty int
	for seed := range testrun.Seeds(t, 60) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			setting := settings[int(seed)%len(settings)]
			c := &timeComposer{Rand: rand.New(rand.NewPCG(seed, 0)), repeatsHour: setting.start.Equal(autumn)}
			inputs := c.inputs(int(setting.start.UnixMilli()))
			if seed%3 == 0 {
				inputs = slices.DeleteFunc(inputs, timedInput.isReplacedByIdleness)
			}

			last := c.streams[0]
			for range 2 + c.IntN(4) {
				last = c.level(last)
			}
			script := c.script.String() + "INSERT INTO results SELECT * FROM " + last.name
			t.Log(script)

			queries++
			tables := fmt.Sprintf(timedTables, setting.zone, setting.timeType)
			if seed%3 == 0 { // rates is quiet, and follows the other tables only with this setting
				tables = "SET 'table.exec.source.idle-timeout' = '30 s';" + tables
			}
			if seed%5 < 2 { // all rows lie within this TTL
				tables = strings.Replace(tables, "ttl' = '0'", "ttl' = '12 h'", 1)
			}

			parsed, err := config.Parse("job.sql", []byte(tables+script), nil)
			if err != nil {
				refused++
				t.Fatal("refused: ", err)
			}

			want := slices.SortedFunc(slices.Values(last.rows), compareTimed)
			if got := runTimed(t, parsed.Graph, inputs, c.Rand); !slices.Equal(got, want) {
				t.Errorf("got %d rows, want %d:\n%v\n%v", len(got), len(want), got, want)
			}
			if len(want) == 0 {
				empty++
			}
		})
	}

	t.Logf("of %d queries, %d were refused, and %d have no rows", queries, refused, empty)
	if empty > 1+queries/10 {
		t.Error("too many queries have no rows")
	}
}
