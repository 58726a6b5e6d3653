package settled

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// sendRates gives the job one rate after another, without a checkpoint.
func (j job) sendRates(rates ...int) {
	for _, rate := range rates {
		j.send("rates", 1, fmt.Sprint(`"currency":1,"rate":`, rate))
		must(j.t, j.Settle(j.t.Context()))
	}
}

func (j job) wantTotals(want ...int) {
	j.t.Helper()
	j.commit()
	if got := j.totals(); !slices.Equal(got, want) {
		j.t.Errorf("the totals are %v, want %v", got, want)
	}
}

func TestACorrectedRowIsNotDeleted(t *testing.T) {
	const quotients = `(SELECT id, 60 / rate AS q FROM rates) r ON r.id = o.currency`
	const guarded = `SELECT r.id, 60 / NULLIF(rate, 0) FROM rates r `
	for name, query := range map[string]string{
		"map":           `SELECT id, 60 / rate FROM rates`,
		"filter":        guarded + `WHERE 60 / rate > 0`,
		"list":          `SELECT id, n FROM rates, UNNEST(ARRAY[60 / rate]) AS u(n)`,
		"other key":     `SELECT currency, 60 / rate FROM rates`,
		"before a join": `SELECT o.id, q FROM orders o JOIN ` + quotients,
		"left join":     `SELECT o.id, COALESCE(q, -1) FROM orders o LEFT JOIN ` + quotients,
		"behind a join": `SELECT o.id, 60 * amount / rate FROM orders o JOIN rates r ON r.id = o.currency`,
		"join key":      guarded + `JOIN orders o ON o.id = 1 / rate`,
		"condition":     guarded + `JOIN orders o ON o.id = r.currency - 1 AND amount / rate = 0`,
		"shared topic":  `SELECT id, 60 / rate FROM rates; INSERT INTO totals SELECT id, amount FROM orders WHERE id > 5`,
	} {
		for _, clock := range []string{"", eventTime} {
			t.Run(name, func(t *testing.T) {
				graph := compile(t, "INSERT INTO totals "+query, "POLICY", deadLetters, "CLOCK", clock)
				j := start(t, offline.Options{Graph: graph, Subtasks: 2})
				j.sendRates(12)
				if strings.Contains(query, "orders") {
					j.sendOrders(1)
				}
				j.wantTotals(5)

				j.sendRates(0, 6)
				j.wantTotals(5, 10)
				if n := j.notices(notice.ErrorReplaced); n != 1 {
					t.Errorf("the notice counts %d rows, want 1", n)
				}

				j.sendRates(0)
				j.wantTotals(5, 10, deleted)
				j.sendRates(3)
				j.wantTotals(5, 10, deleted, 20)
				j.sendRates(0)
				j.send("rates", 1, "")
				j.wantTotals(5, 10, deleted, 20, deleted)
				if n := len(j.Output("dead")); n != 1 {
					t.Errorf("%d dead letters, want 1", n)
				}
			})
		}
	}
}

const payments = `CREATE TABLE payments (id INT, cents INT)
  WITH ('connector' = 'kafka', 'topic' = 'payments', 'format' = 'json');`

func TestADivisorMayPassZero(t *testing.T) {
	for _, ttl := range []string{"'0'", "'1 d'"} {
		query := payments +
			`INSERT INTO totals SELECT id, 60 / n
FROM (SELECT id, SUM(cents) n FROM payments GROUP BY id HAVING SUM(cents) < 99)`
		j := start(t, offline.Options{Graph: compile(t, query, "'0'", ttl)})
		for _, cents := range []int{12, -12, 6} {
			j.send("payments", 1, fmt.Sprint(`"cents":`, cents))
		}
		j.wantTotals(5, 10)
	}
}

func TestAJobThatStopsAtARowDoesNotDeleteIt(t *testing.T) {
	graph := compile(t, `INSERT INTO totals SELECT id, 60 / rate FROM rates`)
	j := start(t, offline.Options{Graph: graph, Unaligned: true})
	j.sendRates(12, 0)
	must(t, j.Checkpoint(t.Context()))
	must(t, j.Restart(j.Options()))
	if err := j.Commit(t.Context()); err == nil || !slices.Equal(j.totals(), []int{5}) {
		t.Errorf("the job has published %v, and ends with %v", j.totals(), err)
	}
}

func TestAnotherInputCancelsAHeldTombstone(t *testing.T) {
	j := start(t, offline.Options{Graph: compile(t, `INSERT INTO totals SELECT id, 60 / rate FROM rates;
INSERT INTO totals SELECT id, amount FROM orders`, "POLICY", deadLetters)})
	j.sendRates(12, 0)
	j.send("orders", 1, `"amount":7`)
	j.wantTotals(5, 7)
}

func TestDroppedNullsAreCounted(t *testing.T) {
	for topic, query := range map[string]string{
		"rates": "SELECT id, rate FROM rates", "payments": "SELECT id, cents FROM payments",
		"orders": "SELECT a.id, a.amount FROM orders a JOIN rates b ON a.currency = b.currency",
	} {
		j := start(t, offline.Options{Graph: compile(t, "SET 'table.exec.sink.not-null-enforcer' = 'DROP';"+payments+
			"INSERT INTO totals "+query, "total BIGINT", "total BIGINT NOT NULL")})
		if topic == "orders" {
			j.sendRates(1)
		}
		for _, value := range []string{"5", "null", "6"} {
			j.send(topic, 1, fmt.Sprintf(`"currency":1,"rate":%s,"cents":%[1]s,"amount":%[1]s`, value))
			j.commit()
		}
		if n := j.notices(notice.NullDropped); n != 1 || j.lastTotal() != 6 {
			t.Errorf("%s: the notice counts %d rows, and the totals are %v", query, n, j.totals())
		}
	}
}

func TestAUnionAndAnotherKeyKeepEveryUpdate(t *testing.T) {
	for _, query := range []string{
		"SELECT currency, rate FROM rates", "SELECT id, rate FROM rates UNION ALL SELECT id, amount FROM orders",
	} {
		j := start(t, offline.Options{Graph: compile(t, "INSERT INTO totals "+query), Subtasks: 2})
		for rate := range 3 {
			j.sendRate(rate)
		}
		j.send("rates", 1, "")
		j.wantTotals(0, 1, 2, deleted)
	}
}

// toDatabase are the replacements that make totals a table in PostgreSQL.
var toDatabase = []string{
	"UPSERTS, 'topic' = 'totals'",
	"'connector' = 'jdbc', 'url' = 'postgres://localhost/db', 'table-name' = 't', 'topic' = 'totals'",
}

func deletes(r record.Record) bool { return r.Value == nil && !deletion.IsProvisional(&r, "totals") }

// A unique index may need the deletion before the next record.
func TestADatabaseGetsTheTombstoneOfABadRowInItsPlace(t *testing.T) {
	const quotients = `(SELECT id, currency, 60 / rate AS q FROM rates) r`
	for _, join := range []string{"", " LEFT JOIN orders o ON o.id = r.currency"} {
		graph := compile(t, "INSERT INTO totals SELECT r.id, q FROM "+quotients+join, toDatabase...)
		j := start(t, offline.Options{Graph: graph})
		j.sendRates(12, 0, 6)
		j.wantTotals(5, deleted, 10)
		if slices.ContainsFunc(j.Output("totals"), deletes) || !topology.TombstonesOf(graph, "totals").OfErrors {
			t.Errorf("with %q, the tombstone is plain, or the sink does not expect it", join)
		}
	}
}

// The sink explains a violation of a unique index only if it expects such rows.
func TestADatabaseExpectsBadRowsOnTheRightSide(t *testing.T) {
	graph := compile(t, `INSERT INTO totals SELECT o.id, q
FROM orders o JOIN (SELECT id, 60 / rate AS q FROM rates) r ON r.id = o.currency`, toDatabase...)
	if !topology.TombstonesOf(graph, "totals").OfErrors {
		t.Error("the sink expects no bad rows")
	}
}

func TestAnInheritedHeaderMakesNoTombstoneProvisional(t *testing.T) {
	j := start(t, offline.Options{Graph: compile(t, "INSERT INTO totals SELECT id, rate FROM rates", toDatabase...)})
	j.sendRates(1)
	tombstone := record.Record{Key: []byte(`{"id":1}`), Timestamp: j.Now().UnixMilli()}
	_, err := j.Append("rates", deletion.Provisional(tombstone, "totals"))
	must(t, err)

	j.commit()
	if !slices.ContainsFunc(j.Output("totals"), deletes) {
		t.Error("the database keeps the row")
	}
}

// Each rate takes the key before the previous one leaves it.
func TestAKeyThatChangesHandsIsNotDeleted(t *testing.T) {
	graph := compile(t, "INSERT INTO totals SELECT currency, rate FROM rates")
	for seed := range max(testrun.Seeds(t, 6), 3) {
		j := start(t, randomOptions(graph, seed))
		for id := range 20 {
			j.send("rates", id, fmt.Sprint(`"currency":1,"rate":`, id))
			j.send("rates", id-1, "")
			j.disturb(func() {})
		}
		j.commit()
		if slices.Contains(j.totals(), deleted) || j.lastTotal() != 19 {
			t.Errorf("seed %d: the totals are %v", seed, j.totals())
		}
	}
}

// The row is absent while only some orders have the latest rate, and for the rate 0.
func TestADatabaseGetsOnlyLastingDeletions(t *testing.T) {
	graph := compile(t, spread+`SELECT currency, whole FROM spread WHERE whole > 0`, toDatabase...)
	restored := 0
	for seed := range max(testrun.Seeds(t, 6), 3) {
		j := start(t, randomOptions(graph, seed))
		j.sendOrders(orders)
		j.commit()
		for _, rate := range []int{1, 2, 3, 0} {
			j.sendRate(rate)
			restored += j.disturb(func() {})
		}
		j.commit()

		all := j.Output("totals")
		if at := slices.IndexFunc(all, deletes); at != len(all)-1 {
			t.Errorf("seed %d: the first plain tombstone is at index %d of %v", seed, at, j.totals())
		}
		if !deletion.IsRepeated(&all[len(all)-1], "totals") {
			t.Errorf("seed %d: the last tombstone lacks its header", seed)
		}
	}
	if restored == 0 {
		t.Error("no crash has restored an unsettled checkpoint")
	}
}
