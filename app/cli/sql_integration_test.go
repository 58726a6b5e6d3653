//go:build integration

package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/weirstream/weir/tests/kafkatest"
	"github.com/weirstream/weir/tests/ports"
)

const countingScript = `SET 'pipeline.name' = '%[1]s'; SET 'parallelism.default' = '2'; SET 'execution.checkpointing.interval' = '100 ms';
SET 'weir.checkpoint.store' = 'file://%[3]s'; SET 'weir.state.dir' = '%[4]s'; SET 'weir.http.listen' = '%[5]s';
CREATE TABLE numbers (n STRING) WITH ('connector' = 'kafka', 'topic' = '%[1]s-in', 'format' = 'raw', 'properties.bootstrap.servers' = '%[2]s');
CREATE TABLE copies (n STRING) WITH ('connector' = 'kafka', 'topic' = '%[1]s-copies', 'format' = 'raw');
CREATE TABLE counts (digit STRING PRIMARY KEY NOT ENFORCED, n BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = '%[1]s-counts', 'key.format' = 'json', 'value.format' = 'json');
INSERT INTO copies SELECT n FROM numbers;
INSERT INTO counts SELECT RIGHT(n, 1), COUNT(*) FROM numbers WHERE %[6]s GROUP BY 1;`

func TestASQLJobIsUpgradedAndRolledBack(t *testing.T) {
	r := &rollRig{rig: newRigOn(t, kafkatest.Start(t).Endpoint), listen: ports.Free(t), crash: func() {}}
	t.Cleanup(func() { r.crash() })
	script := func(name, condition string) string {
		file, text := filepath.Join(r.dir, name), fmt.Appendf(nil, countingScript, r.job, r.kafka.Brokers()[0], r.store,
			r.state, r.listen, condition)
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	before, after := script("old.sql", "TRUE"), script("new.sql", "CAST(n AS INT) < 120")
	awaitCount := func(n int) {
		r.kafka.Until("the counts", func(context.Context) error {
			_, out, errOut := weir(t, "sql", "-f", before, "SELECT n, COUNT(*) digits FROM counts GROUP BY n",
				"--final", "-ojsonl", "--brokers", r.kafka.Brokers()[0])
			if out != fmt.Sprintf(`{"n":%d,"digits":10}`+"\n", n) {
				return fmt.Errorf("want %d for each digit: %s%s", n, out, errOut)
			}
			return nil
		})
	}
	r.restart("v1", before, 100)
	awaitCount(10)
	r.says("v1", []string{"upgrade", after, "--timeout=1ms"}, exitFailed, "Start the roll now")
	r.restart("v1", after, 40)
	r.says("v1", []string{"upgrade", after}, exitFine)
	awaitCount(12)
	r.wantRepeated(0)
	r.says("v1", []string{"rollback", before, "--yes", "--timeout=1ms"}, exitFailed, "The rollback is requested")
	r.restart("v1", before, 10)
	awaitCount(15)
	r.wantRepeated(0) // the query of the copies is unchanged
}
