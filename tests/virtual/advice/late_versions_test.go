package advice

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

// This file has the delayed versions of a table in a temporal join, and the delayed first rows.

const missedVersions = "may have missed the matches of late records of rates"

// sumRates writes the sum of the rates of each customer's orders to totals.
func (u *user) sumRates(cleanup string) {
	u.declareRates(cleanup)
	u.edit(query, "INSERT INTO totals SELECT o.customer, SUM(r.rate) FROM orders o "+
		"JOIN rates FOR SYSTEM_TIME AS OF o.ts r ON o.customer = r.name GROUP BY o.customer;")
}

// delayARate starts the job, and sends a rate of 10 after an order has been joined with 1 in its place.
func (u *user) delayARate() {
	u.rateAt(10, "ann", 1)
	u.rateAt(200, "bob", 7)
	u.keyedOrdersAt(20, 100, 500)
	u.job = u.start(runJob)
	u.awaitRows("totals", map[string]int{"ann": 1 + 1})
	u.rateAt(50, "ann", 10)
	u.rateAt(400, "bob", 8)
}

// keyedOrdersAt is orderAt for several orders, each with a Kafka key of its own.
func (u *user) keyedOrdersAt(seconds ...int) {
	for _, second := range seconds {
		at := virtual.Start.Add(-time.Hour).Unix() + int64(second)
		u.kafka.Produce("orders", kafkatest.Record{
			Key:   fmt.Appendf(nil, `{"amount":%d}`, second),
			Value: fmt.Appendf(nil, `{"customer":"ann","amount":%d,"at":%d}`, second, at),
		})
	}
}

func TestARebuildCountsADelayedVersion(t *testing.T) {
	asUser(t, func(u *user) {
		u.sumRates("delete")
		u.delayARate()
		command := u.awaitStatus("backlog").find(`the topic is not compacted, (weir rebuild \S+ \S+) counts`)
		u.awaitDamage(missedVersions, "it affects totals")

		u.repair(strings.Replace(command, "FILE", "job.sql", 1))
		u.awaitRows("totals", map[string]int{"ann": 1 + 10})
		u.awaitLastingHealth()
	})
}

// The filter drops the last order, so no record waits in the join when the job stops.
func TestAVersionThatWasMissedBeforeARestartIsDamage(t *testing.T) {
	asUser(t, func(u *user) {
		u.sumRates("compact")
		u.edit("FROM orders o", "FROM (SELECT * FROM orders WHERE amount < 500) o")
		u.rateAt(10, "ann", 1)
		u.rateAt(200, "bob", 7)
		u.keyedOrdersAt(20, 100, 500)
		u.job = u.start(runJob)
		u.awaitRows("totals", map[string]int{"ann": 1 + 1})

		u.restart()
		u.rateAt(50, "ann", 10)
		u.rateAt(400, "bob", 8)
		u.awaitDamage(missedVersions)
	})
}

// The order of 500 waits in the join when the job stops.
func TestAVersionAfterAllLookupsBeforeARestartIsNoDamage(t *testing.T) {
	asUser(t, func(u *user) {
		u.sumRates("compact")
		u.rateAt(10, "ann", 1)
		u.rateAt(200, "bob", 7)
		u.keyedOrdersAt(20, 500, 900)
		u.job = u.start(runJob)
		u.awaitRows("totals", map[string]int{"ann": 1})

		u.restart()
		u.rateAt(50, "ann", 10)
		u.rateAt(600, "bob", 8)
		u.awaitRows("totals", map[string]int{"ann": 1 + 10})
		u.awaitLastingHealth()
	})
}

// The second query has all its input, so the rebuild would have an effect.
func TestARebuildRefusesToLeaveADelayedVersionOut(t *testing.T) {
	asUser(t, func(u *user) {
		u.sumRates("compact")
		u.kafka.CreateExactTopic("counts", 1, "cleanup.policy=compact")
		u.edit("INSERT", "CREATE TABLE counts WITH ('topic' = 'counts') LIKE totals;\n"+
			"INSERT INTO counts SELECT customer, COUNT(*) FROM orders GROUP BY customer;\nINSERT")
		u.delayARate()
		u.awaitDamage(missedVersions)

		const command = "weir rebuild job.sql --count-late=5m "
		u.refused(command+"--also all --yes").says("cannot correct topic totals", "topic rates is compacted")
		others := u.refused(command + "--yes").find(`name them with (--also \w+)`)
		u.repair(command + others)
		u.awaitDamage(missedVersions)
		u.acknowledge()
	})
}

// The rate of 10 has the earlier time and the later offset, so it is the last one of ann.
func TestARebuildThatCountsLateVersionsKeepsTheirOrder(t *testing.T) {
	asUser(t, func(u *user) {
		u.sumRates("delete")
		u.edit("'topic' = 'rates'", "'topic' = 'rates', 'weir.time.versions' = 'offset'")
		u.rateAt(10, "ann", 1)
		u.rateAt(150, "ann", 5)
		u.rateAt(200, "bob", 7)
		u.rateAt(50, "ann", 10)
		u.rateAt(400, "bob", 8)
		u.keyedOrdersAt(100, 300, 500)
		u.job = u.start(runJob)
		u.awaitRows("totals", map[string]int{"ann": 1 + 10})

		u.repair("weir rebuild job.sql --count-late=5m")
		u.awaitRows("totals", map[string]int{"ann": 10 + 10})
	})
}

func TestADelayedVersionInACompactedTopicIsDamage(t *testing.T) {
	testrun.Slow(t)
	for _, orders := range []string{"stream", "table"} {
		t.Run(orders, func(t *testing.T) {
			asUser(t, func(u *user) {
				u.sumRates("compact")
				if orders == "table" {
					u.edit("amount INT", "amount INT PRIMARY KEY NOT ENFORCED")
					u.edit("'kafka', 'topic' = 'orders', 'format'",
						"'upsert-kafka', 'topic' = 'orders', 'key.format' = 'json', 'value.format'")
				}
				u.delayARate()
				if verdict := u.awaitDamage(missedVersions); strings.Contains(verdict.words, "To correct the rows") {
					t.Errorf("the verdict advises a rebuild that lacks the versions:\n%s", verdict.words)
				}
				u.acknowledge()
				u.awaitLastingHealth()
			})
		})
	}
}

func TestATableCanAcceptItsDelayedVersions(t *testing.T) {
	testrun.Slow(t)
	asUser(t, func(u *user) {
		u.joinWithRates()
		u.rateAt(200, "bob", 7)
		u.rateAt(50, "ann", 10)
		u.rateAt(400, "bob", 8)
		u.keyedOrdersAt(100, 500, 900)
		u.job = u.start(runJob)
		verdict := u.awaitDamage(missedVersions, "it affects sales ")

		u.acknowledge()
		u.edit("'topic' = 'rates'", "'topic' = 'rates', "+verdict.find(`set ('weir.on_late' = '\w+') in their table`))
		u.restart()
		u.rateAt(600, "bob", 9)
		u.rateAt(450, "ann", 20)
		u.rateAt(800, "bob", 10)
		u.awaitSales(0, 10)
		u.awaitLastingHealth()
	})
}

func TestADelayedVersionThatNoRecordHasMissedIsNoDamage(t *testing.T) {
	testrun.Slow(t)
	asUser(t, func(u *user) {
		u.joinWithRates()
		u.rateAt(100, "bob", 7) // an unordered snapshot, which precedes all orders
		u.rateAt(10, "ann", 1)
		u.rateAt(300, "bob", 8)
		u.rateAt(150, "eve", 5) // no order has this key
		u.rateAt(250, "ann", 2) // the only order of ann is earlier
		u.rateAt(500, "bob", 9)
		u.rateAt(250, "ann", 2) // a copy
		u.kafka.Produce("rates", kafkatest.Record{Key: []byte("ann"), Time: virtual.Start.Add(700*time.Second - time.Hour)})
		u.rateAt(900, "bob", 10)
		u.keyedOrdersAt(200, 400, 600, 800, 1000)
		u.job = u.start(runJob)
		u.awaitSales(1, 2, 2, 0)
		u.awaitLastingHealth()
	})
}

// appendFirstOrders appends the amount of the first order of each customer.
func (u *user) appendFirstOrders() {
	u.edit("amount INT", timedOrders)
	u.appendTo("SELECT amount FROM orders QUALIFY ROW_NUMBER() OVER (PARTITION BY customer ORDER BY ts) = 1", "")
}

func TestADelayedRowBeforeTheFirstOneIsDamage(t *testing.T) {
	asUser(t, func(u *user) {
		u.appendFirstOrders()
		u.keyedOrdersAt(80, 140, 50, 200)
		u.job = u.start(runJob)
		verdict := u.awaitDamage("has ignored late records of orders that precede", "it affects sales ")

		u.acknowledge()
		u.addOptions(verdict.find(`set ('weir.on_late' = '\w+') in their table`))
		u.restart()
		u.keyedOrdersAt(40, 260)
		u.awaitSales(80)
		u.awaitLastingHealth()
	})
}

// The first row is itself delayed, so it is judged at a later time than its own.
func TestADelayedCopyOfTheFirstRowIsNoDamage(t *testing.T) {
	testrun.Slow(t)
	asUser(t, func(u *user) {
		u.appendFirstOrders()
		for _, second := range []int64{100, 140} {
			u.send(fmt.Sprintf(`{"customer":"bob","amount":1,"at":%d}`, virtual.Start.Add(-time.Hour).Unix()+second))
		}
		u.job = u.start(runJob)
		u.awaitSales(1)
		u.keyedOrdersAt(50, 200)
		u.awaitSales(1, 50)

		u.restart()
		u.keyedOrdersAt(50, 60, 260)
		u.awaitLastingHealth()

		u.keyedOrdersAt(49, 320)
		u.awaitDamage("that precede")
	})
}
