//go:build integration

package cli

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/tests/postgrestest"
)

// bookings takes the URL. It adds each purchase to the balance.
const bookings = `CREATE TABLE booked (n INT) WITH ('connector' = 'jdbc', 'url' = '%s', 'table-name' = 'balance',
  'topic' = 'b', 'weir.statement' = 'UPDATE balance SET n = n + :n');
INSERT INTO booked SELECT n FROM buys;`

const createBalance = "CREATE TABLE balance (n int); INSERT INTO balance VALUES (0)"

func TestARollbackThatRunsAStatementAgainNeedsConsent(t *testing.T) {
	r := newMarketRig(t)
	db := postgrestest.Start(t).Create(t)
	db.Query(createBalance)
	r.tables = marketTables + fmt.Sprintf(bookings, db.URL())
	good := r.with(fmt.Sprintf(sold, allBuys))
	r.deploy(good)
	r.deploy(r.with(fmt.Sprintf(sold, smallBuys)))
	r.buy(1, 1, 100)
	r.refuses([]string{"rollback", good, "--also=b"}, "--accept=statements")

	// An unchanged query is kept, so its statement does not run again.
	r.repair("rollback", good)
	r.buy(1, 1, 1)
	r.settle()
	db.Await("SELECT n FROM balance", "101")
}

func TestARebuildThatRunsAStatementForTheHistoryNeedsConsent(t *testing.T) {
	r := newMarketRig(t)
	db := postgrestest.Start(t).Create(t)
	db.Query(createBalance)
	r.buy(1, 1, 100)
	r.deploy(r.with(fmt.Sprintf(sold, smallBuys)))

	r.tables = marketTables + fmt.Sprintf(bookings, db.URL())
	r.refuses([]string{"rebuild", r.with(fmt.Sprintf(sold, allBuys))}, "--accept=statements")
}
