//go:build integration

package debezium

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"

	"github.com/weirstream/weir/tests/kafkatest"
)

// The Kafka key of orders is the customer, and that of users and guests is the ID. PostgreSQL logs
// only the ID of a deleted guest.
const rekeyedTables = `
CREATE SEQUENCE fresh START 1000;
CREATE TABLE orders (id int PRIMARY KEY, customer int NOT NULL, email text, amount numeric(10,2), slot int);
CREATE TABLE users (id int PRIMARY KEY, email text UNIQUE DEFERRABLE NOT NULL, city text, slot int);
CREATE TABLE guests (id int PRIMARY KEY, email text UNIQUE NOT NULL);
ALTER TABLE orders REPLICA IDENTITY FULL;
ALTER TABLE users REPLICA IDENTITY FULL;
INSERT INTO orders SELECT n, n % 5, 'u' || n % 10, n + 0.25, n % 10 FROM generate_series(0, 29) n;
INSERT INTO users SELECT n, 'u' || n, 'city' || n % 3, n FROM generate_series(0, 9) n;
INSERT INTO guests VALUES (1, 'g1');
`

var rekeyedTopics = []string{
	"public.orders", "public.users", "public.guests", "copied", "totals", "cities", "emails", "visitors", "rejected",
	"public.logins", "last_logins", "coarse",
}

const rekeyedJob = `SET 'pipeline.name' = '${JOB}-sql'; SET 'parallelism.default' = '2';
SET 'table.exec.state.ttl' = '0'; SET 'execution.checkpointing.interval' = '200 ms';
SET 'weir.http.listen' = 'off'; SET 'weir.kafka.brokers' = '${BROKERS}';
SET 'weir.checkpoint.store' = 'file://${DIR}/checkpoints'; SET 'weir.state.dir' = '${DIR}/state';

CREATE TABLE orders (id INT PRIMARY KEY, customer INT, email STRING, amount DECIMAL(10,2))
  WITH (` + changeEvents + `orders');
CREATE TABLE users (id INT, email STRING PRIMARY KEY, city STRING) WITH (` + changeEvents + `users');
CREATE TABLE guests (id INT, email STRING PRIMARY KEY)
  WITH (` + changeEvents + `guests', 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = '${JOB}.rejected');

CREATE TABLE copied (k INT PRIMARY KEY, v INT) WITH (` + resultRows + `copied');
CREATE TABLE totals (k INT PRIMARY KEY, v DECIMAL(20,2)) WITH (` + resultRows + `totals');
CREATE TABLE cities (k STRING PRIMARY KEY, v BIGINT) WITH (` + resultRows + `cities');
CREATE TABLE emails (k STRING PRIMARY KEY, v INT) WITH (` + resultRows + `emails');
CREATE TABLE visitors (k STRING PRIMARY KEY, v INT) WITH (` + resultRows + `visitors');
`

const (
	changeEvents = `'connector' = 'kafka', 'format' = 'debezium-json', 'topic' = '${JOB}.public.`
	resultRows   = `'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json',
  'value.fields-include' = 'EXCEPT_KEY', 'topic' = '${JOB}.`
)

// rekeyedQueries run both in Weir and in PostgreSQL.
var rekeyedQueries = []struct{ output, query string }{
	{"copied", "SELECT id, customer FROM orders"},
	{"totals", "SELECT customer, SUM(amount) AS total FROM orders GROUP BY customer"},
	{"cities", "SELECT city, COUNT(*) AS n FROM orders JOIN users ON orders.email = users.email GROUP BY city"},
	{"emails", "SELECT email, id FROM users"},
	{"visitors", "SELECT email, id FROM guests"},
}

// keyChanges are statements in which $1 and $2 stand for digits.
var keyChanges = []string{
	"INSERT INTO orders VALUES (nextval('fresh'), $1, 'u$2', $1.$2, $2)",
	"UPDATE orders SET amount = amount + $1.01 WHERE slot = $2",
	"UPDATE orders SET customer = $1 WHERE slot = $2",
	"UPDATE orders SET customer = (customer + $1) % 10",
	"UPDATE orders SET id = nextval('fresh') WHERE slot = $1",
	"UPDATE orders SET id = nextval('fresh'), customer = $1 WHERE slot = $2",
	"DELETE FROM orders WHERE id = (SELECT min(id) FROM orders WHERE slot = $1)",
	"UPDATE users SET id = nextval('fresh') WHERE slot = $1",
	"UPDATE users SET email = 'u' || (substr(email, 2)::int + $1) % 14", // takes the emails of other rows
	"UPDATE users SET city = 'city$1' WHERE slot = $2",
}

func changeKeys(random *rand.Rand) string {
	var script strings.Builder
	for range 30 {
		digits := strings.NewReplacer("$1", fmt.Sprint(random.IntN(10)), "$2", fmt.Sprint(random.IntN(10)))
		script.WriteString(digits.Replace(keyChanges[random.IntN(len(keyChanges))]) + ";\n")
	}
	return script.String()
}

// followRekeyedTables compares a SQL job with the database, through changes of both keys and kills.
func followRekeyedTables(r *run, weir string, seed uint64) {
	script := rekeyedJob + loginJob
	for _, q := range rekeyedQueries {
		script += fmt.Sprintf("INSERT INTO %s %s;\n", q.output, q.query)
	}
	r.reports().Script("CREATE TABLE coarse (id int PRIMARY KEY, seen timestamptz(3))")
	r.start(weir, filepath.Join(r.t.TempDir(), "job.sql"), script)
	r.reports().Await("TABLE coarse ORDER BY id",
		r.db.Query("SELECT id, date_trunc('milliseconds', seen) FROM logins ORDER BY id")...)
	r.awaitQueries()

	random := rand.New(rand.NewPCG(seed, 1))
	for range 3 {
		written := len(r.kafka.ReadCommitted(r.name + ".copied"))
		r.db.Script(changeKeys(random))
		r.await("copied", func(records []kafkatest.Record) error {
			r.db.Script(changeKeys(random)) // so the kill meets changes in progress
			if len(records) == written {
				return fmt.Errorf("still %d records", written)
			}
			return nil
		})

		check(r.t, r.job.Kill())
		r.db.Script(changeKeys(random) + changeLogins)
		check(r.t, r.job.Start())
		r.awaitQueries()
	}

	r.db.Script("UPDATE guests SET email = 'g2'; DELETE FROM guests;")
	r.await("rejected", func(letters []kafkatest.Record) error {
		var headers string
		for _, letter := range letters {
			headers += fmt.Sprintf("%s\n", letter.Headers)
		}
		if strings.Count(headers, "REPLICA IDENTITY FULL") != 2 {
			return fmt.Errorf("got %s, want the update and the delete of the guest", headers)
		}
		return nil
	})
	check(r.t, r.job.Stop(kafkatest.Patience))
}

func (r *run) awaitQueries() {
	r.t.Helper()
	for _, q := range rekeyedQueries {
		const asRecords = `SELECT format('{"k":%s}', to_json(k)), format('{"v":%s}', v) FROM (`
		r.awaitRows(q.output, r.db.Script(asRecords+q.query+") q (k, v)"))
	}
	r.reports().Await("SELECT seen, city, wall FROM last_logins", r.db.Query(lastLogins)...)
}
