//go:build integration

package compat

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/postgrestest"
	"github.com/weirstream/weir/tests/released/internal/fixture"
)

// TestRollWhileWritingToPostgres replaces three instances of the newest release, each with input under
// way. The current binary must delete no row for a moment.
func TestRollWhileWritingToPostgres(t *testing.T) {
	t.Parallel()
	released, current := newest.trees(t)
	database := postgrestest.Start(t).Database
	database.Query("CREATE TABLE balanced (k int PRIMARY KEY, legs bigint, own bool DEFAULT false)")

	j, in := newSQLJob(t, released, "deletes", map[string]string{"DATABASE": jdbcURL(database)}), newSQLInput()
	c := newCluster(j.job)
	j.produce(in.next(60))
	for i := range instances {
		c.startMember(i, released)
	}
	c.awaitProgress()
	awaitBalanced(database, in)

	for i := range instances {
		j.produce(in.next(20))
		c.members[i].stop()
		j.produce(in.next(20))
		c.startMember(i, current)
		c.awaitStatus(i, "the replaced instance", rebalanced)
		awaitBalanced(database, in)
	}

	kept := database.Query("UPDATE balanced SET own = true RETURNING k")
	j.produce(in.next(60))
	awaitBalanced(database, in)
	database.Await("SELECT k FROM balanced WHERE own", kept...)

	j.kafka.Until("the rows of by_id", func(context.Context) error {
		if got, want := len(j.results(nil)["by_id"]), len(in.tables["stock"]); got != want {
			return fmt.Errorf("got %d rows, want %d", got, want)
		}
		return nil
	})
}

// awaitBalanced waits until the tables of deletes.sql have exactly the input so far.
func awaitBalanced(database postgrestest.Database, in *sqlInput) {
	legs := map[int]int{}
	for _, r := range in.orders {
		legs[r.k] += 2
	}

	var balanced, latest []string
	for k, n := range legs {
		balanced = append(balanced, fmt.Sprintf("%d|%d", k, n))
	}
	for _, r := range in.tables["stock"] {
		latest = append(latest, fmt.Sprintf("%d|%d", r.id, r.k))
	}
	database.Await("SELECT k, legs FROM balanced", balanced...)
	database.Await("SELECT id, k FROM latest", latest...)
}

// twoLegsInPostgres takes the URLs of a service and a database. An order takes the row of its key
// away until its second leg has passed the service. An order with the amount 0 takes it away
// permanently.
const twoLegsInPostgres = `CREATE FUNCTION echo(v INT) RETURNS ROW<v INT> WITH ('url' = '%s/echo');
CREATE TABLE balanced (k INT PRIMARY KEY, legs BIGINT) WITH (
  'connector' = 'jdbc', 'url' = 'jdbc:%s', 'table-name' = 'balanced');
CREATE VIEW legs AS SELECT k, 1 AS leg FROM orders
  UNION ALL SELECT k, -e.v FROM (SELECT k, echo(amount) AS e FROM orders WHERE amount > 0);
INSERT INTO balanced SELECT k, COUNT(*) FROM legs GROUP BY k HAVING SUM(leg) = 0;`

// recordTombstones stores a job whose topic ends with provisional tombstones that the database has
// not read. Its checkpoint holds the tombstones that would confirm them. The column own shows
// whether a row was deleted in between.
func recordTombstones(t *testing.T, r *release) {
	const keys = 6
	released, database, service := r.build(t), postgrestest.Start(t).Database, startService(t)
	database.Query("CREATE TABLE balanced (k int PRIMARY KEY, legs bigint, own bool DEFAULT false)")
	j := newSumsJob(t, fmt.Sprintf(twoLegsInPostgres, service.url, jdbcURL(database)))
	j.kafka.CreateExactTopic("sums-balanced", 2)
	rec := newRecording(r, released, j.job, j.broker, fixture.Output{Kind: fixture.Query, Name: "TABLE balanced"})
	rec.useService(service)
	rec.usePostgres(jdbcURL(database), database.Query)

	j.order(keys, 1)
	p := j.start(released, j.listen, nil)
	database.Await("SELECT count(*) FROM balanced", fmt.Sprint(keys))
	j.awaitInput(p)
	database.Query("UPDATE balanced SET own = true")

	lock := database.Connect()
	_, err := lock.Exec(t.Context(), "BEGIN; LOCK TABLE weir_offsets IN EXCLUSIVE MODE").ReadAll()
	must(t, err)
	service.Down.Store(true)
	j.kafka.Produce("orders", slices.Concat(ordersOf(keys, 1, 0, time.Now())[1:], ordersOf(1, 0, 0, time.Now()))...)
	j.awaitProvisional(p, keys)
	f := rec.snapshot(p)
	must(t, lock.Close(t.Context()))

	service.Down.Store(false)
	database.Await("TABLE balanced", "1|4|t", "2|4|t", "3|4|t", "4|4|t", "5|4|t")
	rec.addStep(f, rec.settle(p))
	rec.save("postgres-tombstones", f)
}

// awaitProvisional waits for a commit that has written and holds the given number of tombstones.
func (j *sumsJob) awaitProvisional(p *process, want int) {
	j.kafka.Until("a checkpoint with provisional tombstones", func(ctx context.Context) error {
		m, err := j.lastCommitted(ctx, p)
		if err != nil {
			return err
		}
		const topic = "sums-balanced"
		provisional := slices.DeleteFunc(j.kafka.ReadCommitted(topic), func(r kafkatest.Record) bool {
			return !deletion.IsProvisional(&record.Record{Value: r.Value, Headers: r.Headers}, topic)
		})
		if held := m.inFlightTo("topic " + topic); held != want || len(provisional) < want {
			return fmt.Errorf("%d provisional tombstones, and the in-flight records %+v", len(provisional), m.InFlight)
		}
		return nil
	})
}
