//go:build integration

package cli

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/weirstream/weir/tests/kafkatest"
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
			r := newRepairRig(t, kafkatest.Fake(t, kfake.NumBrokers(1)).Endpoint, 0)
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
