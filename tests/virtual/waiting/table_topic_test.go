package waiting

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

const carts = `CREATE TABLE carts (id INT PRIMARY KEY, code INT, y INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'carts', 'key.format' = 'json', 'value.format' = 'json');
CREATE VIEW grouped AS SELECT code AS id, MAX(y) AS y FROM carts GROUP BY code;
CREATE VIEW called AS SELECT id, twice(y) AS y FROM carts;
INSERT INTO answers SELECT a.id, y, note FROM asks a LEFT JOIN %s FOR SYSTEM_TIME AS OF PROCTIME() c ON %s;`

// cartLookups has a script for each way in which a lookup gets and stores its table.
var cartLookups = map[string]string{
	"primary key":  fmt.Sprintf(carts, "carts", "c.id = a.id"),
	"event time":   "SET 'weir.event_time' = 'declared';" + fmt.Sprintf(carts, "carts", "c.id = a.id"),
	"other column": fmt.Sprintf(carts, "carts", "c.code = a.id"),
	"broadcast":    fmt.Sprintf(carts, "carts", "c.code BETWEEN a.id AND a.x"),
	"group":        fmt.Sprintf(carts, "grouped", "c.id = a.id"),
	"function":     fmt.Sprintf(carts, "called", "c.id = a.id"),
}

func cart(id int) kafkatest.Record {
	return kafkatest.Record{
		Partition: kafkatest.ByKey, Key: fmt.Appendf(nil, `{"id":%d}`, id),
		Value: fmt.Appendf(nil, `{"id":%d,"code":%[1]d,"y":1}`, id),
	}
}

// startLookup returns a job that has loaded its table, and has answered the record 0.
func startLookup(t *testing.T, script string) *job {
	j := newJob(t)
	j.kafka.CreateExactTopic("carts", partitions)
	j.edit(script)
	j.settings.Checkpoint.Interval = 300 * time.Millisecond // fetches linger for a tenth of it
	j.askForNewCart()
	j.start()
	j.awaitRecords("answers", 1)
	return j
}

func (j *job) askForNewCart() {
	j.kafka.Produce("carts", cart(j.produced))
	j.produce(1, false)
}

// ask writes the next record with a Kafka timestamp.
func (j *job) ask(written time.Time) {
	id := j.produced
	at := time.Unix(1_700_000_000+int64(id), 0).UTC().Format(time.DateTime)
	j.kafka.Produce("asks", kafkatest.Record{
		Partition: int32(id % partitions), Time: written, Value: fmt.Appendf(nil, `{"id":%d,"x":%[1]d,"ts":%q}`, id, at),
	})
	j.produced++
}

func (j *job) wantMisses(want int) {
	j.t.Helper()
	j.awaitRecords("answers", j.produced)
	answers := j.kafka.ReadCommitted("answers")
	missed := slices.DeleteFunc(answers, func(r kafkatest.Record) bool {
		return !bytes.Contains(r.Value, []byte(`"y":null`))
	})
	if len(missed) != want || len(answers) != j.produced {
		j.t.Fatalf("%d of %d answers have no row, want %d of %d", len(missed), len(answers), want, j.produced)
	}
}

func TestALookupFindsTheRowThatItsRecordFollows(t *testing.T) {
	for name, script := range cartLookups {
		virtual.Subtest(t, name, func(t *testing.T) {
			j := startLookup(t, script)
			j.function.delay.Store(int64(5 * time.Millisecond))
			for range 30 {
				j.askForNewCart()
			}
			j.wantMisses(0)
		})
	}
}

// The tombstone is always read first, and only its timestamp tells whether it follows the record.
func TestALookupFindsARowThatIsDeletedJustAfterItsRecord(t *testing.T) {
	for name, script := range cartLookups {
		virtual.Subtest(t, name, func(t *testing.T) {
			j := startLookup(t, script)
			j.kafka.Produce("carts", cart(2), cart(3))
			j.askForNewCart()
			j.wantMisses(0)

			for misses, later := range []time.Duration{10 * time.Second, -time.Millisecond} {
				tombstone := cart(j.produced)
				tombstone.Value, tombstone.Time = nil, time.Now()
				j.kafka.Produce("carts", tombstone)
				j.ask(tombstone.Time.Add(-later))
				j.wantMisses(misses)
			}
		})
	}
}

func hasTimedOut(s jobstatus.Status) bool {
	return slices.ContainsFunc(s.Notices, func(n jobstatus.Notice) bool { return n.Cause == "table_behind" })
}

func TestALookupDoesNotWaitForAnOpenTransaction(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		j := startLookup(t, cartLookups["primary key"])
		open := j.kafka.Transactional("shop").Begin().Write("carts", cart(1), cart(2))
		j.produce(1, false)
		j.wantMisses(1)
		open.Commit()
		j.kafka.Settled("carts")
		j.produce(1, false)
		j.wantMisses(1)
		if hasTimedOut(j.running.Status()) {
			t.Error("the stream has waited up to the bound")
		}
	})
}

func TestAStreamStopsWaitingForATableThatIsStuck(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		testrun.Slow(t)
		j := startLookup(t, "SET 'parallelism.default' = '1';"+cartLookups["function"])
		j.function.limit.Store(0)
		j.askForNewCart()
		j.await("the notice", hasTimedOut)
		j.wantMisses(1)
	})
}

// The reload of the table takes a minute, and its fetches always fill the lane.
func TestAStreamStopsWaitingForATableThatIsReloaded(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		testrun.Slow(t)
		j := startLookup(t, `SET 'parallelism.default' = '1'; SET 'weir.kafka.prefetch' = '64KiB';
			SET 'weir.kafka.fetch_bytes' = '4KiB';`+cartLookups["function"])
		j.function.delay.Store(int64(2 * time.Millisecond))
		for first := 1000; first < 31_000; first += 50 {
			var rows []kafkatest.Record
			for id := range 50 {
				rows = append(rows, cart(first+id))
			}
			j.kafka.Produce("carts", rows...)
		}

		began := time.Now()
		for len(j.kafka.ReadCommitted("answers")) == 1 {
			for range 10 {
				j.ask(time.Now())
				time.Sleep(100 * time.Millisecond)
			}
		}
		waited := time.Since(began)
		t.Log("the first result took", waited)
		if waited > 15*time.Second || !hasTimedOut(j.running.Status()) {
			t.Errorf("the stream has waited for %v, with the notices %v", waited, j.running.Status().Notices)
		}
	})
}
