package life

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

const jobName = "shop"

// tables takes the topic of the orders. 'drop' lets a replay pass an update whose note is lost.
const tables = `SET 'table.exec.state.ttl' = '0';
CREATE FUNCTION worth(amount INT) RETURNS INT WITH ('url' = '@function');
CREATE TABLE orders (id INT, seq INT, shop INT, customer INT, country INT, amount INT, ts TIMESTAMP(3),
  WATERMARK FOR ts AS ts - INTERVAL '1' SECOND)
  WITH ('connector' = 'kafka', 'topic' = '%s', 'format' = 'json', 'key.format' = 'json', 'key.fields' = 'id');
CREATE TABLE fees (id INT, amount INT) WITH ('connector' = 'kafka', 'topic' = 'fees', 'format' = 'json',
  'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'bad-fees');
CREATE TABLE customers (id INT PRIMARY KEY NOT ENFORCED, code INT, seq INT, country INT, amount INT, note STRING)
  WITH ('connector' = 'kafka', 'topic' = 'customers', 'format' = 'debezium-json', 'weir.on_error' = 'drop');
CREATE TABLE countries (id INT PRIMARY KEY NOT ENFORCED, seq INT, region INT)
  WITH ('connector' = 'kafka', 'topic' = 'countries', 'format' = 'debezium-json');
CREATE TABLE own_totals (id INT PRIMARY KEY NOT ENFORCED, b BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'totals', 'key.format' = 'json', 'value.format' = 'json');
`

// script is one revision of the job. It never changes.
type script struct {
	ordersTopic string
	// limits has an entry for each query.
	limits map[string]int
}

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

func (s script) sql() string {
	text := fmt.Sprintf(tables, s.ordersTopic)
	for _, name := range s.names() {
		q := queries[name]
		columns, connector := "id INT PRIMARY KEY NOT ENFORCED, a BIGINT, b BIGINT", "'upsert-kafka'"
		switch {
		case q.appends:
			columns, connector = "id INT, a BIGINT, b BIGINT", "'kafka', 'key.fields' = 'id'"
		case q.timed:
			columns = "id INT, ts TIMESTAMP(3), a BIGINT, b BIGINT, PRIMARY KEY (id, ts) NOT ENFORCED"
		}
		if q.delivered {
			connector += ", 'weir.deliver.url' = '@mail'"
		}
		text += fmt.Sprintf("CREATE TABLE %s (%s)\n  WITH ('connector' = %s, 'topic' = '%[1]s', "+
			"'key.format' = 'json', 'value.format' = 'json');\n", name, columns, connector)
		text += "INSERT INTO " + name + " " + strings.ReplaceAll(q.sql, "@limit", strconv.Itoa(s.limits[name])) + ";\n"
	}
	return text
}
