package sql

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

// orderItems is the cookbook's recipe "An order with its items".
const orderItems = `SET 'pipeline.name' = 'order-items';
SET 'table.exec.mini-batch.enabled' = 'true';
CREATE TABLE orders (id STRING PRIMARY KEY, customer STRING)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'orders', 'key.format' = 'raw', 'value.format' = 'json');
CREATE TABLE items (id STRING PRIMARY KEY, order_id STRING, sku STRING, n INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'items', 'key.format' = 'raw', 'value.format' = 'json');
CREATE TABLE documents (id STRING PRIMARY KEY, customer STRING, items ARRAY<ROW<n INT, sku STRING>>)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'documents', 'key.format' = 'raw', 'value.format' = 'json');
CREATE VIEW lists AS SELECT order_id, ARRAY_AGG(ROW(n, sku) ORDER BY sku) AS list FROM items GROUP BY order_id;
INSERT INTO documents SELECT id, customer, list FROM orders LEFT JOIN lists ON order_id = id;`

// fillOrders runs orderItems for the given number of orders, with the given number of items in each.
func fillOrders(t testing.TB, orders, items int) *offline.Job {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	c, err := config.Parse("job.sql", []byte(orderItems), nil)
	check(err)
	job, err := offline.Start(offline.Options{Graph: c.Graph})
	check(err)
	add := func(topic, key, value string) {
		_, err := job.Append(topic, record.Record{Key: []byte(key), Value: []byte(value)})
		check(err)
	}

	for o := range orders {
		add("orders", fmt.Sprint("o", o), fmt.Sprintf(`{"id":"o%d","customer":"ann"}`, o))
	}
	check(job.Commit(t.Context()))

	for i := range orders * items {
		item := fmt.Sprintf(`{"id":"i%d","order_id":"o%d","sku":"sku-%d","n":%d}`, i, i%orders, i*7919%10007, i%9)
		add("items", fmt.Sprint("i", i), item)
	}
	check(job.Commit(t.Context()))
	return job
}

func BenchmarkOrdersWithTheirItems(b *testing.B) {
	for b.Loop() {
		fillOrders(b, 40, 100)
	}
}

// Each change writes the whole list. No step may allocate memory for each of its items.
func TestAChangeOfALongListAllocatesAsOneOfAShortList(t *testing.T) {
	testrun.Slow(t)
	short := testing.AllocsPerRun(1, func() { fillOrders(t, 100, 10) })
	long := testing.AllocsPerRun(1, func() { fillOrders(t, 5, 200) })
	if long > 2*short {
		t.Errorf("1,000 items take %.0f allocations in lists of 200, and %.0f in lists of 10", long, short)
	}
}
