package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The tests in this file follow the advice of a refusal, and check the rows. The lives of
// tests/virtual/life do so for the commands that a refusal prints.

func TestAnUnchangedQueryMayShareALookupWithACorrectedOne(t *testing.T) {
	t.Parallel()
	for name, condition := range map[string]string{
		"by the primary key": "b.item = i.id", "by another column": "CAST(b.item AS STRING) = i.body",
	} {
		t.Run(name, func(t *testing.T) {
			r := newMarketRig(t)
			r.tables = strings.Replace(marketTables, "b.item = i.id", condition, 1)
			file := r.with(prices, fmt.Sprintf(soldADay, "price", "priced"))
			r.setItem(1, 10, "1")
			r.setItem(2, 7, "2")
			for day := 1; day <= 4; day++ {
				r.buy(day, 1, 1)
			}
			r.deploy(r.with(prices, fmt.Sprintf(soldADay, "price * 100", "priced")))
			r.trim("buys", 1)
			r.setItem(1, 11, "1")
			r.want("1=10 2=10 3=10 4=10", "1=1000 2=1000 3=1000")

			r.refuses([]string{"rebuild", file, "--since=2024-03-03"}, "--accept=timing")
			r.repair("rebuild", file, "--since=2024-03-03", "--accept=timing")
			r.want("1=10 2=10 3=10 4=10", "1=1000 2=1000 3=11")

			// The lookup has the rows from before the rebuild, and follows later changes.
			r.buy(5, 2, 1)
			r.settle()
			r.setItem(2, 8, "2")
			r.deploy(file)
			r.buy(5, 2, 1)
			r.buy(6, 1, 1)
			r.want("1=10 2=10 3=10 4=10 5=7 6=8 7=11", "1=1000 2=1000 3=11 4=11 5=15")
		})
	}
}

func TestARefusalSaysThatItCouldNotCheckASafeWay(t *testing.T) {
	t.Parallel()
	for cause, failure := range map[string]*kerr.Error{
		"UNKNOWN_SERVER_ERROR": kerr.UnknownServerError, "ACL Read": kerr.TopicAuthorizationFailed,
	} {
		t.Run(cause, func(t *testing.T) {
			r := newMarketRig(t)
			good, bad := r.with(fmt.Sprintf(soldADay, "1", "buys")), r.with(fmt.Sprintf(soldADay, "100", "buys"))
			r.buy(1, 1, 1)
			r.deploy(good)
			r.deploy(bad)
			for day := 2; day <= 5; day++ {
				r.buy(day, 1, 1)
			}
			r.trim("buys", 2)

			allow := failFetches(r.fake, "a", failure)
			r.refuses([]string{"rebuild", bad}, "its check has failed", cause, "run the same command again")
			r.refuses([]string{"rollback", good}, "its check has failed", cause, "run the same command again")
			allow()
			r.refuses([]string{"rebuild", bad}, "weir rebuild "+bad+" --also a")
			r.refuses([]string{"rollback", good}, "weir rebuild "+good)
		})
	}
}

func TestARebuildSaysUntilWhenAWindowPreventsIt(t *testing.T) {
	r := newMarketRig(t)
	fixed := r.with(fmt.Sprintf(soldADay, "1", "buys"))
	r.buy(1, 1, 1)
	r.buy(1, 1, 2)
	r.deploy(r.with(strings.Replace(fmt.Sprintf(soldADay, "100", "buys"), "'1' DAY", "'1' HOUR", 1)))
	r.trim("buys", 1)
	r.refuses([]string{"rebuild", fixed}, "once the watermark has passed 2024-03-02T00:00:00Z", "--accept=lost-history:a")

	r.buy(2, 1, 4)
	r.buy(3, 1, 8)
	r.repair("rebuild", fixed)
	r.want("1=300 2=4")
}

func TestAQueryThatCannotKeepItsStateIsRebuiltFromASavepoint(t *testing.T) {
	r := newMarketRig(t)
	r.tables = marketTables + "CREATE VIEW sizes AS SELECT price, COUNT(*) AS n FROM items GROUP BY price;"
	const kept = "SELECT b.item, SUM(s.n) AS n FROM buys b JOIN sizes s ON b.item = s.price GROUP BY b.item"
	const sizes = "SELECT price, n * %d FROM sizes"
	r.setItem(1, 10, "")
	r.buy(1, 10, 1)
	r.deploy(r.with(kept, fmt.Sprintf(sizes, 1)))
	r.trim("buys", 1)
	r.deploy(r.with(kept, fmt.Sprintf(sizes, 2)))
	r.buy(2, 10, 1)

	fixed, from := r.with(kept, fmt.Sprintf(sizes, 3)), r.savepoints()[0]
	r.refuses([]string{"rebuild", fixed}, "its results depend on", "--from "+from, "weir upgrade "+fixed)
	r.repair("rebuild", fixed, "--from", from)
	r.want("10=2", "10=3")
}

func TestARebuildOfAStoppedJobAsksToStartIt(t *testing.T) {
	r := newMarketRig(t)
	running := r.with(prices, fmt.Sprintf(byPrice, "price > 10"))
	fixed := r.with(prices, fmt.Sprintf(byPrice, "price > 0"))
	r.setItem(1, 10, "")
	r.buy(1, 1, 1)
	r.deploy(running)
	r.setItem(1, 9, "")
	r.settle()
	r.crash()
	r.says("v1", []string{"rebuild", fixed, "--yes"}, exitDecide, "run the same command again when the job runs")

	r.deploy(running)
	r.repair("rebuild", fixed)
	r.want("1=10", "9=1")
}
