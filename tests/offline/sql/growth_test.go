package sql

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/spectest"
	"github.com/weirstream/weir/topology"
)

// The tests that call allocatedBy must not be parallel, because it counts the whole process.

// allocatedBy returns the number of bytes that f allocates.
func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// wantLinearGrowth fails if run allocates more than 15 times as much for ten times the size.
func wantLinearGrowth(t *testing.T, size int, run func(size int)) {
	t.Helper()
	small, large := allocatedBy(func() { run(size) }), allocatedBy(func() { run(10 * size) })
	if large > 15*small {
		t.Errorf("the sizes %d and %d allocate %d and %d bytes", size, 10*size, small, large)
	}
}

// joinEach returns the results of text for the numbers from 0 to n-1, with commas between them.
func joinEach(n int, text func(i int) string) string {
	parts := make([]string, n)
	for i := range parts {
		parts[i] = text(i)
	}
	return strings.Join(parts, ",")
}

// rowsOver returns the results of a script over ruleTables for records with the given values.
func rowsOver(t *testing.T, script string, values ...string) []string {
	job := startRuleJob(t, script, offline.Options{})
	for _, value := range values {
		job.send([]record.Record{{Key: []byte(`{"id":1}`), Value: []byte(value)}})
	}
	return job.finish()
}

func TestALongListOfArgumentsCostsLinearMemory(t *testing.T) {
	for _, condition := range []string{"n IN (%s)", "ARRAY_CONTAINS(ARRAY[n, %s], 7)", "LEAST(n, %s) = 0"} {
		wantLinearGrowth(t, 300, func(size int) {
			query := "INSERT INTO appended SELECT n, 0 FROM a WHERE " + fmt.Sprintf(condition, joinEach(size, strconv.Itoa))
			got := rowsOver(t, fmt.Sprintf(ruleTables, dropsRecords)+query, `{"n":7,"ts":1}`)
			wantRuleRows(t, got, []string{`appended {"p":7,"q":0}`})
		})
	}
}

func TestALongListAfterINKeepsTheLogicOfNulls(t *testing.T) {
	for operand, element := range map[string]string{"n": "%d", "CAST(n AS STRING)": "'%d'", "n + 0": "'%d.0'", "d": "%d"} {
		for last, absent := range map[string]string{"": "0", ", NULL": "null"} {
			list := joinEach(40, func(i int) string { return fmt.Sprintf(element, 2*i) }) + last
			query := fmt.Sprintf("INSERT INTO appended SELECT n, CAST(%s IN (%s) AS INT) FROM a", operand, list)
			got := rowsOver(t, fmt.Sprintf(ruleTables, dropsRecords)+query,
				`{"n":78,"d":78,"ts":1}`, `{"n":3,"d":3,"ts":1}`, `{"ts":1}`)
			wantRuleRows(t, got, []string{
				`appended {"p":78,"q":1}`, `appended {"p":3,"q":` + absent + `}`, `appended {"p":null,"q":null}`,
			})
		}
	}
}

func TestWarningsCostNothingForEachFieldOfAWideSample(t *testing.T) {
	spec := topology.Spec{
		Job:     "wide",
		Sources: []topology.SourceSpec{{Name: "in", Topic: "in", Format: "json"}},
		Operators: []topology.OperatorSpec{
			{Name: "some", From: []string{"in"}, Args: spectest.Filter("id > 0")},
			{Name: "later", From: []string{"some"}, Args: spectest.Filter("offset > 0")},
		},
		Sinks: []topology.SinkSpec{{Name: "out", From: []string{"later"}, Topic: "out"}},
	}
	graph, faults := topology.Compile(spec)
	if faults != nil {
		t.Fatal(faults)
	}

	lint := func(fields int) uint64 {
		members := map[string][]string{"in": strings.Split(joinEach(fields, strconv.Itoa)+",offset", ",")}
		return allocatedBy(func() {
			if warnings := topology.Lint(spec, graph, topology.LintOptions{Members: members}); len(warnings) != 1 {
				t.Errorf("got %v, want one warning that offset hides a field", warnings)
			}
		})
	}
	if narrow, wide := lint(1), lint(20_000); wide > narrow+20_000*8 {
		t.Errorf("one field allocates %d bytes, and 20,000 fields %d", narrow, wide)
	}
}

// cartTables declares the stream carts and the table open_carts. It takes the type of the column cart,
// and the option for errors.
const cartTables = `CREATE TABLE carts (cart %[1]s, body STRING, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'a', 'format' = 'json', %[2]s);
CREATE TABLE open_carts (id INT PRIMARY KEY NOT ENFORCED, cart %[1]s) ` + upserts + `'a', %[2]s);
`

const cartRow = "ROW<shop BIGINT, buyer ROW<city BIGINT, note STRING>, items ARRAY<ROW<n BIGINT, title STRING>>>"

var cartTypes = []string{"VARIANT", "MAP<STRING, VARIANT>", cartRow}

// cartScript returns a script in which @shop, @buyer, @city and @items read a cart of the given type.
func cartScript(cartType, onError, query string) string {
	items := "UNNEST(CAST(cart['items'] AS ARRAY<ROW<n BIGINT, title STRING>>)) AS u (n, title)"
	if cartType == cartRow {
		items = "UNNEST(cart.items) AS u (n, title)"
	}
	words := strings.NewReplacer("@shop", "CAST(cart['shop'] AS BIGINT)", "@items", items,
		"@buyer", "cart['buyer']", "@city", "CAST(cart['buyer']['city'] AS BIGINT)")
	return fmt.Sprintf(ruleTables, dropsRecords) + fmt.Sprintf(cartTables, cartType, onError) + words.Replace(query)
}

const failsOnError = `'weir.on_error' = 'fail'`

// largeCart returns a record whose cart has the shop 3, the city 5, and items with n = 1.
func largeCart(items int) string {
	item := func(int) string { return `{"n":1,"title":"` + strings.Repeat("t", 200) + `"}` }
	cart := `{"shop":3,"buyer":{"city":5},"items":[` + joinEach(items, item) + `]}`
	return fmt.Sprintf(`{"id":1,"ts":1,"cart":%s,"body":%q}`, cart, cart)
}

func TestUnnestDoesNotRepeatALargeColumnForEachElement(t *testing.T) {
	for name, query := range map[string]string{
		"key":      "SELECT @shop, 5, SUM(n) FROM carts, @items GROUP BY @shop",
		"argument": "SELECT 3, MAX(@city), SUM(n * @shop) / 3 FROM carts, @items WHERE @city > n GROUP BY title",
		"table":    "SELECT @shop, @city, SUM(n) FROM open_carts, @items GROUP BY @shop, @city",
		"view":     "SELECT @shop, 5, SUM(n) FROM (SELECT * FROM open_carts, @items WHERE n > 0) v GROUP BY @shop",
		"two lists": "SELECT @shop, x, SUM(n) FROM carts, @items, UNNEST(ARRAY[@city]) AS w (x) " +
			"GROUP BY @shop, x",
		"window": "SELECT @shop, 5, SUM(n) FROM carts, @items GROUP BY @shop, TUMBLE(ts, INTERVAL '1' HOUR)",
		"key from a text": "SELECT CAST(JSON_VALUE(body, '$.shop') AS BIGINT), 5, SUM(n) FROM carts, @items " +
			"GROUP BY JSON_VALUE(body, '$.shop')",
	} {
		for _, cartType := range cartTypes {
			t.Run(name+"/"+cartType[:3], func(t *testing.T) {
				script := cartScript(cartType, failsOnError, "INSERT INTO counted "+query)
				wantLinearGrowth(t, 60, func(items int) {
					wantRuleRows(t, rowsOver(t, script, largeCart(items)), []string{fmt.Sprintf(`{"p":3,"q":5,"n":%d}`, items)})
				})
			})
		}
	}
}

// An unaligned checkpoint may store the rows of an UNNEST, and a dead letter holds one.
func TestUnnestRepeatsWholeColumnsIfItsRowsMayBeKept(t *testing.T) {
	const query = "INSERT INTO counted SELECT @shop, 0, SUM(@shop / (n - 1)) FROM carts, @items GROUP BY @shop"
	cart := []record.Record{{Value: []byte(largeCart(1))}}
	for _, unaligned := range []bool{false, true} {
		job := startRuleJob(t, cartScript(cartRow, failsOnError, query), offline.Options{Unaligned: unaligned})
		job.send(cart)
		if err := job.Commit(t.Context()); err == nil || strings.Contains(fmt.Sprintf("%+v", err), `"city":5`) != unaligned {
			t.Errorf("unaligned %t: %v", unaligned, err)
		}
	}

	script := cartScript(cartRow, `'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'letters'`, query)
	if rows := rowsOver(t, script, largeCart(1)); len(rows) != 1 || !strings.Contains(rows[0], `"city":5`) {
		t.Errorf("got %q, want a dead letter with the whole cart", rows)
	}
}

// randomCarts returns carts with nulls, wrong types, repeated members and escapes in names. Many differ
// from the previous one of their key only in a note.
func randomCarts(random *rand.Rand, count int) (all []record.Record) {
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	number := func() string { return pick("0", "1", "1", "2", "2", "2", "3", "null", `"x"`) }
	long := strings.Repeat("x", 150)
	carts := make([]string, 4)
	for i := range count {
		id := random.IntN(len(carts))
		if carts[id] == "" || random.IntN(3) > 0 {
			items := joinEach(random.IntN(4), func(int) string { return `{"n":` + number() + `,"title":"` + long + `"}` })
			buyer := pick(`{"city":`+number()+`,"note":"@"}`, `{"note":"@","city":1}`, `{"note":"@"}`, `["@"]`, "null")
			carts[id] = fmt.Sprintf(`{%s"%s":%s, "buyer":%s,"items":[%s]}`,
				pick("", "", `"shop":9,`), pick("shop", "shop", `sh\u006fp`, "Shop"), number(), buyer, items)
		}

		r := record.Record{Partition: int32(id % 2), Key: fmt.Appendf(nil, `{"id":%d}`, id)}
		if cart := strings.ReplaceAll(carts[id], "@", long+strconv.Itoa(i)); random.IntN(10) > 0 {
			r.Value = fmt.Appendf(nil, `{"id":%d,"ts":%d,"cart":%s,"body":%q}`, id, 1000*i, cart, cart)
		}
		all = append(all, r)
	}
	return all
}

func TestPrunedUnnestKeepsTheRows(t *testing.T) {
	const from = " FROM [carts, @items|open_carts, @items|(SELECT * FROM [carts|open_carts], @items) v] "
	queries := []string{
		"SELECT @shop, 0, [SUM(n)|MAX(@city)|SUM(6 / n)|COUNT(cart)]" + from + "[|WHERE @city > 0] GROUP BY @shop",
		"SELECT n, @city, [COUNT(*)|SUM(CHAR_LENGTH(title))]" + from + "GROUP BY n, @city",
		"SELECT @city, 0, SUM(CHAR_LENGTH(JSON_STRING(@buyer)))" + from + "GROUP BY @city",
		"SELECT CHAR_LENGTH(body), 0, SUM([n|6 / n|@shop]) FROM carts, @items GROUP BY CHAR_LENGTH(body)",
	}
	for seed := range testrun.Seeds(t, 80) {
		random := rand.New(rand.NewPCG(seed, 1))
		query := "INSERT INTO counted " + spellOut(random, queries[seed%uint64(len(queries))])
		script := cartScript(cartTypes[random.IntN(len(cartTypes))], `'weir.on_error' = 'drop'`, query)

		job := startRuleJob(t, script, offline.Options{Random: random, Subtasks: 2})
		plain := startRuleJob(t, rulesOff+script, offline.Options{})
		for part := range slices.Chunk(randomCarts(random, 60), 20) {
			job.send(part)
			job.crash()
			plain.commit(part)
		}
		wantRuleRows(t, job.finish(), plain.finish())
		if t.Failed() {
			t.Fatalf("seed %d:\n%s", seed, script)
		}
	}
}
