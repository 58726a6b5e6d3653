package advice

import (
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/tests/virtual"
)

// This file has the notices and findings that name an option.

func TestDroppedRecordsAreKeptAndRedriven(t *testing.T) {
	asUser(t, func(u *user) {
		const drop = "'weir.on_error' = 'drop'"
		u.addOptions(drop)
		u.edit("amount INT", "amount STRING")
		u.edit("SUM(amount)", "SUM(CAST(amount AS INT))")
		u.begin()
		u.send(badOrder)
		notice := u.awaitStatus("To keep such records")
		u.edit(drop, notice.find(`give the table (\S+ = \S+)`)+", "+notice.find(`a topic in ('.*?')`)+" = 'bad-orders'")
		u.run("weir topics create job.sql")
		u.restart()

		u.send(`{"customer":"eve","amount":"ten"}`)
		u.run(u.awaitStatus("to the dead-letter topic").find(`(weir dlq list)`) + " job.sql").says("1 dead letter")
		u.edit("CAST(amount AS", "CAST(REPLACE(amount, 'ten', '10') AS")
		u.restart()
		u.finish()
		u.run("weir dlq redrive job.sql")
		u.totals["eve"] = 10
		u.finish()
	})
}

// sumByMinute makes the job sum the orders of each minute. The key of a row is the number of its minute.
func (u *user) sumByMinute(timeColumns string) {
	u.edit("amount INT", "amount INT, "+timeColumns+", WATERMARK FOR ts AS ts - INTERVAL '1' SECOND")
	u.edit(query, `INSERT INTO totals SELECT DATE_FORMAT(window_start, 'yyyy HH:mm'), SUM(amount)
FROM TABLE(TUMBLE(TABLE orders, DESCRIPTOR(ts), INTERVAL '1' MINUTE)) GROUP BY window_start, window_end;`)
}

// orderAt sends an order whose field at has the seconds since 1970, from an hour before the test.
func (u *user) orderAt(second, amount int) {
	at := virtual.Start.Add(-time.Hour).Unix() + int64(second)
	u.send(fmt.Sprintf(`{"customer":"ann","amount":%d,"at":%d}`, amount, at))
}

const timeInSeconds = "`at` BIGINT, ts AS TO_TIMESTAMP_LTZ(`at`, 0)"

func TestALongerWatermarkDelayCoversLateRecords(t *testing.T) {
	asUser(t, func(u *user) {
		u.sumByMinute(timeInSeconds)
		u.job = u.start(runJob)
		u.orderAt(10, 1)
		u.orderAt(80, 2)
		u.awaitRows("totals", map[string]int{"2026 23:00": 1})
		u.orderAt(50, 4)
		notice := u.awaitStatus("came out of order")

		u.edit("INTERVAL "+notice.find(`instead of ('\d+' SECOND)`), notice.find(`subtract (INTERVAL '\d+' SECOND)`))
		u.restart()
		u.acknowledge()
		u.awaitStatus("is healthy")
		u.orderAt(140, 8)
		time.Sleep(5 * time.Second)
		u.orderAt(110, 16) // as far behind as the late order
		u.orderAt(160, 32)
		u.awaitRows("totals", map[string]int{"2026 23:00": 1, "2026 23:01": 2 + 16})
	})
}

func TestSecondsThatAreReadAsMilliseconds(t *testing.T) {
	asUser(t, func(u *user) {
		u.sumByMinute("`at` BIGINT, ts AS TO_TIMESTAMP_LTZ(`at`, 3)")
		u.orderAt(10, 1)
		u.orderAt(80, 2)
		u.job = u.start(runJob)
		notice := u.awaitStatus("an event time in 1970")

		u.edit("TO_TIMESTAMP_LTZ(`at`, 3)", "TO_TIMESTAMP_LTZ(`at`"+notice.find(`TO_TIMESTAMP_LTZ\(seconds(, \d\))`))
		u.repair(notice.find(`(weir rebuild)`) + " job.sql")
		u.orderAt(130, 4)
		u.awaitRows("totals", map[string]int{"2026 23:00": 1, "2026 23:01": 2})
	})
}

func TestAnEmptyPartitionThatHoldsTheWatermark(t *testing.T) {
	asUser(t, func(u *user) {
		u.kafka.AddPartitions("orders", 2)
		u.sumByMinute(timeInSeconds)
		u.addOptions("'scan.watermark.idle-timeout' = '0'")
		u.orderAt(10, 1)
		u.orderAt(80, 2)
		u.job = u.start(runJob)
		finding := u.awaitStatus("has not followed the input")

		option := finding.find(`or set ('.*?') of the table orders`)
		u.edit(option+" = '0'", option+" = '"+finding.find(`a duration such as (\w+)`)+"'")
		u.restart()
		u.awaitRows("totals", map[string]int{"2026 23:00": 1})
		u.awaitStatus("is healthy")
	})
}

func TestAStartThatHasNoEffect(t *testing.T) {
	asUser(t, func(u *user) {
		u.beginTooLate()
		u.restart()
		u.awaitOwnCommit()
		u.repair(u.awaitStatus("has no effect").find(`(weir rebuild)`) + " job.sql")
		u.finish()
	})
}
