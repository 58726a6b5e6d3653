package advice

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// This file has the late records of temporal joins, of patterns, and of windows on Kafka timestamps.

const timedOrders = "amount INT, " + timeInSeconds + ", WATERMARK FOR ts AS ts - INTERVAL '1' SECOND"

// declareRates adds a table with versions, and gives the orders event time.
func (u *user) declareRates(cleanup string) {
	u.kafka.CreateExactTopic("rates", 1, "cleanup.policy="+cleanup)
	u.edit("amount INT", timedOrders)
	u.edit("CREATE TABLE totals", "CREATE TABLE rates (name STRING PRIMARY KEY NOT ENFORCED, rate INT, "+timeInSeconds+
		", WATERMARK FOR ts AS ts - INTERVAL '1' SECOND) WITH ('connector' = 'upsert-kafka', 'topic' = 'rates', "+
		"'key.format' = 'raw', 'value.format' = 'json');\nCREATE TABLE totals")
}

// joinWithRates appends the rate of each order, or 0 if the join finds none.
func (u *user) joinWithRates() {
	u.declareRates("compact")
	u.appendTo("SELECT COALESCE(r.rate, 0) FROM orders o "+
		"LEFT JOIN rates FOR SYSTEM_TIME AS OF o.ts r ON o.customer = r.name", "")
}

// rateAt sends a version of a rate, with a time as in orderAt.
func (u *user) rateAt(second int, name string, rate int) {
	at := virtual.Start.Add(-time.Hour).Unix() + int64(second)
	value := fmt.Appendf(nil, `{"name":%q,"rate":%d,"at":%d}`, name, rate, at)
	u.kafka.Produce("rates", kafkatest.Record{Key: []byte(name), Value: value})
}

// awaitLastingHealth lets the warnings end, and requires that no damage remains.
func (u *user) awaitLastingHealth() {
	u.t.Helper()
	time.Sleep(jobstatus.Recently + time.Minute)
	if status := u.awaitStatus("shop is"); strings.Contains(status.words, isDamaged) {
		u.t.Fatalf("the results are right, but the status is:\n%s", status.words)
	}
}

func TestALateRecordOfALeftTemporalJoinIsDamage(t *testing.T) {
	testrun.Slow(t)
	asUser(t, func(u *user) {
		u.joinWithRates()
		u.rateAt(20, "ann", 1)
		u.rateAt(400, "bob", 1)
		u.sendALateOrder()
		u.job = u.start(runJob)
		u.awaitDamage("has dropped late records of orders", "it affects sales ")
	})
}

// Only the order at 200 s shows that the match has ended. The match gets that time, so its window is open.
func TestAMatchThatIsDecidedLateIsCounted(t *testing.T) {
	testrun.Slow(t)
	asUser(t, func(u *user) {
		u.edit("amount INT", timedOrders)
		u.edit("CREATE TABLE totals", `CREATE VIEW runs AS SELECT * FROM orders MATCH_RECOGNIZE (
PARTITION BY customer ORDER BY ts MEASURES SUM(A.amount) AS amount, MATCH_ROWTIME() AS ended
PATTERN (A{1,5}) DEFINE A AS A.amount > 1);
CREATE TABLE totals`)
		u.appendTo("SELECT SUM(amount) FROM runs GROUP BY TUMBLE(ended, INTERVAL '1' MINUTE)", "")
		u.orderAt(10, 2)
		u.orderAt(200, 1)
		u.orderAt(300, 1)
		u.job = u.start(runJob)
		u.awaitSales(2)
		u.awaitLastingHealth()

		u.orderAt(250, 2)
		u.orderAt(400, 1)
		u.awaitDamage("has dropped late records of orders", "it affects sales ")
	})
}

// By processing time, a closed window rightly has the row as it was then.
func TestAnUpdateDoesNotDamageAWindowOnProcTime(t *testing.T) {
	asUser(t, func(u *user) {
		u.edit("orders (customer STRING", "orders (pt AS PROCTIME(), customer STRING PRIMARY KEY NOT ENFORCED")
		u.edit("'kafka', 'topic' = 'orders', 'format'",
			"'upsert-kafka', 'topic' = 'orders', 'key.format' = 'raw', 'value.format'")
		u.appendTo("SELECT SUM(amount) FROM orders GROUP BY TUMBLE(pt, INTERVAL '1' MINUTE)", "")
		u.job = u.start(runJob)
		for amount := range 3 {
			value := fmt.Appendf(nil, `{"customer":"ann","amount":%d}`, amount+1)
			u.kafka.Produce("orders", kafkatest.Record{Key: []byte("ann"), Value: value})
			time.Sleep(2 * time.Minute)
		}
		u.awaitSales(1, 2)
		u.awaitLastingHealth()
	})
}

// The cast gives the column the same expression as PROCTIME() has, but it is an event time.
func TestAWindowOnACastKafkaTimestampHasLateRecords(t *testing.T) {
	testrun.Slow(t)
	asUser(t, func(u *user) {
		u.sumByMinute("written TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', ts AS CAST(written AS TIMESTAMP_LTZ(3))")
		for _, second := range []int{10, 140, 50, 200} {
			at := virtual.Start.Add(time.Duration(second)*time.Second - time.Hour)
			u.kafka.Produce("orders", kafkatest.Record{Value: []byte(`{"customer":"ann","amount":1}`), Time: at})
		}
		u.job = u.start(runJob)
		u.awaitDamage("has dropped late records of orders")
	})
}
