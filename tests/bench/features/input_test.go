//go:build bench

package features

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/weirstream/weir/tests/kafkatest"
)

type decimal struct{ unscaled, scale int }

func (d decimal) String() string {
	return strconv.FormatFloat(float64(d.unscaled)/math.Pow10(d.scale), 'f', d.scale, 64)
}

type rawJSON string

func rawf(format string, args ...any) rawJSON { return rawJSON(fmt.Sprintf(format, args...)) }

// plainJSON encodes a value. The strings of an order have no character that Go and JSON quote
// differently.
func plainJSON(value any) string {
	switch v := value.(type) {
	case string:
		return strconv.Quote(v)
	case time.Time:
		return v.Format(`"2006-01-02 15:04:05.000"`)
	}
	return fmt.Sprint(value)
}

// debeziumJSON encodes a value as Debezium does by default.
func debeziumJSON(value any) string {
	switch v := value.(type) {
	case decimal:
		return `"` + base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(nil, uint32(v.unscaled))) + `"`
	case time.Time:
		return fmt.Sprint(v.UnixMilli())
	}
	return plainJSON(value)
}

func newDraw(id int) draw { return draw{rand.New(rand.NewPCG(1, uint64(id))), id} }

// object returns the JSON of the order with an ID.
func (cs columns) object(id int, encode func(any) string) string {
	d := newDraw(id)
	return "{" + cs.join(",", func(c column) string { return `"` + c.name + `":` + encode(c.value(d)) }) + "}"
}

// shape is a form of the input.
type shape struct {
	name    string
	value   func(id int) string
	hasKeys bool
}

var (
	orders      = shape{name: "orders", value: func(id int) string { return allColumns.object(id, plainJSON) }}
	flatOrders  = shape{name: "flat", value: func(id int) string { return flatColumns.object(id, plainJSON) }}
	wideRecords = shape{name: "wide", value: func(id int) string { return wideColumns.object(id, plainJSON) }}

	changes           = shape{name: "changes", value: changeEvent, hasKeys: true}
	changesWithSchema = shape{name: "described", hasKeys: true, value: func(id int) string {
		return `{"schema":` + changeSchema + `,"payload":` + changeEvent(id) + "}"
	}}
)

// originColumns are the member source of a change event.
var originColumns = columns{
	{"version", text, func(draw) any { return "3.1.2.Final" }},
	{"connector", text, func(draw) any { return "postgresql" }},
	{"name", text, func(draw) any { return "store" }},
	{"ts_ms", bigint, func(d draw) any { return d.placed().UnixMilli() }},
	{"db", text, func(draw) any { return "store" }},
	{"schema", text, func(draw) any { return "public" }},
	{"table", text, func(draw) any { return "orders" }},
	{"lsn", bigint, func(d draw) any { return d.id }},
}

func changeEvent(id int) string {
	return fmt.Sprintf(`{"before":null,"after":%s,"source":%s,"op":"u","ts_ms":%d}`,
		flatColumns.object(id, debeziumJSON), originColumns.object(id, plainJSON), newDraw(id).placed().UnixMilli())
}

// changeSchema is Kafka Connect's description of a change event.
var changeSchema = `{"type":` + connectStruct(columns{
	{name: "before", kind: kind{connect: connectStruct(flatColumns)}},
	{name: "after", kind: kind{connect: connectStruct(flatColumns)}},
	{name: "source", kind: kind{connect: connectStruct(originColumns)}},
	{name: "op", kind: text},
	{name: "ts_ms", kind: bigint},
}) + "}"

func connectStruct(cs columns) string {
	return `"struct","fields":[` + cs.join(",", func(c column) string {
		return fmt.Sprintf(`{"type":%s,"optional":true,"field":%q}`, c.kind.connect, c.name)
	}) + "]"
}

// topicOf returns a topic with one record for each unit.
func (x trial) topicOf(s shape) string {
	return perSize(x, "topic "+s.name, func() string {
		const batchSize = 5000
		topic := x.keeping().newTopic()
		for first := 0; first < x.n; first += batchSize {
			batch := make([]kafkatest.Record, min(batchSize, x.n-first))
			for i := range batch {
				batch[i].Value = []byte(s.value(first + i))
				if s.hasKeys {
					batch[i].Key = fmt.Appendf(nil, `{"id":%d}`, first+i)
				}
			}
			x.kafka.Produce(topic, batch...)
		}
		return topic
	})
}

// fileOf returns a file with one line of JSON for each unit.
func (x trial) fileOf(s shape) string {
	return perSize(x, "file "+s.name, func() string {
		var lines strings.Builder
		for id := range x.n {
			lines.WriteString(s.value(id) + "\n")
		}
		return x.keeping().writeFile(s.name+".json", lines.String())
	})
}

// csvFile returns a file with a header and the flat columns of the orders.
func (x trial) csvFile() string {
	return perSize(x, "file csv", func() string {
		file := filepath.Join(x.owner.TempDir(), "orders.csv")
		x.duckDB(fmt.Sprintf("COPY (SELECT %s FROM %s) TO '%s'", flatColumns.names(), x.duckDBOrders(), file))
		return file
	})
}

// duckDBOrders returns the orders as a table of DuckDB.
func (x trial) duckDBOrders() string {
	types := allColumns.join(", ", func(c column) string { return c.name + ": '" + c.kind.duckDB + "'" })
	return fmt.Sprintf("read_json('%s', format = 'newline_delimited', columns = {%s})", x.fileOf(orders), types)
}

// duckDBWriting measures how DuckDB writes some expressions of each order to a file.
func duckDBWriting(format, expressions string) measure {
	return func(x trial) float64 {
		return x.duckDB(fmt.Sprintf("COPY (SELECT %s FROM %s) TO '%s/out' (FORMAT %s)",
			expressions, x.duckDBOrders(), x.t.TempDir(), format))
	}
}
