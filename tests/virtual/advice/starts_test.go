package advice

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/ports"
)

// This file has the messages of a start that fails, and of a refused edit.

func TestAScriptWithoutAName(t *testing.T) {
	asUser(t, func(u *user) {
		u.edit("SET 'pipeline.name' = 'shop';", "")
		statement := u.ends(u.start(runJob), 2).find(`(SET .*) in the script`)
		u.edit("CREATE", statement+";\nCREATE")
		u.begin()
	})
}

func TestAMissingTopic(t *testing.T) {
	asUser(t, func(u *user) {
		u.kafka.Endpoint.DeleteTopic("totals")
		u.run(u.ends(u.start(runJob), 1).find(`(weir topics create)`) + " job.sql")
		u.begin()
		u.finishHealthy()
	})
}

func TestASecondInstance(t *testing.T) {
	asUser(t, func(u *user) {
		u.begin()
		first := u.job
		u.set("state.dir", filepath.Join(u.dir, "second"))
		u.set("http.listen", ports.Free(u.t))
		u.job = u.start(u.refused(runJob).says("only one instance").override())
		u.ends(first, statusDecide)
		u.finishHealthy()
	})
}

func TestALostStore(t *testing.T) {
	asUser(t, func(u *user) {
		u.set("savepoints.store", "file://"+filepath.Join(u.dir, "backups"))
		u.set("savepoints.every", "1m")
		u.begin()
		u.awaitOutput("weir savepoint list job.sql --output json", `"name"`)
		u.finish()
		u.job.Kill()
		must(u.t, os.RemoveAll("checkpoints/shop"))

		refusal := u.refused(runJob)
		name := u.run(refusal.find(`(weir savepoint list)`) + " job.sql --output json").find(`"name": *"(.*?)"`)
		restore := strings.Replace(refusal.find(`to restore a backup: (.*)`), "NAME", name, 1)
		u.job = u.start(u.refused(restore).says("writes the results since a second time").override())
		u.finish()
	})
}

// refusedEdit restarts the job with an edit, and returns the refusal.
func (u *user) refusedEdit(part, with string) text {
	u.t.Helper()
	u.stop()
	u.edit(part, with)
	return u.refused(runJob)
}

func TestARefusedEditIsRebuilt(t *testing.T) {
	asUser(t, func(u *user) {
		u.order("ann", 30)
		u.begin()
		rebuild := u.refusedEdit("SUM(", "MAX(").find(`(weir rebuild) FILE`)
		u.repair(rebuild + " job.sql")
		u.order("ann", 1)
		u.order("bob", 25)
		u.awaitRows("totals", map[string]int{"ann": 30, "bob": 25})
	})
}

func TestARefusedEditDropsItsState(t *testing.T) {
	asUser(t, func(u *user) {
		u.begin()
		u.job = u.start(u.refusedEdit("SUM(", "MAX(").says("--drop-state").override())
		u.order("ann", 1)
		u.awaitRows("totals", map[string]int{"ann": 1, "bob": 20})
	})
}

// writeByView replaces the output table with a view, whose columns follow its query.
func (u *user) writeByView() {
	u.edit(u.sql[strings.Index(u.sql, "CREATE TABLE totals"):strings.Index(u.sql, "SELECT")],
		"CREATE MATERIALIZED VIEW sums WITH ('topic' = 'totals', 'key.format' = 'raw') AS ")
}

func TestANewColumnAcceptsNulls(t *testing.T) {
	asUser(t, func(u *user) {
		u.writeByView()
		u.begin()
		u.job = u.start(u.refusedEdit("AS total", "AS total, COUNT(*) AS n").says("--accept-nulls").override())
		u.finish()
		u.run("weir tail job.sql sums").says(`"total":1020,"n":1`)
	})
}

// The remedy replaces a rebuild, so it must read the input again by itself.
func TestANewKeyReadsItsInputAgain(t *testing.T) {
	asUser(t, func(u *user) {
		u.writeByView()
		u.begin()
		refusal := u.refusedEdit("customer, SUM(amount) AS total FROM orders GROUP BY customer",
			"UPPER(customer) AS name, SUM(amount) AS total FROM orders GROUP BY UPPER(customer)")
		refusal.says("copy the declaration of orders", "prefer a new topic")
		u.edit("CREATE MATERIALIZED", "CREATE TABLE orders2 LIKE orders;\nCREATE MATERIALIZED")
		u.edit("FROM orders GROUP", "FROM orders2 GROUP")
		u.edit("'topic' = 'totals'", "'topic' = 'names'")
		u.run("weir topics create job.sql")
		plan := u.refused(refusal.find(`(weir plan .*?) then prints`) + " job.sql")
		u.job = u.start(plan.find(`(weir run .*) would continue anyway`))
		u.awaitRows("names", map[string]int{"ANN": 10, "BOB": 20})
	})
}
