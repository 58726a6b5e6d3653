package life

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

// salesTables has the stream sales, and the upsert table summed.
const salesTables = `CREATE TABLE sales (event INT, id INT, a INT)
  WITH ('connector' = 'kafka', 'topic' = 'sales', 'format' = 'json');
CREATE TABLE summed (id INT PRIMARY KEY NOT ENFORCED, a INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'summed', 'key.format' = 'json', 'value.format' = 'json');
`

const (
	noTTL     = "SET 'table.exec.state.ttl' = '0';"
	sumSales  = "INSERT INTO summed SELECT id, SUM(a) FROM sales GROUP BY id;"
	lastSales = "INSERT INTO summed SELECT id, a FROM sales;"
	sumOnce   = "SET 'weir.order' = 'arrival'; INSERT INTO summed SELECT id, SUM(a) FROM (SELECT * FROM sales " +
		"QUALIFY ROW_NUMBER() OVER (PARTITION BY event ORDER BY PROCTIME()) = 1) GROUP BY id;"
)

// withSales runs test on a job that has read a sale for each of the IDs 0 to 3, from some partitions.
func withSales(t *testing.T, script string, inPartitions int, test func(*stockJob)) {
	withEmptyStock(t, salesTables+script, func(j *stockJob) {
		j.broker.CreateExactTopic("sales", partitions)
		j.broker.createOutput("summed", false)
		for id := range 4 {
			must(j.t, j.sell(j.t.Context(), id, id%inPartitions, 0))
		}
		j.start()
		j.job.await(func() error {
			if n := len(j.broker.records("summed")); n < 4 {
				return fmt.Errorf("the topic has %d rows", n)
			}
			return nil
		})
		test(j)
	})
}

func (j *stockJob) sell(ctx context.Context, id, partition int, age time.Duration) error {
	value := fmt.Appendf(nil, `{"event":%d,"id":%[1]d,"a":%d}`, id, 100+time.Now().Second())
	sale := &kgo.Record{Topic: "sales", Partition: int32(partition), Value: value, Timestamp: time.Now().Add(-age)}
	return j.broker.client.ProduceSync(ctx, sale).FirstErr()
}

// overwrite writes a value for the first key of a topic, shift partitions after that of its row.
func (j *stockJob) overwrite(topic string, value []byte, shift int32) {
	row := j.broker.records(topic)[0]
	j.broker.spoil(&kgo.Record{Topic: topic, Partition: (row.Partition + shift) % partitions, Key: row.Key, Value: value})
}

const scheduled = "verify --allow-unchecked"

func TestADoubtCoversOnlyWhatTheOrderOfArrivalCanExplain(t *testing.T) {
	other := []byte(`{"id":0,"a":7}`)
	for name, c := range map[string]struct {
		script       string
		inPartitions int
		value        []byte
		want         int
	}{
		"first rows of two partitions": {sumOnce, 2, nil, statusInDoubt},
		"first rows of one partition":  {sumOnce, 1, nil, statusDiffers},
		"last rows of two partitions":  {lastSales, 2, other, statusInDoubt},
		"last rows of one partition":   {lastSales, 1, other, statusDiffers},
		"no last row":                  {lastSales, 2, nil, statusDiffers},
	} {
		t.Run(name, func(t *testing.T) {
			if c.value != nil {
				testrun.Slow(t)
			}
			withSales(t, noTTL+c.script, c.inPartitions, func(j *stockJob) {
				j.overwrite("summed", c.value, 0)
				j.expect(c.want, scheduled, "Examples from topic summed")
			})
		})
	}
}

func TestRowsInDoubtWarnUntilTheyAreRepaired(t *testing.T) {
	testrun.Slow(t)
	withSales(t, noTTL+sumOnce, 2, func(j *stockJob) {
		j.overwrite("summed", nil, 0)
		j.expect(0, scheduled+" --allow-doubt=summed", "not checked: 1 row is in doubt")
		j.expect(statusInDoubt, scheduled, "--accept=timing rules that out")
		j.awaitVerdict(time.Minute, jobstatus.VerdictWarning, "rows that may be wrong in topic summed")

		j.follow(j.expect(statusDiffers, "verify --accept=timing"))
		j.awaitVerdict(eventMemory+watchInterval, jobstatus.VerdictHealthy)
		j.expect(0, "verify")
	})
}

func TestATombstoneInAnotherPartitionIsFound(t *testing.T) {
	withSales(t, noTTL+sumSales, 2, func(j *stockJob) {
		j.overwrite("summed", nil, 1)
		j.expect(statusInDoubt, scheduled, "missing: key", "tombstones to other partitions")
		j.overwrite("summed", nil, 0)
		j.expect(statusDiffers, scheduled)
	})
}

func TestADamagedTopicIsNotCalledRight(t *testing.T) {
	withSales(t, noTTL+sumSales+flatStockScript(), 2, func(j *stockJob) {
		j.send("c 1")
		j.awaitRows(1)
		j.job.stop(j.instance)
		j.send("c 3", "c 5")
		j.start("--seek=stock=skip:1:1")
		j.awaitRows(1, 5)
		j.awaitVerdict(time.Minute, jobstatus.VerdictDamaged)

		said := j.expect(statusUnchecked, scheduled, "the job knows of damage: --seek", "damage is known in topic copied;")
		if !regexp.MustCompile(`topic summed +its query +right`).MatchString(said) {
			j.t.Fatal(said)
		}

		// The acknowledgement counts although no checkpoint has it yet.
		s, err := j.job.status(j.t.Context(), j.instance)
		must(j.t, err)
		j.job.stop(j.instance)
		j.decode(j.weir("acknowledge", "commands", s.Damage[0].ID, "--output=json"), new(any))
		j.expect(0, "verify")
	})
}

func TestABusyCompactedTableDoesNotSwitchTheCheckOff(t *testing.T) {
	testrun.Slow(t)
	withSales(t, noTTL+sumSales+flatStockScript(), 2, func(j *stockJob) {
		j.broker.setPolicy("stock", "compact")
		j.send("c 1", "c 2", "c 3", "c 4", "c 5")
		j.awaitRows(1, 2, 3, 4, 5)
		j.job.stop(j.instance)
		j.send("u 3", "u 4")
		j.compact()

		j.expect(statusUnchecked, "verify", "the rows of stock come from the job's own state")
		j.overwrite("summed", nil, 0)
		j.expect(statusDiffers, scheduled, "rows differ in topic summed\n")
		j.overwrite("copied", nil, 0)
		j.expect(statusDiffers, scheduled, "Examples from topic copied")
	})
}

func TestABusyTableWithChangeEventsDoesNotSwitchTheCheckOff(t *testing.T) {
	testrun.Slow(t)
	withStock(t, func(j *stockJob) {
		j.expect(0, "verify")
		j.job.stop(j.instance)
		j.send("u 3", "u 4")
		j.compact()
		j.expect(0, scheduled, "compaction has overtaken the replay", "the rows of stock come from the job's own state")
	})
}

// The job keeps the row 3, whose tombstone is gone. No later record explains that, as one does for row 4.
func TestABusyTableHidesNoDeletedRow(t *testing.T) {
	withFlatStock(t, func(j *stockJob) {
		j.job.stop(j.instance)
		j.loseDelete()
		j.expect(statusInDoubt, scheduled, "extra: key", "other rows of table stock")
	})
}

func TestWrongRowsDoNotPassOnceTheirInputIsGone(t *testing.T) {
	testrun.Slow(t)
	withSales(t, noTTL+sumSales, 1, func(j *stockJob) {
		j.overwrite("summed", nil, 0)
		j.expect(statusDiffers, scheduled)
		must(j.t, j.broker.DeleteRecords("sales", 0, 2))
		j.expect(statusUnchecked, scheduled, "damage is known in topic summed")
	})
}

// wideTable writes the topic summed with a further column.
const wideTable = `CREATE TABLE wide (id INT PRIMARY KEY NOT ENFORCED, a INT, b STRING)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'summed', 'key.format' = 'json', 'value.format' = 'json');
`

func TestUnsteadyColumnsAreNoDifferenceInTheRowsOfTheJob(t *testing.T) {
	testrun.Slow(t)
	const lookUp = "INSERT INTO wide SELECT s.id, s.a, 'x' || CAST(t.a AS STRING) FROM sales s LEFT JOIN stock" +
		asOfNow + "t ON t.id = s.id;"
	const stamp = "INSERT INTO wide SELECT id, a, 'x' || CAST(NOW() AS STRING) FROM sales;"
	for name, c := range map[string]struct {
		query, says, afterEdit string
		want                   int
	}{
		"lookup": {lookUp, "in 2 of the rows that the job has written", "3 rows are", statusUnchecked},
		"clock":  {stamp, "random values: b\n", "5 rows are", 0},
	} {
		t.Run(name, func(t *testing.T) {
			withSales(t, noTTL+wideTable+flatStockScript()+c.query, 1, func(j *stockJob) {
				j.send("c 1", "c 2")
				j.awaitRows(1, 2)
				j.expect(c.want, "verify", c.says)
				j.expect(0, scheduled)
				j.expect(statusDiffers, "verify --accept=timing")

				// Another producer changes only the unsteady column.
				row := j.broker.records("summed")[0].Value
				j.overwrite("summed", regexp.MustCompile(`(,"b":.*)?}$`).ReplaceAll(row, []byte(`,"b":"x"}`)), 0)
				j.expect(statusInDoubt, scheduled, "1 row is in doubt")

				// After an edit, that column has values of another query in the job's own rows.
				j.job.stop(j.instance)
				script, err := os.ReadFile(j.file)
				must(j.t, err)
				must(j.t, os.WriteFile(j.file, bytes.Replace(script, []byte("'x'"), []byte("'y'"), 1), 0o600))
				j.start()
				must(j.t, j.sell(j.t.Context(), 7, 0, 0))
				j.expect(statusInDoubt, scheduled, c.afterEdit+" in doubt")
			})
		})
	}
}

// withExpiringSales runs test while the keys of a sum keep expiring. Every other sale goes to a partition
// that is three seconds behind. idOf returns the ID of sale n.
func withExpiringSales(t *testing.T, idOf func(n int) int, test func(*stockJob)) {
	testrun.Slow(t)
	withSales(t, "SET 'table.exec.state.ttl' = '1s';"+sumSales, 2, func(j *stockJob) {
		time.Sleep(4 * time.Second) // the times of each partition ascend
		ctx, stop := context.WithCancel(j.t.Context())
		var selling sync.WaitGroup
		defer selling.Wait()
		defer stop()
		selling.Go(func() {
			for n := 0; j.sell(ctx, idOf(n), n%2, time.Duration(n%2)*3*time.Second) == nil; n++ {
				time.Sleep(97 * time.Millisecond)
			}
		})

		time.Sleep(5 * time.Second) // each key has a row
		test(j)
	})
}

// Each key has expired in both partitions when it returns, so no sale waits.
func TestAJobWithATTLIsRightUnderTraffic(t *testing.T) {
	withExpiringSales(t, func(n int) int { return 4 + n%51 }, func(j *stockJob) { j.expect(0, "verify", "are right") })
}

// Each key returns after two seconds. A sale in the first partition then waits until the other one shows
// whether its key has expired, so the job holds results at each checkpoint.
func TestHeldResultsAreNoDifference(t *testing.T) {
	withExpiringSales(t, func(n int) int { return 4 + n%20 }, func(j *stockJob) {
		j.expect(0, scheduled, "keys only during the comparison")
		j.overwrite("summed", []byte(`{"id":0,"a":7}`), 0)
		j.expect(statusInDoubt, scheduled, "1 row is in doubt")
	})
}
