//go:build bench

package nexmark

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/driver"
	"github.com/weirstream/weir/tests/nexmark"
)

// script is a query as a SQL job. Weir and Flink get the same statements, except for the options
// that tune their Kafka clients.
type script struct {
	query nexmark.Query
	// view is the query's CREATE VIEW statement.
	view string
	// broker is an address of Kafka, and results is the topic of the sink.
	broker, results string
	// sourceOptions and sinkOptions are added to the options of the tables.
	sourceOptions, sinkOptions options
	// settings become SET statements.
	settings options
}

type options map[string]string

// newScript takes the view of q from the working tree, whichever commit runs it.
func (r *rig) newScript(t *testing.T, q nexmark.Query, results string) script {
	views, err := os.ReadFile(testrun.File("examples/nexmark/queries.sql"))
	must(t, err)

	view := regexp.MustCompile(`CREATE VIEW ` + q.Name + ` AS[^;]*`).Find(views)
	if view == nil {
		t.Fatalf("queries.sql lacks the view %s", q.Name)
	}
	return script{query: q, view: string(view), broker: r.Broker(), results: results}
}

// source is a table of queries.sql.
type source struct {
	name, topic string
	// columns are the fields of a record. time defines the column ts, and key is the primary key.
	columns, time, key string
}

const eventTime = "AS TO_TIMESTAMP_LTZ(date_time, 3)"

var sources = []source{
	{
		name: "persons", topic: nexmark.PersonsTopic, time: eventTime,
		columns: "id name email credit_card city state date_time extra",
	},
	{
		name: "auctions", topic: nexmark.AuctionsTopic, time: eventTime,
		columns: "id item_name description initial_bid reserve date_time expires seller category extra",
	},
	{
		name: "bids", topic: nexmark.BidsTopic, time: eventTime,
		columns: "auction bidder price channel url date_time extra",
	},
	{name: "arrivals", topic: nexmark.BidsTopic, time: "TIMESTAMP_LTZ(3) METADATA FROM 'timestamp'", columns: "bidder"},
	{name: "labels", topic: nexmark.LabelsTopic, columns: "id label", key: "id"},
}

// sinkKeys holds the primary keys of the queries whose rows change.
var sinkKeys = map[string]string{
	"q4": "category", "q5": "auction, window_end", "q6": "seller", "q9": "auction", "q15": "`day`",
	"q16": "channel, `day`", "q17": "auction, `day`", "q18": "bidder, auction", "q19": "auction, `rank`",
}

// resultTypes holds the columns of results whose type differs from that of typeOf.
var resultTypes = map[string]string{"q1.price": "DECIMAL(23, 3)", "q14.price": "DECIMAL(23, 3)"}

var textColumns = strings.Fields(`name email credit_card city state extra item_name description channel url label
	auction_extra person_extra day minute time_of_day channel_id dir1 dir2 dir3`)

func typeOf(column string) string {
	switch {
	case slices.Contains(textColumns, column):
		return "STRING"
	case nexmark.IsWindowBound(column):
		return "TIMESTAMP(3)"
	default:
		return "BIGINT"
	}
}

// program returns the settings, the tables, the view, and at last the INSERT.
func (s script) program() driver.Program {
	var all []string
	for _, pair := range s.settings.pairs() {
		all = append(all, "SET "+pair)
	}
	for _, table := range sources {
		if slices.Contains(s.query.Inputs, table.topic) && s.mentions(table.name) {
			all = append(all, s.createSource(table))
		}
	}

	insert := fmt.Sprintf("INSERT INTO results SELECT `%s` FROM %s", strings.Join(s.query.Columns(), "`, `"), s.query.Name)
	return driver.Program{Statements: append(all, s.createSink(), s.view, insert), Inputs: s.query.Inputs}
}

func (s script) mentions(word string) bool {
	return slices.Contains(s.query.Columns(), word) || regexp.MustCompile(`\b`+word+`\b`).MatchString(s.view)
}

// createSource declares only the columns that the query names, because Flink parses all declared ones.
func (s script) createSource(table source) string {
	timed := table.time != "" && s.mentions("ts")

	var columns []string
	for name := range strings.FieldsSeq(table.columns) {
		if s.mentions(name) || timed && name == "date_time" {
			columns = append(columns, name+" "+typeOf(name))
		}
	}
	if timed {
		columns = append(columns, "ts "+table.time, "WATERMARK FOR ts AS ts - INTERVAL '4' SECOND")
	}
	return s.createTable(table.name, table.topic, columns, table.key, s.sourceOptions)
}

func (s script) createSink() string {
	var columns []string
	for _, name := range s.query.Columns() {
		columns = append(columns, "`"+name+"` "+cmp.Or(resultTypes[s.query.Name+"."+name], typeOf(name)))
	}
	return s.createTable("results", s.results, columns, sinkKeys[s.query.Name], s.sinkOptions)
}

func (s script) createTable(name, topic string, columns []string, key string, tuning options) string {
	with := options{"connector": "kafka", "topic": topic, "value.format": "json", "properties.bootstrap.servers": s.broker}
	if key != "" {
		columns = append(columns, "PRIMARY KEY ("+key+") NOT ENFORCED")
		with["connector"] = "upsert-kafka"
		with["key.format"] = "json"
	}
	maps.Copy(with, tuning)

	return fmt.Sprintf("CREATE TABLE %s (%s) WITH (%s)",
		name, strings.Join(columns, ", "), strings.Join(with.pairs(), ", "))
}

// pairs returns the options as 'key' = 'value', in the order of their keys.
func (o options) pairs() []string {
	var pairs []string
	for _, key := range slices.Sorted(maps.Keys(o)) {
		pairs = append(pairs, fmt.Sprintf("'%s' = '%s'", key, o[key]))
	}
	return pairs
}
