package backlog

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/tests/duckdbtest"
)

// Query selects the sales that a job adds up for each shop.
type Query string

// Totals takes all orders. Paid deduplicates the orders and joins them with their payments.
const (
	Totals Query = "orders"
	Paid   Query = "paid"
)

// script is the job. Query.fill replaces the words that begin with $.
const script = `SET 'pipeline.name' = '$job';
SET 'table.exec.state.ttl' = '$ttl ms';
CREATE TABLE orders (id STRING, shop INT, cents BIGINT, $time)
  WITH ('connector' = 'kafka', 'topic' = '$orders', 'format' = 'json');
CREATE TABLE payments (id STRING, cents BIGINT, $time)
  WITH ('connector' = 'kafka', 'topic' = '$payments', 'format' = 'json');
CREATE TABLE totals (shop INT, sales BIGINT, cents BIGINT, PRIMARY KEY (shop) NOT ENFORCED)
  WITH ('connector' = 'upsert-kafka', 'topic' = '$job', 'key.format' = 'json', 'value.format' = 'json');
CREATE VIEW first_orders AS SELECT id, shop FROM orders QUALIFY ROW_NUMBER() OVER (PARTITION BY id ORDER BY ts) = 1;
CREATE VIEW paid AS SELECT o.shop, p.cents FROM first_orders o JOIN payments p ON o.id = p.id;
INSERT INTO totals SELECT shop, COUNT(*), SUM(cents) FROM $sales GROUP BY shop;
`

// reference is the DuckDB query for the results of script, with the TTL written out as conditions.
// A shop's total restarts after a pause of a TTL, so last_lives keeps only the sales since the last
// such pause.
//
// The job drops an order as a duplicate if it has kept one with the same ID within the TTL.
// first_orders is simpler: it compares with the previous record of the ID, kept or not. That gives
// the same result, because an order is repeated only once.
const reference = `WITH orders AS (FROM read_json('$orders')), payments AS (FROM read_json('$payments')),
first_orders AS (FROM orders QUALIFY ts - lag(ts, 1, 0) OVER (PARTITION BY id ORDER BY ts) >= $ttl),
paid AS (SELECT o.shop, p.cents, greatest(o.ts, p.ts) AS ts
  FROM first_orders o JOIN payments p ON o.id = p.id AND abs(o.ts - p.ts) <= $ttl),
pauses AS (SELECT shop, cents, ts, ts - lag(ts, 1, 0) OVER (PARTITION BY shop ORDER BY ts) AS pause FROM $sales),
last_lives AS (FROM pauses QUALIFY ts >= max(ts) FILTER (pause >= $ttl) OVER (PARTITION BY shop))
SELECT printf('{"shop":%d,"sales":%d,"cents":%d}', shop, count(*), sum(cents)::BIGINT) FROM last_lives GROUP BY shop`

// Expected returns the sorted rows that a query must end with.
func (b *Backlog) Expected(t testing.TB, q Query) []string {
	t.Helper()
	rows := duckdbtest.Query(t, q.fill(reference, "$orders", b.orders.file, "$payments", b.payments.file))
	slices.Sort(rows)
	return rows
}

// fill replaces the placeholders in text: $ttl, $sales, and the pairs of placeholder and value.
func (q Query) fill(text string, pairs ...string) string {
	pairs = append(pairs, "$ttl", fmt.Sprint(TTL.Milliseconds()), "$sales", string(q))
	return strings.NewReplacer(pairs...).Replace(text)
}

// Job is a script over a Backlog. It sets only its name and the TTL.
type Job struct {
	// File has the script.
	File string
	// Records is the size of the input.
	Records int64

	backlog *Backlog
	// name is also that of the output topic.
	name string
}

// NewJob writes a script and creates its topics. If watermark is true, the job takes event time
// from the field ts. Otherwise it uses PROCTIME(), and so the Kafka timestamps.
func (b *Backlog) NewJob(t testing.TB, q Query, watermark bool) *Job {
	t.Helper()
	j := &Job{File: filepath.Join(t.TempDir(), "job.sql"), Records: b.orders.records, backlog: b}
	if q == Paid {
		j.Records += b.payments.records
	}
	j.name = b.kafka.CreateTopic("totals", partitions, "cleanup.policy=compact")
	b.kafka.CreateExactTopic(j.name+"-weir-ledger", 1, "cleanup.policy=compact")

	column := "ts AS PROCTIME()"
	if watermark {
		column = "ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '5' SECOND"
	}
	text := q.fill(script, "$job", j.name, "$time", column, "$orders", b.orders.name, "$payments", b.payments.name)
	if err := os.WriteFile(j.File, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return j
}

// Committed returns the number of input records before the offsets that the job has published.
func (j *Job) Committed() (records int64) {
	for _, o := range j.backlog.kafka.GroupOffsets(j.name) {
		records += o.Offset
	}
	return records
}

// Compare returns an error unless the committed table of the job has the sorted rows want.
func (j *Job) Compare(want []string) error {
	table := map[string]string{}
	for _, r := range j.backlog.kafka.ReadCommitted(j.name) {
		table[string(r.Key)] = string(r.Value)
	}

	got := slices.Sorted(maps.Values(table))
	if len(got) != len(want) {
		return fmt.Errorf("the table has %d rows, want %d", len(got), len(want))
	}
	for i := range got {
		if got[i] != want[i] {
			return fmt.Errorf("the table has %s, want %s", got[i], want[i])
		}
	}
	return nil
}
