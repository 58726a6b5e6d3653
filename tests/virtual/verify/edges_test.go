package verify

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual/internal/tamper"
	"github.com/weirstream/weir/tests/virtual/process"
)

// The tests of this file are about equal records on both sides of an end of the compared range.

const (
	// pairs has one result for each order.
	pairs = sales + "SELECT a.id, a.amount FROM orders a JOIN orders b ON a.id = b.id AND a.ts = b.ts " +
		"WHERE a.amount < 100;"
	nearPairs = sales + "SELECT a.id, a.amount FROM orders a JOIN orders b ON a.id = b.id " +
		"AND b.ts BETWEEN a.ts - INTERVAL '10' SECOND AND a.ts + INTERVAL '10' SECOND WHERE a.amount < 100;"

	upsertTable = `CREATE TABLE others (id INT PRIMARY KEY NOT ENFORCED, n INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'others', 'key.format' = 'json', 'value.format' = 'json');`
	// withSums needs all input in a replay.
	withSums = copies + upsertTable + "INSERT INTO others SELECT id, SUM(amount) FROM orders GROUP BY id;"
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

func replaysOf(command *process.Process) int {
	return strings.Count(command.Stdout.String()+command.Stderr.String(), "replaying the history")
}

func isReplaying(command *process.Process) bool { return replaysOf(command) > 0 }

// verifyDuring runs weir verify, and repeats work during its replay. It returns the status and the text.
func (j *job) verifyDuring(work func(n int), flags ...string) (int, string) {
	command := j.start(append([]string{"verify", j.file}, flags...)...)
	for !command.Ended() && !isReplaying(command) {
		j.pass(time.Millisecond)
	}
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
			withJob(t, "job.sql", "SET 'weir.checkpoint.interval' = '20ms';"+script, func(j *job) {
				j.run()
				j.order(1, 2)
				j.tampered("sales", loseFirst, func() {
					status, text := j.verifyDuring(func(n int) {
						if n == 0 {
							j.sendOrder(0, 1)
						}
						j.pass(time.Second)
					})
					if status != differs {
						j.t.Errorf("got status %d:\n%s", status, text)
					}
				})
			})
		})
	}
}

// The first replay finds the loss for certain. An equal record comes only during the second one.
func TestASecondReplayHidesNoLossThatTheFirstHasFound(t *testing.T) {
	testrun.Slow(t)
	withJob(t, "job.sql", "SET 'weir.checkpoint.interval' = '20ms';"+pairs, func(j *job) {
		j.run()
		j.order(7, 1)
		isLost := func(r *kgo.Record) bool { return string(r.Value) == `{"id":0,"amount":7}` }
		isLate := func(r *kgo.Record) bool { return string(r.Value) == `{"id":0,"amount":1}` }
		command, isFirst := (*process.Process)(nil), true
		awaitReplay := func(n int) {
			for !command.Ended() && replaysOf(command) < n {
				j.pass(time.Millisecond)
			}
		}
		lose := func(records []*kgo.Record) []*kgo.Record {
			return slices.DeleteFunc(records, func(r *kgo.Record) bool { return isLost(r) || isFirst && isLate(r) })
		}
		undoFirst := tamper.With(j.t, j.kafka, "sales", lose)
		command = j.start("verify", j.file)
		awaitReplay(1)
		j.sendOrder(0, 1)
		j.pass(20 * time.Millisecond)
		undoFirst()
		isFirst = false
		defer tamper.With(j.t, j.kafka, "sales", lose)()
		awaitReplay(2)
		j.sendOrder(0, 7)
		if status := command.Wait(); status != differs {
			j.t.Errorf("got status %d:\n%s%s", status, &command.Stdout, &command.Stderr)
		}
	})
}

// To the first replay, a record that the topic shows only later looks like one on its way.
func TestASecondReplayClearsARecordThatWasNotLost(t *testing.T) {
	testrun.Slow(t)
	withJob(t, "job.sql", "SET 'weir.checkpoint.interval' = '20ms';"+pairs, func(j *job) {
		j.run()
		j.order(1)
		restore := tamper.With(j.t, j.kafka, "sales", func([]*kgo.Record) []*kgo.Record { return nil })
		status, text := j.verifyDuring(func(n int) {
			if n == 0 {
				j.sendOrder(0, 1)
				j.sendOrder(1, 1)
			}
			j.pass(20 * time.Millisecond)
			restore()
		})
		if status != right || !strings.Contains(text, "the replay begins again") {
			j.t.Errorf("got status %d:\n%s", status, text)
		}
	})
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
		"append times":                  {withSums, func(*job) {}, inDoubt},
		"append times, edit":            {withSums, edit, unchecked},
		"append times, deleted results": {withSums, trimResults, unchecked},
	} {
		t.Run(name, func(t *testing.T) {
			withJob(t, "job.sql", c.script, func(j *job) {
				if c.script == withSums {
					j.useAppendTimes()
				}
				j.run()
				j.order(7, 1, 2)
				c.before(j)
				j.order(3, 3, 3)
				since := sinceNow()
				j.order(4, 5, 6)
				if status, r := j.report(since); status != right {
					j.t.Fatalf("got status %d without an extra record: %+v", status, r.Outputs)
				}
				j.tampered("sales", addFirstAgain, func() {
					if status, r := j.report(since); status != c.status {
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
	const often = "SET 'weir.checkpoint.interval' = '100ms'; SET 'weir.checkpoint.alignment' = 'unaligned';"
	withTTL := strings.Replace(pairs, "ttl' = '0'", "ttl' = '1 h'", 1)
	for name, script := range map[string]string{
		"windows": seconds, "join": pairs, "join with a TTL": withTTL, "interval join": nearPairs, "copies": copies,
	} {
		for _, hasAppendTimes := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", hasAppendTimes), func(t *testing.T) {
				withJob(t, "job.sql", often+script, func(j *job) {
					if hasAppendTimes {
						j.useAppendTimes()
					}
					j.run()
					work := func(n int) {
						j.sendOrder(n%2, 3)
						j.pass(37 * time.Millisecond)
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

// withPrices runs a job that divides by the sum of two prices, of which that in partition 0 is 0.
func withPrices(t *testing.T, test func(*job)) {
	const script = copies + upsertTable + `CREATE TABLE prices (id INT PRIMARY KEY NOT ENFORCED, shop INT, x INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'prices', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO others SELECT shop, 100 / SUM(x) FROM prices GROUP BY shop;`
	withJob(t, "job.sql", script, func(j *job) {
		j.run()
		for _, id := range []int32{1, 0} {
			key, value := fmt.Appendf(nil, `{"id":%d}`, id), fmt.Appendf(nil, `{"id":%d,"shop":1,"x":%[1]d}`, id)
			j.kafka.Produce("prices", kafkatest.Record{Partition: id, Key: key, Value: value})
			j.order(1)
		}
		test(j)
	})
}

// Each replay has only the price of 0 at its first checkpoints. The job never had that sum. The first
// replay fails on a merged row, and the second must neither fail nor count the earlier results again.
func TestARowThatFailsOnlyDuringTheReplayIsNoError(t *testing.T) {
	testrun.Slow(t)
	withPrices(t, func(j *job) {
		j.running.Stop()
		command := j.start("verify", j.file)
		replays, until := 0, time.Time{}
		isWithheld := func(p kmsg.FetchRequestTopicPartition) bool {
			return p.Partition == 1 && time.Now().Before(until)
		}
		j.kafka.ControlKey(kmsg.Fetch.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
			if n := replaysOf(command); n > replays {
				replays, until = n, time.Now().Add(12*time.Second)
			}
			fetch, _ := req.(*kmsg.FetchRequest)
			for i, topic := range fetch.Topics {
				if topic.Topic == "prices" {
					fetch.Topics[i].Partitions = slices.DeleteFunc(topic.Partitions, isWithheld)
				}
			}
			return nil, nil, false
		})
		if status := command.Wait(); status != right || replays != 2 {
			j.t.Errorf("got status %d after %d replays:\n%s%s", status, replays, &command.Stdout, &command.Stderr)
		}
	})
}

func TestARowThatStillFailsAtTheEndOfAReplayIsAnError(t *testing.T) {
	testrun.Slow(t)
	withPrices(t, func(j *job) {
		command := j.rebuild("SUM(x)", "(SUM(x) - 1)", "--dry-run")
		if command.Wait() == 0 || !strings.Contains(command.Stderr.String(), "division by zero") {
			j.t.Errorf("the replay has not failed:\n%s%s", &command.Stdout, &command.Stderr)
		}
	})
}

// A bounded run has a revision of its own, although its file is the same.
func TestTheResultsOfABoundedRunAreNotBlamedOnTheFile(t *testing.T) {
	withJob(t, "job.sql", withSums, func(j *job) {
		j.sendOrder(1, 5)
		j.weir("run", j.file, "--until=end")
		j.verify(unchecked, "sales, others", "is from a bounded run")
	})
}
