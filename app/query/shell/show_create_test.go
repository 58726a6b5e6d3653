package shell

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/internal/broker/kafka"
	"github.com/weirstream/weir/internal/broker/scan"
	"github.com/weirstream/weir/tests/kafkatest"
)

func TestShowCreateTable(t *testing.T) {
	broker := kafkatest.Fake(t)
	broker.CreateExactTopic("shop.users", 1, "cleanup.policy=compact")
	broker.Produce("shop.users",
		kafkatest.Record{Key: []byte("u"), Value: []byte(`{"id":"u","home":{"town":"Ulm"}}`)},
		kafkatest.Record{Key: []byte("u"), Value: []byte(`{"id":"u","home":{"town":"Bonn"}}`)})
	client, err := scan.Open(t.Context(), kafka.Options{Brokers: broker.Brokers()})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	run := func(statements string) string {
		var out strings.Builder
		s := withOrders(&out)
		s.options.Cluster = &query.Cluster{Client: client}
		if err := s.Pipe(t.Context(), "stdin", strings.NewReader(statements)); err != nil {
			t.Fatal(err)
		}
		return out.String()
	}
	const declared = "CREATE TABLE d (n INT) WITH ('connector' = 'jdbc', 'table-name' = 'd', 'url' = 'hush');"
	for _, c := range [][3]string{
		{run("SHOW CREATE TABLE `shop.users`") + "SELECT home.town FROM `shop.users`", "Bonn", "Ulm"},
		{"SELECT home.town FROM `shop.users`", "Bonn", "Ulm"},
		{"DESCRIBE `shop.users`", "key", "event time"},
		{"SHOW TOPICS", "shop.users", "orders"},
		{"SHOW CREATE TABLE orders", "`Unit Price` BIGINT", "WITH"},
		{declared + "SHOW CREATE TABLE d", "(n INT) WITH ('connector' = 'jdbc'", "hush"},
	} {
		if got := run(c[0]); !strings.Contains(got, c[1]) || strings.Contains(got, c[2]) {
			t.Errorf("%s\ngives %s\nwant %q without %q", c[0], got, c[1], c[2])
		}
	}
}
