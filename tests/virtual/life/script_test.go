package life

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

const jobName = "shop"

// tables takes the topic of the orders, and their further options. 'drop' lets a replay pass an
// update whose note is lost.
const tables = `SET 'table.exec.state.ttl' = '0';
CREATE FUNCTION worth(amount INT) RETURNS INT WITH ('url' = '@function');
CREATE TABLE orders (id INT, seq INT, shop INT, customer INT, country INT, amount INT, ts TIMESTAMP(3),
  WATERMARK FOR ts AS ts - INTERVAL '1' SECOND)
  WITH ('connector' = 'kafka', 'topic' = '%s', 'format' = 'json', 'key.format' = 'json', 'key.fields' = 'id'%s);
CREATE TABLE fees (id INT, amount INT) WITH ('connector' = 'kafka', 'topic' = 'fees', 'format' = 'json',
  'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'bad-fees');
CREATE TABLE customers (id INT PRIMARY KEY NOT ENFORCED, code INT, seq INT, country INT, amount INT, note STRING)
  WITH ('connector' = 'kafka', 'topic' = 'customers', 'format' = 'debezium-json', 'weir.on_error' = 'drop');
CREATE TABLE countries (id INT PRIMARY KEY NOT ENFORCED, seq INT, region INT)
  WITH ('connector' = 'kafka', 'topic' = 'countries', 'format' = 'debezium-json');
CREATE TABLE members (id INT PRIMARY KEY NOT ENFORCED, amount INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'members', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE visitors (id INT PRIMARY KEY NOT ENFORCED, amount INT)
  WITH ('connector' = 'kafka', 'topic' = 'visitors', 'format' = 'debezium-json');
CREATE TABLE own_totals (id INT PRIMARY KEY NOT ENFORCED, b BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'totals', 'key.format' = 'json', 'value.format' = 'json');
`

// handlerTables connect a script to the operator of handlerPipeline.
const handlerTables = `CREATE TABLE all_orders WITH ('connector' = 'pipeline') AS
  SELECT seq, shop, country, amount, ts FROM orders;
CREATE TABLE new_orders (country INT, amount INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'pipeline');
`

// handlerPipeline puts a call with state beside a script. It takes the URL and the size of a batch.
const handlerPipeline = `version: 1
sql: job.sql
operators:
  new_orders: {from: all_orders, key: shop, call: {url: "%s", lanes: 1, batch: %d}}
`

// script is one revision of the job. It never changes.
type script struct {
	ordersTopic string
	// limits has an entry for each query.
	limits map[string]int
	// ordersTwice is true if the lookups read the orders from a declaration of their own.
	ordersTwice bool
}

// secondOrders begins where the first declaration has stopped, if the job has settled before the edit.
const secondOrders = "CREATE TABLE orders_again WITH ('scan.startup.mode' = 'latest-offset') LIKE orders;\n"

func (s script) names() []string { return slices.Sorted(maps.Keys(s.limits)) }

func (s script) topicOf(input string) string {
	if input == orders {
		return s.ordersTopic
	}
	return input
}

func (s script) reads(input string) bool {
	return slices.ContainsFunc(s.names(), func(name string) bool { return strings.Contains(queries[name].sql, input) })
}

func (s script) hasHandler() bool {
	return slices.ContainsFunc(s.names(), func(name string) bool { return queries[name].handled })
}

func (s script) sql() string {
	text := fmt.Sprintf(tables, s.ordersTopic, "")
	if s.hasHandler() { // a pipeline file has no default for late records
		text = fmt.Sprintf(tables, s.ordersTopic, ", 'weir.on_late' = 'drop'") + handlerTables
	}
	if s.reads("quotes") {
		text += quotesTable
	}
	text += timerFunctions
	if s.ordersTwice {
		text += secondOrders
	}
	for _, name := range s.names() {
		q := queries[name]
		columns, connector := "id INT PRIMARY KEY NOT ENFORCED, a BIGINT, b BIGINT", "'upsert-kafka'"
		switch {
		case q.appends:
			columns, connector = "id INT, a BIGINT, b BIGINT", "'kafka', 'key.fields' = 'id'"
		case q.timed:
			columns = "id INT, ts TIMESTAMP(3), a BIGINT, b BIGINT, PRIMARY KEY (id, ts) NOT ENFORCED"
		}
		if q.netted {
			connector += ", 'weir.emit' = 'on_checkpoint'"
		}
		if q.delivered {
			connector += ", 'weir.deliver.url' = '@mail'"
		}
		if q.api != "" {
			text += apiSink(name)
		} else {
			text += fmt.Sprintf("CREATE TABLE %s (%s)\n  WITH ('connector' = %s, 'topic' = '%[1]s', "+
				"'key.format' = 'json', 'value.format' = 'json');\n", name, columns, connector)
		}
		placeholders := strings.NewReplacer("@limit", strconv.Itoa(s.limits[name]), "@levels", levelsSQL(s.limits[name]))
		text += "INSERT INTO " + name + " " + placeholders.Replace(q.sql) + ";\n"
	}
	if s.ordersTwice {
		return strings.ReplaceAll(text, "FROM orders o ", "FROM orders_again o ")
	}
	return text
}
