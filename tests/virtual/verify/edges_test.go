package verify

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
)

// The tests of this file are about equal records on both sides of an end of the compared range.

const (
	// pairs has one result for each order.
	pairs = sales + "SELECT a.id, a.amount FROM orders a JOIN orders b ON a.id = b.id AND a.ts = b.ts " +
		"WHERE a.amount < 100;"
	nearPairs = sales + "SELECT a.id, a.amount FROM orders a JOIN orders b ON a.id = b.id " +
		"AND b.ts BETWEEN a.ts - INTERVAL '10' SECOND AND a.ts + INTERVAL '10' SECOND WHERE a.amount < 100;"
)

// useAppendTimes makes the brokers set the timestamps of the results. The job must not have run.
func (j *job) useAppendTimes() {
	j.kafka.Endpoint.DeleteTopic("sales")
	j.kafka.CreateExactTopic("sales", 2, "message.timestamp.type=LogAppendTime")
}

func (j *job) sendOrder(id, amount int) {
	value := fmt.Appendf(nil, `{"id":%d,"amount":%d,"ts":%q}`, id, amount, time.Now().UTC().Format(time.DateTime+".000"))
	j.kafka.Produce("orders", kafkatest.Record{Partition: int32(id % 2), Value: value})
}

// verifyDuring runs weir verify, and repeats work until that has ended. It returns the status and the text.
func (j *job) verifyDuring(work func(n int), flags ...string) (int, string) {
	command := j.start(append([]string{"verify", j.file}, flags...)...)
	for n := 0; !command.Ended(); n++ {
		work(n)
	}
	return command.Wait(), command.Stdout.String() + command.Stderr.String()
}

func TestAnEqualRecordAfterTheCheckpointHidesNoLoss(t *testing.T) {
	withLetters := strings.Replace(copies, "'orders',",
		"'orders', 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'bad',", 1)
	loseFirst := func(records []*kgo.Record) []*kgo.Record {
		return slices.DeleteFunc(records, func(r *kgo.Record) bool { return string(r.Value) == `{"id":0,"amount":1}` })
	}
	for name, script := range map[string]string{"dead letters": withLetters, "state": pairs} {
		t.Run(name, func(t *testing.T) {
			if script == pairs {
				testrun.Slow(t)
			}
			withJob(t, "job.sql", script, func(j *job) {
				j.run()
				j.order(1, 2)
				j.tampered("sales", loseFirst, func() {
					status, text := j.verifyDuring(func(n int) {
						j.pass(time.Second)
						if n == 0 {
							j.sendOrder(0, 1)
						}
					})
					if status != differs {
						j.t.Errorf("got status %d:\n%s", status, text)
					}
				})
			})
		})
	}
}

// addFirstAgain gives the record of repeatLatest the value of the first order.
func addFirstAgain(records []*kgo.Record) []*kgo.Record {
	originals := slices.Clone(records)
	records = repeatLatest(records)
	i := slices.IndexFunc(records, func(r *kgo.Record) bool { return !slices.Contains(originals, r) })
	records[i].Value = []byte(`{"id":0,"amount":1}`)
	return records
}

func TestAnEarlierResultHidesNoExtraRecord(t *testing.T) {
	testrun.Slow(t)
	trimResults := func(j *job) { j.trim("sales", time.Now()) }
	trimInput := func(j *job) { j.trim("orders", time.Now().Add(-150*time.Second)) }
	edit := func(j *job) { j.edit("amount < 100", "amount < 50") }
	for name, c := range map[string]struct {
		script string
		before func(*job)
		status int
	}{
		"join":                          {pairs, func(*job) {}, differs},
		"join, deleted results":         {pairs, trimResults, unchecked},
		"interval join":                 {nearPairs, func(*job) {}, differs},
		"interval join, edit":           {nearPairs, edit, unchecked},
		"interval join, deleted input":  {nearPairs, trimInput, unchecked},
		"append times":                  {copies, func(*job) {}, differs},
		"append times, edit":            {copies, edit, unchecked},
		"append times, deleted results": {copies, trimResults, unchecked},
	} {
		t.Run(name, func(t *testing.T) {
			withJob(t, "job.sql", c.script, func(j *job) {
				if c.script == copies {
					j.useAppendTimes()
				}
				j.run()
				j.order(7, 1, 2)
				c.before(j)
				j.order(3, 3, 3)
				since := sinceNow()
				j.order(4, 5, 6)
				j.verify(right, "sales equal=6", since)
				j.tampered("sales", addFirstAgain, func() {
					status, r := j.report(since)
					// The topic's first compared records are uncertain with LogAppendTime.
					if isDoubted := c.script == copies && status == inDoubt; status != c.status && !isDoubted {
						j.t.Errorf("got status %d, want %d: %+v", status, c.status, r.Outputs)
					}
				})
			})
		})
	}
}

func TestABusyJobWithEqualResultsIsRight(t *testing.T) {
	testrun.Slow(t)
	const seconds = sales + "SELECT MAX(amount) AS amount FROM TUMBLE(orders, ts, INTERVAL '1' SECOND) " +
		"GROUP BY window_start, window_end;"
	withTTL := strings.Replace(pairs, "ttl' = '0'", "ttl' = '1 h'", 1)
	for name, script := range map[string]string{
		"windows": seconds, "join": pairs, "join with a TTL": withTTL, "interval join": nearPairs, "copies": copies,
	} {
		for _, hasAppendTimes := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", hasAppendTimes), func(t *testing.T) {
				withJob(t, "job.sql", "SET 'weir.checkpoint.alignment' = 'unaligned';"+script, func(j *job) {
					if hasAppendTimes {
						j.useAppendTimes()
					}
					j.run()
					work := func(n int) {
						j.sendOrder(n%2, 3)
						j.pass(130 * time.Millisecond)
					}
					var since string
					for n := range 60 {
						work(n)
						if n == 30 {
							since = sinceNow()
						}
					}
					for _, flags := range [][]string{nil, {since}} {
						if status, text := j.verifyDuring(work, flags...); status != right {
							j.t.Errorf("got status %d with %v:\n%s", status, flags, text)
						}
					}
				})
			})
		}
	}
}

// The quotient of the group fails at the end, after the replay has passed on the copies.
func TestAnErrorOfAMergedRowRepeatsNoResult(t *testing.T) {
	testrun.Slow(t)
	script := strings.Replace(copies, "'orders',", "'orders', 'weir.on_error' = 'drop',", 1) + `
CREATE TABLE quotients (id INT PRIMARY KEY NOT ENFORCED, q INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'quotients', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO quotients SELECT id, 100 / MIN(amount) FROM orders GROUP BY id;`
	withJob(t, "job.sql", script, func(j *job) {
		j.run()
		j.order(5, 0, 7)
		_, r := j.report()
		for _, o := range r.Outputs {
			if got := describe(&o); o.Name == "sales" && got != "sales equal=6" {
				j.t.Errorf("got %s", got)
			}
		}
	})
}
