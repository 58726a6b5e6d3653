package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const chainedTables = `SET pipeline.name=chain; SET table.exec.state.ttl=0;
CREATE TABLE a (n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json');
CREATE TABLE b WITH ('topic' = 'b') LIKE a;
CREATE TABLE c WITH ('topic' = 'c') LIKE a;
CREATE TABLE d WITH ('topic' = 'd') LIKE a;
`

func TestAnInsertReadsTheTopicOfAnother(t *testing.T) {
	const sums = "INSERT INTO %s SELECT SUM(n), window_start FROM TUMBLE(%s, ts, INTERVAL '1' %s) " +
		"GROUP BY window_start, window_end;"
	o := load(t, "job.sql", chainedTables+
		fmt.Sprintf(sums, "d", "c", "HOUR")+fmt.Sprintf(sums, "c", "b", "MINUTE")+fmt.Sprintf(sums, "b", "a", "SECOND"))

	for seed := range uint64(3) {
		o.Random, o.Subtasks = rand.New(rand.NewPCG(seed, 0)), 2
		o.Start = time.Unix(1e6, 0)
		o.Partitions = topology.Partitions{"a": 2, "b": 2, "c": 2}
		job, err := offline.Start(o)
		must(t, err)

		var hours [2]int
		for i := range 60 {
			n, at := o.Random.IntN(100), int64(i)*120_000
			hours[i/30] += n
			value := fmt.Appendf(nil, `{"n":%d,"ts":%d}`, n, at)
			_, err := job.Append("a", record.Record{Partition: int32(i % 2), Timestamp: at, Value: value})
			must(t, err)

			job.Trigger()
			must(t, job.Step(t.Context(), o.Random.IntN(20)))
			if o.Random.IntN(10) == 0 {
				must(t, job.Restart(o))
			}
		}
		must(t, job.Finish(t.Context()))

		var got, want []string
		for _, r := range job.Output("d") {
			got = append(got, string(r.Value))
		}
		for hour, sum := range hours {
			want = append(want, fmt.Sprintf(`{"n":%d,"ts":"1970-01-01 0%d:00:00"}`, sum, hour))
		}
		if !slices.Equal(got, want) {
			t.Errorf("seed %d gives %s, want %s", seed, got, want)
		}
	}
}

func TestOnlyCyclesOfInsertsAreRefused(t *testing.T) {
	const (
		first  = "CREATE VIEW v AS SELECT * FROM a WHERE n > 0; INSERT INTO b SELECT * FROM v;"
		byTime = " x ON a.n = x.n AND a.ts BETWEEN x.ts AND x.ts + INTERVAL '1' HOUR"
	)
	for script, want := range map[string]string{
		"INSERT INTO c SELECT * FROM b; INSERT INTO a SELECT * FROM c": "feed itself",
		"INSERT INTO a SELECT c.* FROM c JOIN b USING (n)":             "feed itself",
		"INSERT INTO c SELECT a.* FROM a JOIN b USING (n)":             "<nil>",
		"INSERT INTO c SELECT a.* FROM a JOIN b" + byTime:              "through a view",
		"INSERT INTO c SELECT a.* FROM a JOIN v" + byTime:              "<nil>",
		"INSERT INTO c SELECT a.* FROM d a JOIN b" + byTime:            "<nil>",
	} {
		_, err := config.Parse("job.sql", []byte(chainedTables+first+script), nil)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", script, err, want)
		}
	}
}

func TestATableHasKeysForItsSourceAndItsSink(t *testing.T) {
	c, err := config.Parse("job.sql", []byte(chainedTables+`
		CREATE TABLE m WITH ('topic' = 'm', 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'dead',
		  'weir.headers.hop' = '1') LIKE a;
		INSERT INTO m SELECT * FROM a; INSERT INTO b SELECT * FROM m`), nil)
	must(t, err)

	if got := c.Spec.Sources[1].DeadLetter; got != "dead" {
		t.Errorf("the dead letters go to %q", got)
	}
	if sink := fmt.Sprint(c.Spec.Sinks[0]); !strings.Contains(sink, "hop") {
		t.Errorf("the sink lacks its header: %s", sink)
	}
}

// The partitions of a are in order, and the job mixes them in the one partition of b or c.
func TestTheOrderInWhichAJobWritesATopicMakesNoRowLate(t *testing.T) {
	const (
		sums   = "SELECT SUM(n), window_start FROM TUMBLE(%s, ts, INTERVAL '1' %s) GROUP BY %s window_start, window_end;"
		copies = "INSERT INTO b SELECT * FROM a; INSERT INTO c "
	)
	for _, writers := range []string{
		"INSERT INTO c SELECT * FROM a;",
		copies + "SELECT * FROM b;",
		copies + "SELECT * FROM b WHERE n < 50; INSERT INTO c SELECT * FROM a WHERE n >= 50;",
		copies + fmt.Sprintf(sums, "b", "MINUTE", "n,"),
	} {
		o := load(t, "job.sql", chainedTables+writers+"INSERT INTO d "+fmt.Sprintf(sums, "c", "HOUR", ""))
		for seed := range testrun.Seeds(t, 4) {
			o.Random = rand.New(rand.NewPCG(seed, 0))
			o.Subtasks, o.Unaligned = 1+o.Random.IntN(3), seed%4 == 3
			o.Start, o.Partitions = time.Unix(1e6, 0), topology.Partitions{"a": 3, "b": 1, "c": 1}
			t.Run(fmt.Sprint(seed), func(t *testing.T) { sumBacklogs(t, o) })
		}
	}
}

// sumBacklogs adds three hours of input at a time. The windows must close although the input does not end.
func sumBacklogs(t *testing.T, o offline.Options) {
	job, err := offline.Start(o)
	must(t, err)
	defer job.Close()

	var want []string
	for hour := range int64(9) {
		sum := 0
		for i := range int64(30) {
			n, at := o.Random.IntN(100), hour*3_600_000+i*120_000
			sum += n
			value := fmt.Appendf(nil, `{"n":%d,"ts":%d}`, n, at)
			_, err := job.Append("a", record.Record{Partition: int32(i % 3), Timestamp: at, Value: value})
			must(t, err)
		}
		want = append(want, fmt.Sprintf(`{"n":%d,"ts":"1970-01-01 0%d:00:00"}`, sum, hour))
		if hour%3 < 2 {
			continue
		}

		for range o.Random.IntN(60) {
			job.Trigger()
			must(t, job.Step(t.Context(), o.Random.IntN(8)))
			if o.Random.IntN(30) == 0 {
				must(t, job.Restart(o))
			}
		}
	}

	must(t, job.Commit(t.Context()))
	wantCommitted(t, job, "d", want[:8]...)
}
