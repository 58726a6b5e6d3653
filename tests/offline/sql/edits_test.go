package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
)

const (
	balances   = "SELECT a.id, balance FROM accounts a"
	byBalance  = "SELECT balance, id FROM accounts"
	withOwner  = balances + " JOIN owners o ON o.id = a.owner"
	ownerless  = balances + " WHERE NOT EXISTS (SELECT 1 FROM owners o WHERE o.id = a.owner)"
	ownerSums  = "SELECT owner, SUM(balance) AS total FROM accounts GROUP BY owner"
	tierSums   = "SELECT tier, SUM(balance) FROM accounts a JOIN owners o ON o.id = a.owner GROUP BY tier"
	payerSums  = "SELECT payer, SUM(amount) AS total FROM payments GROUP BY payer"
	feeSums    = "SELECT payer, SUM(fee) FROM payments GROUP BY payer"
	windowSums = payerSums + ", TUMBLE(ts, INTERVAL '1' HOUR)"
	sumsView   = "CREATE VIEW sums AS " + payerSums + "; "
	extremes   = "CREATE VIEW e AS SELECT payer, MIN(amount) AS x, MAX(amount) AS y FROM payments GROUP BY payer; "
	paidSums   = "CREATE VIEW paid AS SELECT payer, amount + 1 AS due FROM payments; " +
		"SELECT payer, SUM(due) AS total FROM paid GROUP BY payer"
	firstPaid = "SELECT payer, amount FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY payer ORDER BY pt) AS n " +
		"FROM payments) WHERE n = 1"
	expiring = "CREATE VIEW sums AS SELECT /*+ STATE_TTL('payments' = '1 min') */ payer, SUM(amount) AS total " +
		"FROM payments GROUP BY payer; "
	largeSums   = "SELECT * FROM sums WHERE total > 0"
	ownerLookup = "FROM payments LEFT JOIN owners FOR SYSTEM_TIME AS OF pt o ON o.id = payer"
)

func bestOf(columns, from, by string, limit int) string {
	const query = "SELECT %s FROM (SELECT *, ROW_NUMBER() OVER (%s) AS n FROM %s) WHERE n <= %d"
	return fmt.Sprintf(query, columns, by, from, limit)
}

func richest(limit int) string { return bestOf("n, id", "accounts", "ORDER BY balance DESC", limit) }

func richestOfOwner(limit int) string {
	return bestOf("id, balance", "accounts", "PARTITION BY owner ORDER BY balance DESC", limit)
}

func bestPayers(limit int) string {
	return sumsView + bestOf("n, payer", "sums", "ORDER BY total DESC, payer", limit)
}

type scriptEdit struct{ before, now string }

func rewritten(before, now string) scriptEdit { return scriptEdit{bankScript(before), bankScript(now)} }

func replaced(query string, pairs ...string) scriptEdit {
	return scriptEdit{bankScript(query), strings.NewReplacer(pairs...).Replace(bankScript(query))}
}

// exactEdits need only data that the job has.
var exactEdits = map[string]scriptEdit{
	"filter of a table":       rewritten(balances, balances+" WHERE balance > 5000"),
	"column of a table":       replaced(balances, ", balance FROM", ", balance * 2 FROM"),
	"new join":                rewritten(balances, withOwner),
	"join with a new table":   rewritten(balances, balances+" JOIN blocked b ON b.id = a.owner"),
	"second join":             rewritten(withOwner, withOwner+" JOIN owners p ON p.id = o.tier AND p.id > 1"),
	"outer join":              replaced(withOwner, "JOIN", "LEFT JOIN"),
	"join condition":          replaced(withOwner, "= a.owner", "= a.owner + 3"),
	"alias of a join":         replaced(withOwner, "o ON o.", "w ON w."),
	"removed join":            rewritten(withOwner, balances+" WHERE balance > 5000"),
	"new NOT EXISTS":          rewritten(balances, ownerless),
	"new IN":                  rewritten(balances, balances+" WHERE owner IN (SELECT id FROM blocked)"),
	"new scalar subquery":     rewritten(balances, balances+" WHERE balance > (SELECT AVG(balance) FROM accounts)"),
	"removed subquery":        rewritten(ownerless, balances),
	"other table":             rewritten(balances, "SELECT id, tier FROM owners"),
	"new group of a table":    rewritten(balances, ownerSums),
	"function over a table":   replaced(ownerSums, "SUM", "MAX"),
	"groups of a table":       replaced(ownerSums, "SELECT owner", "SELECT owner / 2", "BY owner", "BY owner / 2"),
	"join before a group":     rewritten(ownerSums, tierSums),
	"new last row":            rewritten(balances, byBalance),
	"filter of a last row":    rewritten(byBalance, byBalance+" WHERE owner > 3"),
	"key of a last row":       replaced(byBalance, "SELECT balance", "SELECT balance + 1"),
	"last row with old keys":  rewritten(balances, "SELECT id + 5, balance FROM accounts"),
	"longer top":              rewritten(richest(2), richest(4)),
	"shorter top":             rewritten(richest(4), richest(2)),
	"order of a top":          replaced(richest(3), "DESC", "ASC"),
	"new top":                 rewritten(balances, richestOfOwner(2)),
	"top 1 to top 2":          rewritten(richestOfOwner(1), richestOfOwner(2)),
	"top 2 to top 1":          rewritten(richestOfOwner(2), richestOfOwner(1)),
	"removed top":             rewritten(richestOfOwner(2), balances),
	"longer top of sums":      rewritten(bestPayers(2), bestPayers(4)),
	"new top of sums":         rewritten(payerSums, bestPayers(3)),
	"new HAVING":              rewritten(payerSums, payerSums+" HAVING SUM(amount) > 20000"),
	"join after a group":      rewritten(payerSums, sumsView+"SELECT payer, total FROM sums JOIN owners ON id = payer"),
	"COALESCE":                replaced(payerSums, "SUM(amount)", "COALESCE(SUM(amount), 0)"),
	"ROUND":                   replaced(feeSums, "SUM(fee)", "ROUND(SUM(fee), 1) AS fees"),
	"other alias":             replaced(payerSums, "total", "revenue"),
	"first alias":             replaced(feeSums, "SUM(fee)", "SUM(fee) AS fees"),
	"alias in a window":       replaced(windowSums, "total", "revenue"),
	"alias before a top":      replaced(bestPayers(3), "total", "revenue"),
	"swapped aliases":         replaced(extremes+"SELECT payer, x - y FROM e", "AS x", "AS y", "AS y", "AS x"),
	"swap before a group":     replaced(extremes+"SELECT 0, SUM(x - y) FROM e", "AS x", "AS y", "AS y", "AS x"),
	"group into a view":       rewritten(payerSums, sumsView+"SELECT * FROM sums"),
	"window into WITH":        rewritten(windowSums, "WITH w AS ("+windowSums+") SELECT * FROM w"),
	"first row into a view":   rewritten(firstPaid, "CREATE VIEW f AS "+firstPaid+"; SELECT * FROM f"),
	"renamed view":            replaced(bestPayers(3), "sums", "totals"),
	"argument into a view":    rewritten(strings.Replace(payerSums, "amount", "amount + 1", 1), paidSums),
	"renamed column":          replaced(paidSums, "due", "owed"),
	"wider argument":          replaced(payerSums, "amount INT", "amount BIGINT"),
	"wider decimal":           replaced(feeSums, "(8,2)", "(12,2)"),
	"wider key":               replaced(payerSums, "payer INT", "payer BIGINT"),
	"wider in a window":       replaced(windowSums, "payer INT, amount INT", "payer BIGINT, amount BIGINT"),
	"cast to a wider type":    replaced(payerSums, "SUM(amount)", "SUM(CAST(amount AS BIGINT))"),
	"wider column of a table": replaced(ownerSums, "balance INT", "balance BIGINT"),
	"lookup before a group":   replaced(payerSums, "FROM payments", ownerLookup),
	"first TTL":               replaced(payerSums, "= '0'", "= '7 d'"),
	"first TTL of first rows": replaced(firstPaid, "= '0'", "= '7 d'"),
	"first TTL with HAVING":   replaced(payerSums+" HAVING SUM(amount) > 20000", "= '0'", "= '7 d'"),
}

// begin runs the first script over some input.
func (e scriptEdit) begin(t *testing.T) *bankJob {
	if e.before == e.now {
		t.Fatal("the edit changes nothing")
	}

	job := newBank(t, 1)
	job.start(e.before)
	job.feed(40)
	job.commit()
	return job
}

func TestOrdinaryEditsGiveTheRowsOfAFreshJob(t *testing.T) {
	testrun.Slow(t)
	for name, e := range exactEdits {
		t.Run(name, func(t *testing.T) {
			job := e.begin(t)
			warnings, err := job.edit(e.now)
			must(t, err)

			// Two accounts could have the same balance.
			if lacksOrder := name == "new last row"; lacksOrder != (len(warnings) > 0) {
				t.Errorf("the plan has the warnings %v", warnings)
			}

			job.expectOnlyFinalDeletes()
			job.feed(3)
			job.expectRowsOf(e.now)
		})
	}
}

func TestEditsThatNeedEarlierRecordsAreRefused(t *testing.T) {
	largest := func(limit int) string { return bestOf("n, amount", "payments", "ORDER BY amount DESC", limit) }
	const payerView = "CREATE VIEW p AS SELECT payer AS who, amount FROM payments; "

	for name, e := range map[string]scriptEdit{
		"function":           replaced(payerSums, "SUM", "MAX"),
		"further aggregate":  replaced(payerSums, "SUM(amount)", "SUM(amount) / COUNT(*)"),
		"groups":             replaced(payerSums, "SELECT payer", "SELECT payer / 2", "BY payer", "BY payer / 2"),
		"groups in a view":   replaced(payerView+"SELECT who, COUNT(*) FROM p GROUP BY who", "payer AS", "amount AS"),
		"narrower key":       replaced(payerSums, "payer INT", "payer SMALLINT"),
		"new source":         rewritten(balances, "SELECT id, 0 FROM blocked"),
		"longer top":         rewritten(largest(2), largest(4)),
		"alias and argument": replaced(paidSums, "+ 1", "* 100", "total", "cents"),
		"view and filter":    replaced(bestPayers(2), "sums", "large", "GROUP BY", "WHERE amount > 5000 GROUP BY"),
		"alias and constant": replaced(paidSums, "+ 1", "+ 2", "total", "other"),
		"sum behind a TTL":   rewritten(expiring+"SELECT 0, SUM(total) FROM sums", expiring+largeSums),
		"key from a lookup": replaced(payerSums, "FROM payments", ownerLookup,
			"SELECT payer", "SELECT o.id", "BY payer", "BY o.id"),
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := e.begin(t).edit(e.now); err == nil {
				t.Error("the job starts without a flag")
			}
		})
	}
}

func TestEditsThatApplyFromNowOnWarn(t *testing.T) {
	for name, e := range map[string]scriptEdit{
		"argument":           replaced(payerSums, "SUM(amount)", "SUM(amount * 2)"),
		"argument in a view": replaced(paidSums, "+ 1", "* 100"),
		"constant in a view": replaced(paidSums, "+ 1", "+ 2"),
		"filter of a total":  replaced("SELECT 0, SUM(amount) FROM payments WHERE amount > 1", "> 1", "> 5000"),
		"filter":             replaced(payerSums, "GROUP BY", "WHERE amount > 5000 GROUP BY"),
		"inner lookup":       replaced(payerSums, "FROM payments", strings.Replace(ownerLookup, "LEFT ", "", 1)),
	} {
		t.Run(name, func(t *testing.T) {
			warnings, err := e.begin(t).edit(e.now)
			must(t, err)
			if len(warnings) == 0 {
				t.Error("the plan has no warning")
			}
		})
	}
}
