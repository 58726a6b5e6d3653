//go:build integration

package lookup_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/postgrestest"
)

// rowsRead returns the server's count. A session reports its share when it ends.
func rowsRead(t *testing.T, db postgrestest.Database) int {
	db.Await("SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()", "1")
	n, err := strconv.Atoi(db.Query("SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_user_tables")[0])
	must(t, err)
	return n
}

func testRowsRead(t *testing.T, db postgrestest.Database) {
	db.Query(`CREATE TABLE t AS SELECT n / 2 k, n / 2 unindexed, n / 3000 item, n, n % 3000 = 7 live
			FROM generate_series(0, 29999) n;
		CREATE INDEX ON t (k); CREATE INDEX ON t (item) WHERE live; CREATE INDEX ON t (item, n); ANALYZE t;
		CREATE VIEW sums AS SELECT k, sum(n) n FROM t GROUP BY k;
		CREATE VIEW latest AS SELECT DISTINCT ON (k) k, n FROM t ORDER BY k, n DESC;
		CREATE VIEW nested AS SELECT k, sums.n FROM latest LEFT JOIN sums USING (k);
		CREATE VIEW slow AS SELECT unindexed k, sum(n) n FROM t GROUP BY 1`)

	var records []string
	for item := range 10 {
		records = append(records, fmt.Sprintf(`{"item":%d,"k":%d}`, item, 1500*item))
	}
	for _, c := range []struct {
		table, on string
		most      int
	}{
		{"sums", "d.k = o.k", 100}, {"latest", "d.k = o.k", 100}, {"nested", "d.k = o.k", 100},
		{"slow", "d.k = o.k", 4 * 30_000}, // one scan for each batch, of 1, 2, 4 and 3 keys
		{"t", "d.k = o.k AND MOD(n, 2) = 0", 100},
		{"t", "d.item = o.item AND live", 100}, {"t", "d.item = o.item WHERE live", 100},
		{"t", "d.item = o.item AND n > 2 * o.k AND n < 2 * o.k + 2", 100},
	} {
		before := rowsRead(t, db)
		table := jdbcTable(db, c.table, "k DECIMAL(12,0), item INT, n BIGINT, live BOOLEAN", "")
		got := ask(t, "CREATE TABLE o (k INT, item INT);"+table+"SELECT n FROM o JOIN d ON "+c.on, records...)
		if read := rowsRead(t, db) - before; len(got) != len(records) || read == 0 || read > c.most {
			t.Errorf("%v: PostgreSQL has read %d rows for %s", c, read, got)
		}
	}
}

func testFailingKeys(t *testing.T, db postgrestest.Database) {
	db.Query(`CREATE TABLE t AS SELECT id, CASE id WHEN 2 THEN 'n/a' ELSE '30' END age FROM generate_series(1, 9) id;
		CREATE FUNCTION checked(id int) RETURNS int STABLE LANGUAGE plpgsql AS 'BEGIN ASSERT id <> 2; RETURN 30; END';
		CREATE VIEW casts AS SELECT id, age::int FROM t; CREATE VIEW calls AS SELECT id, checked(id) age FROM t;
		CREATE VIEW sums AS SELECT id, sum(age::int) age FROM t GROUP BY id;
		CREATE VIEW broken AS SELECT * FROM casts ORDER BY age LIMIT 5;
		CREATE TABLE rates AS SELECT 0 rate; CREATE VIEW divided AS SELECT id, id / rate age FROM t, rates;
		CREATE VIEW first AS SELECT id, 30 + 0 / (id / 3) age FROM t;
		CREATE VIEW filtered AS SELECT id, 30 age FROM t WHERE checked(id + 1) > 0;
		CREATE SEQUENCE tries; CREATE FUNCTION rate(id int) RETURNS int STABLE LANGUAGE plpgsql
			AS $$ BEGIN RETURN least(nextval('tries') - 1, 1); END $$;
		CREATE VIEW recovered AS SELECT id, 30 / rate(id) age FROM t`)

	const good = `{"i":0,"id":1,"age":30}{"i":2,"id":3,"age":30}`
	for view, want := range map[string]struct {
		text string
		dead int
	}{
		"casts": {good, 1}, "calls": {good, 1}, "sums": {good, 1}, "broken": {"22P02", 0}, "divided": {"22012", 0},
		"first": {`"id":3,`, 2}, "filtered": {`"id":3,`, 1}, "recovered": {"", 0},
	} {
		job := startWithDeadLetters(t, db.URL(), view)
		got := lookUp(t, job, "1", "2", "3")
		if dead := len(job.Output("dead")); !strings.Contains(got, want.text) || dead != want.dead {
			t.Errorf("%s gives %s and %d dead letters, want %v", view, got, dead, want)
		}
		job.Close()
	}
}

func testAlteredColumns(t *testing.T, db postgrestest.Database) {
	db.Query("CREATE EXTENSION citext; CREATE TABLE t AS SELECT 'Fox' h, 'a' v")
	job := startOn(t, db.URL(), "t", "by: {h: k}, columns: {h: string, v: string}")

	want := ""
	for _, c := range [][2]string{
		{"h TYPE text", ""}, {"h TYPE citext", `{"i":1,"h":"Fox","v":"a"}`},
		{"v TYPE bytea USING v::bytea", `{"i":2,"h":"Fox","v":"YQ=="}`}, {"h TYPE varchar", ""},
	} {
		db.Query("ALTER TABLE t ALTER " + c[0])
		want += c[1]
		if got := lookUp(t, job, `"fox"`); got != want {
			t.Fatalf("after %s: got %s, want %s", c[0], got, want)
		}
	}
}
