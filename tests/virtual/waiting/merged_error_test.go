package waiting

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/jobstatus"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

const quotients = `SET 'table.exec.state.ttl' = '0';
CREATE TABLE prices (id INT PRIMARY KEY, shop INT, x INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'asks', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE quotients (shop INT PRIMARY KEY, y INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'answers', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO quotients SELECT shop, 100 / MIN(x) FROM prices GROUP BY shop;`

// producePrices writes a row of one shop for each price.
func (j *job) producePrices(shop int, prices ...int) {
	var records []kafkatest.Record
	for id, x := range prices {
		records = append(records, kafkatest.Record{
			Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: fmt.Appendf(nil, `{"id":%d,"shop":%d,"x":%d}`, id, shop, x),
		})
	}
	j.kafka.Produce("asks", records...)
}

// The quotient fails from the second record on, and the third one is its last change. The shops
// belong to several instances.
func TestTheErrorOfAMergedRowNamesItsFirstCause(t *testing.T) {
	for shop, size := range []int{1, 3, 3, 3} {
		virtual.Subtest(t, fmt.Sprint("shop ", shop), func(t *testing.T) {
			j := newJob(t)
			j.load("job.sql", declarations[:strings.Index(declarations, "CREATE")]+quotients)
			j.settings.Checkpoint.Alignment.Timeout = 0
			instances := []*job{j}
			if size == 1 {
				j.start()
			} else {
				instances = j.startCluster(size)
			}
			instances[0].await("the start", func(s jobstatus.Status) bool { return s.State == jobstatus.Running })

			j.producePrices(shop, 5, 0, 7)

			for _, i := range instances {
				if err := i.running.Wait(); !strings.Contains(fmt.Sprint(err), "the record at offset 1 of asks-0") {
					t.Errorf("%s has ended with %v, want an error that names the second record", i.settings.Instance, err)
				}
			}
		})
	}
}

// The repeated attempt is drained at once, so it may commit before it has read the bad record again.
func TestAStopNeverFailsOnAMergedRowWithoutNamingItsCause(t *testing.T) {
	virtual.Test(t, func(t *testing.T) {
		const cause = "the record at offset 1 of asks-0"
		j := newJob(t)
		j.load("job.sql", declarations[:strings.Index(declarations, "CREATE")]+quotients)
		j.settings.Checkpoint.Alignment.Timeout = 0
		j.settings.Checkpoint.Interval = 20 * time.Second
		j.start()
		j.await("a checkpoint", func(s jobstatus.Status) bool { return s.Checkpoints.Committed != nil })
		j.producePrices(1, 5, 0, 7)
		j.await("the records", func(s jobstatus.Status) bool {
			var read int64
			for _, subtask := range s.Subtasks {
				read += subtask.RecordsIn
			}
			return read == 3
		})

		if err := j.running.Stop(); err != nil && !strings.Contains(err.Error(), cause) {
			t.Errorf("the stop has ended with %v, want no error or one that names the second record", err)
		}
		j.start()
		if err := j.running.Wait(); !strings.Contains(fmt.Sprint(err), cause) {
			t.Errorf("the next start has ended with %v, want an error that names the second record", err)
		}
	})
}
