package cli

import (
	"fmt"
	"testing"
)

// The formula is only wrong for amounts above 50, and the savepoint has none.
func TestARebuildFromASavepointCorrectsAFormulaWithoutAnAlias(t *testing.T) {
	t.Parallel()
	const plain = "INSERT INTO totals SELECT k, %s FROM orders GROUP BY k;"
	const nested = "INSERT INTO totals SELECT 'a', MAX(n) FROM " +
		"(SELECT k, 2 * %s AS n FROM orders GROUP BY k HAVING %[1]s > 0);"
	for name, c := range map[string]struct{ query, wrong, right, saved, want string }{
		"sum":       {plain, "SUM(amount)", "SUM(amount % 50)", "a=4", "a=27"},
		"new alias": {plain, "AVG(amount)", "AVG(amount % 50) AS mean", "a=2", "a=6"},
		"distinct":  {plain, "COUNT(DISTINCT amount)", "COUNT(DISTINCT amount % 50)", "a=2", "a=3"},
		"nested":    {nested, "SUM(amount)", "SUM(amount % 50)", "a=8", "a=54"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newFakeRepairRig(t, 0)
			wrong, right := r.script(fmt.Sprintf(c.query, c.wrong)), r.script(fmt.Sprintf(c.query, c.right))
			r.order("a", 1)
			r.order("a", 3)
			r.run(wrong)
			r.awaitTotals(c.saved)
			r.says("v1", []string{"savepoint", "create", wrong, "monday"}, exitFine)
			for _, amount := range []int{70, 53} {
				r.order("a", amount)
			}
			r.awaitInput(wrong)

			r.says("v1", []string{"plan", right, "--against=checkpoint"}, exitDecide)
			r.says("v1", []string{"plan", right, "--against=savepoint:monday"}, exitDecide)
			finish := r.roll("rebuild", right, "--from=monday", "--yes")
			r.run(right)
			finish()
			r.awaitTotals(c.want)
		})
	}
}

func TestASavepointContinuesNoOtherAggregate(t *testing.T) {
	t.Parallel()
	r, file := runSums(t, sumOfAll)
	r.says("v1", []string{"savepoint", "create", file, "monday"}, exitFine)
	for _, query := range []string{
		"k, MAX(id) FROM orders GROUP BY k",
		"k, SUM(100 * amount) / 100 FROM orders GROUP BY k",
		"k, 1 FROM orders GROUP BY k HAVING SUM(id) > 0",
	} {
		edited := r.script("INSERT INTO totals SELECT " + query + ";")
		r.says("v1", []string{"rebuild", edited, "--from=monday", "--dry-run"}, exitDecide, "savepoint monday has")
	}
}

func TestAStartFromASavepointRefusesAnotherArgumentWithoutAnAlias(t *testing.T) {
	t.Parallel()
	const query = "INSERT INTO totals SELECT k, SUM(%s) FROM orders GROUP BY k;"
	r := newFakeRepairRig(t, 0)
	file, edited := r.script(fmt.Sprintf(query, "amount")), r.script(fmt.Sprintf(query, "amount % 50"))
	r.order("a", 1)
	r.run(file)
	r.awaitTotals("a=1")
	r.says("v1", []string{"savepoint", "create", file, "monday"}, exitFine)
	r.crash()
	r.says("v1", []string{"run", edited, "--from-savepoint=monday"}, exitDecide, "--accept-nulls=totals")
}

func TestTheRemedyCorrectsAFormulaWithoutAnAlias(t *testing.T) {
	r := newMarketRig(t)
	const query = "SELECT 1, SUM(%s) FROM buys WHERE n < %d"
	r.buy(1, 1, 1)
	r.deploy(r.with(fmt.Sprintf(query, "n", 1000)))
	r.trim("buys", 1)
	r.deploy(r.with(fmt.Sprintf(query, "n", 2000)))
	r.buy(1, 1, 70)
	r.settle()

	fixed, from := r.with(fmt.Sprintf(query, "n % 50", 2000)), r.savepoints()[0]
	r.refuses([]string{"rebuild", fixed}, "--from "+from)
	r.repair("rebuild", fixed, "--from", from)
	r.want("1=21")
}
