//go:build integration

package rebuild

import (
	"bytes"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/report/verification"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/bench/proc"
	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/programs"
)

// copyScript takes the arguments of script. A job can hardly do less, so the comparison weighs most.
const copyScript = `SET 'pipeline.name' = '%[1]s';
SET 'weir.checkpoint.store' = 'file://%[3]s/checkpoints'; SET 'weir.state.dir' = '%[3]s/state';
SET 'weir.memory.limit' = '256MiB'; SET 'weir.http.listen' = 'off';
CREATE TABLE orders (c INT, a INT)
  WITH ('connector' = 'kafka', 'topic' = '%[1]s', 'format' = 'json', 'properties.bootstrap.servers' = '%[2]s');
CREATE TABLE sales WITH ('connector' = 'kafka', 'topic' = '%[1]s-sales', 'format' = 'json') AS
SELECT c AS customer, a * 100 AS cents FROM orders WHERE a < %[5]d;`

// RECORDS sets the number of appended records. The second verification has differences in all buckets.
func TestVerifyComparesManyAppendedRecords(t *testing.T) {
	const chunk, planted = 50_000, 5000
	records := int(testrun.Number(t, "RECORDS", 100_000))
	c := newClusterWithoutDatabase(t, copyScript)
	for from := 0; from < records; from += chunk {
		var orders []kafkatest.Record
		for customer := from; customer < min(from+chunk, records); customer++ {
			orders = append(orders, order(customer, 1))
		}
		c.kafka.Produce(c.job, orders...)
	}

	file := c.file(refund)
	job := programs.Start(t, "the job", nil, c.binary, "run", file)
	programs.Wait{Patience: 10 * time.Minute, Interval: 200 * time.Millisecond}.Until(t, "all input", func() error {
		var committed int64
		for _, o := range c.kafka.GroupOffsets(c.job) {
			committed += o.Offset
		}
		if committed < int64(records) {
			return fmt.Errorf("the job has committed %d records", committed)
		}
		return nil
	})
	ofJob, _ := proc.Used(job.Pid())

	verify := func(extra int64) {
		var out bytes.Buffer
		cpu := c.measure(&out, "verify", file, "--output=json")
		t.Logf("the job has taken %.1f s of CPU, and the verification %.2f times as much", ofJob, cpu.Seconds()/ofJob)
		var report verification.Report
		c.must(json.Unmarshal(out.Bytes(), &report))
		if o := report.Outputs[0]; o.Equal != int64(records) || o.Differing() != extra || len(o.Unchecked) > 0 {
			t.Errorf("got %s", &out)
		}
	}
	verify(0)
	var foreign []kafkatest.Record
	for n := range planted {
		foreign = append(foreign, kafkatest.Record{Value: fmt.Append(nil, n)})
	}
	c.kafka.Produce(c.job+"-sales", foreign...)
	verify(planted)
}
