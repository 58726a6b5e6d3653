//go:build integration

package cli

import (
	"regexp"
	"slices"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/tests/mysqltest"
	"github.com/weirstream/weir/tests/postgrestest"
)

// These tests repair a job that copies the table stock to a database, in which an application has notes
// on the rows.

type notedDatabase interface {
	Query(statements string) []string
	Await(query string, want ...string)
}

// copyRig is a stockRig whose only output is the database table copied.
type copyRig struct {
	stockRig
	db  notedDatabase
	url string
}

func onEachDatabase(t *testing.T, test func(copyRig)) {
	for name, start := range map[string]func(*testing.T) (notedDatabase, string){
		"PostgreSQL": func(t *testing.T) (notedDatabase, string) {
			db := postgrestest.Start(t).Create(t)
			return db, db.URL()
		},
		"MySQL": func(t *testing.T) (notedDatabase, string) {
			db := mysqltest.Start(t, mysqltest.MariaDB)
			return db, "jdbc:" + db.URL()
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := copyRig{stockRig: newStockRig(t, 1, "fail")}
			r.db, r.url = start(t)
			r.kafka.CreateExactTopic("copied", 1)
			r.db.Query("CREATE TABLE copied (id int PRIMARY KEY, price int)")
			r.db.Query("CREATE TABLE notes (id int, FOREIGN KEY (id) REFERENCES copied (id) ON DELETE CASCADE)")
			test(r)
		})
	}
}

// copying returns a script that copies the rows with a condition.
func (r copyRig) copying(condition string) string {
	tables := r.tables
	defer func() { r.tables = tables }()
	r.tables += "CREATE TABLE copied (id INT PRIMARY KEY NOT ENFORCED, price INT) WITH ('connector' = 'jdbc', 'url' = '" +
		r.url + "', 'table-name' = 'copied', 'topic' = 'copied');\n" +
		"INSERT INTO copied SELECT id, price FROM stock WHERE " + condition + ";"
	return r.with()
}

func (r copyRig) awaitIDs(table string, ids ...string) {
	r.t.Helper()
	r.db.Await("SELECT id FROM "+table+" ORDER BY id", ids...)
}

func TestARebuildLeavesAForeignRow(t *testing.T) {
	onEachDatabase(t, func(r copyRig) {
		r.deploy(r.copying("price > 0"))
		r.set(1, 1, "x")
		r.set(2, 1, "x")
		r.awaitIDs("copied", "1", "2")
		r.remove(1)
		r.remove(2)
		r.awaitIDs("copied")
		r.set(3, 1, "x")
		r.awaitIDs("copied", "3")
		written := r.kafka.ReadCommitted("copied")
		r.trim("copied", written[len(written)-1].Offset)
		r.db.Query("INSERT INTO copied VALUES (1, 99), (2, 99); INSERT INTO notes VALUES (1)")

		r.says("v1", []string{"rebuild", r.running, "--yes"}, exitFine, "is rebuilt")
		r.set(4, 1, "x")
		r.awaitIDs("copied", "1", "2", "3", "4")
		r.awaitIDs("notes", "1")
	})
}

func TestTheDeletesOfARepairDoNotCascade(t *testing.T) {
	for _, command := range []string{"rebuild", "rollback"} {
		t.Run(command, func(t *testing.T) {
			onEachDatabase(t, func(r copyRig) {
				good := r.copying("price > 0")
				r.deploy(good)
				r.deploy(r.copying("price > -10"))
				for id, price := range []int{1, 1, -1, -1} {
					r.set(id, price, "x")
				}
				r.awaitIDs("copied", "0", "1", "2", "3")
				r.db.Query("INSERT INTO notes VALUES (1), (2)")
				r.awaitRead()

				// The source deletes a row while the job is down. That is no delete of the repair.
				r.crash()
				r.remove(1)
				r.background("Start the roll", command, good, "--yes")
				r.run(good)
				r.awaitCommit(good, func(m *checkpoint.Manifest) bool {
					return m.Repair == nil && slices.Contains(r.db.Query("SELECT count(*) FROM copied WHERE id = 3"), "0")
				})
				r.set(4, 1, "x")
				r.awaitIDs("copied", "0", "2", "4")
				r.awaitIDs("notes", "2")

				r.db.Query("DELETE FROM notes")
				r.awaitIDs("copied", "0", "4")
			})
		})
	}
}

func TestARepairPrintsTheGrantsThatItsDeletesNeed(t *testing.T) {
	r := copyRig{stockRig: newStockRig(t, 1, "fail")}
	db := mysqltest.Start(t, mysqltest.MariaDB)
	r.db, r.url = db, "jdbc:"+db.URLFor("shop:HUSH")
	r.kafka.CreateExactTopic("copied", 1)
	own := db.Query("SELECT database()")[0]
	db.Query("CREATE TABLE copied (id int PRIMARY KEY, price int); CREATE DATABASE other")
	db.Query("CREATE TABLE other.notes (id int, FOREIGN KEY (id) REFERENCES " + own + ".copied (id) ON DELETE CASCADE)")
	db.Query("CREATE USER shop@'127.0.0.1' IDENTIFIED BY 'HUSH'; GRANT ALL ON " + own + ".* TO shop@'127.0.0.1'")
	good := r.copying("price > 0")
	r.deploy(good)
	r.deploy(r.copying("price > -10"))
	r.set(1, 1, "x")
	r.set(2, -1, "x")
	r.awaitIDs("copied", "1", "2")

	for _, command := range []string{"rollback", "rebuild"} {
		refusal := r.says("v1", []string{command, good, "--yes", "--timeout=1ms"}, exitDecide, "--accept=parked-deletes")
		db.Query(regexp.MustCompile(`GRANT\s[^@]*@\S*1.`).FindString(string(refusal)))
	}
	r.repair("rebuild", good)
	r.awaitIDs("copied", "1")
}
