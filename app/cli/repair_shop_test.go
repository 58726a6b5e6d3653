package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/kafkatest"
)

// shopTables takes a broker, the idle timeout of the purchases, and the text of a fee's amount.
const shopTables = `SET 'weir.kafka.brokers' = '%s';
CREATE TABLE purchases (id INT, k STRING, amount INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '1' SECOND)
  WITH ('connector' = 'kafka', 'topic' = 'purchases', 'format' = 'json', 'scan.watermark.idle-timeout' = '%s');
CREATE TABLE payments (id INT, amount INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '1' SECOND)
  WITH ('connector' = 'kafka', 'topic' = 'payments', 'format' = 'json', 'scan.watermark.idle-timeout' = '0');
CREATE TABLE prices (k STRING PRIMARY KEY NOT ENFORCED, amount INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'prices', 'key.format' = 'raw', 'value.format' = 'json');
CREATE TABLE raw_fees (k STRING, spelled STRING) WITH ('connector' = 'kafka', 'topic' = 'fees', 'format' = 'json',
  'weir.on_error' = 'dead_letter', 'weir.dead_letter' = 'bad-fees');
CREATE VIEW fees AS SELECT k, CAST(%s AS INT) AS amount FROM raw_fees;
`

const (
	// Some fees have a currency, for which only fixedFee gives a number.
	naiveFee, fixedFee = "spelled", "REPLACE(spelled, ' EUR', '')"
	shopPartitions     = 3
	quietPartition     = shopPartitions - 1
	// Every limit is between these amounts.
	alwaysCounted, neverCounted = 30, 100
)

// shopInputs has the purchases first, because their idle partition follows the payments.
var shopInputs = []string{"purchases", "payments", "fees", "prices"}

// shopOpens is recent, because min.compaction.lag.ms counts from the timestamps of the rows.
var shopOpens = time.Now().UTC().Add(-2 * time.Hour).Truncate(shopMonth)

// shopLimits has the limit of each query in a script.
type shopLimits map[string]int

// shopRig is a job with shopQueries, whose inputs lose their history.
type shopRig struct {
	*repairRig
	queries []shopQuery
	history shopHistory
	now     time.Time
	// quietFrom is the ID from which quietPartition gets no purchases, or 0.
	quietFrom int
	// stamps is true if the Kafka timestamps are the event times, and not those of the wall clock.
	stamps bool
	// lostUpTo has, for each trimmed input, a time that provably no lost record exceeds.
	lostUpTo map[string]time.Time
}

func newShopRig(t *testing.T, seed int) *shopRig {
	r := &shopRig{
		repairRig: newFakeRepairRig(t, uint64(seed)),
		history:   shopHistory{}, now: shopOpens, lostUpTo: map[string]time.Time{},
	}
	r.stamps = r.random.IntN(2) == 0
	if seed%2 == 1 {
		r.quietFrom = 20 + r.random.IntN(80)
	}

	for _, topic := range []string{"purchases", "payments", "fees", "bad-fees"} {
		r.kafka.CreateExactTopic(topic, shopPartitions, "retention.ms=-1")
	}
	// Unlike Kafka, kfake also applies the retention to a compacted topic.
	r.kafka.CreateExactTopic("prices", shopPartitions, "retention.ms=-1", "cleanup.policy=compact")
	for _, q := range shopQueries {
		settings := []string{"retention.ms=-1", "cleanup.policy=compact", "min.compaction.lag.ms=259200000"}
		if q.appends {
			settings = settings[:1]
		}
		if !q.appends || seed%3 != 0 {
			r.kafka.CreateExactTopic(q.name, 2, settings...)
			r.queries = append(r.queries, q)
		}
	}
	return r
}

func (r *shopRig) scriptWith(limits shopLimits, fee string) string {
	idle := "0"
	if r.quietFrom > 0 {
		idle = "2 s"
	}
	text := fmt.Sprintf(shopTables, r.kafka.Brokers()[0], idle, fee)
	for _, q := range r.queries {
		columns, connector := "k STRING PRIMARY KEY, n BIGINT", "'upsert-kafka', 'key.format' = 'json'"
		if q.appends {
			columns, connector = "k STRING, ts TIMESTAMP(3), n BIGINT", "'kafka'"
		} else if q.span > 0 {
			columns = "k STRING, ts TIMESTAMP(3), n BIGINT, PRIMARY KEY (k, ts)"
		}
		text += fmt.Sprintf("CREATE TABLE %s (%s) WITH ('connector' = %s, 'topic' = '%[1]s', 'value.format' = 'json');\n",
			q.name, columns, connector)
		text += "INSERT INTO " + q.name + " " + strings.ReplaceAll(q.sql, "@limit", strconv.Itoa(limits[q.name])) + ";\n"
	}
	return r.script(text)
}

// trade writes records to each input, 100 ms apart and out of order. Their amounts are from least to below end.
func (r *shopRig) trade(count, least, end int) {
	for _, input := range shopInputs {
		var records []kafkatest.Record
		for i := range count {
			e := r.nextEvent(input, r.now.Add(time.Duration(i)*100*time.Millisecond), least+r.random.IntN(end-least))
			r.history[input] = append(r.history[input], e)
			records = append(records, r.encode(e))
		}
		r.kafka.Produce(input, records...)
	}
	r.now = r.now.Add(time.Duration(count) * 100 * time.Millisecond)
}

func (r *shopRig) nextEvent(input string, earliest time.Time, amount int) shopEvent {
	id := len(r.history[input])
	e := shopEvent{
		id: id, amount: amount, key: fmt.Sprint("k", r.random.IntN(8)), partition: int32(id % shopPartitions),
		at: earliest.Add(time.Duration(r.random.Int64N(shopDisorder.Milliseconds())) * time.Millisecond),
	}
	switch {
	case input == "purchases" && r.quietFrom > 0 && id >= r.quietFrom:
		e.partition = int32(id % quietPartition)
	case input == "payments": // most payments are in time
		e.id -= 26
	case input == "prices":
		product := r.random.IntN(60)
		e.key, e.partition = fmt.Sprint("p", product), int32(product%shopPartitions)
		if r.random.IntN(5) == 0 {
			e.amount = -1
		}
	}
	return e
}

func (r *shopRig) encode(e shopEvent) kafkatest.Record {
	encoded := kafkatest.Record{Partition: e.partition, Key: []byte(e.key)}
	if r.stamps {
		encoded.Time = e.at
	}
	spelled := strconv.Itoa(e.amount)
	if e.id%7 == 3 {
		spelled += " EUR"
	}
	if e.amount >= 0 {
		encoded.Value = fmt.Appendf(nil, `{"id":%d,"k":%q,"amount":%d,"spelled":%q,"ts":%d}`,
			e.id, e.key, e.amount, spelled, e.at.UnixMilli())
	}
	return encoded
}

// closeWindows moves the watermarks beyond all windows.
func (r *shopRig) closeWindows() {
	r.now = r.now.Add(shopMonth)
	r.trade(2*shopPartitions, neverCounted, neverCounted+1)
}

// awaitTrades waits until the job has committed all input, and no quiet partition holds it back.
func (r *shopRig) awaitTrades(file string) {
	r.t.Helper()
	ends := map[string]map[int32]kafkatest.Offsets{}
	for _, input := range shopInputs {
		ends[input] = r.kafka.Offsets(input)
	}
	lags := func(p record.Position) bool {
		isHeld := p.Topic == "purchases" && p.Clock.Watermark < r.now.Add(-3*shopDisorder).UnixMilli()
		return isHeld || p.Offset < ends[p.Topic][p.Partition].High
	}
	r.awaitCommit(file, func(m *checkpoint.Manifest) bool {
		return len(m.Positions) > 0 && len(m.InFlight) == 0 && !slices.ContainsFunc(m.Positions, lags)
	})
}

// trim removes up to half of each partition of a stream. A quiet partition may lose all its records.
func (r *shopRig) trim(input string) {
	for partition := range int32(shopPartitions) {
		events := slices.DeleteFunc(slices.Clone(r.history[input]), func(e shopEvent) bool {
			return e.partition != partition
		})
		lost := r.random.IntN(len(events)/2) * min(r.random.IntN(4), 1)
		if input == "purchases" && partition == quietPartition && r.quietFrom > 0 && r.random.IntN(3) > 0 {
			lost = len(events)
		}
		if lost == 0 {
			continue
		}

		r.t.Logf("partition %d of %s loses %d of %d records", partition, input, lost, len(events))
		r.deleteRecords(input, partition, int64(lost))
		if bound := events[min(lost, len(events)-1)].at.Add(shopDisorder); bound.After(r.lostUpTo[input]) {
			r.lostUpTo[input] = bound
		}
	}
}

// compact runs the log cleaner. Unlike Kafka, kfake then refuses a fetch from before the first
// record that is left. So such a fetch of an output is moved to that record.
func (r *shopRig) compact() {
	r.fake.Compact()
	names, offsets := map[[16]byte]string{}, map[string]map[int32]kafkatest.Offsets{}
	for _, q := range r.queries {
		names[r.fake.TopicInfo(q.name).TopicID] = q.name
		offsets[q.name] = r.kafka.Offsets(q.name)
	}

	r.fake.ControlKey(kmsg.Fetch.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		for _, topic := range request.(*kmsg.FetchRequest).Topics {
			kept := offsets[cmp.Or(topic.Topic, names[topic.TopicID])]
			for i, p := range topic.Partitions {
				topic.Partitions[i].FetchOffset = max(p.FetchOffset, kept[p.Partition].Start)
			}
		}
		return nil, nil, false
	})
}

// rowsOf returns the rows of an output, and the number of its records.
func (r *shopRig) rowsOf(q shopQuery) (rows shopRows, written int) {
	records, last := r.kafka.ReadCommitted(q.name), map[string][]byte{}
	for _, each := range records {
		if q.appends {
			last[string(each.Value)] = each.Value
		} else {
			last[string(each.Key)] = each.Value
		}
	}

	rows = shopRows{}
	for _, value := range last {
		if value == nil {
			continue
		}
		var row struct {
			K, TS string
			N     int
		}
		if err := json.Unmarshal(value, &row); err != nil {
			r.t.Fatal(err)
		}
		at, _ := time.Parse(time.DateTime, row.TS) // a total has no time
		rows[shopKey{row.K, at}] += row.N
	}
	return rows, len(records)
}
