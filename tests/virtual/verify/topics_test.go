package verify

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/internal/tamper"
)

// The queries write the topic sales.
const (
	orders = `SET 'pipeline.name' = 'shop'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE orders (id INT, amount INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json');
`
	sales = orders + "CREATE TABLE sales WITH ('connector' = 'kafka', 'topic' = 'sales', 'format' = 'json') AS\n"

	copies  = sales + "SELECT id, amount FROM orders WHERE amount < 100;"
	minutes = sales + "SELECT window_start, SUM(amount) AS total FROM TUMBLE(orders, ts, INTERVAL '1' MINUTE) " +
		"WHERE amount < 100 GROUP BY window_start, window_end;"
	sessions = sales + "SELECT id, SUM(amount) AS total FROM orders WHERE amount < 100 " +
		"GROUP BY id, SESSION(ts, INTERVAL '30' SECOND);"
)

// order sends an order to each partition, and lets a minute pass. The IDs are 0 and 1.
func (j *job) order(amounts ...int) {
	for _, amount := range amounts {
		for id := range int32(2) {
			at := time.Now().UTC().Format(time.DateTime + ".000")
			value := fmt.Appendf(nil, `{"id":%d,"amount":%d,"ts":%q}`, id, amount, at)
			j.kafka.Produce("orders", kafkatest.Record{Partition: id, Value: value})
		}
		j.pass(time.Minute)
	}
}

func sinceNow() string { return "--since=" + time.Now().UTC().Format(time.RFC3339Nano) }

func loseOne(records []*kgo.Record) []*kgo.Record { return records[:len(records)-1] }

func TestEqualRecordsAreCounted(t *testing.T) {
	withJob(t, "job.sql", copies, func(j *job) {
		j.run()
		j.order(1, 1, 2, 500)
		j.verify(right, "sales equal=6")
		j.tampered("sales", func(records []*kgo.Record) []*kgo.Record { return records[1:] }, func() {
			j.verify(differs, "sales equal=5 missing=1", `amount\":1`)
		})
		j.tampered("sales", func(records []*kgo.Record) []*kgo.Record {
			records[len(records)-1].Value = records[0].Value
			return records
		}, func() { j.verify(differs, "sales equal=5 missing=1 repeated=1") })

		j.kafka.Produce("sales", kafkatest.Record{Value: []byte(`{"id":0,"amount":2}`)})
		j.verify(inDoubt, "sales equal=6 repeated=1", "another producer")
		j.run() // the checkpoint then ends after that record
		j.verify(inDoubt, "sales equal=6 repeated=1", "another producer", "--allow-unchecked")
	})
}

func TestARecreatedTopicLacksItsRecords(t *testing.T) {
	testrun.Slow(t)
	withJob(t, "job.sql", copies, func(j *job) {
		j.run()
		j.order(1)
		j.running.Stop()
		j.kafka.Endpoint.DeleteTopic("sales")
		j.kafka.CreateExactTopic("sales", 2)
		j.verify(differs, "sales missing=2", "created again")
	})
}

func TestRecordsOnTheirWayAreNoDifference(t *testing.T) {
	testrun.Slow(t)
	for _, script := range []string{copies, minutes} {
		withJob(t, "job.sql", "SET 'weir.checkpoint.alignment' = 'unaligned';"+script, func(j *job) {
			j.run()
			j.order(1, 2)
			command := j.start("verify", j.file)
			for n := 0; !command.Ended(); n++ {
				at := time.Now().UTC().Format(time.DateTime + ".000")
				value := fmt.Appendf(nil, `{"id":%d,"amount":3,"ts":%q}`, n, at)
				j.kafka.Produce("orders", kafkatest.Record{Partition: int32(n % 2), Value: value})
				j.pass(30 * time.Millisecond)
			}
			if status := command.Wait(); status != right {
				j.t.Errorf("got status %d:\n%s", status, &command.Stdout)
			}
		})
	}
}

func TestColumnsFromTheClockAreLeftOut(t *testing.T) {
	testrun.Slow(t)
	const query = "WITH seen AS (SELECT id, amount, NOW() AS at, UUID() AS token FROM orders) " +
		"SELECT id, amount, CAST(at AS STRING) AS seen_at, token FROM seen;"
	withJob(t, "job.sql", sales+query, func(j *job) {
		j.run()
		j.order(1, 2)
		j.verify(right, "sales equal=4", "seen_at, token")
		j.tampered("sales", tamper.AlterLast, func() { j.verify(differs, "sales equal=3 missing=1 extra=1") })
	})
}

func TestAFilterByTheClockIsADoubt(t *testing.T) {
	testrun.Slow(t)
	withJob(t, "job.sql", sales+"SELECT id FROM orders WHERE ts > NOW() - INTERVAL '10' SECOND;", func(j *job) {
		j.run()
		j.order(1)
		j.verify(inDoubt, "sales extra=2", "clock")
	})
}

func TestTheRecordsOfAnEarlierScriptAreNotCompared(t *testing.T) {
	testrun.Slow(t)
	for name, c := range map[string]struct{ script, all, recent, lost string }{
		"copies":   {copies, "sales equal=6", "sales equal=6", "sales equal=5 missing=1"},
		"minutes":  {minutes, "sales equal=2", "sales equal=2", "sales equal=1 missing=1"},
		"sessions": {sessions, "sales", "sales equal=4", "sales equal=3 missing=1"},
	} {
		t.Run(name, func(t *testing.T) {
			withJob(t, "job.sql", c.script, func(j *job) {
				j.run()
				j.order(1, 70, 2)
				j.edit("amount < 100", "amount < 50")
				since := sinceNow()
				j.order(3, 70, 4, 5)
				j.verify(unchecked, c.all, "earlier script")
				j.verify(right, c.recent, since)
				j.tampered("sales", loseOne, func() { j.verify(differs, c.lost, since) })
			})
		})
	}
}

func TestARecentPeriodIsCheckedAfterRetention(t *testing.T) {
	testrun.Slow(t)
	for name, c := range map[string]struct{ script, all, recent, lost string }{
		"copies":   {copies, "sales equal=8", "sales equal=6", "sales equal=5 missing=1"},
		"minutes":  {minutes, "sales equal=2", "sales equal=2", "sales equal=1 missing=1"},
		"sessions": {sessions, "sales", "sales equal=4", "sales equal=3 missing=1"},
	} {
		t.Run(name, func(t *testing.T) {
			withJob(t, "job.sql", c.script, func(j *job) {
				j.run()
				j.order(1, 2)
				expired := time.Now()
				j.order(3)
				j.weir("savepoint", "create", j.file, "nightly")
				j.pass(time.Second)
				since := sinceNow()
				j.order(4, 5, 6)
				j.trim("orders", expired)
				j.verify(unchecked, c.all, "deleted")
				j.verify(right, c.recent, since)
				j.trim("sales", expired)
				j.verify(right, c.recent, since)
				j.tampered("sales", loseOne, func() { j.verify(differs, c.lost, since) })
			})
		})
	}
}

func TestDeletedResultsAreNotMissing(t *testing.T) {
	testrun.Slow(t)
	withJob(t, "job.sql", copies, func(j *job) {
		j.run()
		j.order(1, 2)
		expired, since := time.Now(), sinceNow()
		j.order(3, 4)
		j.trim("sales", expired)
		j.verify(unchecked, "sales equal=4", "4 results were not found")
		j.verify(right, "sales equal=4", since)
	})
}

// A record that stops any replay shows which input is read.
func TestARecentPeriodReadsOnlyTheInputThatItsWindowsNeed(t *testing.T) {
	testrun.Slow(t)
	withJob(t, "job.sql", minutes, func(j *job) {
		j.run()
		j.order(1)
		j.running.Stop()
		time.Sleep(2 * time.Hour)
		j.run()
		j.order(2)
		since := sinceNow()
		j.order(3, 4, 5)
		j.tampered("orders", func(records []*kgo.Record) []*kgo.Record {
			records[0].Value = []byte("broken")
			return records
		}, func() { j.verify(right, "sales equal=2", since) })
	})
}

func TestResultsAfterASeekBackAreInDoubt(t *testing.T) {
	testrun.Slow(t)
	withJob(t, "job.sql", copies, func(j *job) {
		j.run()
		j.order(1, 2)
		j.run("--seek=orders+force=time:2000-01-01T00:00:00Z")
		j.verify(inDoubt, "sales equal=4 repeated=4", "a rollback or a seek")
	})
}

// repeatLatest puts a copy of a recent record in place of the transaction marker before it.
func repeatLatest(records []*kgo.Record) []*kgo.Record {
	latest := 0
	for i, r := range records {
		isTaken := func(other *kgo.Record) bool { return other.Partition == r.Partition && other.Offset == r.Offset-1 }
		if r.Offset > 0 && !slices.ContainsFunc(records, isTaken) && r.Timestamp.After(records[latest].Timestamp) {
			latest = i
		}
	}
	again := *records[latest]
	again.Offset--
	return slices.Insert(records, latest, &again)
}

func TestAnEqualResultBeforeThePeriodHidesNoRepeat(t *testing.T) {
	testrun.Slow(t)
	withJob(t, "job.sql", sessions, func(j *job) {
		j.run()
		j.order(1, 1)
		since := sinceNow()
		j.order(1, 1, 1, 1)
		j.verify(right, "sales equal=6", since)
		j.tampered("sales", repeatLatest, func() { j.verify(differs, "sales equal=6 repeated=1", since) })
	})
}

func TestANestedFieldWithTheNameOfARandomColumnIsCompared(t *testing.T) {
	testrun.Slow(t)
	const query = "SELECT UUID() AS id, CAST(ROW(amount) AS ROW<id INT>) AS item FROM orders;"
	withJob(t, "job.sql", sales+query, func(j *job) {
		j.run()
		j.order(1)
		j.verify(right, "sales equal=2")
		j.tampered("sales", func(records []*kgo.Record) []*kgo.Record {
			records[0].Value = bytes.Replace(records[0].Value, []byte(`{"id":1}`), []byte(`{"id":2}`), 1)
			return records
		}, func() { j.verify(differs, "sales equal=1 missing=1 extra=1") })
	})
}

func TestResultsFromBeforeAStartAtTheLatestOffsetsAreNotCalledRight(t *testing.T) {
	testrun.Slow(t)
	script := strings.Replace(copies, "'orders',", "'orders', 'scan.startup.mode' = 'latest-offset',", 1)
	withJob(t, "job.sql", script, func(j *job) {
		j.run()
		since := sinceNow()
		j.order(1)
		j.verify(right, "sales equal=2")

		at := time.Now().UTC().Add(-time.Hour)
		value := fmt.Appendf(nil, `{"id":7,"amount":3,"ts":%q}`, at.Format(time.DateTime))
		j.kafka.Produce("orders", kafkatest.Record{Value: value, Time: at})
		j.pass(time.Minute)
		j.verify(unchecked, "sales equal=2", "skipped input")
		j.verify(right, "sales equal=2", since)
	})
}

func TestRecordsBehindAnOpenTransactionAreNotMissing(t *testing.T) {
	testrun.Slow(t)
	withJob(t, "job.sql", copies, func(j *job) {
		j.run()
		other, err := kgo.NewClient(kgo.SeedBrokers(j.kafka.Brokers()...), kgo.Dialer(virtual.NetworkOf(j.t).Dial),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableClientMetrics(),
			kgo.TransactionalID("other"), kgo.TransactionTimeout(10*time.Minute))
		must(j.t, err)
		defer other.Close()
		must(j.t, other.BeginTransaction())
		for partition := range int32(2) {
			must(j.t, other.ProduceSync(j.t.Context(), &kgo.Record{Topic: "sales", Partition: partition}).FirstErr())
		}
		j.order(1)
		j.verify(unchecked, "sales", "open transaction")
		must(j.t, other.EndTransaction(j.t.Context(), kgo.TryAbort))
		j.verify(right, "sales equal=2")
	})
}

// The checkpoints of an earlier release lack the producer IDs that have written only append topics.
func TestOldResultsUnderAnUnknownProducerIDAreNotExtra(t *testing.T) {
	testrun.Slow(t)
	withJob(t, "job.sql", copies, func(j *job) {
		j.run()
		old := kafkatest.Record{Value: []byte(`{"id":0,"amount":9}`)}
		j.kafka.Transactional("former").Begin().Write("sales", old).Commit()
		j.order(1, 2)
		expired := time.Now()
		j.order(3, 4)
		j.trim("orders", expired)
		j.verify(unchecked, "sales equal=4", "deleted")
	})
}
