//go:build integration

package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
)

// joiningQueries pair each number with the next one, look the pair up, and rank windows of ten.
const joiningQueries = `
CREATE TABLE timed (n STRING, ts AS TO_TIMESTAMP_LTZ(CAST(n AS INT), 0), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'JOB-in', 'format' = 'raw', 'scan.watermark.idle-timeout' = '0');
CREATE TABLE weights (id INT PRIMARY KEY, weight INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'JOB-weights', 'key.format' = 'json', 'value.format' = 'json');
CREATE VIEW pairs AS SELECT b.ts, weight, CAST(id AS STRING) AS parity FROM timed a JOIN timed b ON b.ts = a.ts + INTERVAL '1' SECOND
  JOIN weights FOR SYSTEM_TIME AS OF PROCTIME() ON id = CAST(a.n AS INT) % 2;
CREATE VIEW best AS SELECT parity, SUM(weight) AS total FROM TUMBLE(pairs, ts, INTERVAL '10' SECOND)
  WHERE toMillis(ts) BETWEEN 10000 AND 109999 GROUP BY parity, window_start, window_end
  QUALIFY ROW_NUMBER() OVER (PARTITION BY window_end ORDER BY total DESC) = 1;
INSERT INTO counts SELECT parity, SUM(total) FROM best GROUP BY parity;`

// sqlScript writes the part of countingScript before cut, and then queries.
func (r *rollRig) sqlScript(cut, queries string) string {
	tables, _, _ := strings.Cut(fmt.Sprintf(countingScript, r.job, r.kafka.Brokers()[0], r.store,
		r.state, r.listen, ""), cut)
	file := filepath.Join(r.dir, "job.sql")
	if err := os.WriteFile(file, []byte(tables+strings.ReplaceAll(queries, "JOB", r.job)), 0o600); err != nil {
		r.t.Fatal(err)
	}
	return file
}

// awaitOutput repeats a command until it prints want.
func (r *rollRig) awaitOutput(want string, args ...string) {
	r.kafka.Until(want, func(context.Context) error {
		if _, out, errOut := weir(r.t, args...); !strings.Contains(out, want) {
			return fmt.Errorf("%s%s", out, errOut)
		}
		return nil
	})
}

func TestASQLJobWithJoinsContinuesWithAFurtherColumn(t *testing.T) {
	r := &rollRig{rig: newRigOn(t, kafkatest.Start(t).Endpoint), listen: ports.Free(t), crash: func() {}}
	t.Cleanup(func() { r.crash() })
	r.kafka.CreateExactTopic(r.job+"-weights", 1)
	r.kafka.Produce(r.job+"-weights", kafkatest.Record{Key: []byte(`{"id":0}`), Value: []byte(`{"id":0,"weight":1}`)},
		kafkatest.Record{Key: []byte(`{ "id": "1" }`), Value: []byte(`{"id":1,"weight":3}`)})
	r.restart("v1", r.sqlScript("INSERT INTO counts", joiningQueries), 55)
	file := r.sqlScript("INSERT INTO counts", strings.Replace(joiningQueries, "SELECT b.ts,", "SELECT a.n, b.ts,", 1))
	r.restart("v1", file, 100)
	r.awaitOutput(`{"digit":"1","n":150}`, "sql", "-f", file, "SELECT * FROM counts",
		"--final", "-ojsonl", "--brokers", r.kafka.Brokers()[0])
}

func TestASQLJobMayInsertOnlyIntoBlackhole(t *testing.T) {
	r := &rollRig{rig: newRigOn(t, kafkatest.Start(t).Endpoint), listen: ports.Free(t)}
	file := r.sqlScript("INSERT", `CREATE TABLE nowhere (n BIGINT) WITH ('connector' = 'blackhole');
INSERT INTO nowhere SELECT COUNT(*) AS n FROM numbers`)
	run := func(want string) {
		r.produce(10)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan int)
		go func() { done <- Run(ctx, Program{}, []string{"run", file}, t.Output(), t.Output()) }()
		defer func() {
			cancel()
			<-done
		}()
		r.awaitOutput(want, "state", "get", file, "nowhere-group", "[]")
	}
	run(`"n":10`)
	run(`"n":20`)
}

func TestASQLJobKeepsTheOrderOfItsCommaJoins(t *testing.T) {
	const query = `SET 'weir.optimizer.rules' = '%t';
INSERT INTO counts SELECT 'all', COUNT(*) FROM numbers a, numbers b, numbers c WHERE a.n = c.n AND b.n = c.n;`
	for _, reorders := range []bool{true, false} {
		r := &rollRig{rig: newRigOn(t, kafkatest.Start(t).Endpoint), listen: ports.Free(t), crash: func() {}}
		t.Cleanup(func() { r.crash() })
		r.restart("v1", r.sqlScript("INSERT INTO counts", fmt.Sprintf(query, reorders)), 20)
		file := r.sqlScript("INSERT INTO counts", fmt.Sprintf(query, !reorders))
		r.restart("v1", file, 10)
		r.awaitOutput(`{"digit":"all","n":30}`, "sql", "-f", file, "SELECT * FROM counts",
			"--final", "-ojsonl", "--brokers", r.kafka.Brokers()[0])
	}
}
