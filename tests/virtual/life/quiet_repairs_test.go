package life

import (
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

// quietStock has two temporal joins with the table stock, which therefore has a watermark for each.
const quietStock = `CREATE TABLE stock (id INT PRIMARY KEY NOT ENFORCED, a INT,
  at_time TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', WATERMARK FOR at_time AS at_time)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'stock', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE sales (id INT, at_time TIMESTAMP_LTZ(3) METADATA FROM 'timestamp', WATERMARK FOR at_time AS at_time)
  WITH ('connector' = 'kafka', 'topic' = 'sales', 'format' = 'json', 'weir.on_late' = 'fail');
CREATE TABLE refunds WITH ('topic' = 'refunds') LIKE sales;
CREATE TABLE copied (id INT PRIMARY KEY NOT ENFORCED, a INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'copied', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE refunded WITH ('topic' = 'refunded') LIKE copied;
INSERT INTO copied SELECT s.id, k.a FROM sales s JOIN stock FOR SYSTEM_TIME AS OF s.at_time k ON s.id = k.id;
INSERT INTO refunded SELECT r.id, k.a FROM refunds r JOIN stock FOR SYSTEM_TIME AS OF r.at_time k ON r.id = k.id;`

func TestARepairEndsWhileRecordsWaitForAQuietTable(t *testing.T) {
	testrun.Slow(t)
	withEmptyStock(t, quietStock, func(j *stockJob) {
		j.broker.CreateExactTopic("sales", partitions)
		j.broker.CreateExactTopic("refunds", partitions)
		j.broker.createOutput("refunded", false)
		sell := func(id int) {
			time.Sleep(time.Second)
			sale := &kgo.Record{Topic: "sales", Value: fmt.Appendf(nil, `{"id":%d}`, id)}
			must(j.t, j.broker.client.ProduceSync(j.t.Context(), sale).FirstErr())
		}

		j.send("c 1", "c 2")
		j.start()
		sell(1)
		j.send("c 3")
		sell(2)
		sell(9)
		j.awaitRows(1)
		j.awaitVerdict(time.Minute, jobstatus.VerdictTableQuiet, "The table stock is quiet")

		j.expect(0, "verify --accept=timing")
		j.expect(0, "rebuild --accept=timing")
		time.Sleep(time.Minute)
		j.awaitRows(1)

		j.send("c 4")
		j.awaitRows(1, 2)
	})
}
