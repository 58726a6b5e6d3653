//go:build integration

package sqlsink

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
	"github.com/weirstream/weir/internal/report/verification"
)

// In these tests, each statement succeeds, and the table is wrong all the same.

func testMergedKeys(t *testing.T, db anyDatabase) {
	// A writer for MySQL refuses a trailing space for a char column, so numbers are merged there.
	db.Query("CREATE TABLE t (id " + db.either("char(9)", "int") + " PRIMARY KEY, n int)")
	l := &wholeLog{driver: open(t, db.URL(), sqltable.Spec{Key: fields(schema.String, "id")})}
	key := func(padded, number string) string { return `{"id":"` + db.either(padded, number) + `"}` }
	l.add(key("aa", "7"), `{"n":1}`).add(key("aa ", "07"), `{"n":1}`).add(key("aa  ", "007"), `{"n":2}`)
	l.add(key("b ", "08"), `{"n":3}`, "-").add(key("b", "8"), `{"n":4}`)
	l.add(`9`, `{"n":5}`).add(`{"id":"9"}`, `{"n":6}`).succeeds()

	got := l.wantCounts("equal=3 missing=2")
	if got.Merged != 2 || got.Repairable() || got.Examples[0].Fault != verification.Merged {
		t.Errorf("got %+v", got)
	}
}

// A writer for MySQL parks a key that the collation takes for another. Once that is rejected, its row is missing.
func testKeysOfALooseCollation(t *testing.T, db anyDatabase) {
	if db.dialect == pgDialect {
		t.Skip("PostgreSQL merges such keys")
	}
	db.Query("CREATE TABLE t (id varchar(9) COLLATE utf8mb4_general_ci PRIMARY KEY, n int)")
	l := &wholeLog{driver: open(t, db.URL(), sqltable.Spec{Key: fields(schema.String, "id"), Rejects: rejects})}
	l.add("ann", `{"n":1}`).add("Ann", `{"n":2}`).succeeds()

	l.wantCounts("equal=1 missing=1")
	if got := l.compare(true).Repair; got.Refused != 1 || got.Written != 0 {
		t.Errorf("got %+v", got)
	}
	wantRows(t, db, "SELECT id, n FROM t", "ann|1")
}

func testRepairReadsItsRowsBack(t *testing.T, db anyDatabase) {
	l := openCounts(t, db, "n int", sqltable.Spec{})
	if db.dialect == pgDialect {
		db.Query(`CREATE FUNCTION cap() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.n = least(NEW.n, 9); RETURN NEW; END';
			CREATE TRIGGER cap BEFORE INSERT OR UPDATE ON t FOR EACH ROW EXECUTE FUNCTION cap()`)
	} else {
		db.Query("CREATE TRIGGER cap BEFORE INSERT ON t FOR EACH ROW SET NEW.n = least(NEW.n, 9)")
		db.Query("CREATE TRIGGER recap BEFORE UPDATE ON t FOR EACH ROW SET NEW.n = least(NEW.n, 9)")
	}
	l.add("1", `{"n":1}`).add("2", `{"n":20}`).add("3", "-").succeeds()
	db.Query("DELETE FROM t WHERE id = 1; INSERT INTO t VALUES (3, 3), (4, 4)")

	got := l.compare(true).Repair
	const want = "the row with id = 2 has n = 9 instead of n = 20; a trigger"
	if got.Written != 1 || got.Deleted != 1 || got.Altered != 1 || !strings.HasPrefix(got.FirstAlteration, want) {
		t.Errorf("got %+v", got)
	}
	if db.dialect != pgDialect { // no trigger of MySQL can skip a delete
		return
	}

	db.Query(`CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
		CREATE TRIGGER keep BEFORE DELETE ON t FOR EACH ROW EXECUTE FUNCTION keep();
		DROP TRIGGER cap ON t; INSERT INTO t VALUES (3, 3)`)
	got = l.compare(true).Repair
	if got.Written != 1 || got.Deleted != 0 || !strings.HasPrefix(got.FirstAlteration, "the row with id = 3 is not") {
		t.Errorf("got %+v", got)
	}
}
