package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
)

// These tests repair a job whose table has a topic that gives other rows than the job has stored.

const (
	allPrices = "SELECT id, price FROM stock"
	sizes     = "SELECT id, CHAR_LENGTH(body) FROM stock"
	countAll  = "SELECT 0, COUNT(*) FROM stock"
)

// stockRig is a marketRig with the Debezium table stock. Its keys are hashed as by a Java producer,
// and compaction removes its tombstones at once.
type stockRig struct{ *marketRig }

func newStockRig(t *testing.T, partitions int, onError string) stockRig {
	return newStockRigKeeping(t, partitions, onError, 0)
}

// newStockRigKeeping is newStockRig with a topic that keeps its tombstones for some time.
func newStockRigKeeping(t *testing.T, partitions int, onError string, tombstones time.Duration) stockRig {
	r := stockRig{newMarketRig(t)}
	r.kafka.CreateExactTopic("stock", partitions, "cleanup.policy=compact",
		fmt.Sprint("delete.retention.ms=", tombstones.Milliseconds()))
	r.tables = "CREATE TABLE stock (id INT PRIMARY KEY NOT ENFORCED, price INT, body STRING) WITH (" +
		"'connector' = 'kafka', 'topic' = 'stock', 'format' = 'debezium-json', 'weir.on_error' = '" + onError + "');\n"
	return r
}

// event returns a record of a row. An empty value is a tombstone.
func (r stockRig) event(id int, value string) kafkatest.Record {
	e := kafkatest.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id)}
	e.Partition = int32(int(record.Hash(e.Key)) % len(r.fake.PartitionInfos("stock")))
	if value != "" {
		e.Value = []byte(value)
	}
	return e
}

func (r stockRig) row(id int, price any, body string) kafkatest.Record {
	return r.event(id, fmt.Sprintf(`{"op":"u","before":null,"after":{"id":%d,"price":%v,"body":%q}}`, id, price, body))
}

func (r stockRig) set(id int, price any, body string) {
	r.kafka.Produce("stock", r.row(id, price, body))
}
func (r stockRig) remove(id int) { r.kafka.Produce("stock", r.event(id, "")) }

// idIn returns the nth key, from 0, that is in a partition once the topic has two.
func idIn(partition uint32, n int) int {
	for id := 1; ; id++ {
		if record.Hash(fmt.Appendf(nil, `{"id":%d}`, id))%2 != partition {
			continue
		}
		n--
		if n < 0 {
			return id
		}
	}
}

// grow adds partitions, and restarts the job so that it finds them.
func (r stockRig) grow(total int) {
	r.awaitRead()
	r.kafka.AddPartitions("stock", total)
	r.deploy(r.running)
}

// awaitRead waits until the job has committed all records of the table.
func (r stockRig) awaitRead() {
	r.t.Helper()
	ends := r.fake.PartitionInfos("stock")
	r.awaitCommit(r.running, func(m *checkpoint.Manifest) bool {
		lags := func(p record.Position) bool { return p.Offset < ends[p.Partition].HighWatermark }
		return len(m.Positions) == len(ends) && !slices.ContainsFunc(m.Positions, lags)
	})
}

// compact removes all that is replaced or deleted within a partition. Unlike Kafka, kfake keeps the
// last batch of a partition, so the row last is written again before. kfake would also raise the
// start offset, so the first row of each partition must never change.
func (r stockRig) compact(last int) {
	r.set(last, 0, "x")
	r.awaitRead()
	nextMillisecond() // the last tombstone has then expired
	r.fake.Compact()
}

// nextMillisecond waits for a time after the timestamps of all records so far, and returns it.
func nextMillisecond() time.Time {
	next := time.Now().Truncate(time.Millisecond).Add(time.Millisecond)
	time.Sleep(time.Until(next))
	return next
}

// wantRows waits for the rows of the topic a.
func (r stockRig) wantRows(rows map[int]int) {
	r.t.Helper()
	var texts []string
	for k, n := range rows {
		texts = append(texts, fmt.Sprint(k, "=", n))
	}
	slices.Sort(texts)
	r.want(strings.Join(texts, " "))
}

func TestARebuildRemembersEveryDeleteAfterAddedPartitions(t *testing.T) {
	testrun.Slow(t)
	const rows = 60_000
	r := newStockRig(t, 1, "fail")
	var events []kafkatest.Record
	for id := range rows {
		events = append(events, r.row(id, 1, strings.Repeat("x", 100)))
	}
	r.kafka.Produce("stock", events...)
	r.deploy(r.with(countAll))
	r.grow(4)
	events = nil
	for id := rows - 1; id >= 10; id-- {
		events = append(events, r.event(id, ""))
	}
	r.kafka.Produce("stock", events...)
	r.awaitRead()
	r.want("0=10")

	r.says("v1", []string{"rebuild", r.running, "--yes"}, exitFine, "is rebuilt")
	r.want("0=10")

	// The job has no rows of a table with another name, so there is nothing to compare.
	r.tables = strings.Replace(r.tables, "TABLE stock", "TABLE goods", 1)
	r.repair("rebuild", r.with("SELECT 0, COUNT(*) + 1 FROM goods"))
	r.want("0=11")
}

// Each case has keys that move to the second partition, whose later records are then compacted.
func TestAReplayWithOtherTableRowsIsRefused(t *testing.T) {
	t.Parallel()
	stays, first, last, moves, added := idIn(0, 0), idIn(1, 0), idIn(1, 1), idIn(1, 2), idIn(1, 3)
	for name, c := range map[string]struct {
		change  func(stockRig)
		rows    map[int]int
		numbers string
	}{
		"a deleted row returns": {
			func(r stockRig) { r.remove(moves) },
			map[int]int{stays: 1, first: 1, last: 1}, "has 4 rows of table stock, and the job has 3",
		},
		"as many rows return as are lost": {
			func(r stockRig) {
				r.remove(moves)
				r.set(added, 1, "large")
				r.set(added, 2, unavailable)
			},
			map[int]int{stays: 1, first: 1, last: 1, added: 5}, "has 4 rows of table stock, and the job has 4",
		},
		"a row gets an old value": {
			func(r stockRig) {
				r.set(moves, 1, "large")
				r.set(moves, 2, unavailable)
			},
			map[int]int{stays: 1, first: 1, last: 1, moves: 5}, "has 4 rows of table stock, and the job has 4",
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newStockRig(t, 1, "drop")
			r.set(stays, 1, "x")
			r.set(moves, 1, "old")
			r.deploy(r.with(sizes))
			r.grow(2)
			r.set(first, 1, "x")
			c.change(r)
			r.compact(last)
			r.wantRows(c.rows)

			advice := "weir rebuild " + r.running + " --also a --stored-rows stock"
			r.refuses([]string{"rebuild", r.running, "--dry-run"}, c.numbers, advice, "--accept=lost-history")
			r.refuses([]string{"rebuild", r.running}, c.numbers, advice, fmt.Sprintf(`"%d"`, moves))
			for range 2 { // the second command finds the replay finished
				r.says("v1", []string{"rebuild", r.running, "--yes", "--in-job"}, exitDecide, c.numbers, advice)
			}
			r.says("v1", append(strings.Fields(advice)[1:], "--yes", "--in-job"), exitFine, "stock come from the job's state")
			r.wantRows(c.rows)
		})
	}
}

func TestWritingTheTombstonesAgainLetsARebuildReadTheTopic(t *testing.T) {
	r := newStockRig(t, 1, "fail")
	stays, first, last, moves := idIn(0, 0), idIn(1, 0), idIn(1, 1), idIn(1, 2)
	r.set(stays, 1, "x")
	r.set(moves, 1, "x")
	r.deploy(r.with(allPrices))
	r.grow(2)
	r.set(first, 1, "x")
	r.remove(moves)
	r.compact(last)

	// The stored rows have other options, and so are of no use.
	r.tables = strings.Replace(r.tables, "'fail'", "'drop'", 1)
	fixed := r.with("SELECT id, price + 1 FROM stock")
	r.refuses([]string{"rebuild", fixed, "--stored-rows=stock"}, "cannot use the stored rows of stock")
	r.refuses([]string{"rebuild", fixed}, "with tombstones for the deleted keys")
	r.says("v1", []string{"rebuild", fixed, "--stored-rows=items"}, exitUsage, "expected stock")

	r.remove(moves)
	r.awaitRead()
	r.repair("rebuild", fixed)
	r.wantRows(map[int]int{stays: 2, first: 2, last: 1})
}

func TestGoingBackPastAnExpiredTombstoneIsRefused(t *testing.T) {
	r := newStockRig(t, 1, "drop")
	good := r.with(allPrices)
	r.set(1, 1, "x")
	r.set(2, 2, "x")
	r.deploy(good)
	r.awaitRead()
	r.deploy(r.with("SELECT id, -price FROM stock"))
	r.remove(2)
	r.compact(3)

	r.refuses([]string{"rollback", good}, "may have removed tombstones of topic stock", "weir rebuild "+good)
	r.refuses([]string{"rebuild", good, "--from", r.savepoints()[0]}, "has 3 rows of table stock, and the job has 2")
	r.repair("rebuild", good)
	r.want("1=1 3=0")
}

func TestARebuildRecoversTheRowsThatTheJobHasRejected(t *testing.T) {
	r := newStockRig(t, 3, "drop")
	for id, price := range []any{1, `"2 EUR"`, `"33 EUR"`} {
		r.set(id, price, "x")
	}
	r.deploy(r.with(allPrices))
	r.awaitRead()
	r.want("0=1")

	r.tables = strings.Replace(r.tables, "price INT", "price STRING", 1)
	r.repair("rebuild", r.with("SELECT id, CAST(REPLACE(price, ' EUR', '') AS INT) FROM stock"))
	r.want("0=1 1=2 2=33")
}

func TestARebuildReadsTheRecordsThatASeekHasSkipped(t *testing.T) {
	r := newStockRig(t, 3, "fail")
	for id := 1; id <= 3; id++ {
		r.set(id, id, "x")
	}
	r.deploy(r.with(allPrices))
	r.awaitRead()
	r.crash()
	nextMillisecond()
	r.set(1, 11, "x")
	r.remove(2)
	r.set(4, 4, "x")
	seek := "--seek=stock+force=time:" + nextMillisecond().UTC().Format(time.RFC3339Nano)
	r.crash, _ = r.background("processing", "run", r.running, "--take-over", seek)
	r.awaitRead()
	r.want("1=1 2=2 3=3")

	r.says("v1", []string{"rebuild", r.running, "--yes"}, exitFine, "is rebuilt")
	r.want("1=11 3=3 4=4")
}

func TestARebuildGivesATableAnotherPrimaryKey(t *testing.T) {
	r := newStockRig(t, 3, "fail")
	for id := 1; id <= 3; id++ {
		r.kafka.Produce("stock", r.event(id, fmt.Sprintf(`{"op":"c","after":{"id":%d,"price":%d}}`, id, 10*id)))
	}
	r.deploy(r.with(allPrices))
	r.awaitRead()

	r.tables = strings.Replace(r.tables, "id INT PRIMARY KEY NOT ENFORCED, price INT",
		"id INT, price INT PRIMARY KEY NOT ENFORCED", 1)
	r.repair("rebuild", r.with("SELECT price, id FROM stock"))
	r.want("10=1 20=2 30=3")
}

// The job sorts the table for a temporal join, so its last changes wait. The shorter delay of the
// new pipeline lets the replay apply them.
func TestWaitingChangesOfATableAreNoDifference(t *testing.T) {
	r := newMarketRig(t)
	r.kafka.CreateExactTopic("versions", 1, "retention.ms=-1")
	const tables = marketTables + `CREATE TABLE versions (id INT PRIMARY KEY NOT ENFORCED, price INT, ts TIMESTAMP(3),
  WATERMARK FOR ts AS ts - INTERVAL '%d' DAY) WITH ('connector' = 'upsert-kafka', 'topic' = 'versions',
  'key.format' = 'json', 'value.format' = 'json', 'scan.watermark.idle-timeout' = '0');`
	const joined = "SELECT b.id, price FROM buys b JOIN versions FOR SYSTEM_TIME AS OF b.ts v ON b.item = v.id"
	r.tables = fmt.Sprintf(tables, 10)
	r.deploy(r.with(joined))
	for day := 1; day <= 20; day++ {
		r.send("versions", fmt.Appendf(nil, `{"id":%d}`, day),
			fmt.Sprintf(`{"id":%d,"price":1,"ts":"2024-03-%02[1]d 00:00:00"}`, day))
	}
	r.buy(2, 1, 1)
	r.buy(25, 1, 1)
	r.want("1=1")

	r.tables = fmt.Sprintf(tables, 1)
	r.says("v1", []string{"rebuild", r.with(joined), "--dry-run"}, exitFine)
}
