package sqleval

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/facts/types"
	sqlbind "github.com/weirstream/weir/sql/bind"
	"github.com/weirstream/weir/sql/expr"
	"github.com/weirstream/weir/sql/syntax"
	fast "github.com/weirstream/weir/topology/internal/eval/typed"
	"github.com/weirstream/weir/topology/row"
)

// columnTypes has the columns that are not of type STRING.
var columnTypes = map[string]string{
	"id": "BIGINT", "items": "ARRAY<ROW<sku STRING, qty INT, price DECIMAL(10,2)>>",
	"address": "ROW<street STRING, city STRING, zip STRING, country STRING>",
}

func bindColumns(t testing.TB, text string) *expr.Expr {
	t.Helper()
	e, invalid := sqlbind.Standalone(syntax.Source(text), func(name string) (types.Type, error) {
		if columnTypes[name] == "" {
			return types.Of(types.String), nil
		}
		return ParseType(columnTypes[name])
	})
	if invalid != nil {
		t.Fatalf("%s: %v", text, invalid)
	}
	return e
}

// columns has the values of one record.
type columns map[string]row.Value

// fastPath compiles expressions to instructions. The result runs them on a record, and returns the
// value of the last expression.
func fastPath(t testing.TB, texts ...string) func(columns) (row.Value, bool) {
	var builder fast.Builder
	var result *fast.Register
	var names []string
	var inputs []*fast.Register
	for _, text := range texts {
		result = Emitter{Builder: &builder, Input: func(e *expr.Expr) *fast.Register {
			names, inputs = append(names, e.Name), append(inputs, new(fast.Register))
			return inputs[len(inputs)-1]
		}}.Emit(bindColumns(t, text))
	}

	block := builder.Take()
	return func(record columns) (row.Value, bool) {
		for i, x := range inputs {
			x.Value = record[names[i]]
		}
		ok := block.Run()
		return result.Value, ok
	}
}

func randomOrders(count int) (orders []columns) {
	random := rand.New(rand.NewPCG(1, 2))
	words := strings.Fields("please leave the parcel at front door call before delivery fragile gift wrap second " +
		"floor neighbour back garden ring twice after noon office reception closed on friday thanks München café")
	word := func() string { return words[random.IntN(len(words))] }
	agents := []string{
		"Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/%d.0.0.0 Safari/537.36",
		"Mozilla/5.0 (iPhone; CPU iPhone OS 17_4 like Mac OS X) AppleWebKit/605.1.15 Version/%d.4 Mobile/15E148 Safari/604",
		"Mozilla/5.0 (X11; Linux x86_64; rv:125.0) Gecko/20100101 Firefox/%d.0",
	}
	text := func(format string, args ...any) row.Value { return row.OfString(fmt.Sprintf(format, args...)) }
	nested := func(format string, args ...any) row.Value {
		v, _ := row.FromJSON(fmt.Appendf(nil, format, args...)) // it is an array or an object
		return v
	}

	for id := range count {
		var note, items []string
		for range 12 {
			note = append(note, word())
		}
		for range 1 + random.IntN(4) {
			items = append(items, fmt.Sprintf(`{"sku":"SKU-%d","qty":%d,"price":%d.95}`, id, 1+id%4, random.IntN(900)))
		}
		orders = append(orders, columns{
			"id": row.OfInt(int64(id)), "tag": text("%s", word()), "items": nested("[%s]", strings.Join(items, ",")),
			"agent":   text(agents[random.IntN(len(agents))], 110+random.IntN(20)),
			"email":   text("%s.User%d@mail%d.example", words[random.IntN(20)], id, id%9),
			"note":    text("%s +47 555 %d", strings.Join(note, " "), 1000+random.IntN(9000)),
			"url":     text("https://shop.example/%s/item-%d?utm_source=%s&page=%d", word(), id, word(), id%9),
			"address": nested(`{"street":"%s Street %d","city":"%s","zip":"%05d","country":"NO"}`, word(), id%200, word(), id),
		})
	}
	return orders
}

var benchmarkedCalls = []struct {
	name  string
	calls []string
}{
	{"like", []string{
		`agent LIKE '%Safari%'`, `note ILIKE '%FRAGILE%'`, `url LIKE 'https://%/item-1%page=_'`,
		`email SIMILAR TO '%@mail[1-4].example'`,
	}},
	{"computed", []string{`url LIKE CONCAT('%/', tag, '/%')`, `REGEXP(note, CONCAT(tag, ' (at|the)'))`}},
	{"never_repeated", []string{`REGEXP(url, CONCAT('-', CAST(id AS STRING), '\b'))`}},
	{"test", []string{
		`REGEXP(agent, '(?i)bot|crawler|spider|headless')`, `REGEXP(email, '^[\w.+-]+@[\w-]+\.[\w.]+$')`,
		`REGEXP(note, '\d{3} \d{4}')`,
	}},
	{"extract", []string{
		`REGEXP_EXTRACT(agent, '(Chrome|Firefox|Version)/(\d+)', 2)`, `REGEXP_EXTRACT(url, '[?&]utm_source=([^&]+)', 1)`,
		`REGEXP_EXTRACT(email, '@(.+)$', 1)`,
	}},
	{"replace", []string{
		`REGEXP_REPLACE(note, '\+?\d[\d ]{7,}\d', '<phone>')`, `REGEXP_REPLACE(note, '[\w.]+@[\w.]+', '<mail>')`,
		`REGEXP_REPLACE(email, '[^a-z0-9]', '')`,
	}},
	{"json_string", []string{`JSON_STRING(items)`, `JSON_STRING(address)`}},
	{"json_object", []string{`JSON_OBJECT('id' VALUE id, 'tag' VALUE tag, 'note' VALUE note)`, `JSON_ARRAY(id, email)`}},
}

// BenchmarkFunctions measures the instructions for one record, whose columns are already read.
func BenchmarkFunctions(b *testing.B) {
	orders := randomOrders(20_000)
	for _, c := range benchmarkedCalls {
		b.Run(c.name, func(b *testing.B) {
			run := fastPath(b, c.calls...)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				if _, ok := run(orders[i%len(orders)]); !ok {
					b.Fatal("a record has left the fast path")
				}
			}
		})
	}
}
