package sql

import (
	"fmt"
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
