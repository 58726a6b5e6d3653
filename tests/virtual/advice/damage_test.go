package advice

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/virtual"
	"github.com/weirstream/weir/tests/virtual/process"
)

// This file has the entry about known damage, and the counts that outlive restarts.

const (
	damageEntry = "The results are damaged"
	isDamaged   = "Results are damaged"
	countsQuery = `
CREATE TABLE counts (customer STRING PRIMARY KEY NOT ENFORCED, total BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'counts', 'key.format' = 'raw', 'value.format' = 'json');
INSERT INTO counts SELECT customer, COUNT(*) FROM orders GROUP BY customer;`
)

// printed returns the command of a verdict that begins with a prefix.
func (x text) printed(prefix string) string {
	x.t.Helper()
	return strings.Replace(x.find(`run (`+prefix+` FILE(?: --also \S*\w| [0-9a-f]{8})+)`), "FILE", "job.sql", 1)
}

// staysDamaged requires that the verdict outlasts a kill and the five minutes of a warning.
func (u *user) staysDamaged(phrases ...string) text {
	u.t.Helper()
	u.awaitStatus(isDamaged)
	u.finish()
	u.job.Kill()
	u.job = u.start(runJob)
	time.Sleep(jobstatus.Recently + time.Minute)
	return u.awaitStatus(isDamaged).says(phrases...)
}

// acknowledge runs the command that the verdict prints.
func (u *user) acknowledge() {
	u.t.Helper()
	u.run(u.awaitStatus(isDamaged).printed("weir acknowledge")).says("acknowledged")
}

// loseAnOrder lets retention delete an unread order, and accepts that loss.
func (u *user) loseAnOrder() {
	u.stop()
	u.send(`{"customer":"ann","amount":500}`)
	u.trim()
	u.order("ann", 1)
	u.job = u.start(u.refused(runJob).override())
}

// seekPastAnOrder moves the source past an order, which then does not count.
func (u *user) seekPastAnOrder() {
	u.stop()
	time.Sleep(time.Minute)
	u.send(`{"customer":"ann","amount":500}`)
	time.Sleep(time.Minute)
	u.job = u.start(runJob + " --seek=orders=time:" + time.Now().UTC().Add(-time.Second).Format(time.RFC3339))
}

func (u *user) requireReady() {
	u.t.Helper()
	client := http.Client{Transport: &http.Transport{DialContext: virtual.NetworkOf(u.t).Dial, DisableKeepAlives: true}}
	for _, probe := range []string{"/healthz", "/readyz"} {
		url := "http://" + u.settings["http.listen"] + probe
		request, err := http.NewRequestWithContext(u.t.Context(), http.MethodGet, url, nil)
		must(u.t, err)
		reply, err := client.Do(request)
		must(u.t, err)
		must(u.t, reply.Body.Close())
		if reply.StatusCode != http.StatusOK {
			u.t.Errorf("%s answers %s", probe, reply.Status)
		}
	}
}

func TestAnAcceptedLossLastsUntilItIsAcknowledged(t *testing.T) {
	follow(t, "The results are damaged", func(u *user, entry text) {
		u.begin()
		u.loseAnOrder()
		status := u.staysDamaged("source orders lacks records", "offsets 2 to 2 of orders-0", "it affects totals")
		if strings.Contains(status.words, "weir rebuild") {
			t.Errorf("the verdict advises a rebuild for input that is gone:\n%s", status.words)
		}
		entry.says("It fails no probe")
		u.requireReady()

		u.ends(u.start("weir acknowledge job.sql 00000000"), 2).says("no damage with the ID")
		u.run("weir acknowledge job.sql").says("damage", "source orders lacks records")
		u.run("weir savepoint create job.sql damaged")
		command := status.printed(entry.code("weir acknowledge"))
		u.run(command).says("has no unacknowledged damage")
		u.finishHealthy()
		u.run(command)
		u.restart()
		u.finishHealthy()

		u.loseAnOrder()
		u.staysDamaged("source orders lacks records")
	})
}

func TestARebuildWithoutTheLostInputRepairsNothing(t *testing.T) {
	follow(t, damageEntry, func(u *user, entry text) {
		entry.says("computed again from whole input")
		u.begin()
		u.loseAnOrder()
		u.awaitTotals()
		u.order("bob", 2)
		u.awaitTotals()
		u.repair("weir rebuild job.sql --accept=lost-history:totals")
		u.totals = map[string]int{"ann": 1, "bob": 2}
		u.staysDamaged("source orders lacks records", "totals was rebuilt without a part of its input", "1 earlier incident")
		u.acknowledge()
		u.finishHealthy()
	})
}

func TestARebuildRepairsOnlyTheTopicsThatItReplays(t *testing.T) {
	follow(t, damageEntry, func(u *user, entry text) {
		u.kafka.CreateExactTopic("counts", 1, "cleanup.policy=compact")
		u.edit(query, query+countsQuery)
		u.begin()
		u.seekPastAnOrder()
		u.staysDamaged("skips 1 offsets", "--also counts,totals.")

		u.run("weir savepoint create job.sql after")
		u.repair("weir rebuild job.sql --from after")
		u.staysDamaged("--also counts,totals.")

		u.repair("weir rebuild job.sql --also totals")
		u.totals["ann"] += 500
		u.repair(u.staysDamaged("--also counts.").printed(entry.code("weir rebuild")))
		u.awaitRows("counts", map[string]int{"ann": 2, "bob": 4})
		u.finishHealthy()

		// The state of the savepoint still lacks the order.
		u.repair("weir rebuild job.sql --from after --accept=later-repair")
		u.awaitStatus(isDamaged).says("skips 1 offsets")
	})
}

func TestAReplayFromBeforeTheDamageRepairsIt(t *testing.T) {
	follow(t, damageEntry, func(u *user, _ text) {
		u.begin()
		u.run("weir savepoint create job.sql before")
		u.seekPastAnOrder()
		u.staysDamaged("skips 1 offsets")
		u.repair("weir rebuild job.sql --from before")
		u.totals["ann"] += 500
		u.finishHealthy()
	})
}

func TestNoRebuildRepairsASkippedRecord(t *testing.T) {
	for _, guarantee := range []string{"exactly_once", "at_least_once"} {
		follow(t, damageEntry, func(u *user, _ text) {
			u.set("checkpoint.guarantee", guarantee)
			u.begin()
			u.stop()
			u.send(badOrder)
			u.job = u.start(u.refused(runJob).override())
			u.awaitStatus(isDamaged)
			if guarantee == "exactly_once" {
				u.repair("weir rebuild job.sql")
			}
			u.restart()
			u.awaitStatus(isDamaged).says("skips the record at offset 2 of orders-0")

			command := u.awaitStatus(isDamaged).printed("weir acknowledge")
			u.stop()
			u.run(command)
			u.job = u.start(runJob)
			u.finishHealthy()
		})
	}
}

func TestARecreatedAppendTopicIsDamage(t *testing.T) {
	follow(t, damageEntry, func(u *user, _ text) {
		u.addWindow()
		u.begin()
		u.stop()
		u.kafka.Endpoint.DeleteTopic("minutes")
		u.kafka.CreateExactTopic("minutes", 1)
		u.job = u.start(u.refused(runJob).override())
		u.staysDamaged("topic minutes was recreated, and lacks its earlier records")
		u.acknowledge()
		u.finishHealthy()
	})
}

// The job is down, so it learns of the acknowledgement only after it has found the second loss.
func TestAnAcknowledgementDoesNotCoverTheNextIncidentOfItsKind(t *testing.T) {
	asUser(t, func(u *user) {
		recreate := func() {
			u.kafka.Endpoint.DeleteTopic("minutes")
			u.kafka.CreateExactTopic("minutes", 1)
			u.job = u.start(u.refused(runJob).override())
			u.finish()
		}
		u.addWindow()
		u.begin()
		u.stop()
		recreate()
		command := u.awaitStatus(isDamaged).printed("weir acknowledge")
		u.stop()
		u.run(command)
		recreate()
		u.staysDamaged("topic minutes was recreated")
	})
}

func TestAnOutputThatIsFilledFromADamagedStateIsDamagedToo(t *testing.T) {
	asUser(t, func(u *user) {
		u.edit(query, `CREATE VIEW sums AS SELECT customer, SUM(amount) AS total FROM orders GROUP BY customer;
INSERT INTO totals SELECT * FROM sums;`)
		u.begin()
		u.seekPastAnOrder()
		u.staysDamaged("--also totals.")

		u.kafka.CreateExactTopic("copies", 1, "cleanup.policy=compact")
		u.edit("INSERT INTO totals", `CREATE TABLE copies (customer STRING PRIMARY KEY NOT ENFORCED, total BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'copies', 'key.format' = 'raw', 'value.format' = 'json');
INSERT INTO copies SELECT * FROM sums;
INSERT INTO totals`)
		u.restart()
		u.awaitRows("copies", u.totals)

		u.repair(u.staysDamaged("--also copies,totals.").printed("weir rebuild"))
		u.totals["ann"] += 500
		u.awaitRows("copies", u.totals)
		u.finishHealthy()
	})
}

func TestAnOutputThatARebuildAddsIsNotDamaged(t *testing.T) {
	asUser(t, func(u *user) {
		u.begin()
		u.seekPastAnOrder()
		u.awaitStatus(isDamaged)
		u.kafka.CreateExactTopic("counts", 1, "cleanup.policy=compact")
		u.edit(query, query+countsQuery)
		u.repair("weir rebuild job.sql --also totals")
		u.totals["ann"] += 500
		u.restart()
		u.finishHealthy()
	})
}

// A program that knows no field "damage" looks among the warnings.
func TestDamageIsAmongTheWarningsOfTheStatusDocument(t *testing.T) {
	asUser(t, func(u *user) {
		u.begin()
		u.seekPastAnOrder()
		if shown := u.staysDamaged().words; strings.Count(shown, "skips 1 offsets") != 2 {
			t.Errorf("the damage should be in the verdict, and in one more line:\n%s", shown)
		}

		var s jobstatus.Status
		must(t, json.Unmarshal([]byte(u.run("weir status job.sql --output json").words), &s))
		if !slices.Contains(s.Warnings, s.Damage[0].Text) || len(s.PastWarnings) > 0 || len(s.Verdict.Findings) != 1 {
			t.Errorf("warnings %q, past warnings %q, verdict %+v", s.Warnings, s.PastWarnings, s.Verdict)
		}
	})
}

func TestARenamedSourceIsDamage(t *testing.T) {
	asUser(t, func(u *user) {
		u.begin()
		u.stop()
		u.edit("CREATE TABLE orders", "CREATE TABLE sales")
		u.edit("FROM orders", "FROM sales")
		u.job = u.start(u.refused(runJob).says("--accept-loss=sales@").override())
		u.awaitStatus(isDamaged).says("source sales reads topic orders without the offsets that it had as orders")
	})
}

func TestAJobFromASavepointInheritsItsDamage(t *testing.T) {
	follow(t, damageEntry, func(u *user, entry text) {
		entry.says("Checkpoints and savepoints keep")
		u.begin()
		u.loseAnOrder()
		u.awaitStatus(isDamaged)
		u.run("weir stop job.sql --savepoint last")
		u.job.Wait()

		u.kafka.CreateExactTopic("sums", 1, "cleanup.policy=compact")
		u.edit("'shop'", "'fork'")
		u.edit("'topic' = 'totals'", "'topic' = 'sums'")
		u.job = u.start(runJob + " --from-savepoint shop/last")
		u.awaitStatus(isDamaged).says("source orders lacks records", "it affects sums")
	})
}

func TestDamageOutlivesEachCoordinator(t *testing.T) {
	follow(t, damageEntry, func(u *user, _ text) {
		others := u.beginCluster()
		all := []*process.Process{others[0], others[1], u.job}
		u.job = nil
		for _, p := range all {
			p.Stop()
		}
		u.send(`{"customer":"ann","amount":500}`)
		u.trim()
		for n := range all {
			all[n] = u.start(on(n, runJob))
		}
		flag := u.ends(all[0], statusDecide).offered("--accept-loss=orders")
		for n := 1; n < len(all); n++ {
			u.ends(all[n], statusDecide).says(flag)
		}
		for n := range all {
			all[n] = u.start(on(n, runJob) + " " + flag)
		}
		u.awaitStatus(isDamaged)
		u.finish()

		for range all {
			var leader int
			_, err := fmt.Sscan(u.awaitOutput("weir cluster status job.sql", "voters 3,").find(`leader\s+weir-(\d)`), &leader)
			must(t, err)
			all[leader].Kill()
			u.finish()
			all[leader] = u.start(on(leader, runJob))
			for n := range all {
				u.awaitOutput(on(n, "weir status job.sql"), isDamaged)
			}
		}

		u.acknowledge()
		for n := range all {
			u.awaitOutput(on(n, "weir status job.sql"), "is healthy")
		}
	})
}

func TestDroppedRecordsAndDeadLettersAreCountedAcrossRestarts(t *testing.T) {
	asUser(t, func(u *user) {
		u.kafka.CreateExactTopic("dead", 1)
		u.addOptions("'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'dead'")
		u.edit("SUM(amount)", "SUM(amount + 0 / amount)")
		u.begin()
		for range 2 {
			u.order("ann", 0)
			u.finish()
			u.restart()
		}
		u.awaitStatus("is healthy").says("2 dead letters not redriven", "records over all attempts: dead_letter 2")

		u.edit("amount + 0 / amount", "amount")
		u.repair("weir rebuild job.sql")
		u.run("weir dlq redrive job.sql --accept=duplicates,overwrites --dry-run")
		u.awaitStatus("is healthy").says("2 dead letters not redriven")
		u.run("weir dlq redrive job.sql --accept=duplicates,overwrites")
		u.restart()
		u.finishHealthy()

		var s jobstatus.Status
		must(t, json.Unmarshal([]byte(u.run("weir status job.sql --output json").words), &s))
		if len(s.Redrivable) > 0 || s.Totals.Sum("dead_letter") != 2 {
			t.Errorf("after the redrive, the status has %+v and the totals %+v", s.Redrivable, s.Totals)
		}
	})
}
