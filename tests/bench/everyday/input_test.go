package everyday

import (
	"encoding/binary"
	"fmt"
	"iter"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/weirstream/weir/internal/tool/embedded"
	"github.com/weirstream/weir/record"
)

// topic is an input, which the file of its name in the directory tables declares.
type topic struct {
	name  string
	codec kgo.CompressionCodec
	// every is the number of events for which the topic has one record.
	every int
	// generate returns the key and the value of a record.
	generate func(d draw) (key string, value any)
	format   format
}

type format int

const (
	asJSON format = iota
	asText
	// asAvro has the schema tables/NAME.avsc, and the framing of a registry.
	asAvro
	// asDebezium wraps each generated row as a change of the row with its key.
	asDebezium
	// asUpdates is asDebezium without deletions.
	asUpdates
)

var topics = []topic{
	{"orders", kgo.Lz4Compression(), 1, order, asJSON},
	{"payments", kgo.Lz4Compression(), 1, payment, asJSON},
	{"shipments", kgo.Lz4Compression(), 1, shipment, asJSON},
	{"rates", kgo.NoCompression(), 50, rate, asJSON},
	{"clicks", kgo.ZstdCompression(), 1, click, asJSON},
	{"webhooks", kgo.NoCompression(), 1, webhook, asJSON},
	{"access_log", kgo.GzipCompression(), 1, logLine, asText},
	{"readings", kgo.SnappyCompression(), 1, reading, asAvro},
	{"trades", kgo.Lz4Compression(), 1, trade, asAvro},
	{"invoices", kgo.Lz4Compression(), 1, invoice, asDebezium},
	{"customers", kgo.Lz4Compression(), 10, customer, asDebezium},
	{"products", kgo.SnappyCompression(), 50, product, asDebezium},
	{"contracts", kgo.Lz4Compression(), 10, contract, asDebezium},
	{"listings", kgo.Lz4Compression(), 20, listing, asDebezium},
	{"suppliers", kgo.SnappyCompression(), 50, supplier, asDebezium},
}

// step is the time between two events.
const step = 5 * time.Millisecond

var start = time.Date(2025, 3, 14, 23, 58, 0, 0, time.UTC)

// input generates the topics for a number of events.
type input struct {
	events, partitions int
	// registry is the URL of the schema registry.
	registry string
}

func newInput(t *testing.T, events, partitions int) input {
	registry, err := embedded.StartRegistry()
	must(t, err)
	t.Cleanup(registry.Close)
	return input{events: events, partitions: partitions, registry: registry.URL()}
}

func (in input) size(of topic) int { return in.events / of.every }

// records returns the content of a topic. At the end, each partition repeats its first event with a
// time that is a day later. That closes all windows.
func (in input) records(t *testing.T, of topic) iter.Seq[record.Record] {
	return func(yield func(record.Record) bool) {
		generate, first := in.generator(t, of), map[int32]int{}
		for i := range in.size(of) {
			r := generate(i, start.Add(time.Duration(i*of.every)*step))
			if _, seen := first[r.Partition]; !seen {
				first[r.Partition] = i
			}
			if !yield(r) {
				return
			}
		}
		if len(first) < in.partitions {
			t.Fatalf("EVENTS: %d leave a partition of %s empty; use more", in.events, of.name)
		}

		end := start.Add(time.Duration(in.events)*step + 24*time.Hour)
		for _, i := range slices.Sorted(maps.Values(first)) {
			if !yield(generate(i, end)) {
				return
			}
		}
	}
}

// generator returns the function that makes the record of a number, with a Kafka timestamp.
func (in input) generator(t *testing.T, of topic) func(i int, at time.Time) record.Record {
	encode := in.encoder(t, of)
	return func(i int, at time.Time) record.Record {
		d := draw{Rand: seeded(of.name, i), index: i, events: in.events, at: at}
		key, value := of.generate(d)
		encoded, err := encode(d, key, value)
		must(t, err)
		return record.Record{
			Partition: int32(hashOf(key) % in.partitions), Key: []byte(key), Value: encoded, Timestamp: at.UnixMilli(),
		}
	}
}

type encoder func(d draw, key string, value any) ([]byte, error)

func (in input) encoder(t *testing.T, of topic) encoder {
	switch of.format {
	case asText:
		return func(_ draw, _ string, value any) ([]byte, error) { return fmt.Append(nil, value), nil }
	case asAvro:
		return in.avroEncoder(t, of.name)
	case asDebezium:
		return debeziumEncoder(of.name, 5)
	case asUpdates:
		return debeziumEncoder(of.name, 0)
	default:
		return func(_ draw, _ string, value any) ([]byte, error) { return appendJSON(nil, value), nil }
	}
}

func (in input) avroEncoder(t *testing.T, name string) encoder {
	text := readFile(t, "tables/"+name+".avsc")
	client, err := sr.NewClient(sr.URLs(in.registry))
	must(t, err)
	registered, err := client.CreateSchema(t.Context(), name+"-value", sr.Schema{Schema: text})
	must(t, err)

	schema := avro.MustParse(text)
	return func(_ draw, _ string, value any) ([]byte, error) {
		return schema.AppendEncode(binary.BigEndian.AppendUint32([]byte{0}, uint32(registered.ID)), value)
	}
}

// debeziumEncoder inserts a row whose key is new. Otherwise it updates the row, or sometimes deletes it.
func debeziumEncoder(table string, deletedPercent int) encoder {
	rows := map[string]any{}
	return func(d draw, key string, value any) ([]byte, error) {
		before, op := rows[key], "u"
		rows[key] = literal(appendJSON(nil, value))
		if before == nil {
			op = "c"
		} else if d.percent(deletedPercent) {
			op = "d"
			delete(rows, key)
		}

		source := object{
			"version", "3.1.0.Final", "connector", "postgresql", "name", "shop", "ts_ms", d.at.UnixMilli() - 40,
			"snapshot", "false", "db", "shop", "schema", "public", "table", table, "txId", 7000 + d.index,
			"lsn", 24_000_000 + 312*d.index, "xmin", nil,
		}
		return appendJSON(nil, object{
			"before", before, "after", rows[key], "source", source, "transaction", nil, "op", op, "ts_ms", d.at.UnixMilli(),
		}), nil
	}
}
