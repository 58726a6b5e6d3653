package settled

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// Each order gets the long note of its rate, so manyOrders exceed the memory of the output twice.
const notes = byForeignKey + `CREATE TABLE notes (id INT PRIMARY KEY, rate INT, note STRING)
  WITH (UPSERTS, 'topic' = 'notes', 'weir.emit' = 'on_checkpoint');
INSERT INTO notes SELECT id, rate, note FROM priced;`

func TestRowsBeyondTheMemoryWaitOnDisk(t *testing.T) {
	testrun.Slow(t)
	for _, crashes := range []bool{false, true} {
		j := start(t, offline.Options{SettleTimeout: never, Graph: compile(t, notes)})
		j.sendOrders(manyOrders)
		j.commit()

		j.interrupt(1)
		for !j.HasHeldBlocks() && len(j.Output("notes")) == 0 {
			must(t, j.Checkpoint(t.Context()))
		}
		if n := len(j.Output("notes")); n > 0 {
			t.Fatalf("%d rows are written in the middle of the change", n)
		}
		if crashes {
			o := j.Options()
			o.Subtasks = 2
			must(t, j.Restart(o))
		}
		j.commit()

		keys := map[string]bool{}
		for _, r := range j.Output("notes") {
			keys[string(r.Key)] = true
		}
		if n := len(j.Output("notes")); n != manyOrders || len(keys) != n || j.notices(notice.UnsettledWritten) != 0 {
			t.Errorf("%d records have %d keys, with %d notices", n, len(keys), j.notices(notice.UnsettledWritten))
		}
	}
}

// Each order also has the total of all orders, so the second join repeats the orders for each part of
// the first.
func TestOnlyTheLastOfTheRowsOnDiskIsWritten(t *testing.T) {
	const rows = 100
	j := start(t, offline.Options{SettleTimeout: never, Graph: compile(t, byForeignKey+`
CREATE TABLE notes (id INT PRIMARY KEY, total BIGINT, note STRING) WITH (UPSERTS, 'topic' = 'notes');
CREATE VIEW sums AS SELECT currency, SUM(IF(note = '', 0, rate)) AS total FROM priced GROUP BY currency;
INSERT INTO notes SELECT id, total, REPEAT('x', 100000) FROM orders o JOIN sums s ON s.currency = o.currency;`)})
	j.sendOrders(rows)
	j.commit()

	j.interrupt(1)
	spilled := false
	for j.HasInFlight() {
		spilled = spilled || j.HasHeldBlocks()
		must(t, j.Checkpoint(t.Context()))
	}
	j.commit()

	isWhole := func(r record.Record) bool { return bytes.Contains(r.Value, fmt.Appendf(nil, `"total":%d,`, rows)) }
	all := j.Output("notes")
	if whole := len(slices.DeleteFunc(slices.Clone(all), isWhole)) == 0; !whole || len(all) != rows || !spilled {
		t.Errorf("%d records are written; all are whole: %t; some have waited on disk: %t", len(all), whole, spilled)
	}
}

func TestRowsBeyondTheMemoryAreWrittenAfterHalfAMinute(t *testing.T) {
	const rows = 2 * manyOrders
	j := start(t, offline.Options{SettleTimeout: never, Graph: compile(t, notes)})
	j.sendOrders(rows)
	j.commit()

	j.interrupt(1)
	j.Wait(30 * time.Second)
	for len(j.Output("notes")) == 0 {
		must(t, j.Checkpoint(t.Context()))
	}
	if n := len(j.Output("notes")); n == rows || j.notices(notice.UnsettledWritten) != int64(n) {
		t.Errorf("%d rows are written, and the notice counts %d", n, j.notices(notice.UnsettledWritten))
	}
	j.commit()
	if n := len(j.Output("notes")); n != rows {
		t.Errorf("%d rows are written, want %d", n, rows)
	}
}

// The keys take more than the memory for tombstones. Every second one returns before the checkpoint.
func TestTombstonesBeyondTheMemoryWaitOnDisk(t *testing.T) {
	testrun.Slow(t)
	const rows = 400
	const database = "'connector' = 'jdbc', 'url' = 'postgres://localhost/db', 'table-name' = 't'"
	for _, table := range []string{"UPSERTS", database} {
		j := start(t, offline.Options{Graph: compile(t, `
CREATE TABLE notes (note STRING PRIMARY KEY, id INT) WITH (`+table+`, 'topic' = 'notes');
INSERT INTO notes SELECT note, id FROM rates`)})
		note := func(id int) string { return fmt.Sprintf(`"note":"%d%s"`, id, strings.Repeat("x", 30_000)) }
		for id := range rows {
			j.send("rates", id, note(id))
			j.send("rates", id, "")
		}
		for id := range rows / 2 {
			j.send("rates", 2*id, note(2*id))
		}
		j.commit()

		deleted, present := 0, map[string]bool{}
		for _, r := range j.Output("notes") {
			if r.Value != nil {
				present[string(r.Key)] = true
			} else if !deletion.IsProvisional(&r, "notes") {
				delete(present, string(r.Key))
				deleted++
			}
		}
		if deleted != rows/2 || len(present) != rows/2 || j.notices(notice.DeletedEarly) != 0 {
			t.Errorf("with %s, %d rows are deleted and %d are left, with %d notices",
				table, deleted, len(present), j.notices(notice.DeletedEarly))
		}
	}
}

func TestASharedTopicGetsNoPartOfAChange(t *testing.T) {
	testrun.Slow(t)
	graph := compile(t, byForeignKey+revenue+`INSERT INTO totals SELECT id, amount FROM orders WHERE id > 1000;`)
	restored := 0
	for seed := range max(testrun.Seeds(t, 6), 3) {
		restored += changeRates(start(t, randomOptions(graph, seed)), false)
	}
	if restored == 0 {
		t.Error("no crash has restored an unsettled checkpoint")
	}
}

// Net changes must not move the row of one statement behind a later row of the other.
func TestTheLaterStatementWinsInASharedTopic(t *testing.T) {
	j := start(t, offline.Options{Subtasks: 2, Graph: compile(t, `
INSERT INTO totals SELECT currency, SUM(rate) FROM rates GROUP BY currency;
INSERT INTO totals SELECT id, amount FROM orders`)})
	j.sendRates(1, 2)
	j.send("orders", 1, `"amount":7`)
	j.wantTotals(7)

	j.send("orders", 1, `"amount":8`)
	must(t, j.Settle(t.Context()))
	j.sendRates(3)
	j.wantTotals(7, 3)
}

func TestTopicsByRowGetNoPartOfAChange(t *testing.T) {
	graph := compile(t, byForeignKey+`CREATE TABLE routed (topic STRING METADATA, id INT PRIMARY KEY, total BIGINT)
  WITH (UPSERTS, 'topic' = 'totals;others');
INSERT INTO routed SELECT IF(total >= 1000, 'totals', 'others'), currency, total FROM
  (SELECT currency, SUM(IF(note = '', 0, amount * rate)) AS total FROM priced GROUP BY currency);`)
	for seed := range testrun.Seeds(t, 6) {
		j := start(t, randomOptions(graph, seed))
		changeRates(j, false)
		if others := j.Output("others"); len(others) > 0 {
			t.Errorf("seed %d: the other topic has %v", seed, others)
		}
	}
}

// Each transfer has a debit and a credit, and the TTL is too long to matter. The view used has the same
// rows as balances, but its filter could tell whether a balance has started again.
const balances = `CREATE TABLE transfers (id INT, payee INT, cents INT)
  WITH ('connector' = 'kafka', 'topic' = 'transfers', 'format' = 'json');
CREATE VIEW balances AS SELECT id, SUM(cents) AS balance, COUNT(*) AS legs FROM
  (SELECT id, -cents AS cents FROM transfers UNION ALL SELECT payee, cents FROM transfers) GROUP BY id;
CREATE VIEW used AS SELECT * FROM balances WHERE legs < 1000;`

// startSplitTransfer leaves the credit of a transfer waiting for a TTL, after its debit has passed.
// The account 1 seems expired, but a partition that cannot be read may still renew it.
func startSplitTransfer(t *testing.T, query string, replacements ...string) job {
	replacements = append([]string{"ttl' = '0'", "ttl' = '1 h'"}, replacements...)
	j := start(t, offline.Options{Graph: compile(t, balances+query, replacements...), Subtasks: 2})
	o := j.Options()
	o.Partitions["transfers"] = 2
	must(t, j.Restart(o))

	j.send("transfers", 1, `"payee":1,"cents":0`)
	for range 3 {
		j.Wait(time.Minute)
		j.commit()
	}
	j.Wait(56 * time.Minute)
	j.send("transfers", 2, `"payee":2,"cents":0`)
	for range 3 {
		j.Wait(15 * time.Second)
		j.commit()
	}

	j.Stall("transfers", 1, true)
	j.Wait(20 * time.Second)
	j.send("transfers", 2, `"payee":1,"cents":5`)
	must(t, j.Settle(t.Context()))
	must(t, j.Checkpoint(t.Context()))
	return j
}

// lastRows returns the total of each key.
func (j job) lastRows() map[string]int {
	rows := map[string]int{}
	for i, r := range j.Output("totals") {
		rows[string(r.Key)] = j.totals()[i]
	}
	return rows
}

func TestRowsWaitForATTLForHalfAMinute(t *testing.T) {
	j := startSplitTransfer(t, "INSERT INTO totals SELECT 1, SUM(balance) FROM used")
	before := len(j.Output("totals"))
	j.Wait(29 * time.Second)
	j.commit()
	if n := len(j.Output("totals")); n != before || !j.HasInFlight() || j.notices(notice.UnsettledHeld) == 0 {
		t.Fatalf("the totals are %v, with %d notices", j.totals(), j.notices(notice.UnsettledHeld))
	}

	j.Wait(time.Second)
	j.commit()
	if j.lastTotal() != -5 || j.notices(notice.UnsettledWritten) != 1 {
		t.Errorf("the totals are %v, with %d notices", j.totals(), j.notices(notice.UnsettledWritten))
	}
}

// The divisor is 0 only while the credit waits.
func TestAPartOfAChangeThatWaitsDoesNotStopTheJob(t *testing.T) {
	j := startSplitTransfer(t, "INSERT INTO totals SELECT 1, 60 / (SUM(balance) + 5) FROM used")
	j.Stall("transfers", 1, false)
	j.Wait(15 * time.Second)
	j.commit()
	if got := slices.Compact(j.totals()); !slices.Equal(got, []int{12}) {
		t.Errorf("the totals are %v", got)
	}
}

func TestAPartOfAChangeThatWaitsIsNoDeadLetter(t *testing.T) {
	j := startSplitTransfer(t, "INSERT INTO totals SELECT 1, 60 / (SUM(balance) + 5) FROM used",
		"'topic' = 'transfers'", "'topic' = 'transfers'"+deadLetters)
	j.Stall("transfers", 1, false)
	j.Wait(15 * time.Second)
	j.commit()
	if got := slices.Compact(j.totals()); !slices.Equal(got, []int{12}) || len(j.Output("dead")) > 0 {
		t.Errorf("the totals are %v, with %d dead letters", got, len(j.Output("dead")))
	}
}

// The row of the account 4 fails for good, when the sink has already waited for half a minute. If each
// such error made it wait again, a long backlog with bad rows would have no results.
func TestADeadLetterThatWaitsDoesNotHoldTheSinkAgain(t *testing.T) {
	j := startSplitTransfer(t, "INSERT INTO totals SELECT 1, SUM(legs * (2 / (4 - id))) FROM used",
		"'topic' = 'transfers'", "'topic' = 'transfers'"+deadLetters)
	j.Wait(30 * time.Second)
	j.commit()
	before := j.lastTotal()

	j.send("transfers", 2, `"payee":4,"cents":0`)
	j.commit()
	if j.lastTotal() != before+1 || !j.HoldsErrors() {
		t.Fatalf("the totals are %v, and the error waits: %t", j.totals(), j.HoldsErrors())
	}

	j.Wait(30 * time.Second)
	j.commit()
	if n := len(j.Output("dead")); n != 1 {
		t.Errorf("got %d dead letters", n)
	}
}

// A database asks for a pause of the input at an unsettled barrier. The credit could then never pass
// in a backlog, and the error would stop the job.
func TestAnErrorThatWaitsForAPartOfAChangeDoesNotPauseTheInput(t *testing.T) {
	j := startSplitTransfer(t, `INSERT INTO totals SELECT 1, 60 / (SUM(balance) + 5) FROM used;
CREATE TABLE copies (id INT) WITH ('connector' = 'kafka', 'topic' = 'copies', 'format' = 'json');
INSERT INTO copies SELECT id FROM transfers;`, toDatabase...)
	must(t, j.Checkpoint(t.Context()))

	before := len(j.Output("copies"))
	j.send("transfers", 2, `"payee":2,"cents":0`)
	for range 3 {
		must(t, j.Checkpoint(t.Context()))
	}
	if read := len(j.Output("copies")) - before; read != 1 || !j.HoldsErrors() {
		t.Fatalf("%d further records are read, and the error waits: %t", read, j.HoldsErrors())
	}

	j.Stall("transfers", 1, false)
	j.Wait(15 * time.Second)
	j.commit()
	if j.lastTotal() != 12 {
		t.Errorf("the totals are %v", j.totals())
	}
}

// Each version of an order has another currency. Every second one is deleted or filtered out.
func TestAJoinedRowThatReturnsNeverGoesBack(t *testing.T) {
	const currencies, versions = 8, 60
	graph := compile(t, `INSERT INTO totals SELECT o.id, amount + rate
FROM (SELECT * FROM orders WHERE MOD(amount, 2) = 0) o JOIN rates r ON r.id = o.currency`)
	if netted := topology.NettedSinks(graph); netted != nil {
		t.Fatalf("net changes would hide the versions of %v", netted)
	}

	for seed := range max(testrun.Seeds(t, 60), 6) {
		random := rand.New(rand.NewPCG(seed, 2))
		j := start(t, offline.Options{Graph: graph, Random: random, Subtasks: 4, Unaligned: seed%3 == 0})
		for id := range currencies {
			j.send("rates", id, `"rate":0`)
		}
		j.commit()
		for version := range versions + 1 {
			for id := range 3 {
				fields := fmt.Sprintf(`"currency":%d,"amount":%d`, random.IntN(currencies), version)
				if version%2 == 1 && seed%2 == 1 {
					fields = ""
				}
				j.send("orders", id, fields)
			}
			must(t, j.Step(t.Context(), random.IntN(3)))
		}
		j.disturb(func() {})
		j.commit()
		wantRisingTotals(j, versions)
	}
}

func wantRisingTotals(j job, last int) {
	j.t.Helper()
	byKey := map[string][]int{}
	for _, r := range j.Output("totals") {
		var row struct{ Total int }
		if r.Value != nil {
			must(j.t, json.Unmarshal(r.Value, &row))
			byKey[string(r.Key)] = append(byKey[string(r.Key)], row.Total)
		}
	}
	for key, total := range j.lastRows() {
		if !slices.IsSorted(byKey[key]) || total != last {
			j.t.Fatalf("the order %s had the versions %v, and ends with %d", key, byKey[key], total)
		}
	}
}
