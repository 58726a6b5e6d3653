package sql

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

func TestAnEditTellsPostgreSQLOfARespelledKey(t *testing.T) {
	const (
		plain  = "CAST(k AS STRING)"
		padded = "LPAD(CAST(k AS STRING), 3, '0')"
		script = `CREATE TABLE x (id STRING PRIMARY KEY, n INT)
			WITH ('connector' = 'jdbc', 'url' = 'jdbc:postgresql://127.0.0.1:1/d', 'table-name' = 'x');
			INSERT INTO x SELECT %s, SUM(n) FROM stock GROUP BY %[1]s;`
	)
	for was, is := range map[string]string{plain: padded, padded: plain} {
		job := startShared(t, fmt.Sprintf(script, was), nil)
		sharedRow{"stock", 0, 7, 1, sharedClock}.sendTo(t, job)
		must(t, job.Commit(t.Context()))
		must(t, job.Restart(sharedOptions(t, fmt.Sprintf(script, is), nil)))
		must(t, job.Commit(t.Context()))

		var headers []int
		for _, r := range job.Output(job.Plan().Outputs[0].Topic) {
			if r.Value == nil {
				headers = append(headers, len(r.Headers))
			}
		}
		if len(headers) != 1 || headers[0] != 1 {
			t.Errorf("from %s, the tombstones have %v headers, want [1]", was, headers)
		}
	}
}

func TestAShiftedDateIsNotRespelled(t *testing.T) {
	const script = `CREATE TABLE x (d DATE PRIMARY KEY, n INT)
		WITH ('connector' = 'jdbc', 'url' = 'jdbc:postgresql://127.0.0.1:1/d', 'table-name' = 'x');
		INSERT INTO x SELECT d, SUM(n) FROM (SELECT CAST(ts + INTERVAL '%d' DAY AS DATE) d, n FROM stock) GROUP BY d;`
	job := startShared(t, fmt.Sprintf(script, 1), nil)
	sharedRow{"stock", 0, 7, 1, sharedClock}.sendTo(t, job)
	for days := range 5 {
		o := sharedOptions(t, fmt.Sprintf(script, days+1), rand.New(rand.NewPCG(1, 0)))
		must(t, job.Restart(o))
		must(t, job.Commit(t.Context()))
	}

	topic := job.Plan().Outputs[0].Topic
	if rows := compactedTopic(job, topic); len(rows) != 1 {
		t.Errorf("got the rows %v, want one", rows)
	}
	for _, r := range job.Output(topic) {
		if len(r.Headers) > 0 {
			t.Errorf("%s has the headers %q", r.Key, r.Headers)
		}
	}
}
