package sql

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/invoke"
)

const declaredFunctions = `
CREATE FUNCTION same(x BIGINT) RETURNS BIGINT LANGUAGE GO WITH ('batch' = '3');
CREATE FUNCTION even(x BIGINT) RETURNS BIGINT LANGUAGE GO;
CREATE FUNCTION even_or_drop(x BIGINT) RETURNS BIGINT LANGUAGE GO WITH ('on_error' = 'drop');
CREATE FUNCTION ticket() RETURNS BIGINT LANGUAGE GO;
CREATE FUNCTION up_to(x BIGINT) RETURNS TABLE (i INT) LANGUAGE GO;
`

// goFunctions has the code of declaredFunctions. even fails for an odd number, and ticket has another
// result for each call.
func goFunctions(t *testing.T) *topology.Registry {
	var tickets atomic.Int64
	same := func(x json.RawMessage, _ int) ([]string, error) { return []string{string(x)}, nil }
	even := func(x json.RawMessage, n int) ([]string, error) {
		if n%2 != 0 {
			return nil, errors.New("odd")
		}
		return same(x, n)
	}

	var all []invoke.Function
	for name, body := range map[string]func(json.RawMessage, int) ([]string, error){
		"same": same, "even": even, "even_or_drop": even,
		"ticket": func(json.RawMessage, int) ([]string, error) { return []string{fmt.Sprint(tickets.Add(1))}, nil },
		"up_to":  func(_ json.RawMessage, n int) ([]string, error) { return []string{`{"i":1}`, `{"i":2}`}[:n], nil },
	} {
		call := func(e *invoke.Event, effects *invoke.Effects) error {
			var args struct{ X json.RawMessage }
			if err := json.Unmarshal(e.Value, &args); err != nil {
				return err
			}

			n, _ := json.Number(args.X).Int64() // any other value counts as 0
			results, err := body(args.X, int(n))
			for _, r := range results {
				effects.Results = append(effects.Results, invoke.Result{Value: []byte(r)})
			}
			return err
		}
		all = append(all, invoke.Function{Name: name, New: func() invoke.Func { return call }})
	}

	verbs, err := new(topology.Registry).WithFunctions(all...)
	must(t, err)
	return verbs
}

// withBuiltIns turns a query into its reference, which calls no function of the script.
var withBuiltIns = strings.NewReplacer(
	"same(", "ABS(", "even(", "ABS(", "even_or_drop(balance) >= 0", "balance % 2 = 0", "ticket()", "1",
	"LATERAL TABLE(up_to(", "UNNEST(ARRAY[IF(FALSE, ARRAY[0], NULL), ARRAY[1], ARRAY[1, 2]][1 + (", ")) AS u", ")]) AS u",
)

// queriesWithFunctions read the tables of bank.
var queriesWithFunctions = []string{
	"SELECT payer, same(same(amount) + 1) FROM payments",
	"SELECT payer, LAST_VALUE(same(amount)) FROM payments GROUP BY payer",
	"SELECT amount, even(amount / 4) FROM payments WHERE amount / 4 % 2 = 0 AND even(amount / 4) > 500",
	"SELECT amount, CASE WHEN payer % 2 = 1 THEN 0 WHEN even(payer) > 0 THEN same(60 / payer) END FROM payments",
	"SELECT amount, CASE same(payer) % 2 WHEN 1 THEN 7 ELSE even(payer) END FROM payments",
	"SELECT amount, COALESCE(NULLIF(payer % 2, 0), even(payer)) + IF(payer = 2, even(payer), 0) FROM payments",
	"SELECT amount, 1 FROM payments WHERE payer % 2 = 1 OR even(payer) > 2",
	"SELECT amount, 1 FROM payments WHERE NOT (payer % 2 = 0 AND even(payer) > 2)",
	"SELECT amount, 1 FROM payments WHERE same(payer) > 0 AND 60 / payer > 9 AND same(amount) > 0",
	"SELECT same(payer), same(SUM(same(amount))) FROM payments GROUP BY same(payer) HAVING same(COUNT(*)) > 1",
	"SELECT payer, SUM(even(payer)) FILTER (WHERE payer % 2 = 0) FROM payments GROUP BY payer",
	"SELECT COALESCE(same(payer), -1), COUNT(DISTINCT same(amount % 3)) FROM payments GROUP BY ROLLUP (payer)",
	`SELECT MIN(amount), same(SUM(same(amount))) FROM TUMBLE(TABLE payments, DESCRIPTOR(ts), INTERVAL '20' SECOND)
	 WHERE same(payer) > 0 GROUP BY window_start, window_end`,
	"SELECT amount, same(SUM(same(amount)) OVER (PARTITION BY same(payer) ORDER BY ts)) FROM payments",
	`SELECT a, b FROM payments MATCH_RECOGNIZE (ORDER BY ts MEASURES same(A.amount) AS a, SUM(same(B.amount)) AS b
	 PATTERN (A B) DEFINE A AS same(A.payer) > 2, B AS LAST(same(B.amount)) > LAST(same(A.amount)))`,
	"SELECT id, same(balance) FROM accounts WHERE same(owner) > 1",
	"SELECT id, balance FROM accounts WHERE even_or_drop(balance) >= 0",
	"SELECT same(owner), MAX(same(balance)) FROM accounts GROUP BY same(owner)",
	"SELECT id, balance FROM accounts ORDER BY same(balance) LIMIT 3",
	"SELECT 1, SUM(n) FROM (SELECT t, COUNT(*) AS n FROM (SELECT ticket() AS t FROM accounts) GROUP BY t)",
	"SELECT a.id, same(tier + balance) FROM accounts a LEFT JOIN owners o ON same(owner) = o.id AND same(tier) > 0",
	"SELECT amount, SUM(balance) FROM payments JOIN accounts ON same(payer) = same(owner) " +
		"AND same(amount + balance) > 7000 GROUP BY amount",
	"SELECT amount, SUM(balance) FROM payments LEFT JOIN accounts ON payer = owner " +
		"AND same(amount) > same(balance) GROUP BY amount",
	"SELECT id, balance FROM accounts WHERE same(owner) IN (SELECT same(id) FROM owners WHERE same(tier) > 0)",
	"SELECT id, (SELECT SUM(same(balance)) FROM accounts WHERE owner = same(o.id)) FROM owners o",
	"SELECT amount, SUM(i) FROM payments, LATERAL TABLE(up_to(payer % 3)) AS u(i) GROUP BY amount",
	"SELECT amount, i FROM payments JOIN LATERAL TABLE(up_to(payer % 3)) AS u(i) ON i = 1",
	"SELECT id * 3 + COALESCE(i, 0), same(i) FROM accounts LEFT JOIN LATERAL TABLE(up_to(owner % 3)) AS u(i) ON TRUE",
	`CREATE TABLE tiers (id INT PRIMARY KEY, tier INT, at_ms TIMESTAMP(3), score AS same(tier),
	 WATERMARK FOR at_ms AS at_ms) ` + upserts + `'owners');
	 SELECT amount, score FROM payments JOIN tiers FOR SYSTEM_TIME AS OF ts ON same(payer) = id`,
	`CREATE TABLE lines (line STRING) WITH ('connector' = 'kafka', 'topic' = 'payments', 'format' = 'raw');
	 SELECT same(CHAR_LENGTH(line)), COUNT(line) FROM lines WHERE same(ASCII(line)) > 0 GROUP BY same(CHAR_LENGTH(line))`,
}

func TestFunctionsGiveTheRowsOfBuiltInOnesThroughCrashes(t *testing.T) {
	t.Parallel()
	testrun.Slow(t)
	for i, text := range queriesWithFunctions {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Log(text)
			for seed := range testrun.Seeds(t, 1) {
				b := newBank(t, 100*seed+uint64(i))
				b.start(declaredFunctions + bankScript(text))
				b.feedWithCrashes()
				b.expectRowsOf(bankScript(withBuiltIns.Replace(text)))
				if seed == 0 && len(b.Output("res")) == 0 {
					t.Error("the query has no results")
				}
			}
		})
	}
}

// feedWithCrashes restores checkpoints that have unanswered calls, with other numbers of subtasks.
func (b *bankJob) feedWithCrashes() {
	for range 4 {
		o := b.Options()
		o.Unaligned = b.random.IntN(3) > 0
		o.Subtasks = 1 + b.random.IntN(4)
		must(b.t, b.Restart(o))

		b.feed(6)
		must(b.t, b.Step(b.t.Context(), b.random.IntN(40)))
		must(b.t, b.Checkpoint(b.t.Context()))
	}
}

func TestAnEditComputesTheResultsOfFunctionsAgain(t *testing.T) {
	versions := []string{
		"SELECT owner, SUM(balance) FROM accounts GROUP BY owner",
		"SELECT owner, SUM(same(balance + 1)) FROM accounts GROUP BY owner",
		"SELECT owner, SUM(same(balance + 2)) FROM accounts GROUP BY owner",
		"SELECT owner, SUM(same(balance + 2)) FROM accounts WHERE id > 5 GROUP BY owner",
		"SELECT owner, SUM(balance) FROM accounts GROUP BY owner",
	}
	for i, edited := range versions[1:] {
		b := newBank(t, uint64(i))
		b.start(declaredFunctions + bankScript(versions[i]))
		b.feed(20)
		b.commit()

		_, err := b.edit(declaredFunctions + bankScript(edited))
		must(t, err)
		b.expectOnlyFinalDeletes()
		b.feed(3)
		b.expectRowsOf(bankScript(withBuiltIns.Replace(edited)))
	}
}

func TestAnotherOptionOfAFunctionKeepsItsResults(t *testing.T) {
	script := declaredFunctions + bankScript("SELECT id, ticket() FROM accounts")
	b := newBank(t, 1)
	b.start(script)
	b.feed(30)
	b.commit()
	had := compactedTopic(b.Job, "res")

	_, err := b.edit(strings.ReplaceAll(script, "GO;", "GO WITH ('lanes' = '2');"))
	must(t, err)
	b.commit()
	if has := compactedTopic(b.Job, "res"); !maps.Equal(has, had) {
		t.Errorf("the sink has %v, want %v", has, had)
	}
}

// The file has other tickets than a new call would get, and later changes must take those back.
func TestStoredResultsOfAFunctionContinue(t *testing.T) {
	const text = "SELECT 1, SUM(n) FROM (SELECT COUNT(*) AS n FROM accounts GROUP BY ticket())"
	b := newBank(t, 1)
	b.start(declaredFunctions + bankScript(text))
	b.feed(6)
	b.commit()
	if path := os.Getenv("WEIR_WRITE_APPLY"); path != "" {
		saved, err := b.Save()
		must(t, err)
		data, err := json.Marshal(saved)
		must(t, err)
		must(t, os.WriteFile(path, append(data, '\n'), 0o600))
	}

	var saved offline.Saved
	data, err := os.ReadFile("testdata/apply-1.json")
	must(t, errors.Join(err, json.Unmarshal(data, &saved)))
	must(t, b.Restore(saved, b.Options()))

	b.feed(20)
	b.expectRowsOf(bankScript("SELECT 1, COUNT(*) FROM accounts"))
}

func TestDeclaringAFunctionChangesNoOperator(t *testing.T) {
	for _, text := range queriesWithFunctions {
		script, o := bankScript(withBuiltIns.Replace(text))+"; EXPLAIN;", query.Options{Warn: quiet}
		if got, want := ask(t, script+declaredFunctions, nil, o), ask(t, script, nil, o); got != want {
			t.Errorf("got\n%s\nwant\n%s", got, want)
		}
	}
}

func TestStoredResultsExpireWithTheirRows(t *testing.T) {
	const text = "SELECT amount, same(COUNT(*)) FROM payments GROUP BY amount HAVING COUNT(*) > 0"
	b := newBank(t, 1)
	script := strings.Replace(bankScript(text), "ttl' = '0'", "ttl' = '10 s'; SET 'weir.order' = 'time'", 1)
	b.start(declaredFunctions + script)
	b.feed(60)
	b.commit()

	stored := 0
	for name, entries := range b.State() {
		if strings.Contains(name, "same") {
			stored += len(entries)
		}
	}
	if stored == 0 || stored > 30 {
		t.Errorf("%d entries are stored, want those of the last seconds; the state has %v",
			stored, slices.Sorted(maps.Keys(b.State())))
	}
	b.expectRowsOf(bankScript(withBuiltIns.Replace(text)))
}

func askWithFunctions(t *testing.T, script string) string {
	o := query.Options{Final: true, JSON: true, Warn: quiet, Verbs: goFunctions(t)}
	return strings.TrimSpace(ask(t, script, map[string]string{"t": `{"n":2}`, "u": `{"n":2}`}, o))
}

func TestValuesOfEveryTypeSurviveACall(t *testing.T) {
	for name, value := range map[string]string{
		"STRING": `'a"\${X} sql("é")'`, "BOOLEAN": "TRUE", "BIGINT": "9223372036854775807", "DOUBLE": "1.5e300",
		"DECIMAL(38,2)": "123456789012345678901234567890.10", "DATE": "DATE '2026-03-01'",
		"TIMESTAMP(3)": "TIMESTAMP '2026-03-01 10:00:00.123'", "TIMESTAMP_LTZ(3)": "TO_TIMESTAMP_LTZ(1234, 3)",
		"ARRAY<DATE>": "ARRAY[DATE '2026-03-01', NULL]", "MAP<STRING, INT>": "MAP['a', 1]",
		"ROW<a INT, b STRING>": "NAMED_ROW('a', 1, 'b', '2')",
	} {
		const zone = "SET 'table.local-time-zone' = 'Asia/Tokyo';"
		got := askWithFunctions(t, fmt.Sprintf(zone+
			"CREATE FUNCTION same(x %s) RETURNS %[1]s LANGUAGE GO; SELECT same(%s) AS v, same(NULL) AS w", name, value))
		if want := askWithFunctions(t, zone+"SELECT "+value+" AS v, NULL AS w"); got != want || got[0] != '{' {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

func TestResultsAndMistakesOfFunctions(t *testing.T) {
	const service = " WITH ('url' = 'http://127.0.0.1:1/f')"
	for _, c := range [][2]string{
		{"SELECT ticket() AS a, IF(n = 2, ticket(), 0) AS b FROM t WHERE n > 0 AND ticket() > 0", `{"a":1,"b":2}`},
		{"SELECT IF(n = 2, ticket(), 0) AS a, ticket() AS b FROM t", `{"a":2,"b":1}`},
		{"SELECT * FROM (SELECT n FROM t) WHERE same(n) = 2", `{"n":2}`},
		{"SELECT * FROM t, LATERAL TABLE(up_to(n - 1))", `{"n":2,"i":1}`},
		{`CREATE TABLE u (n INT PRIMARY KEY, m AS same(n + 1));
		  SELECT m FROM t JOIN u FOR SYSTEM_TIME AS OF PROCTIME() ON same(t.n) = u.n`, `{"m":3}`},
		{"SELECT even(n + 1) FROM t", "function even: odd"},
		{"SELECT same('a')", "the parameter x of same is of type BIGINT; use CAST"},
		{"SELECT same()", "same has 1 parameters"},
		{"SELECT up_to(1)", "write FROM t, LATERAL TABLE(up_to(...))"},
		{"SELECT * FROM t, LATERAL TABLE(same(n))", "returns one value"},
		{"SELECT * FROM t, LATERAL TABLE(other(n))", "unknown table function"},
		{"SELECT * FROM t a LEFT JOIN t b ON same(a.n + b.n) = 4", "give each call the columns of one side"},
		{"DROP FUNCTION same; SELECT same(1)", "unknown function SAME"},
		{"CREATE FUNCTION SAME() RETURNS INT" + service, "exists already"},
		{"CREATE FUNCTION f() RETURNS INT", "needs WITH ('url'"},
		{"CREATE FUNCTION f() RETURNS INT WITH ('url' = 'x', 'timeot' = '1s')", "timeout"},
		{"CREATE FUNCTION f() RETURNS INT LANGUAGE GO; SELECT f()", "weir.WithScalarFunc"},
		{"CREATE FUNCTION max(a INT) RETURNS INT" + service + "; EXPLAIN SELECT MAX(1) FROM t", "function: max"},
		{"CREATE FUNCTION f() RETURNS INT" + service + "; EXPLAIN SELECT f() FROM t", "url: ${"},
	} {
		if got := askWithFunctions(t, declaredFunctions+c[0]); !strings.Contains(got, c[1]) {
			t.Errorf("%s\ngot %s, want %s", c[0], got, c[1])
		}
	}
}

func TestTheAdviceForAJavaFunctionIsAccepted(t *testing.T) {
	message := askWithFunctions(t, "CREATE TEMPORARY FUNCTION mask AS 'com.example.Mask' LANGUAGE JAVA")
	_, advice, _ := strings.Cut(message, "as in ")
	advice, _, _ = strings.Cut(advice, ";")

	if got := askWithFunctions(t, advice+"; EXPLAIN SELECT mask('a') FROM t"); !strings.Contains(got, "function: mask") {
		t.Errorf("following %q gives %s", message, got)
	}
}
