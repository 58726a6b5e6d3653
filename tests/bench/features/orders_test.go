//go:build bench

package features

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// kind is a type of a column, with its name in each system. An empty name is not needed.
type kind struct{ sql, duckDB, postgres, mysql, connect, protobuf, avro string }

func decimalKind(precision, scale int) kind {
	name := fmt.Sprintf("DECIMAL(%d,%d)", precision, scale)
	return kind{
		name, name, name, name,
		fmt.Sprintf(`"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"%d"}`, scale),
		"double", fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":%d,"scale":%d}`, precision, scale),
	}
}

var (
	bigint    = kind{"BIGINT", "BIGINT", "BIGINT", "BIGINT", `"int64"`, "int64", `"long"`}
	integer   = kind{"INT", "INT", "INT", "INT", `"int32"`, "int32", `"long"`}
	double    = kind{"DOUBLE", "DOUBLE", "FLOAT8", "DOUBLE", `"double"`, "double", `"double"`}
	boolean   = kind{"BOOLEAN", "BOOLEAN", "BOOLEAN", "BOOLEAN", `"boolean"`, "bool", `"boolean"`}
	text      = kind{"STRING", "TEXT", "TEXT", "VARCHAR(200)", `"string"`, "string", `"string"`}
	money     = decimalKind(12, 2)
	timestamp = kind{
		"TIMESTAMP(3)", "TIMESTAMP(3)", "TIMESTAMP(3)", "DATETIME(3)", `"int64","name":"io.debezium.time.Timestamp"`,
		"google.protobuf.Timestamp", `{"type":"long","logicalType":"timestamp-millis"}`,
	}

	address = kind{
		sql:    "ROW<street STRING, city STRING, zip STRING, country STRING>",
		duckDB: "STRUCT(street TEXT, city TEXT, zip TEXT, country TEXT)", protobuf: "Address",
		avro: avroRecord("Address", columns{
			{name: "street", kind: text}, {name: "city", kind: text}, {name: "zip", kind: text},
			{name: "country", kind: text},
		}),
	}
	items = kind{
		sql:    "ARRAY<ROW<sku STRING, units INT, price DECIMAL(12,2)>>",
		duckDB: "STRUCT(sku TEXT, units INT, price DECIMAL(12,2))[]", protobuf: "repeated Item",
		avro: `{"type":"array","items":` + avroRecord("Item", columns{
			{name: "sku", kind: text}, {name: "units", kind: integer}, {name: "price", kind: money},
		}) + "}",
	}
	texts = kind{
		sql: "ARRAY<STRING>", duckDB: "TEXT[]", protobuf: "repeated string", avro: `{"type":"array","items":"string"}`,
	}
	labels = kind{
		sql: "MAP<STRING, STRING>", duckDB: "MAP(TEXT, TEXT)", protobuf: "map<string, string>",
		avro: `{"type":"map","values":"string"}`,
	}
)

// column is a field of the input. Its value is a number, a bool, a string, a decimal, a time.Time
// or a rawJSON.
type column struct {
	name  string
	kind  kind
	value func(draw) any
}

type columns []column

// join describes each column, and puts a separator between the descriptions.
func (cs columns) join(separator string, describe func(column) string) string {
	parts := make([]string, len(cs))
	for i, c := range cs {
		parts[i] = describe(c)
	}
	return strings.Join(parts, separator)
}

func (cs columns) names() string { return cs.join(", ", func(c column) string { return c.name }) }

func (cs columns) declared() string {
	return cs.join(", ", func(c column) string { return c.name + " " + c.kind.sql })
}

// draw makes the values of the order with one ID.
type draw struct {
	*rand.Rand
	id int
}

func (d draw) oneOf(values ...string) string { return values[d.IntN(len(values))] }

// word returns one of the first words, which are ASCII.
func (d draw) word() string { return d.oneOf(words[:20]...) }

func (d draw) price() decimal { return decimal{100 + d.IntN(90_000), 2} }

// placed rises with the ID.
func (d draw) placed() time.Time {
	const gap = 24 * time.Hour / ordersPerDay
	return firstDay.Add(time.Duration(d.id)*gap + time.Duration(d.Int64N(int64(gap))))
}

// list joins some results of a function.
func list(count int, separator string, next func() string) string {
	parts := make([]string, count)
	for i := range parts {
		parts[i] = next()
	}
	return strings.Join(parts, separator)
}

const (
	customers    = 10_000
	ordersPerDay = 2400
)

var (
	firstDay = time.Date(2026, time.March, 2, 0, 0, 0, 0, time.UTC)
	statuses = []string{"OPEN", "BILLED", "SENT", "REFUNDED"}
	channels = []string{"web", "phone", "kiosk"}
	words    = strings.Fields(`keep dry upright glass inside knock loudly gate code porch locker evening weekend only
		sign here cold chain spare box with the for desk lobby stairs Zürich crème avoid rain invoice copy`)
	browsers = []string{
		"Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/%d.0 Safari/537.36",
		"Mozilla/5.0 (iPad; CPU OS 18_1 like Mac OS X) AppleWebKit/605.1.15 Version/%d.1 Mobile/15E148 Safari/604.1",
		"Mozilla/5.0 (Android 15; Mobile; rv:140.0) Gecko/140.0 Firefox/%d.0",
	}
)

// flatColumns are the columns of an order that each format and each database can hold.
var flatColumns = columns{
	{"id", bigint, func(d draw) any { return d.id }},
	{"reference", text, func(d draw) any { return fmt.Sprintf("%016x%016x", d.Uint64(), d.Uint64()) }},
	{"customer", bigint, func(d draw) any { return d.IntN(customers) }},
	{"email", text, func(d draw) any {
		return fmt.Sprintf("%s.Buyer%d@post%d.example", d.word(), d.IntN(1e4), d.IntN(9))
	}},
	{"status", text, func(d draw) any { return statuses[d.id%len(statuses)] }},
	{"channel", text, func(d draw) any { return channels[d.id%len(channels)] }},
	{"currency", text, func(d draw) any { return d.oneOf("CHF", "GBP", "JPY") }},
	{"total", money, func(d draw) any { return d.price() }},
	{"tax", money, func(d draw) any { return d.price() }},
	{"rate", decimalKind(10, 6), func(d draw) any { return decimal{500_000 + d.IntN(1e6), 6} }},
	{"quantity", integer, func(d draw) any { return 1 + d.IntN(8) }},
	{"weight", double, func(d draw) any { return float64(1+d.IntN(9999)) / 1000 }},
	{"express", boolean, func(d draw) any { return d.IntN(10) == 0 }},
	{"placed", timestamp, func(d draw) any { return d.placed() }},
	{"sent", text, func(d draw) any { return d.placed().Format("02/01/2006 15:04:05") }},
	{"epoch", bigint, func(d draw) any { return d.placed().Unix() }},
	{"ip", text, func(d draw) any { return fmt.Sprintf("10.%d.%d.%d", d.IntN(256), d.IntN(256), d.IntN(256)) }},
	{"url", text, func(d draw) any {
		return fmt.Sprintf("https://store.example/%s/article-%d?referrer=%s&step=%d",
			d.word(), d.IntN(1e5), d.word(), d.IntN(9))
	}},
	{"browser", text, func(d draw) any { return fmt.Sprintf(d.oneOf(browsers...), 120+d.IntN(20)) }},
	{"note", text, func(d draw) any {
		return list(12, " ", func() string { return d.oneOf(words...) }) + fmt.Sprint(" +41 555 ", 1000+d.IntN(9000))
	}},
}

var allColumns = slices.Concat(flatColumns, columns{
	{"address", address, func(d draw) any {
		return rawf(`{"street":"%s lane %d","city":%q,"zip":"%05d","country":"CH"}`,
			d.word(), d.IntN(200), d.word(), d.IntN(1e5))
	}},
	{"items", items, func(d draw) any {
		return rawf("[%s]", list(1+d.IntN(4), ",", func() string {
			return fmt.Sprintf(`{"sku":"ART-%d","units":%d,"price":%v}`, d.IntN(1e5), 1+d.IntN(4), d.price())
		}))
	}},
	{"tags", texts, func(d draw) any { return rawf(`["%s"]`, list(5, `","`, d.word)) }},
	{"labels", labels, func(d draw) any {
		return rawf(`{"origin":%q,"promotion":%q,"arm":%q}`, d.word(), d.word(), d.oneOf("A", "B"))
	}},
	{"details", text, func(d draw) any {
		return fmt.Sprintf(`{"client":{"system":%q,"build":%d},"ratings":[%s],"voucher":%q}`, d.oneOf("ipados", "android"),
			d.IntN(20), list(4, ",", func() string { return fmt.Sprint(d.IntN(99)) }), d.word())
	}},
})

// wideColumns are 60 short columns.
var wideColumns = func() (wide columns) {
	word := column{kind: text, value: func(d draw) any { return d.word() }}
	cycle := columns{flatColumns[2], flatColumns[4], flatColumns[7], flatColumns[11], word}
	for i := range 60 {
		c := cycle[i%len(cycle)]
		c.name = fmt.Sprintf("field_%03d", i)
		wide = append(wide, c)
	}
	return wide
}()
