package advice

import (
	"strings"
	"testing"
)

// dropALateOrder leaves the first of two closed windows without an order of 4, which was 90 s late.
func (u *user) dropALateOrder() {
	u.sumByMinute(timeInSeconds)
	u.job = u.start(runJob)
	u.orderAt(10, 1)
	u.orderAt(80, 2)
	u.orderAt(140, 8)
	u.awaitRows("totals", map[string]int{"2026 23:00": 1, "2026 23:01": 2})
	u.run("weir verify job.sql")
	u.orderAt(50, 4)
	u.awaitStatus("came out of order")
}

func TestALateBacklogIsCounted(t *testing.T) {
	for name, advice := range map[string]func(*user, text) string{
		"runbook": func(_ *user, entry text) string { return entry.code("weir rebuild") },
		"warning": func(u *user, _ text) string {
			return strings.Replace(u.awaitStatus("backlog").find(`(weir rebuild \S+ \S+) counts`), "FILE", "job.sql", 1)
		},
		"verdict": func(u *user, _ text) string { return u.awaitDamage().countLate() },
		"verify": func(u *user, _ text) string {
			report := u.ends(u.start("weir verify job.sql"), statusUnchecked)
			u.ends(u.start("weir verify job.sql "+report.find(`(--count-late=\S+) shows`)), statusDiffers).says("differs 0 0 1")
			return report.find(`(weir rebuild .*)`) + " --in-job"
		},
	} {
		t.Run(name, func(t *testing.T) {
			follow(t, "A producer's backlog came late", func(u *user, entry text) {
				u.dropALateOrder()
				u.repair(advice(u, entry))
				counted := map[string]int{"2026 23:00": 1 + 4, "2026 23:01": 2}
				u.awaitRows("totals", counted)
				u.run("weir verify job.sql")
				u.awaitOwnCommit()
				u.awaitStatus("is healthy")
				u.restart()
				u.awaitStatus("is healthy")

				// The job has its own watermarks again, and a later rebuild still counts only that backlog.
				u.orderAt(100, 16)
				u.orderAt(185, 32)
				counted["2026 23:02"] = 8
				u.awaitRows("totals", counted)
				u.restart()
				u.repair("weir rebuild job.sql")
				u.awaitRows("totals", counted)
				u.acknowledge()
				u.awaitStatus("is healthy")
			})
		})
	}
}

func TestDroppedLateRecordsAreNoDifference(t *testing.T) {
	asUser(t, func(u *user) {
		u.kafka.CreateExactTopic("counts", 1, "cleanup.policy=compact")
		u.edit("INSERT", "CREATE TABLE counts WITH ('topic' = 'counts') LIKE totals;\n"+
			"INSERT INTO counts SELECT customer, COUNT(*) FROM orders GROUP BY customer;\nINSERT")
		u.dropALateOrder()
		u.ends(u.start("weir verify job.sql --allow-unchecked"), statusUnchecked).
			says("topic counts its query right", "topic totals its query not checked", "--accept=late takes them as right")
		u.run("weir verify job.sql --accept=late").says("are right")
		u.acknowledge()
		u.run("weir verify job.sql").says("are right")
	})
}

// The late order would join a session that the job has appended with one that is still open.
func TestCountingLateRecordsRepeatsNoAppendedSession(t *testing.T) {
	asUser(t, func(u *user) {
		u.sumByMinute(timeInSeconds)
		u.appendTo("SELECT SUM(amount) FROM TABLE(SESSION(TABLE orders, DESCRIPTOR(ts), INTERVAL '1' MINUTE)) "+
			"GROUP BY window_start, window_end", "")
		u.job = u.start(runJob)
		u.orderAt(10, 1)
		u.orderAt(100, 2)
		u.orderAt(140, 8)
		u.awaitSales(1)
		u.orderAt(50, 4)
		u.awaitStatus("came out of order")

		u.refused("weir rebuild job.sql --count-late=2h --also all --yes").says("behind topic sales", "--accept=timing")
		u.repair("weir rebuild job.sql --count-late=2h")
		u.orderAt(400, 16)
		u.awaitRows("totals", map[string]int{"2026 23:00": 1 + 4, "2026 23:01": 2, "2026 23:02": 8})
		u.awaitSales(1, 2+4+8) // the job has added the late order to the open session
	})
}
