//go:build integration

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/mysqltest"
	"github.com/weirstream/weir/tests/postgrestest"
)

type shopDatabase interface {
	Query(statements string) []string
	Await(query string, want ...string)
}

func TestVerifyAndRebuildOfATable(t *testing.T) {
	t.Run("PostgreSQL_table", func(t *testing.T) {
		db := postgrestest.Start(t).Create(t)
		t.Setenv("DATABASE_URL", db.URL())
		verifyAndRebuildTable(t, db)
	})
	t.Run("MariaDB_table", func(t *testing.T) {
		db := mysqltest.Start(t, mysqltest.MariaDB)
		t.Setenv("DATABASE_URL", "jdbc:"+db.URL())
		verifyAndRebuildTable(t, db)
	})
}

func verifyAndRebuildTable(t *testing.T, db shopDatabase) {
	db.Query("CREATE TABLE shops (shop varchar(9) PRIMARY KEY, total decimal(12,2), note varchar(9))")
	r := newFakeRepairRig(t, 0)
	r.kafka.CreateExactTopic(r.job+"-shops", 3, "cleanup.policy=compact")
	for shop := range 50 {
		r.order(fmt.Sprint("s", shop), 1)
	}
	file := r.script(fmt.Sprintf(shopTotals, r.job, "k"))
	r.run(file)
	const summary = "SELECT count(*), sum(total), count(note) FROM shops WHERE shop LIKE 's%'"
	db.Await(summary, "50|50.00|0")
	db.Query("UPDATE shops SET note = 'theirs'")
	r.says("v1", []string{"verify", file}, exitFine, "are right")

	// A plain rebuild restores the rows, and keeps the column of the application.
	db.Query("DELETE FROM shops WHERE shop LIKE 's1%'; UPDATE shops SET total = 7 WHERE shop = 's2'")
	r.says("v1", []string{"rebuild", file, "--dry-run"}, exitFine, "differs 11 0 1", "is: total = 7")
	db.Await(summary, "39|45.00|39")
	r.says("v1", []string{"rebuild", file, "--yes"}, exitFine, "shops 12 0 0")
	db.Await(summary, "50|50.00|39")

	// The printed command needs no input, and both commands work under traffic.
	db.Query("DELETE FROM shops WHERE shop = 's3'; INSERT INTO shops VALUES ('other', 1, NULL)")
	report := r.verify(exitDiffers, "right 0/0/0, differs 1/1/0", file)
	r.awaitStatus(file, "wrong rows in table shops")
	r.deleteInput(0)
	r.says("v1", []string{"rebuild", file, "--yes"}, exitDecide, "--tables-only")
	var statuses []int
	r.tradeMeanwhile(func() {
		for _, args := range [][]string{
			{"verify", file, "--tables-only", "--ignore-foreign"},
			append(strings.Fields(report.RepairCommand)[1:], "--yes"),
			{"verify", file, "--tables-only", "--ignore-foreign"},
			{"verify", file, "--tables-only"},
		} {
			statuses = append(statuses, Run(t.Context(), Program{Version: "v1"}, args, t.Output(), t.Output()))
		}
	})
	if want := []int{exitDiffers, exitFine, exitFine, exitDiffers}; !slices.Equal(statuses, want) {
		t.Errorf("got the statuses %v, want %v", statuses, want)
	}
	db.Await(summary, "50|50.00|38")
	db.Await("SELECT count(*) FROM shops WHERE shop = 'other'", "1")

	r.crash()
	db.Query("DROP TABLE shops")
	r.says("v1", []string{"verify", file, "--tables-only"}, exitUnchecked, "the table does not exist")
}

func TestRebuildLeavesTheTableOfAKeptQueryAlone(t *testing.T) {
	db := postgrestest.Start(t)
	t.Setenv("DATABASE_URL", db.URL())
	db.Query("CREATE TABLE shops (shop text PRIMARY KEY, total int)")
	r := newFakeRepairRig(t, 0)
	r.kafka.CreateExactTopic(r.job+"-shops", 1, "cleanup.policy=compact")
	r.order("a", 1)
	file := r.script(sumOfAll + fmt.Sprintf(shopTotals, r.job, "k"))
	r.run(file)
	r.awaitTotals("a=1")
	db.Await("SELECT * FROM shops", "a|1")

	db.Query("UPDATE shops SET total = 7")
	r.says("v1", []string{"rebuild", file, "--also", r.job + "-totals", "--yes"}, exitFine, "Not every database table")
	db.Await("SELECT * FROM shops", "a|7")

	// One command repairs the topic of one query and the table of another.
	own := r.resultsOf(r.job).records[0]
	r.kafka.Produce(r.job+"-totals", kafkatest.Record{Partition: own.Partition, Key: own.Key, Value: []byte(`{"n":0}`)})
	r.followAdvice(r.verify(exitDiffers, "differs 0/0/1, right 0/0/0, differs 0/0/1", file))
	r.verify(exitFine, "right 0/0/0, right 0/0/0, right 0/0/0", file)
}

// avroTablePipeline takes the job, a broker, a directory, an address and the URL of the registry.
const avroTablePipeline = `version: 1
job: %[1]s
kafka: {brokers: [%[2]q]}
checkpoint: {interval: 100ms, store: "file://%[3]s/checkpoints"}
state: {dir: "%[3]s/state"}
http: {listen: %[4]q}
schema_registry: {url: %[5]q}
sources:
  in: {topic: %[1]s-in, format: json, fields: {k: string, amount: int}}
operators:
  totals: {from: in, key: k, aggregate: {total: sum(amount)}}
sinks:
  shops:
    from: totals
    topic: %[1]s-shops
    format: avro
    key_format: avro
    postgres: {url: "${DATABASE_URL}", table: shops, key: shop}
`

func TestVerifyDecodesTheTopicOfATable(t *testing.T) {
	schemas, err := embedded.StartRegistry()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { schemas.Close() })
	db := postgrestest.Start(t)
	db.Query("CREATE TABLE shops (shop text PRIMARY KEY, total int)")
	t.Setenv("DATABASE_URL", db.URL())
	r := newFakeRepairRig(t, 0)
	r.kafka.CreateExactTopic(r.job+"-shops", 1, "cleanup.policy=compact")
	file := filepath.Join(r.dir, "avro.yaml")
	text := fmt.Appendf(nil, avroTablePipeline, r.job, r.kafka.Brokers()[0], r.dir, r.listen, schemas.URL())
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	r.order("a", 1)
	r.order("b", 2)
	r.run(file)
	db.Await("SELECT * FROM shops", "a|1", "b|2")

	db.Query("UPDATE shops SET total = 1")
	r.followAdvice(r.verify(exitDiffers, "right 0/0/0, differs 0/0/1", file))
	db.Await("SELECT * FROM shops", "a|1", "b|2")

	r.kafka.Produce(r.job+"-shops", kafkatest.Record{Key: []byte("no Avro"), Value: []byte("none")})
	r.says("v1", []string{"verify", file, "--tables-only", "--wait=0s"}, exitUnchecked, "cannot be decoded")
}

func TestTheWarningOfATableEndsWhenItsRowsAreRight(t *testing.T) {
	db := postgrestest.Start(t)
	t.Setenv("DATABASE_URL", db.URL())
	db.Query("CREATE TABLE shops (shop text PRIMARY KEY, total int)")
	r := newFakeRepairRig(t, 0)
	r.kafka.CreateExactTopic(r.job+"-shops", 1, "cleanup.policy=compact")
	r.order("a", 1)
	file := r.script(fmt.Sprintf(shopTotals, r.job, "k"))
	r.run(file)
	db.Await("SELECT * FROM shops", "a|1")
	r.order("b", 20)
	db.Await("SELECT * FROM shops", "a|1", "b|20")

	db.Query(`CREATE FUNCTION cap() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.total = 9; RETURN NEW; END';
		CREATE TRIGGER cap BEFORE UPDATE ON shops FOR EACH ROW EXECUTE FUNCTION cap();
		UPDATE shops SET total = 0 WHERE shop = 'b'`)
	repair := []string{"rebuild", file, "--tables-only", "--yes"}
	r.verify(exitDiffers, "differs 0/0/1", file, "--tables-only")
	r.says("v1", repair, exitDecide, "has total = 9 instead of total = 20; a trigger", "changed 1 repaired rows")
	r.awaitStatus(file, "wrong rows in table shops")

	// Retention keeps a part of the table from being compared.
	db.Query("DROP TRIGGER cap ON shops")
	if err := r.fake.DeleteRecords(r.job+"-shops", 0, 1); err != nil {
		t.Fatal(err)
	}
	r.says("v1", repair, exitDecide, "not all rows of table shops were compared")
	db.Await("SELECT * FROM shops", "a|1", "b|20")
	r.awaitStatus(file, "were repaired since", "!wrong rows")
}
