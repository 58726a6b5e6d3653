package sql

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

func TestEachCallInAColumnHasItsOwnResult(t *testing.T) {
	const withArgument = "CREATE FUNCTION ticket(x BIGINT) RETURNS BIGINT LANGUAGE GO; "
	const computed = declaredFunctions + "CREATE TABLE u (n INT, a AS ticket(), b AS ticket()); "
	const two, one = `{"a":1,"b":2}`, `{"a":1,"b":1}`

	for _, c := range [][2]string{
		{declaredFunctions + "SELECT ticket() AS a, ticket() AS b FROM t", two},
		{declaredFunctions + "SELECT same(ticket()) AS a, same(ticket()) AS b FROM t", two},
		{declaredFunctions + "SELECT same(ticket()) AS a, even(ticket()) AS b FROM t", two},
		{declaredFunctions + "SELECT ARRAY[ticket(), ticket(), ticket()] AS a FROM t", `{"a":[1,2,3]}`},
		{declaredFunctions + "SELECT * FROM (VALUES (ticket(), ticket())) AS v (a, b)", two},
		{declaredFunctions + "SELECT ticket() AS a, ticket() AS b FROM t GROUP BY n", two},
		{declaredFunctions + "SELECT ticket() AS a, ticket() AS b FROM t ORDER BY n LIMIT 1", two},
		{declaredFunctions + "SELECT ticket() AS a, ticket() AS b FROM t JOIN u ON t.n = u.n", two},
		{declaredFunctions + "SELECT ticket() AS a, ticket() AS b FROM t WHERE n IN (SELECT n FROM u)", two},
		{declaredFunctions + "SELECT a, a AS b FROM (SELECT ticket() AS a FROM t)", one},
		{withArgument + "SELECT ticket(n) AS a, ticket(n) AS b FROM t WHERE ticket(n) = 1 AND ticket(n) < 2", two},
		{withArgument + "SELECT ticket(n) AS a, ticket(n) AS b FROM t GROUP BY ticket(n)", one},
		{computed + "SELECT a, b FROM u", two},
		{computed + "SELECT a, b FROM u WHERE a < b", two},
		{computed + "SELECT a, b FROM u WHERE b = 1", `{"a":2,"b":1}`},
		{computed + "SELECT a, a AS b FROM u", one},
	} {
		if got := askWithFunctions(t, c[0]); got != c[1] {
			t.Errorf("%s\ngot %s, want %s", strings.TrimPrefix(c[0], declaredFunctions), got, c[1])
		}
	}
}

func TestThePartsOfAResultComeFromOneCall(t *testing.T) {
	plan := askWithFunctions(t, "CREATE FUNCTION same(x BIGINT) RETURNS ROW<a INT, b ARRAY<INT>> LANGUAGE GO; "+
		"EXPLAIN SELECT same(n).a, same(n).b[1], same(n) FROM t")
	if strings.Count(plan, "function: same") != 1 {
		t.Errorf("want one call in\n%s", plan)
	}
}

// In these queries, {x} is a call for the column x. A release has made one call for all of them, as
// it is still made for a computed column.
var queriesWithRepeats = []string{
	"SELECT b, SUM(a) FROM (SELECT {payer} AS a, {payer} + 1 AS b FROM payments) GROUP BY b",
	`SELECT MIN(a), SUM(b) FROM (SELECT {payer} + amount * 10 AS a, {payer} AS b, ts FROM payments)
	 GROUP BY SESSION(ts, INTERVAL '1' HOUR)`,
	"SELECT id, {owner} + {owner} + {owner} FROM accounts",
	"SELECT b, SUM(a) FROM (SELECT {owner} AS a, {owner} + 1 AS b FROM accounts WHERE {owner} > 2) GROUP BY b",
	"SELECT b, SUM(a) FROM (SELECT {owner} AS a, even({owner} * 2) AS b FROM accounts) GROUP BY b",
	`SELECT amount, SUM(a) FROM payments JOIN (SELECT {owner} + balance AS a, {owner} AS b FROM accounts)
	 ON payer = b GROUP BY amount`,
	`SET 'weir.optimizer.prune_state' = 'true'; SELECT amount, SUM(a) FROM payments
	 JOIN (SELECT {owner} + balance AS a, {owner} AS b FROM accounts) ON payer = b GROUP BY amount`,
}

func TestAJobWithOneCallForSeveralColumnsContinues(t *testing.T) {
	call := regexp.MustCompile(`\{(\w+)\}`)
	declare := strings.NewReplacer(
		"payer INT,", "payer INT, payer_once AS same(payer),", "owner INT,", "owner INT, owner_once AS same(owner),")

	for i, text := range queriesWithRepeats {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			b := newBank(t, uint64(i))
			b.start(declaredFunctions + declare.Replace(bankScript(call.ReplaceAllString(text, "${1}_once"))))
			b.feed(20)
			b.commit()
			b.feedWithCrashes()

			script := declaredFunctions + bankScript(call.ReplaceAllString(text, "same($1)"))
			b.expectNothingLost(b.Plan().Blueprint(), script)
			o := b.Options()
			o.Graph = b.options(script).Graph
			must(t, b.Restart(o))
			b.feed(20)
			b.expectRowsOf(script)
		})
	}
}

// The file has one call for each pair. No recomputation could restore its groups, whose rows expire.
func TestStoredResultsOfOneCallServeSeveralColumns(t *testing.T) {
	const text = `SELECT b % 3, SUM(a) FROM (SELECT same(n) AS a, same(n) + 1 AS b
		FROM (SELECT COUNT(*) AS n FROM payments GROUP BY payer) WHERE same(n) <> 2) GROUP BY b % 3`
	const expiring = "ttl' = '1 h'; SET 'weir.order' = 'time'"
	script := declaredFunctions + strings.Replace(bankScript(text), "ttl' = '0'", expiring, 1)

	b := newBank(t, 1)
	b.start(script)
	b.feed(12)
	b.commit()

	saved := storedCheckpoint(t, "testdata/shared-calls-1.json", b.Job)
	stored, err := topology.ParseBlueprint([]byte(saved.Blueprint))
	must(t, err)
	b.expectNothingLost(stored, script)

	must(t, b.Restore(saved, b.Options()))
	b.feed(20)
	b.expectRowsOf(script)
}

// expectNothingLost fails unless each step of a script continues without a recomputation or a warning.
func (b *bankJob) expectNothingLost(stored *topology.Blueprint, script string) {
	b.t.Helper()
	now := load(b.t, "job.sql", script).Graph
	list := topology.Compare(stored, now.Blueprint(), func(string) bool { return false })
	for _, step := range list {
		must(b.t, topology.RefuseUsualWaiting(&step))
		for _, c := range step.Changes {
			if c.Warning || c.Fate != verb.Kept && c.Fate != verb.Migrated {
				b.t.Error(c)
			}
		}
	}
}

func TestRecordsThatWaitBehindARepeatGetItsResult(t *testing.T) {
	const text = "SELECT b, SUM(a) FROM (SELECT @ AS a, even(@ * 2) AS b FROM %s) GROUP BY b"
	for _, c := range [][2]string{
		{"payer", "payments"}, {"n", "(SELECT payer + 1 AS n FROM payments)"},
		{"owner", "accounts"}, {"n", "(SELECT COUNT(*) AS n FROM payments GROUP BY payer)"},
	} {
		t.Run(c[1], func(t *testing.T) {
			script := declaredFunctions + bankScript(strings.ReplaceAll(fmt.Sprintf(text, c[1]), "@", "same("+c[0]+")"))
			b := newBank(t, 1)
			b.start(script)
			now := b.Options()

			before := now
			before.Graph = load(t, "job.yaml", withoutRepeat(askWithFunctions(t, script+"; EXPLAIN"))).Graph
			before.Unaligned = true
			must(t, b.Restart(before))
			b.feedUntilRecordsWaitFor("res-from-select-even")

			must(t, b.Restart(now))
			b.feed(10)
			b.expectRowsOf(script)
		})
	}
}

// withoutRepeat returns the pipeline file that a release has made of the same script.
func withoutRepeat(pipeline string) string {
	return regexp.MustCompile(`  [\w-]+-again:\n(    .*\n)+|-again|_call2`).ReplaceAllString(pipeline, "")
}

// feedUntilRecordsWaitFor ends with a checkpoint that has in-flight records for a step.
func (b *bankJob) feedUntilRecordsWaitFor(step string) {
	for range 100 {
		b.feed(4)
		must(b.t, b.Step(b.t.Context(), b.random.IntN(40)))
		must(b.t, b.Checkpoint(b.t.Context()))

		saved, err := b.Save()
		must(b.t, err)
		if strings.Contains(fmt.Sprint(saved.InFlight), "operator "+step+" ") {
			return
		}
	}
	b.t.Fatalf("no record has waited for %s", step)
}
