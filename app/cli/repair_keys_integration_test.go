//go:build integration

package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/mysqltest"
	"github.com/weirstream/weir/tests/postgrestest"
)

// shopTotals takes the job and the expression for the key.
const shopTotals = `
CREATE TABLE shops (shop STRING PRIMARY KEY NOT ENFORCED, total INT)
  WITH ('connector' = 'jdbc', 'url' = '${DATABASE_URL}', 'table-name' = 'shops', 'topic' = '%[1]s-shops');
INSERT INTO shops SELECT %[2]s, SUM(amount) FROM orders GROUP BY %[2]s;`

func TestARespelledKeyKeepsItsRowInPostgres(t *testing.T) {
	server := postgrestest.Start(t)
	// The keys 070 to 099 get a tombstone and a row. Only the integer column needs all 40 rows again.
	for column, corrections := range map[string]int{"int": 100, "text": 60} {
		t.Run(column, func(t *testing.T) {
			db := server.Create(t)
			db.Query("CREATE TABLE shops (shop " + column + " PRIMARY KEY, total int)")
			t.Setenv("DATABASE_URL", db.URL())
			r := newFakeRepairRig(t, 0)
			r.kafka.CreateExactTopic(r.job+"-shops", 3, "cleanup.policy=compact")
			for shop := range 40 {
				r.order(fmt.Sprintf("%03d", 70+shop), 1)
			}
			r.run(r.script(fmt.Sprintf(shopTotals, r.job, "k")))
			db.Await("SELECT count(*) FROM shops", "40")

			trimmed := r.script(fmt.Sprintf(shopTotals, r.job, "TRIM(LEADING '0' FROM k)"))
			finish := r.roll("rebuild", trimmed, "--yes")
			r.runWithKills(trimmed)
			finish()
			if written := len(r.kafka.ReadCommitted(r.job+"-shops")) - 40; written != corrections {
				t.Errorf("the rebuild has written %d records, want %d", written, corrections)
			}
			db.Await("SELECT count(*) FROM shops WHERE shop::text NOT LIKE '0%'", "40")
			db.Await("SELECT count(*) FROM shops", "40")
		})
	}
}

// The default collation takes SHOP1 and shop1 for one key, so a row that precedes the tombstone of the
// other spelling is rejected. The repair then writes all rows again.
func TestRepairsChangeTheCaseOfKeysInMySQL(t *testing.T) {
	db := mysqltest.Start(t, mysqltest.MariaDB)
	db.Query("CREATE TABLE shops (shop varchar(9) PRIMARY KEY, total int)")
	t.Setenv("DATABASE_URL", "jdbc:"+db.URL())
	r := newFakeRepairRig(t, 0)
	r.kafka.CreateExactTopic(r.job+"-shops", 3, "cleanup.policy=compact")
	script := func(key string) string {
		text := strings.Replace(shopTotals, "'topic'", "'weir.mysql.rejects' = 'rejects', 'topic'", 1)
		return r.script(fmt.Sprintf(text, r.job, key))
	}
	const spellings = "SELECT CAST(left(shop, 4) AS BINARY), count(*), sum(total) FROM shops GROUP BY 1"
	for shop := range 40 {
		r.order(fmt.Sprint("SHOP", shop), 1)
	}
	r.run(script("k"))
	db.Await(spellings, "SHOP|40|40")

	for _, step := range []struct{ command, key, want string }{
		{"rebuild", "LOWER(k)", "shop|40|40"},
		{"rollback", "k", "SHOP|40|40"},
	} {
		file := script(step.key)
		finish := r.roll(step.command, file, "--yes")
		r.run(file)
		finish()
		db.Await(spellings, step.want)
	}
}
