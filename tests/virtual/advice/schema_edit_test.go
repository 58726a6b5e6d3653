package advice

import (
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
)

const protobufScript = `SET 'pipeline.name' = 'shop';
SET 'table.exec.state.ttl' = '0';
CREATE TABLE orders (id STRING PRIMARY KEY NOT ENFORCED, status STRING, amount BIGINT) WITH (
  'connector' = 'upsert-kafka', 'topic' = 'orders', 'key.format' = 'raw', 'value.fields-include' = 'EXCEPT_KEY',
  'value.format' = 'protobuf', 'value.protobuf.schema' =
  'syntax = "proto3"; message Order { S status = 1; int64 amount = 2; enum S { NEW = 0; PAID = 1; } }');
CREATE TABLE totals (status STRING PRIMARY KEY NOT ENFORCED, total BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'totals', 'key.format' = 'raw', 'value.format' = 'json');
INSERT INTO totals SELECT status, SUM(amount) AS total FROM orders GROUP BY status;`

func TestAnEditedSchemaIsRebuilt(t *testing.T) {
	stream := strings.NewReplacer("id STRING PRIMARY KEY NOT ENFORCED, ", "", "'upsert-kafka', 'topic' = 'orders', "+
		"'key.format' = 'raw', 'value.fields-include' = 'EXCEPT_KEY'", "'kafka', 'topic' = 'orders'").Replace(protobufScript)
	const refunded = "PAID = 1; REFUNDED = 2;"
	for name, c := range map[string]struct {
		script, part, with string
		want               map[string]int
	}{
		"another number":       {protobufScript, "amount = 2", "amount = 3", map[string]int{"PAID": 7, "2": 14}},
		"a named value":        {protobufScript, "PAID = 1;", refunded, map[string]int{"PAID": 5, "REFUNDED": 10}},
		"the same in a stream": {stream, "PAID = 1;", refunded, map[string]int{"PAID": 5, "REFUNDED": 10}},
	} {
		t.Run(name, func(t *testing.T) {
			asUser(t, func(u *user) {
				// Each order has 5 in the field 2, and 7 in the field 3.
				order := func(id string, status byte) {
					u.kafka.Produce("orders", kafkatest.Record{Key: []byte(id), Value: []byte{8, status, 16, 5, 24, 7}})
				}
				u.edit(u.sql, c.script)
				order("a", 1)
				order("b", 2)
				u.job = u.start(runJob)
				u.awaitRows("totals", map[string]int{"PAID": 5, "2": 5})

				rebuild := u.refusedEdit(c.part, c.with).find(`run (weir rebuild), which reads the topic again`)

				// The job runs with the former schema until the rebuild asks for the roll.
				u.edit(c.with, c.part)
				u.restart()
				u.awaitOwnCommit()
				u.edit(c.part, c.with)
				u.repair(rebuild + " job.sql")
				order("c", 2)
				u.awaitRows("totals", c.want)
			})
		})
	}
}
