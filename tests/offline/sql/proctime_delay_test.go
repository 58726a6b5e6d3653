package sql

import (
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// A producer has held the third order back for two minutes, so its Kafka timestamp is in a closed window.
func TestAWindowOnProcTimeCountsADelayedRecordWhenItArrives(t *testing.T) {
	o := load(t, "job.sql", `SET 'pipeline.name' = 'delays';
		CREATE TABLE orders (n BIGINT, pt AS PROCTIME())
			WITH ('connector' = 'kafka', 'topic' = 'orders', 'format' = 'json', 'weir.on_late' = 'fail');
		CREATE TABLE res (k INT PRIMARY KEY NOT ENFORCED, n BIGINT) `+upserts+`'res');
		INSERT INTO res SELECT CAST(MINUTE(window_start) AS INT), COUNT(*) FROM TUMBLE(orders, pt, INTERVAL '1' MINUTE)
		GROUP BY window_start, window_end`)
	hour := clockStart.Truncate(time.Hour).Add(-time.Hour)
	o.Start, o.Partitions = clockStart, topology.Partitions{"orders": 1}
	job, err := offline.Start(o)
	must(t, err)

	for _, second := range []int{10, 150, 30, 250} {
		at := hour.Add(time.Duration(second) * time.Second).UnixMilli()
		_, err := job.Append("orders", record.Record{Value: []byte(`{"n":1}`), Timestamp: at})
		must(t, err)
	}
	must(t, job.Commit(t.Context()))
	wantCompacted(t, job, "res", map[string]string{`{"k":0}`: `{"k":0,"n":1}`, `{"k":2}`: `{"k":2,"n":2}`})
}
