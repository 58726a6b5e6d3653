package sql

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const (
	overrides = chainedTables + `SET weir.order=arrival;
CREATE TABLE overrides (n INT PRIMARY KEY NOT ENFORCED, kind STRING)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'overrides', 'key.format' = 'json', 'value.format' = 'json');
CREATE VIEW unseen AS SELECT a.* FROM a LEFT JOIN overrides FOR SYSTEM_TIME AS OF PROCTIME() o ON o.n = a.n
  WHERE o.kind IS NULL;
`
	latch = "INSERT INTO overrides SELECT n, 'latched' FROM unseen;"
	// latchLater has a further topic in the circle, and a window that waits for the watermark of that topic.
	latchLater = `INSERT INTO b SELECT * FROM unseen; INSERT INTO overrides SELECT n, 'latched' FROM b;
INSERT INTO c SELECT SUM(1), window_start FROM TUMBLE(b, ts, INTERVAL '1' DAY) GROUP BY window_start, window_end;`
)

// Each round has distinct alarms, and another producer writes to the table between the rounds.
func TestAJobLooksUpItsOwnResults(t *testing.T) {
	for _, statements := range []string{latch, latchLater} {
		o := load(t, "job.sql", overrides+statements)
		o.Partitions = topology.Partitions{"a": 2, "b": 2, "overrides": 2}
		for seed := range testrun.Seeds(t, 10) {
			o.Random, o.Unaligned = rand.New(rand.NewPCG(seed, 0)), seed%2 == 1
			t.Run(fmt.Sprint(seed), func(t *testing.T) { latchAlarms(t, o, statements == latchLater) })
		}
	}
}

func latchAlarms(t *testing.T, o offline.Options, counts bool) {
	job, err := offline.Start(o)
	must(t, err)
	defer job.Close()

	var want []string
	seen := map[int]bool{}
	for round := range 8 {
		if n := o.Random.IntN(30); !seen[n] {
			key := fmt.Appendf(nil, `{"n":%d}`, n)
			_, err := job.Append("overrides", record.Record{Key: key, Value: fmt.Appendf(nil, `{"n":%d,"kind":"off"}`, n)})
			must(t, err)
			seen[n] = true
		}
		must(t, job.CommitAll(t.Context()))

		for i, n := range o.Random.Perm(30)[:6] {
			value := fmt.Appendf(nil, `{"n":%d,"ts":%d}`, n, round*1000)
			_, err := job.Append("a", record.Record{Partition: int32(i % 2), Timestamp: job.Now().UnixMilli(), Value: value})
			must(t, err)
			if !seen[n] {
				want, seen[n] = append(want, fmt.Sprintf(`{"n":%d,"kind":"latched"}`, n)), true
			}

			job.Trigger()
			must(t, job.Step(t.Context(), o.Random.IntN(20)))
			if o.Random.IntN(8) == 0 {
				o.Subtasks = 1 + o.Random.IntN(3)
				must(t, job.Restart(o))
			}
		}
		must(t, job.CommitAll(t.Context()))
	}

	must(t, job.Finish(t.Context()))
	wantCommitted(t, job, "overrides", want...)
	if counts {
		wantCommitted(t, job, "c", fmt.Sprintf(`{"n":%d,"ts":"1970-01-01 00:00:00"}`, len(want)))
	}
}

func TestOnlyALookupMayReadItsOwnResults(t *testing.T) {
	for script, want := range map[string]string{
		latch: "advice: the lookup sees its own results only after their checkpoint",
		"INSERT INTO overrides SELECT a.n, 'x' FROM a JOIN overrides o ON o.n = a.n":          "feed itself",
		"INSERT INTO a SELECT * FROM unseen":                                                  "feed itself",
		latch + "INSERT INTO overrides SELECT n + 1, kind FROM overrides WHERE kind = 'next'": "feed itself",
	} {
		c, err := config.Parse("job.sql", []byte(overrides+script), nil)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(c.Warnings)
			if len(c.Warnings) == 1 && c.IsAdvice(c.Warnings[0]) {
				got = "advice: " + c.Warnings[0].Message
			}
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", script, got, want)
		}
	}
}
