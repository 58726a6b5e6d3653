//go:build bench

package nexmark

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/nexmark"
)

// sql is a query of queries.sql with the primary key of its sink.
type sql struct {
	text string
	key  []string
}

func sqlOf(t *testing.T, q nexmark.Query) sql {
	all, err := os.ReadFile("queries.sql")
	must(t, err)
	m := regexp.MustCompile(`(?m)^-- ` + q.Name + `\b(.*)\n([^;]*);`).FindStringSubmatch(string(all))
	if m == nil {
		t.Fatalf("queries.sql lacks %s", q.Name)
	}
	return sql{m[2], strings.Fields(m[1])}
}

// stateless reports whether Flink's state backend makes no difference to a query.
func stateless(q nexmark.Query) bool {
	return slices.Contains(strings.Fields("q0 q1 q2 q10 q13 q14 q21 q22"), q.Name)
}

var columns = map[string]string{
	nexmark.PersonsTopic: "id BIGINT, name STRING, email STRING, credit_card STRING, city STRING, state STRING, " +
		"date_time BIGINT, extra STRING",
	nexmark.AuctionsTopic: "id BIGINT, item_name STRING, description STRING, initial_bid BIGINT, reserve BIGINT, date_time BIGINT, " +
		"expires BIGINT, seller BIGINT, category BIGINT, extra STRING",
	nexmark.BidsTopic: "auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, date_time BIGINT, extra STRING",
}

func (s sql) mentions(word string) bool {
	return regexp.MustCompile(`\b` + word + `\b`).MatchString(s.text)
}

// table declares only the columns that the query needs, so that Flink skips the other fields as Weir does.
func (s sql) table(topic, broker, group string) string {
	needed := slices.DeleteFunc(strings.Split(columns[topic], ", "), func(column string) bool {
		name, _, _ := strings.Cut(column, " ")
		return !s.mentions(name) && (name != "date_time" || !s.mentions("ts"))
	})
	if s.mentions("ts") {
		needed = append(needed, "ts AS TO_TIMESTAMP_LTZ(date_time, 3), WATERMARK FOR ts AS ts - INTERVAL '4' SECOND")
	} else if s.mentions("appended") {
		needed = append(needed, "appended TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', WATERMARK FOR appended AS appended - INTERVAL '4' SECOND")
	}
	return fmt.Sprintf(`CREATE TABLE %s (%s) WITH ('connector' = 'kafka', 'topic' = '%s', 'format' = 'json', 'scan.startup.mode' = 'earliest-offset',
		'properties.bootstrap.servers' = '%s', 'properties.group.id' = '%s', 'properties.max.poll.records' = '5000')`,
		strings.TrimPrefix(topic, "nexmark-"), strings.Join(needed, ", "), topic, broker, group)
}
