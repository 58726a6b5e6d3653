//go:build integration

package sqlsink

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/formats/schema"
	"github.com/weirstream/weir/internal/remote/destination/sqltable"
)

// repairs appends the tombstones that a repair writes for some keys.
func (d *driver) repairs(keys ...string) *driver {
	for _, key := range keys {
		last := &d.add(key, "-").log[len(d.log)-1]
		*last = deletion.OfRepair(*last, d.sink.topic)
	}
	return d
}

// openNoted writes the rows 1 to 4. The application has a note on row 1, and a link to row 2.
func openNoted(t *testing.T, db anyDatabase, target sqltable.Spec) *wholeLog {
	l := openCounts(t, db, "n int", target)
	db.Query("CREATE TABLE notes (id int, FOREIGN KEY (id) REFERENCES t (id) ON DELETE CASCADE)")
	db.Query("CREATE TABLE links (id int, FOREIGN KEY (id) REFERENCES t (id) ON DELETE SET NULL)")
	for id := 1; id <= 4; id++ {
		l.add(fmt.Sprint(id), `{"n":1}`)
	}
	l.succeeds()
	db.Query("INSERT INTO notes VALUES (1); INSERT INTO links VALUES (2)")
	return l
}

func testGuardedDeletesWait(t *testing.T, db anyDatabase) {
	l := openNoted(t, db, sqltable.Spec{})
	// The row that does not exist must not make up for the note.
	l.repairs("1", "9").add("5", `{"n":5}`).repairs("2", "3").add("6", `{"n":6}`).succeeds()
	l.restart().succeeds()
	wantRows(t, db, "SELECT id FROM t ORDER BY id", "1", "2", "4", "5", "6")
	wantRows(t, db, "SELECT * FROM notes", "1")
	wantRows(t, db, "SELECT * FROM links", "2")

	l.sink.lastingAfter = 0
	l.succeeds()
	if got := l.last.Conflict; got == nil || !strings.Contains(got.Cause.Error(), "delete the row yourself") {
		t.Errorf("got the conflict %v", got)
	}
	if got := l.compare(true); got.Extra != 2 || got.Repair.Refused != 2 {
		t.Errorf("the repair of the table has %d extra rows, and %+v", got.Extra, got.Repair)
	}

	db.Query("DELETE FROM links; DELETE FROM t WHERE id = 1")
	l.succeeds()
	l.wantCounts("equal=3")

	// The delete of a source cascades as the table demands.
	db.Query("INSERT INTO notes VALUES (4)")
	l.repairs("5").add("4", "-").succeeds()
	wantRows(t, db, "SELECT id FROM t", "6")
	wantRows(t, db, "SELECT * FROM notes")
}

func testGuardedDeletesOfATree(t *testing.T, db anyDatabase) {
	db.Query("CREATE TABLE t (id int PRIMARY KEY, parent int, FOREIGN KEY (parent) REFERENCES t (id) ON DELETE CASCADE)")
	d := open(t, db.URL(), sqltable.Spec{Key: fields(schema.Int, "id")})
	d.add("1", `{"parent":null}`).add("2", `{"parent":1}`).add("3", `{"parent":null}`).add("4", `{"parent":3}`).succeeds()
	d.repairs("1", "2", "3").succeeds()
	wantRows(t, db, "SELECT id FROM t ORDER BY id", "3", "4")
}

func testRedriveKeepsTheGuard(t *testing.T, db anyDatabase) {
	l := openNoted(t, db, sqltable.Spec{Rejects: rejects})
	l.repairs("1").succeeds()
	l.succeeds()
	wantRows(t, db, "SELECT count(*) FROM rejects", "1")

	log := &partitions{drivers: []*driver{l.driver}}
	log.redrives(options{}, report{Refused: 1})
	wantRows(t, db, "SELECT * FROM notes", "1")
	db.Query("DELETE FROM notes")
	log.redrives(options{}, report{Written: 1})
	wantRows(t, db, "SELECT id FROM t ORDER BY id", "2", "3", "4")
}

// The user has no privilege on the tables of the application.
func testGuardOfALimitedUser(t *testing.T, db anyDatabase) {
	log := openNoted(t, db, sqltable.Spec{}).log
	user := db.either("repairer", "repairer@'127.0.0.1'")
	db.Query(fmt.Sprintf(`CREATE USER %s %s 'HUSH'; GRANT SELECT, INSERT, UPDATE, DELETE ON t TO %[1]s;
		GRANT SELECT, INSERT, UPDATE, DELETE ON weir_offsets TO %[1]s`, user, db.either("PASSWORD", "IDENTIFIED BY")))
	d := open(t, db.URLFor("repairer:HUSH"), sqltable.Spec{Key: fields(schema.Int, "id")})
	d.log, d.sink.lastingAfter = log, 0
	d.repairs("1", "3", "9").succeeds()

	for began := time.Now(); len(db.Query("SELECT 1 FROM t WHERE id = 3")) > 0; d.succeeds() {
		if time.Since(began) > time.Minute {
			t.Fatalf("the row is not deleted: %v", d.last.Conflict)
		}
		_, rest, _ := strings.Cut(d.last.Conflict.Cause.Error(), "needs the privilege ")
		if privilege, _, found := strings.Cut(rest, " to rule"); found {
			db.Query("GRANT " + privilege + " TO " + user)
		}
	}
	wantRows(t, db, "SELECT id FROM t ORDER BY id", "1", "2", "4")
	wantRows(t, db, "SELECT * FROM notes", "1")
}

// A trigger keeps a count in another table, and no row refers to the deleted one.
func testGuardAllowsTriggers(t *testing.T, db anyDatabase) {
	l := openNoted(t, db, sqltable.Spec{})
	db.Query("CREATE TABLE holds (id int, FOREIGN KEY (id) REFERENCES t (id)); CREATE TABLE deleted (n int)")
	db.Query("INSERT INTO holds VALUES (4); INSERT INTO deleted VALUES (0)")
	db.Query(db.either(`CREATE FUNCTION tally() RETURNS trigger LANGUAGE plpgsql
		AS 'BEGIN UPDATE deleted SET n = n + 1; RETURN OLD; END';
		CREATE TRIGGER tally AFTER DELETE ON t FOR EACH ROW EXECUTE FUNCTION tally()`,
		"CREATE TRIGGER tally AFTER DELETE ON t FOR EACH ROW UPDATE deleted SET n = n + 1"))
	l.repairs("1", "2", "3", "4").succeeds()
	wantRows(t, db, "SELECT id FROM t ORDER BY id", "1", "2", "4")
	wantRows(t, db, "SELECT n FROM deleted", "1")
}
