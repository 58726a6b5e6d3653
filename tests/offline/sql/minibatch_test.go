package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const miniBatch = "SET 'table.exec.mini-batch.enabled' = 'true';"

func TestMiniBatchWritesOneRowPerCheckpointAndKeepsState(t *testing.T) {
	job, err := offline.Start(load(t, "job.sql", totals))
	must(t, err)
	for _, step := range []struct {
		setting, last string
		rows          int
	}{{"", `{"n":15}`, 3}, {miniBatch, `{"n":30}`, 4}, {"", `{"n":45}`, 7}} {
		must(t, job.Restart(load(t, "job.sql", step.setting+totals)))
		for range 3 {
			_, err := job.Append("orders", record.Record{Value: []byte(`{"shop":"a","n":5}`)})
			must(t, err)
		}
		must(t, job.Commit(t.Context()))
		written := job.Output("result")
		if last := string(written[len(written)-1].Value); len(written) != step.rows || last != step.last {
			t.Fatalf("%d rows end with %s, want %+v", len(written), last, step)
		}
	}
}

func TestMiniBatchWritesAKeyThatExpiresBeforeTheCheckpoint(t *testing.T) {
	const week = 7 * 86_400_000
	job, err := offline.Start(load(t, "job.sql", miniBatch+oneDay+strings.Replace(totals, " HAVING SUM(n) > 0", "", 1)))
	must(t, err)
	const shops = 300 // more than there are key groups, each of which has a clock
	for i := range int64(shops) {
		value := fmt.Appendf(nil, `{"shop":"%d","n":5}`, i)
		_, err := job.Append("orders", record.Record{Value: value, Timestamp: (i + 1) * week})
		must(t, err)
	}
	must(t, job.Commit(t.Context()))
	if n := len(job.Output("result")); n != shops {
		t.Errorf("%d of %d shops have a row", n, shops)
	}
}

func TestSettingsThatGiveNetChanges(t *testing.T) {
	const script = cdcSettings + `%s
		CREATE TABLE t (a INT PRIMARY KEY, b INT) WITH ('topic' = 't', ` + cdcUpserts + `);
		CREATE TABLE s (a INT, b INT) WITH ('topic' = 't', 'connector' = 'kafka', 'format' = 'json');
		CREATE TABLE o (a INT PRIMARY KEY, b INT) WITH ('topic' = 'o', ` + cdcUpserts + `%s);
		INSERT INTO o SELECT * FROM %s;`
	const twice = "t; INSERT INTO o SELECT * FROM s WHERE a < 0"

	for _, c := range []struct {
		settings, options, from string
		written                 int
	}{
		{"", "", "t", 3},
		{miniBatch, "", "t", 1},
		{miniBatch, "", "s", 3},
		{miniBatch, "", twice, 3},
		{miniBatch, ", 'weir.emit' = 'every_update'", "t", 3},
		{"", ", 'weir.emit' = 'on_checkpoint'", twice, 1},
		{"", ", 'sink.buffer-flush.interval' = '1 s'", "s", 1},
		{"", ", 'sink.buffer-flush.max-rows' = '100'", "t", 1},
		{"", ", 'sink.buffer-flush.max-rows' = '0', 'sink.buffer-flush.interval' = '0 s'", "t", 3},
	} {
		job, err := offline.Start(load(t, "job.sql", fmt.Sprintf(script, c.settings, c.options, c.from)))
		must(t, err)
		for b := range 3 {
			_, err := job.Append("t", record.Record{Key: []byte(`{"a":1}`), Value: fmt.Appendf(nil, `{"a":1,"b":%d}`, b)})
			must(t, err)
		}
		must(t, job.Commit(t.Context()))

		wantCompacted(t, job, "o", map[string]string{`{"a":1}`: `{"a":1,"b":2}`})
		if got := len(job.Output("o")); got != c.written {
			t.Errorf("%+v: %d records were written", c, got)
		}
	}
}

// The rows exceed the memory of the buffer, and move between two topics.
func TestNetChangesSpillAndLeaveNoState(t *testing.T) {
	job, err := offline.Start(load(t,
		"job.yaml", `{version: 1, job: j, sources: {t: {topic: t, format: json, table: true}},
		sinks: {o: {from: t, topic_from: to, topics: [a, b], emit: on_checkpoint}}}`))
	must(t, err)

	const rows = 100
	for _, topics := range [][]string{{"b", "a"}, {"b", "a"}, {"b"}} {
		for _, to := range topics {
			value := fmt.Appendf(nil, `{"to":%q,"text":"%50000s"}`, to, "")
			for key := range rows {
				_, err := job.Append("t", record.Record{Key: fmt.Append(nil, key), Value: value})
				must(t, err)
			}
		}
		must(t, job.Commit(t.Context()))
	}

	got := [...]int{
		len(job.Output("a")), len(compactedTopic(job, "a")), len(job.Output("b")), len(job.State()["sink.o.net"]),
	}
	if want := [...]int{2 * rows, 0, rows, 0}; got != want {
		t.Errorf("records in a, rows in a, records in b and entries: got %v, want %v", got, want)
	}
}

func TestExceptionsOfNetChanges(t *testing.T) {
	const pipeline = `{version: 1, job: j, sinks: {all: {from: sums, topic: all}, o: {%s, topic: o}},
		sources: {s: {topic: s, format: json, time: {disorder: 1s}, on_late: drop}},
		operators: {sums: {from: s, key: k, window: {size: 1m}, aggregate: {n: count()}}}}`

	for _, c := range []struct {
		sink    string
		aligned bool
		want    string
	}{
		{"from: sums", false, ""},
		{"from: s, emit: on_checkpoint", true, "input_partitions"},
		{"from: [s, sums], emit: on_checkpoint", false, "input_partitions shared_topic watermark"},
	} {
		var kinds []string
		for _, e := range topology.NetExceptions(load(t, "job.yaml", fmt.Sprintf(pipeline, c.sink)).Graph, c.aligned) {
			kinds = append(kinds, e.Kind)
		}
		if got := strings.Join(kinds, " "); got != c.want {
			t.Errorf("%s: got %q, want %q", c.sink, got, c.want)
		}
	}
}
