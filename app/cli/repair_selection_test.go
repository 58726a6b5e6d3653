package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/sidecar/upgrade"
)

func TestARepairLeavesAnUnchangedLookupAlone(t *testing.T) {
	t.Parallel()
	ofPriced := strings.Replace(sold, "buys", "priced", 1)
	for name, c := range map[string]struct{ command, query, flag string }{
		"rollback":                {"rollback", sold, "--yes"},
		"rebuild":                 {"rebuild", sold, "--yes"},
		"rollback, shared lookup": {"rollback", ofPriced, "--accept=timing"},
		"rebuild, shared lookup":  {"rebuild", ofPriced, "--accept=timing"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newMarketRig(t)
			days := fmt.Sprintf(soldADay, "1", "buys")
			good := r.with(prices, fmt.Sprintf(c.query, allBuys), days)
			bad := r.with(prices, fmt.Sprintf(c.query, smallBuys), days)
			r.sellAtTwoPrices(good, bad)

			r.refuses([]string{c.command, good, "--also=a"}, "--accept=timing")
			r.says("v1", []string{c.command, good, "--also=d"}, exitUsage, "expected a, b, c, all")
			r.says("v1", []string{c.command, good, "--dry-run", c.flag}, exitFine, "kept: ", "--also")
			r.repair(c.command, good, c.flag)
			r.buy(4, 1, 4)
			r.want("1=10 2=10 3=99 4=99", "1=107", "1=1 2=100 3=2")
		})
	}
}

func TestAlsoRollsAnUnchangedQueryBack(t *testing.T) {
	r := newMarketRig(t)
	good := r.with(prices, fmt.Sprintf(sold, allBuys))
	r.sellAtTwoPrices(good, r.with(prices, fmt.Sprintf(sold, smallBuys)))
	interrupt, _ := r.background("Start the roll", "rollback", good, "--yes")
	interrupt()
	r.repair("rollback", good, "--also=all", "--accept=timing")
	r.want("1=10 2=99 3=99", "1=103")
}

func TestTheRollbackOfANewQueryKeepsAllOthers(t *testing.T) {
	r := newMarketRig(t)
	good := r.with(prices)
	r.setItem(1, 10, "")
	r.deploy(good)
	r.deploy(r.with(prices, fmt.Sprintf(sold, allBuys)))
	r.buy(1, 1, 1)
	r.settle()
	r.setItem(1, 99, "")
	r.repair("rollback", good)
	r.buy(1, 1, 1)
	r.want("1=10 2=99")
}

func TestARollbackReturnsToTheSameSavepointAgain(t *testing.T) {
	r := newMarketRig(t)
	good, bad := r.with(fmt.Sprintf(sold, allBuys)), r.with(fmt.Sprintf(sold, smallBuys))
	r.deploy(good)
	for _, rows := range []string{"1=100", "1=200"} {
		r.deploy(bad)
		r.buy(1, 1, 100)
		r.repair("rollback", good, "--savepoint", r.savepoints()[0])
		r.want(rows)
	}
}

func TestASecondRepairKeepsTheFirst(t *testing.T) {
	r := newMarketRig(t)
	once, twice := fmt.Sprintf(soldADay, "1", "buys"), fmt.Sprintf(soldADay, "2", "buys")
	good, bad, added := fmt.Sprintf(sold, allBuys), fmt.Sprintf(sold, smallBuys), "SELECT 0, COUNT(*) FROM buys"
	r.buy(1, 1, 1)
	r.buy(2, 1, 2)
	first := r.with(good, once)
	r.deploy(first)
	r.deploy(r.with(bad, once))
	r.buy(3, 1, 100)
	r.repair("rebuild", r.with(bad, twice, added))
	r.want("1=3", "1=2 2=4", "0=3")
	r.trim("buys", 1)

	fixed, from := r.with(good, twice, added), r.savepoints()[0]
	r.refuses([]string{"rebuild", fixed}, "weir rebuild "+fixed+" --from "+from)
	r.refuses([]string{"rebuild", fixed, "--from", from, "--also=all"}, "--accept=later-repair", "is newer than savepoint")
	r.refuses([]string{"rebuild", r.with(good, twice, added+" WHERE n > 0"), "--from", from}, "lost-history:c")
	r.refuses([]string{"rollback", first}, "--accept=later-repair")
	r.repair("rebuild", fixed, "--from", from)
	r.buy(4, 1, 4)
	r.want("1=107", "1=2 2=4 3=200", "0=4")
}

func TestARebuildThatCanCorrectNothingNamesTheSavepoint(t *testing.T) {
	r := newMarketRig(t)
	r.tables = strings.Replace(marketTables, "'json'",
		"'json', 'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'c'", 1)
	good := r.with(fmt.Sprintf(sold, allBuys))
	r.buy(1, 1, 1)
	r.deploy(good)
	r.trim("buys", 1)
	r.deploy(r.with(fmt.Sprintf(sold, smallBuys)))
	r.buy(1, 1, 100)
	r.settle()
	r.deploy(good)

	before := r.savepoints()
	r.refuses([]string{"rebuild", good}, "cannot correct any output", "--from "+before[0]+" --also a")
	if after := r.savepoints(); !slices.Equal(after, before) {
		t.Errorf("the savepoints have changed from %v to %v", before, after)
	}
	r.says("v1", []string{"rebuild", good, "--yes", "--from", before[0], "--also", "a"}, exitFine, "is rebuilt")
	r.want("1=101")
}

func TestARebuildRemembersAFormerTopic(t *testing.T) {
	r := newMarketRig(t)
	total, days := fmt.Sprintf(sold, allBuys), fmt.Sprintf(soldADay, "1", "buys")
	r.buy(1, 1, 1000)
	r.buy(2, 1, 100)
	r.deploy(r.with(total, days))

	r.input, r.tables = "buys2", strings.Replace(marketTables, "'buys'", "'buys2'", 1)
	moved := r.with(total, days)
	r.refuses([]string{"rebuild", moved}, "will lose the records of topic buys", "lost-history:a")
	r.crash()
	r.deployed = time.Now()
	flag := offered(t, "--accept-loss=buys", "plan", moved, "--against", "checkpoint")
	r.crash, _ = r.background("processing", "run", moved, "--take-over", flag)
	for day := 2; day <= 4; day++ {
		r.buy(day, 1, 1)
	}
	r.settle()
	r.deploy(moved)

	r.refuses([]string{"rebuild", r.with(fmt.Sprintf(sold, "n > -1"), days)}, "former input buys", "lost-history:a")
	r.refuses([]string{"rebuild", r.with(total, days, total)}, "former input buys", "lost-history:c")
	r.repair("rebuild", r.with(total, fmt.Sprintf(soldADay, "2", "buys")), "--also=all")
	r.want("1=1103", "1=1000 2=101 3=2")
}

func TestATrimmedTableComesFromTheState(t *testing.T) {
	t.Parallel()
	for _, place := range []string{"--in-job=false", "--in-job"} {
		t.Run(place, func(t *testing.T) {
			r := newMarketRig(t)
			kept := fmt.Sprintf(byPrice, "price > 0")
			for id := 1; id <= 3; id++ {
				r.setItem(id, 10*id, "x")
				r.buy(id, id, 1)
			}
			r.deploy(r.with(fmt.Sprintf(byPrice, "id > 1"), fmt.Sprintf(soldADay, "1", "priced"), kept))
			r.trim("items", 3)

			fixed := r.with(fmt.Sprintf(byPrice, "id < 3"), fmt.Sprintf(soldADay, "price", "priced"), kept)
			r.says("v1", []string{"rebuild", fixed, "--dry-run", "--accept=timing"}, exitFine, "items come from the job's state")
			r.repair("rebuild", fixed, "--accept=timing", "--since=2024-03-02", place)
			r.want("10=1 20=1", "1=1 2=20", "10=1 20=1 30=1")
			r.setItem(1, 20, "x")
			r.buy(4, 2, 1)
			r.want("20=2", "1=1 2=20 3=30", "20=2 30=1")
		})
	}
}

func TestAJoinWithAStreamNeedsOnlyTheStoredRows(t *testing.T) {
	r := newMarketRig(t)
	const joined = "SELECT price, COUNT(n) * %d FROM items i LEFT JOIN buys ON item = i.id GROUP BY price"
	r.setItem(1, 10, "x")
	r.setItem(2, 20, "x")
	r.buy(1, 1, 1)
	r.deploy(r.with(fmt.Sprintf(joined, 1), fmt.Sprintf(byPrice, "id > 1")))
	r.trim("items", 2)
	r.repair("rebuild", r.with(fmt.Sprintf(joined, 2), fmt.Sprintf(byPrice, "id > 1")))
	r.want("10=2 20=0", "20=1")

	r.trim("buys", 1)
	r.repair("rebuild", r.with(fmt.Sprintf(joined, 2), fmt.Sprintf(byPrice, "id > 0")))
	r.setItem(1, 30, "x")
	r.buy(1, 2, 1)
	r.want("20=2 30=2", "20=1 30=1")
}

func TestTheReplayOfACompactedStreamNeedsConsent(t *testing.T) {
	r := newMarketRig(t)
	r.input, r.tables = "keyed", strings.Replace(marketTables, "'buys'", "'keyed'", 1)
	r.kafka.CreateExactTopic(r.input, 1, "cleanup.policy=compact")
	good := r.with(fmt.Sprintf(sold, allBuys))
	r.deploy(good)
	r.deploy(r.with(fmt.Sprintf(sold, smallBuys)))
	for _, key := range []string{"first", "twice", "twice", "last"} {
		r.send(r.input, []byte(key), `{"item":1,"n":1,"ts":"2024-03-01 12:00:00"}`)
	}
	r.settle()
	from := "--from=" + r.savepoints()[0]
	r.says("v1", []string{"rebuild", good, from, "--dry-run"}, exitFine)

	r.fake.Compact()
	r.refuses([]string{"rebuild", good, from}, "compaction has removed", "--accept=lost-history")
	r.refuses([]string{"rollback", good}, "compaction has removed", "--accept=lost-history")
}

func TestANewColumnChangesOnlyItsQuery(t *testing.T) {
	r := newMarketRig(t)
	r.send("items", []byte(`{"id":1}`), `{"op":"c","after":{"id":1,"price":10,"stock":7}}`)
	r.buy(1, 1, 1)
	r.deploy(r.with(prices, "SELECT id, price FROM items"))
	r.trim("items", 1)

	r.tables = strings.Replace(marketTables, "price INT", "price INT, stock INT", 1)
	r.repair("rebuild", r.with(prices, "SELECT id, stock FROM items"))
	r.want("1=10", "1=7")
}

func TestARebuildReadsATableAgainAfterItsOptionsHaveChanged(t *testing.T) {
	r := newMarketRig(t)
	r.setItem(1, 10, "x")
	r.deploy(r.with(fmt.Sprintf(bodySizes, "1")))
	r.tables = strings.Replace(marketTables, "'drop'", "'fail'", 1)
	r.deploy(r.with(fmt.Sprintf(bodySizes, "1")))

	for i, want := range []int{0, 1} {
		fixed := r.with(fmt.Sprintf(bodySizes, fmt.Sprint(2+i)))
		plan := decoded[upgrade.Rebuild](t, r.says("v1", []string{"rebuild", fixed, "--dry-run", "-o=json"}, exitFine))
		if len(plan.StoredTables) != want {
			t.Fatalf("rebuild %d takes the tables %v from the state", i+1, plan.StoredTables)
		}
		r.repair("rebuild", fixed)
	}
	r.want("1=3")
}

func TestSinceProtectsRowsAfterTheLossOfATable(t *testing.T) {
	r := newMarketRig(t)
	for id := 1; id <= 2; id++ {
		r.setItem(id, id, "x")
	}
	for day := 1; day <= 3; day++ {
		r.buy(day, 1, 100)
		r.buy(day, 2, 1)
	}
	r.deploy(r.with(fmt.Sprintf(soldADay, "1", "priced")))
	r.trim("items", 1)

	// The last item of each price depends on the order of the changes, so the topic is read.
	fixed := r.with(fmt.Sprintf(soldADay, "2", "priced"), "SELECT price, id FROM items")
	r.refuses([]string{"rebuild", fixed, "--accept=timing"}, "lost row of table items")
	r.repair("rebuild", fixed, "--accept=timing,lost-history", "--since=2024-03-02")
	r.want("1=101 2=2")
}

func TestAReplayWithFewerTableRowsNeedsConsent(t *testing.T) {
	r := newMarketRig(t)
	r.setItem(1, 1, "x")
	r.setItem(2, 1, "large")
	r.setItem(2, 2, "__debezium_unavailable_value")
	r.setItem(3, 1, "x")
	r.deploy(r.with(fmt.Sprintf(bodySizes, "1")))
	r.fake.Compact()

	const numbers = "the replay has 2 rows of table items, and the job has 3"
	r.refuses([]string{"rebuild", r.running}, numbers, "--accept=lost-history")
	r.repair("rebuild", r.with(fmt.Sprintf(bodySizes, "2")))
	r.want("1=2 2=10 3=2")

	inJob := []string{"rebuild", r.running, "--yes", "--in-job"}
	r.says("v1", inJob, exitDecide, numbers)
	if rows := r.rowsOf("a"); rows != "1=2 2=10 3=2" {
		t.Fatalf("without consent, the rows have become %s", rows)
	}
	r.says("v1", append(inJob, "--accept=lost-history"), exitFine)
	r.want("1=2 3=2")
}
