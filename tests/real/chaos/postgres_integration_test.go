//go:build integration

package chaos

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/duckdbtest"
	"github.com/weirstream/weir/tests/mysqltest"
	"github.com/weirstream/weir/tests/postgrestest"
	"github.com/weirstream/weir/tests/s3test"
)

// TestPostgresSurvivesFaults appends the totals of pages to one table, and upserts those of users
// into another. The same job writes the valid views to Parquet files in S3. The short form has each
// fault once, and the long form 17 times.
func TestPostgresSurvivesFaults(t *testing.T) {
	t.Parallel()
	db := postgrestest.Start(t)
	db.Query("CREATE TABLE pages (views bigint, time numeric, last jsonb)")
	proxy, lake := db.Proxied(), s3test.Start(t)
	b := newBed(t, testrun.Number(t, "SEED", 1), several(t, 3), func(p *pipeline) {
		p.Database, p.DatabaseKeys = "postgres", fmt.Sprintf("url: %q", proxy.URL())
		p.Lake, p.Rate = lake.URL, 200
	})
	faults := databaseFaults(db, proxy.Arm)
	if testrun.Long() {
		faults = slices.Repeat(faults, 17)
	}
	b.judgeTablesAfter(db, faults)
	t.Logf("%d records in files", b.awaitArchived(lake.Dir+"/views", nil))
}

// TestMySQLSurvivesFaults has the same tables. The short form has one round of faults, on MySQL. The long
// form runs on both servers, with at least KILLS kills of instances, connections and the server.
func TestMySQLSurvivesFaults(t *testing.T) {
	t.Parallel()
	flavors, rounds := []mysqltest.Flavor{mysqltest.MySQL}, 1
	if testrun.Long() {
		const killsPerRound = 4
		flavors = mysqltest.Flavors()
		rounds = int(testrun.Number(t, "KILLS", 50)+killsPerRound-1) / killsPerRound
	}

	for _, flavor := range flavors {
		t.Run(string(flavor), func(t *testing.T) {
			db := mysqltest.Start(t, flavor)
			const totals = "views bigint, time decimal(30), last json"
			db.Query("CREATE TABLE pages (" + totals + ")")
			db.Query("CREATE TABLE users (name varchar(99) PRIMARY KEY, " + totals + ")")
			proxy := db.Proxied()
			b := newBed(t, testrun.Number(t, "SEED", 1), several(t, 3), func(p *pipeline) {
				p.Database, p.DatabaseKeys = "mysql", fmt.Sprintf("url: %q", proxy.URL())
				p.Rate = 200
			})
			faults := append(databaseFaults(db, proxy.Arm),
				fault{"connections killed", 1, func(*bed) { db.KillConnections() }})
			if testrun.Long() { // this one blocks a partition for mysql.timeout
				stall := func(*bed) { proxy.Arm(postgrestest.StallCopy)() }
				faults = append(faults, fault{"writer paused before its commit", 1, stall})
			}
			b.judgeTablesAfter(db, slices.Repeat(faults, rounds))
		})
	}
}

// databaseServer is a server of any dialect.
type databaseServer interface {
	Query(statements string) []string
	Await(query string, want ...string)
	Crash()
	Recover()
}

func databaseFaults(db databaseServer, arm func(postgrestest.Fault) (await func())) []fault {
	return []fault{
		{"coordinator killed", 1, func(b *bed) { b.restart(b.early(jobstatus.RoleCoordinator)) }},
		{"worker killed", 1, func(b *bed) { b.restart(b.early(jobstatus.RoleWorker)) }},
		{"instance paused", 1, func(b *bed) { b.pause(b.anyMember(), b.between(3*time.Second, 4*time.Second)) }},
		{"database restarted", 1, func(*bed) { db.Crash(); db.Recover() }},
		{"commit lost", 1, func(*bed) { arm(postgrestest.LoseCommit)() }},
		{"response to a commit lost", 1, func(*bed) { arm(postgrestest.LoseCommitResponse)() }},
	}
}

// judgeTablesAfter causes the faults in a random order, and compares the tables with the topics.
func (b *bed) judgeTablesAfter(db databaseServer, faults []fault) {
	for _, i := range b.random.Perm(len(faults)) {
		db.Await("SELECT sign(count(*) - "+db.Query("SELECT count(*) FROM pages")[0]+") FROM pages", "1")
		b.wait(b.between(0, b.Interval))
		b.t.Log(faults[i].name)
		faults[i].do(b)
		b.awaitCommit(faults[i].name)
	}
	b.judge()

	b.startAll() // the stop may have come before the last rows
	appended, _ := b.totalRows(b.Topics.ByPage)
	_, final := b.totalRows(b.Topics.ByUser)
	db.Await("SELECT views, time, last FROM pages", appended...)
	db.Await("SELECT name, views, time, last FROM users", final...)
	b.t.Logf("%d faults, %d rows appended, %d keys upserted", len(faults), len(appended), len(final))
}

// awaitArchived waits until DuckDB finds each valid view once, in its directory. It returns their number.
// Before each look at dir, it calls fetch, unless that is nil.
func (b *bed) awaitArchived(dir string, fetch func(context.Context) error) int {
	var want []string
	for _, r := range b.kafka.ReadCommitted(b.Topics.Passed) {
		var view struct{ ID string }
		b.must(json.Unmarshal(r.Value, &view))
		want = append(want, fmt.Sprintf("%s|../%d", view.ID, r.Offset%3))
	}
	slices.Sort(want)
	b.kafka.Until("each record in one file", func(ctx context.Context) error {
		if fetch != nil {
			if err := fetch(ctx); err != nil {
				return err
			}
		}
		got := duckdbtest.Query(b.t, "SELECT id, third FROM '"+dir+"/*/*.parquet'")
		slices.Sort(got)
		if !slices.Equal(got, want) {
			return fmt.Errorf("the files have %d rows, %d of them distinct, for %d records",
				len(got), len(slices.Compact(got)), len(want))
		}
		return nil
	})
	return len(want)
}

// totalRows returns a row for each committed total of a topic, and the last row of each key.
func (b *bed) totalRows(topic string) (all, final []string) {
	byKey := map[string]string{}
	for _, r := range b.kafka.ReadCommitted(topic) {
		var total struct{ Views, Time, Last json.RawMessage }
		b.must(json.Unmarshal(r.Value, &total))
		row := fmt.Sprintf("%s|%s|%s", total.Views, total.Time, total.Last)
		all, byKey[string(r.Key)] = append(all, row), string(r.Key)+"|"+row
	}
	return all, slices.Collect(maps.Values(byKey))
}
