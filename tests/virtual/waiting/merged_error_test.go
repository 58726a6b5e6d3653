package waiting

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/admin"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/virtual"
)

const quotients = `SET 'table.exec.state.ttl' = '0';
CREATE TABLE prices (id INT PRIMARY KEY, shop INT, x INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'asks', 'key.format' = 'json', 'value.format' = 'json');
CREATE TABLE quotients (shop INT PRIMARY KEY, y INT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 'answers', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO quotients SELECT shop, 100 / MIN(x) FROM prices GROUP BY shop;`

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
			instances[0].await("the start", func(s admin.Status) bool { return s.State == admin.Running })

			var records []kafkatest.Record
			for id, x := range []int{5, 0, 7} {
				records = append(records, kafkatest.Record{
					Key: fmt.Appendf(nil, `{"id":%d}`, id), Value: fmt.Appendf(nil, `{"id":%d,"shop":%d,"x":%d}`, id, shop, x),
				})
			}
			j.kafka.Produce("asks", records...)

			for _, i := range instances {
				if err := i.running.Wait(); !strings.Contains(fmt.Sprint(err), "the record at offset 1 of asks-0") {
					t.Errorf("%s has ended with %v, want an error that names the second record", i.settings.Instance, err)
				}
			}
		})
	}
}
