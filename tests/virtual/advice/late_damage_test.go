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

// This file has the damage that late records do, unless the script asks to drop them.

// countLate returns the rebuild that a verdict prints for late records.
func (x text) countLate() string {
	x.t.Helper()
	return strings.Replace(x.find(`run (weir rebuild FILE --also \S+ --count-late=\w+)`), "FILE", "job.sql", 1)
}

// awaitDamage requires that the verdict outlasts a restart, which ends the warnings.
func (u *user) awaitDamage(phrases ...string) text {
	u.t.Helper()
	u.awaitStatus(isDamaged)
	u.restart()
	u.awaitOwnCommit()
	return u.awaitStatus(isDamaged).says(phrases...)
}

func TestOnlyARebuildThatCountsTheLateRecordsEndsTheirDamage(t *testing.T) {
	for _, where := range []string{"", " --in-job"} {
		asUser(t, func(u *user) {
			u.dropALateOrder()
			u.awaitDamage("has dropped late records of orders", "it affects totals")

			u.repair("weir rebuild job.sql --count-late=10s" + where)
			u.awaitRows("totals", map[string]int{"2026 23:00": 1, "2026 23:01": 2})
			u.repair(u.awaitDamage().countLate() + where)
			u.awaitRows("totals", map[string]int{"2026 23:00": 1 + 4, "2026 23:01": 2})
			u.awaitStatus("is healthy")
		})
	}
}

func TestARebuildWithAHorizonRepairsOnlyTheLateRecordsAfterIt(t *testing.T) {
	testrun.Slow(t)
	asUser(t, func(u *user) {
		since := func(second int) string {
			return " --since=" + virtual.Start.Add(time.Duration(second)*time.Second-time.Hour).UTC().Format(time.RFC3339)
		}
		u.dropALateOrder()
		u.repair(u.awaitDamage().countLate() + since(60))
		u.awaitRows("totals", map[string]int{"2026 23:00": 1, "2026 23:01": 2})
		u.repair(u.awaitDamage().countLate() + since(0))
		u.awaitRows("totals", map[string]int{"2026 23:00": 1 + 4, "2026 23:01": 2})
		u.awaitStatus("is healthy")
	})
}

func TestAnAcknowledgementDoesNotCoverTheNextLateRecord(t *testing.T) {
	asUser(t, func(u *user) {
		u.dropALateOrder()
		command := u.awaitDamage().printed("weir acknowledge")

		// The job drops this order before it reads the acknowledgement.
		u.run(command)
		u.orderAt(55, 16)
		time.Sleep(10 * time.Second)
		if again := u.awaitDamage().printed("weir acknowledge"); again == command {
			t.Fatalf("the job has ignored %s", command)
		}

		u.acknowledge()
		u.awaitStatus("is healthy")
	})
}

// lateSteps has, for each way to miss a record, a query and what the verdict says. The orders are those
// of sendALateOrder.
var lateSteps = map[string]struct{ query, says string }{
	"window": {
		"SELECT SUM(amount) FROM TUMBLE(orders, ts, INTERVAL '1' MINUTE) GROUP BY window_start, window_end",
		"has dropped late records of orders",
	},
	"over": {"SELECT SUM(amount) OVER (PARTITION BY customer ORDER BY ts) FROM orders", "has dropped late records"},
	"interval join": {
		"SELECT a.amount FROM orders a JOIN orders b ON a.customer = b.customer " +
			"AND b.ts BETWEEN a.ts - INTERVAL '2' MINUTE AND a.ts + INTERVAL '2' MINUTE",
		"may have missed the matches of late records",
	},
	"window over last rows": {
		"SELECT SUM(amount) FROM TUMBLE((SELECT * FROM orders QUALIFY ROW_NUMBER() OVER (PARTITION BY amount " +
			"ORDER BY ts DESC) = 1), ts, INTERVAL '1' MINUTE) GROUP BY window_start, window_end",
		"has left late changes of orders out of closed windows",
	},
}

// sendALateOrder sends an order that is 90 s out of order, and then one that makes it due.
func (u *user) sendALateOrder() {
	for i, second := range []int{10, 80, 140, 50, 200} {
		u.orderAt(second, 1<<i)
	}
}

func TestEachStepThatMissesALateRecordDamagesItsResults(t *testing.T) {
	for name, step := range lateSteps {
		t.Run(name, func(t *testing.T) {
			if name != "window" {
				testrun.Slow(t)
			}
			asUser(t, func(u *user) {
				u.edit("amount INT", timedOrders)
				u.appendTo(step.query, "")
				u.sendALateOrder()
				u.job = u.start(runJob)
				verdict := u.awaitDamage(step.says, "it affects sales ")
				if strings.Contains(verdict.words, "weir rebuild") {
					t.Errorf("the verdict advises a rebuild for appended results:\n%s", verdict.words)
				}

				u.acknowledge()
				u.addOptions(verdict.find(`set ('weir.on_late' = '\w+') in their table`))
				u.restart()
				u.orderAt(110, 64)
				u.orderAt(260, 128)
				time.Sleep(jobstatus.Recently + time.Minute)
				u.awaitStatus("is healthy")
			})
		})
	}
}

func TestALateRemovalFromATableIsDamage(t *testing.T) {
	testrun.Slow(t)
	asUser(t, func(u *user) {
		u.sumByMinute(timeInSeconds)
		u.edit("orders (customer STRING", "orders (customer STRING PRIMARY KEY NOT ENFORCED")
		u.edit("'kafka', 'topic' = 'orders', 'format'", "'upsert-kafka', 'topic' = 'orders', 'key.format' = 'raw', "+
			"'value.format'")
		put := func(customer string, second int) {
			at := virtual.Start.Add(-time.Hour).Unix() + int64(second)
			value := fmt.Appendf(nil, `{"customer":%q,"amount":1,"at":%d}`, customer, at)
			u.kafka.Produce("orders", kafkatest.Record{Key: []byte(customer), Value: value})
		}
		put("ann", 10)
		put("bob", 80)
		put("ann", 140)
		put("eve", 200)
		u.job = u.start(runJob)
		verdict := u.awaitDamage("rows of orders that were replaced or deleted after their windows had closed")

		u.acknowledge()
		u.addOptions(verdict.find(`set ('weir.on_late' = '\w+') in their table`))
		u.restart()
		put("bob", 260)
		put("joe", 320)
		u.awaitStatus("replaced or deleted after a window had closed")
		time.Sleep(jobstatus.Recently + time.Minute)
		u.awaitStatus("is healthy")
	})
}

// deduplicateInYAML starts a pipeline file whose source has some further options.
func (u *user) deduplicateInYAML(options string) {
	s := u.settings
	u.write("job.yaml", fmt.Sprintf(`version: 1
job: shop
kafka: {brokers: [%q]}
checkpoint: {store: %q}
state: {dir: %q}
http: {listen: %q}
sources:
  orders: {topic: orders, format: json%s}
operators:
  first: {from: orders, key: customer, deduplicate: {within: 30s}}
sinks:
  sales: {from: first, topic: sales}
`, s["kafka.brokers"], s["checkpoint.store"], s["state.dir"], s["http.listen"], options))
	u.job = u.start("weir run job.yaml")
}

func TestADeduplicationInYAMLThatMayDropANewRecordIsDamage(t *testing.T) {
	testrun.Slow(t)
	clocks := map[string]string{"event time": ", time: {from: at, unit: s, disorder: 1s}", "no time": ""}
	for name, clock := range clocks {
		t.Run(name, func(t *testing.T) {
			asUser(t, func(u *user) {
				send := func(seconds ...int) {
					for _, second := range seconds {
						at := virtual.Start.Add(time.Duration(second)*time.Second - time.Hour)
						r := kafkatest.Record{Value: fmt.Appendf(nil, `{"customer":"ann","at":%d}`, at.Unix())}
						if clock == "" {
							r.Time = at
						}
						u.kafka.Produce("orders", r)
					}
				}
				u.kafka.CreateExactTopic("sales", 1)
				send(10, 200, 220, 50, 300)
				u.deduplicateInYAML(clock)
				verdict := u.awaitOutput("weir status job.yaml", isDamaged).says("of orders that may be no duplicates")

				u.stop()
				u.run(strings.Replace(verdict.printed("weir acknowledge"), "job.sql", "job.yaml", 1))
				u.deduplicateInYAML(clock + ", " + verdict.find(`set (on_late: \w+) in their source`))
				send(110, 400)
				u.awaitOutput("weir status job.yaml", "Such a record may")
				time.Sleep(jobstatus.Recently + time.Minute)
				u.awaitOutput("weir status job.yaml", "is healthy")
			})
		})
	}
}
