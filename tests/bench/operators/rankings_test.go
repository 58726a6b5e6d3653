package operators

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/bench/synthetic"
	"github.com/weirstream/weir/tests/guard"
)

const shopTables = `SET 'pipeline.name' = 'shop'; SET 'table.exec.state.ttl' = '0';
CREATE TABLE sales (id STRING, customer STRING, product STRING, region STRING, amount DECIMAL(10, 2),
  address ROW<city STRING, zip STRING>, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '5' SECOND)
  WITH ('connector' = 'kafka', 'topic' = 'left', 'format' = 'json');
CREATE TABLE orders (id STRING PRIMARY KEY NOT ENFORCED, customer STRING, amount DECIMAL(10, 2))
  WITH ('connector' = 'kafka', 'topic' = 'left', 'format' = 'debezium-json');
CREATE TABLE customers (id STRING PRIMARY KEY NOT ENFORCED, region STRING)
  WITH ('connector' = 'kafka', 'topic' = 'right', 'format' = 'debezium-json');
CREATE TABLE results (region STRING, place BIGINT, product STRING, total DECIMAL(38, 2),
  PRIMARY KEY (region, place) NOT ENFORCED)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'out', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO results `

// BenchmarkRankings measures the CPU time of one subtask for a record, in scripts with a top.
func BenchmarkRankings(b *testing.B) {
	for _, c := range []struct{ name, envelope, query string }{
		{"counts", "%s", `SELECT region, rn, product, n
  FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY region ORDER BY n DESC) rn
  FROM (SELECT region, product, COUNT(*) n FROM sales GROUP BY region, product)) WHERE rn <= 5`},
		{"last", "%s", `SELECT region, 0, '', SUM(amount)
  FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY id ORDER BY ts DESC) rn FROM sales) WHERE rn = 1 GROUP BY region`},
		{"joined", `{"op":"u","before":%[1]s,"after":%[1]s}`,
			"SELECT region, 0, '', SUM(amount) FROM orders JOIN customers c ON customer = c.id GROUP BY region"},
	} {
		b.Run(c.name, func(b *testing.B) {
			script, err := config.Parse("job.sql", []byte(shopTables+c.query), nil)
			if err != nil {
				b.Fatal(err)
			}
			j := startGraph(b, script.Graph, sales(c.envelope))

			began := guard.Processor()
			for b.Loop() {
				j.Offer((salesRecords-turnRecords)/batchRecords, batchRecords)
				j.settle()
				j.turn()
			}
			b.ReportMetric(float64(guard.Processor()-began)/float64(b.N*salesRecords), "cpu-ns/record")
		})
	}
}

// salesRecords is the number of different records, and of those in a checkpoint.
const salesRecords = 32 * turnRecords

// sales returns records with 10,000 IDs, 5,000 products and ten regions. envelope formats a row.
func sales(envelope string) synthetic.Input {
	random, records := rand.New(rand.NewPCG(1, 1)), make([]record.Record, salesRecords)
	for i := range records {
		id := random.IntN(10_000)
		row := fmt.Sprintf(`{"id":"id-%d","customer":"id-%d","product":"product-%d","region":"region-%d",`+
			`"amount":%d.25,"address":{"city":"Oslo","zip":"0150"},"ts":%d}`,
			id, random.IntN(10_000), random.IntN(1+random.IntN(5000)), random.IntN(10), i%500, int64(synthetic.Start))
		records[i] = record.Record{Key: fmt.Appendf(nil, `{"id":"id-%d"}`, id), Value: fmt.Appendf(nil, envelope, row)}
	}

	return func(r *record.Record) {
		sale := &records[r.Offset%salesRecords]
		r.Key, r.Value, r.Timestamp = sale.Key, sale.Value, synthetic.Start+r.Offset
	}
}
