package verify

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/servicetest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/internal/tamper"
)

const delayed = sales + "SELECT id, amount FROM DELAY(TABLE orders PARTITION BY id, DESCRIPTOR(ts));"

// orderAt sends an order whose ts is later than the present by d.
func (j *job) orderAt(id int, d time.Duration) {
	at := time.Now().UTC().Add(d).Format(time.DateTime + ".000")
	value := fmt.Appendf(nil, `{"id":%d,"amount":%d,"ts":%q}`, id, d.Milliseconds(), at)
	j.kafka.Produce("orders", kafkatest.Record{Partition: int32(id % 2), Value: value})
}

// serve puts the address of a service in place of the address unservedURL in the file.
func (j *job) serve(service http.Handler) {
	text, err := os.ReadFile(j.file)
	must(j.t, err)
	served := strings.ReplaceAll(string(text), unservedURL, virtual.Serve(j.t, service).URL)
	must(j.t, os.WriteFile(j.file, []byte(served), 0o600))
}

const unservedURL = "http://service.invalid"

func TestADelayedRowIsInTheTopicOrInTheState(t *testing.T) {
	withJob(t, "job.sql", delayed, func(j *job) {
		j.run()
		j.orderAt(0, -time.Hour)
		j.orderAt(0, 30*time.Second)
		j.orderAt(0, 5*time.Minute)
		j.orderAt(1, 6*time.Minute)
		j.pass(time.Minute)
		j.running.Stop()
		time.Sleep(time.Hour)
		j.verify(right, "sales equal=2")
		j.tampered("sales", loseOne, func() { j.verify(differs, "sales equal=1 missing=1") })

		j.run()
		j.verify(right, "sales equal=4", sinceNow())
		j.tampered("sales", tamper.AlterLast, func() { j.verify(differs, "sales equal=3 missing=1 extra=1") })
	})
}

func TestRowsThatFallDueDuringAVerificationAreNoDifference(t *testing.T) {
	testrun.Slow(t)
	withJob(t, "job.sql", delayed, func(j *job) {
		j.run()
		for id := range 600 {
			j.orderAt(id, time.Duration(id)*100*time.Millisecond)
		}
		j.pass(10 * time.Second)
		for range 3 {
			if status, r := j.report(); status != right || r.Outputs[0].Equal < 50 {
				j.t.Fatalf("got status %d with %+v", status, r.Outputs)
			}
		}
	})
}

func TestTheRowsInASavepointStayDelayed(t *testing.T) {
	testrun.Slow(t)
	withJob(t, "job.sql", delayed, func(j *job) {
		j.run()
		j.orderAt(0, 3*time.Minute)
		j.orderAt(0, time.Hour)
		j.pass(time.Minute)
		j.weir("savepoint", "create", j.file, "nightly")
		j.pass(time.Second)
		since := sinceNow()
		j.pass(5 * time.Minute)
		j.trim("orders", time.Now())
		j.running.Stop()
		time.Sleep(2 * time.Hour)
		j.verify(right, "sales equal=1", since)
	})
}

func TestOnlyAFunctionThatUsesTheWallClockIsNotChecked(t *testing.T) {
	testrun.Slow(t)
	const script = "CREATE FUNCTION f(input TABLE) RETURNS TABLE (n INT) WITH ('url' = '" + unservedURL + "');" +
		sales + "SELECT id, n FROM f(TABLE orders PARTITION BY id);"
	for _, setsTimer := range []bool{false, true} {
		withJob(t, "job.sql", script, func(j *job) {
			j.serve(servicetest.Service{Func: func(in *servicetest.Invocation) error {
				in.Results = []servicetest.Result{{Value: map[string]int{"n": len(in.Timer)}}}
				if setsTimer && in.Timer == "" {
					in.Timers["later"] = new(in.Now + 50_000)
				}
				return nil
			}})
			j.run()
			j.order(1)
			if setsTimer {
				j.verify(unchecked, "sales", "--accept=calls", "timers on the wall clock")
			} else {
				j.verify(right, "sales equal=2", "--accept=calls")
			}
		})
	}
}

func TestAKeyAndHeadersFromAUUIDAreLeftOut(t *testing.T) {
	testrun.Slow(t)
	const script = orders + `CREATE TABLE sales (token STRING, loud STRING, amount INT,
  headers MAP<STRING, STRING> METADATA, at TIMESTAMP_LTZ(3) METADATA FROM 'timestamp')
  WITH ('connector' = 'kafka', 'topic' = 'sales', 'format' = 'json', 'key.format' = 'raw', 'key.fields' = 'token');
INSERT INTO sales SELECT token, UPPER(token), amount, MAP['t', token], NOW()
FROM (SELECT UUID() AS token, amount FROM orders);`
	withJob(t, "job.sql", script, func(j *job) {
		j.run()
		j.order(1, 2)
		j.verify(right, "sales equal=4", "the key, the headers")
		j.tampered("sales", loseOne, func() { j.verify(differs, "sales equal=3 missing=1") })
	})
}

const upserts = orders + `CREATE TABLE sales (k STRING PRIMARY KEY NOT ENFORCED, amount INT %s)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'sales', 'key.format' = 'raw', 'value.format' = 'json');
INSERT INTO sales SELECT %s FROM orders;`

func TestTheHeadersAndTheTimestampOfAnUpsertMayComeFromTheClock(t *testing.T) {
	testrun.Slow(t)
	script := fmt.Sprintf(upserts, ", headers MAP<STRING, STRING> METADATA, at TIMESTAMP_LTZ(3) METADATA FROM 'timestamp'",
		"CAST(id AS STRING), amount, MAP['t', UUID()], NOW()")
	withJob(t, "job.sql", script, func(j *job) {
		j.run()
		j.order(1)
		j.verify(right, "sales", "the headers, the timestamp")
	})
}

// retriedLookup takes the key of the lookup.
const retriedLookup = `CREATE TABLE known (k STRING, name STRING) WITH ('connector' = 'http', 'format' = 'json',
  'url' = '` + unservedURL + `/{{k}}', 'http.source.lookup.ignored-response-codes' = '404');` + sales + `
SELECT /*+ LOOKUP('table'='n', 'retry-predicate'='lookup_miss', 'retry-strategy'='fixed_delay', 'fixed-delay'='1s',
  'max-attempts'='20') */ o.amount, n.name
FROM (SELECT %s AS k, amount FROM orders) o LEFT JOIN known FOR SYSTEM_TIME AS OF PROCTIME() n ON n.k = o.k;`

func TestResultsThatARandomValueDecidesAreNotChecked(t *testing.T) {
	testrun.Slow(t)
	for reason, script := range map[string]string{
		"the keys of the rows come from the clock": fmt.Sprintf(upserts, "", "UUID(), amount"),
		"looks rows up by a key":                   fmt.Sprintf(retriedLookup, "UUID()"),
		"holds records by a time": sales + "SELECT id FROM DELAY((SELECT id, NOW() + INTERVAL '50' SECOND AS due " +
			"FROM orders) PARTITION BY id, DESCRIPTOR(due));",
	} {
		withJob(t, "job.sql", script, func(j *job) {
			j.serve(http.NotFoundHandler())
			j.run()
			j.order(1)
			j.verify(unchecked, "sales", "--accept=calls", reason)
		})
	}
}

func TestAVerificationDoesNotRetryAMissAndARebuildNamesTheLookup(t *testing.T) {
	testrun.Slow(t)
	withJob(t, "job.sql", fmt.Sprintf(retriedLookup, "CAST(id AS STRING)"), func(j *job) {
		var requests atomic.Int64
		j.serve(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.WriteHeader(http.StatusNotFound)
		}))
		j.run()
		j.order(1)
		j.pass(time.Minute)
		requests.Store(0)
		j.verify(right, "sales equal=2", "--accept=calls")
		if n := requests.Load(); n != 2 {
			j.t.Errorf("the replay has made %d requests for 2 keys", n)
		}

		p := j.start("rebuild", j.file, "--dry-run", "--accept=calls,timing")
		p.Wait()
		text := p.Stdout.String() + p.Stderr.String()
		if !strings.Contains(text, "the lookup of sales; the replay has run for ") {
			j.t.Errorf("the progress names no step:\n%s", text)
		}
	})
}
