//go:build bench

package features

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/weirstream/weir/internal/tool/embedded"
)

func formatSections(records int) []section {
	flat := flatColumns.declared()
	plain := []row{
		{"filter", "Python consumer", 0.25, selecting(threeFields)},
		{"json_copy", "filter", 5, selecting(everything)},
		{"json_flat", "filter", 4, selecting(flatQuery)},
		{"json_wide", "json_copy", 1.5, func(x trial) float64 {
			src := createTable("src", wideColumns.declared(), kafkaOptions(x.topicOf(wideRecords), asJSON))
			return x.run(job{tables: src, query: everything}).seconds
		}},
		{"variant", "filter", 3.5, func(x trial) float64 {
			return x.run(job{tables: x.source("id BIGINT, address VARIANT, items VARIANT, labels VARIANT"), query: `
				SELECT id, items, VARIANT_GET(items, '$[0].units', 'INT') AS units,
				VARIANT_GET(address, '$.zip', 'STRING') AS zip, VARIANT_EXISTS(labels, '$.arm') AS tested
				FROM src`}).seconds
		}},
		// The sink only looks for a null in each column.
		{"not_null", "json_flat", 1.5, func(x trial) float64 {
			return x.run(job{query: flatQuery, columns: strings.ReplaceAll(flat, ", ", " NOT NULL, ")}).seconds
		}},
	}

	derived := []row{
		// The sink only looks at the first character of each text.
		{"csv_spreadsheet", "csv_out", 1.5, func(x trial) float64 {
			format := "'format' = 'csv', 'weir.csv.spreadsheet' = 'true'"
			return x.run(job{tables: x.source(flat), query: everything, format: format}).seconds
		}},
		// A schema that Weir has not derived needs a validation, which is one more pass over the value.
		{"json_schema_given", "json_schema_out", 2, func(x trial) float64 {
			format := fmt.Sprintf("%s, 'json-registry.subject' = '%s-value', 'weir.schema.version' = '1'",
				jsonSchema.format(x), jsonSchema.written(x).topic)
			return x.run(job{query: everything, columns: allColumns.declared(), format: format}).seconds
		}},
		{"debezium_json", "json_flat", 7, func(x trial) float64 { return x.mirror(x.changeTable()) }},
		{"debezium_schemas", "json_flat", 7, func(x trial) float64 {
			options := kafkaOptions(x.topicOf(changesWithSchema), "'format' = 'debezium-json'")
			return x.mirror(createTable("src", flat+keyByID, options))
		}},
		{"debezium_avro", "json_flat", 7, debeziumAvro},
	}

	return []section{{
		unit: "record", size: records,
		rows: slices.Concat(plain,
			avro.rows("filter", "json_copy", "json_copy", 2, 2), protobuf.rows("filter", "json_copy", "json_copy", 2, 2),
			csv.rows("filter", "json_flat", "json_flat", 4.5, 4.5),
			// A source does not validate, so it should cost what another format with a schema does.
			jsonSchema.rows("filter", "json_copy", "json_copy", 2, 3),
			// The union is one more column beside 25.
			avroUnion.rows("avro_in", "avro_out", "avro_copy", 1.5, 1.5), derived),
		tools: map[string]measure{"Python consumer": func(x trial) float64 {
			return x.kafkaClient("filter", x.topicOf(orders), strconv.Itoa(x.n))
		}},
	}}
}

var flatQuery = "SELECT " + flatColumns.names() + " FROM src"

// encoding is a format of a topic that holds the orders.
type encoding struct {
	name    string
	columns string
	format  func(trial) string
	// extra is a column that the JSON orders lack, or nil.
	extra *extraColumn
}

type extraColumn struct {
	// value computes the column, and test is a condition on it that each row meets.
	declared, value, test string
}

var (
	avro       = encoding{name: "avro", columns: allColumns.declared(), format: inRegistry("avro-confluent")}
	jsonSchema = encoding{name: "json_schema", columns: allColumns.declared(), format: inRegistry("json-registry")}
	csv        = encoding{name: "csv", columns: flatColumns.declared(), format: csvOptions}

	protobuf = encoding{
		name: "protobuf", format: protobufOptions,
		columns: regexp.MustCompile(`DECIMAL\(.*?\)`).ReplaceAllString(allColumns.declared(), "DOUBLE"),
	}

	// avroUnion has a union of two records with the same fields, so only their names tell them apart.
	avroUnion = encoding{
		name: "avro_union", columns: allColumns.declared(), format: avroUnionOptions,
		extra: &extraColumn{
			declared: "payment ROW<Card BOOLEAN, Invoice BOOLEAN, account STRING>",
			value:    "ROW(express, NOT express, reference)", test: "(payment.Card OR payment.Invoice)",
		},
	}
)

// written converts the JSON orders to the format.
func (e encoding) written(x trial) finished {
	query := everything
	if e.extra != nil {
		query = "SELECT *, " + e.extra.value + " FROM src"
	}
	return perSize(x, "written "+e.name, func() finished {
		return x.keeping().run(job{tables: x.source(e.columns), query: query, columns: e.declared(), format: e.format(x)})
	})
}

func (e encoding) declared() string {
	if e.extra != nil {
		return e.columns + ", " + e.extra.declared
	}
	return e.columns
}

// rows returns three rows. NAME_out writes the format, NAME_in reads three fields of it, and
// NAME_copy both reads and writes all fields.
func (e encoding) rows(inBaseline, outBaseline, copyBaseline string, readBound, writeBound float64) []row {
	source := func(x trial) string {
		return createTable("src", e.declared(), kafkaOptions(e.written(x).topic, e.format(x)))
	}
	filter := threeFields
	if e.extra != nil {
		filter += " AND " + e.extra.test
	}
	return []row{
		{e.name + "_out", outBaseline, writeBound, func(x trial) float64 { return e.written(x).seconds }},
		{e.name + "_in", inBaseline, readBound, func(x trial) float64 {
			return x.run(job{tables: source(x), query: filter}).seconds
		}},
		{e.name + "_copy", copyBaseline, writeBound, func(x trial) float64 {
			return x.run(job{tables: source(x), query: everything, columns: e.declared(), format: e.format(x)}).seconds
		}},
	}
}

func (x trial) registryURL() string {
	return once(x.rig, "registry", func() string {
		registry, err := embedded.StartRegistry()
		must(x.t, err)
		x.owner.Cleanup(registry.Close)
		return registry.URL()
	})
}

func inRegistry(format string) func(trial) string {
	return func(x trial) string {
		return fmt.Sprintf("'format' = '%s', '%[1]s.url' = '%s'", format, x.registryURL())
	}
}

func csvOptions(trial) string { return "'format' = 'csv'" }

func protobufOptions(trial) string {
	number := 0
	fields := allColumns.join(" ", func(c column) string {
		number++
		return fmt.Sprintf("%s %s = %d;", c.kind.protobuf, c.name, number)
	})
	return `'format' = 'protobuf', 'protobuf.message-class-name' = 'Order', 'protobuf.schema' = '
		syntax = "proto3";
		import "google/protobuf/timestamp.proto";
		message Item { string sku = 1; int32 units = 2; double price = 3; }
		message Address { string street = 1; string city = 2; string zip = 3; string country = 4; }
		message Order { ` + fields + ` }'`
}

// avroRecord returns the schema of a record whose fields are optional, as those of a derived one.
func avroRecord(name string, cs columns) string {
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, cs.join(",", func(c column) string {
		return fmt.Sprintf(`{"name":%q,"type":["null",%s],"default":null}`, c.name, c.kind.avro)
	}))
}

func avroUnionOptions(x trial) string {
	fields := columns{{name: "account", kind: text}}
	branches := kind{avro: avroRecord("Card", fields) + "," + avroRecord("Invoice", fields)}
	schema := avroRecord("Order", slices.Concat(allColumns, columns{{name: "payment", kind: branches}}))
	return avro.format(x) + ", 'avro-confluent.schema' = '" + schema + "'"
}

// changeTable declares src over Debezium's events without schemas.
func (x trial) changeTable() string {
	return createTable("src", flatColumns.declared()+keyByID, kafkaOptions(x.topicOf(changes),
		"'format' = 'debezium-json', 'weir.encoding.decimal' = 'precise', 'weir.encoding.time' = 'adaptive'"))
}

// mirror copies the table src to an upsert topic.
func (x trial) mirror(src string) float64 {
	return x.run(job{tables: src, query: everything, columns: flatColumns.declared() + keyByID}).seconds
}

// debeziumAvro lets another job write the change events.
func debeziumAvro(x trial) float64 {
	image := "ROW<" + flatColumns.declared() + ">"
	events := x.run(job{
		query:   fmt.Sprintf("SELECT id, 'u', epoch, CAST(NULL AS %s), ROW(%s) FROM src", image, flatColumns.names()),
		columns: fmt.Sprintf("id BIGINT, op STRING, ts_ms BIGINT, `before` %s, `after` %[1]s", image),
		format: avro.format(x) + ", 'key.fields' = 'id', 'key.format' = 'avro-confluent', " +
			"'key.avro-confluent.url' = '" + x.registryURL() + "'",
	})
	options := kafkaOptions(events.topic, inRegistry("debezium-avro-confluent")(x))
	return x.mirror(createTable("src", flatColumns.declared()+keyByID, options))
}
