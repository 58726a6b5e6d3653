package debezium

import (
	"regexp"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/scaffold"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/tests/kafkatest"
)

// initTable returns the CREATE TABLE that weir init writes for the events.
func initTable(t *testing.T, events []event) string {
	var records []kafkatest.Record
	for _, e := range events {
		r := e.record()
		records = append(records, kafkatest.Record{Key: r.Key, Value: r.Value})
	}
	k := kafkatest.Fake(t)
	k.CreateExactTopic("items", 1)
	k.Produce("items", records...)

	client, err := scan.Open(t.Context(), kafka.Options{Brokers: k.Brokers(), ControlTimeout: kafkatest.Patience})
	check(t, err)
	defer client.Close()
	table, err := scaffold.ReadTable(t.Context(), client, nil, "items")
	check(t, err)
	return table.Create("items", nil)
}

// testInit uses the table of weir init as it is, if the events have schemas and plain bytes. Otherwise they
// do not tell which numbers and strings stand for another type, so the test declares those as a user must.
func (c captured) testInit(t *testing.T) {
	table := initTable(t, c.events)
	if c.hasSchemas() && c.mode.binary == "bytes" {
		c.wantRowsOfDatabase(t, table)
		return
	}

	for _, col := range c.db.columns {
		if !c.hasSchemas() || col.declared == "BYTES" {
			plain := regexp.MustCompile("(?m)^  `?" + col.name + "`? (ARRAY<)?(BIGINT|STRING)>?,")
			table = plain.ReplaceAllString(table, "  "+col.name+" "+col.declared+",")
		}
	}
	c.wantRowsOfDatabase(t, strings.TrimSuffix(table, ");")+c.encodings()+");")
}
