package repair

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/sidecar/internal/instance/settings"
)

// copyScript takes the start of its source.
const copyScript = `SET 'pipeline.name' = 'job';
CREATE TABLE orders (id INT) WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json',
  'properties.bootstrap.servers' = '127.0.0.1:1', 'scan.startup.mode' = '%s');
CREATE TABLE sales WITH ('connector' = 'kafka', 'topic' = 'sales', 'format' = 'json') AS SELECT id FROM orders;`

// The checkpoint is that of an earlier release, which has not noted where the job began to read.
func TestEarlierRecordsAreComparedOnlyIfTheirInputIsKnown(t *testing.T) {
	for start, want := range map[string]string{"earliest-offset": "[]", "latest-offset": "[7]"} {
		c, err := config.Parse("job.sql", fmt.Appendf(nil, copyScript, start), nil)
		if err != nil {
			t.Fatal(err)
		}
		outputs := []checkpoint.Topic{{Topic: "sales", Partitions: 1}}
		last := &checkpoint.Manifest{
			Checkpoint: 5, Outputs: outputs, Written: &checkpoint.Written{History: new(checkpoint.History)},
		}
		j := &Job{Settings: &settings.Settings{Graph: c.Graph}, Last: last, Outputs: outputs}
		a := appendStart{Job: j, topic: j.sinkTopics()[0], ends: []int64{7}}
		if got := fmt.Sprint(a.describe(0).Start.From); got != want {
			t.Errorf("with %s, the comparison begins at %s, want %s", start, got, want)
		}
	}
}
