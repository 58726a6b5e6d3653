package sql

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// writtenQueries each give 5, which is the number of hours between the event time of each record and
// its Kafka timestamp. LAG stands for that number.
var writtenQueries = map[string]string{
	"copied":   "SELECT k, LAG FROM scans",
	"filtered": "SELECT k, MAX(5) FROM scans WHERE LAG = 5 GROUP BY k",
	"grouped":  "SELECT k, TIMESTAMPDIFF(HOUR, MAX(ts), MAX(written)) FROM scans GROUP BY k",
	"keyed":    "SELECT MIN(k), LAG FROM scans GROUP BY LAG",
	"windowed": "SELECT k, MIN(LAG) FROM TUMBLE(scans, ts, INTERVAL '1' DAY) GROUP BY k, window_start, window_end",
	"sessions": "SELECT k, MIN(LAG) FROM scans GROUP BY k, SESSION(ts, INTERVAL '1' DAY)",
	"running":  "SELECT k, MIN(LAG) OVER (PARTITION BY k ORDER BY ts) FROM scans",
	"firsts":   "SELECT k, LAG FROM scans QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts) = 1",
	"unnested": "SELECT k, LAG FROM scans CROSS JOIN UNNEST(ARRAY[n]) AS u(x)",
	"joined": "SELECT a.k, TIMESTAMPDIFF(HOUR, a.ts, b.written) FROM scans a JOIN scans b ON a.k = b.k AND a.n = b.n " +
		"AND a.ts BETWEEN b.ts - INTERVAL '1' HOUR AND b.ts",
	"matched": "SELECT * FROM scans MATCH_RECOGNIZE (PARTITION BY k ORDER BY ts " +
		"MEASURES TIMESTAMPDIFF(HOUR, MATCH_ROWTIME(), A.written) AS n PATTERN (A) DEFINE A AS n >= 0)",
	// PROCTIME() still reads the event time.
	"beside_proctime": "SELECT k, TIMESTAMPDIFF(HOUR, CAST(pt AS TIMESTAMP(3)), written) FROM scans",
}

func startWritten(t *testing.T, names ...string) *offline.Job {
	script := `SET 'pipeline.name' = 'written'; SET 'table.exec.state.ttl' = '0';
		CREATE TABLE scans (k INT, n BIGINT, pt AS PROCTIME(), written TIMESTAMP(3) METADATA FROM 'timestamp',
		  ts TIMESTAMP(3), WATERMARK FOR ts AS ts - INTERVAL '1' HOUR)
		  WITH ('connector' = 'kafka', 'topic' = 'scans', 'format' = 'json');`
	for _, name := range names {
		script += fmt.Sprintf("CREATE TABLE %[1]s (k INT PRIMARY KEY NOT ENFORCED, n BIGINT) %[2]s'%[1]s');"+
			"INSERT INTO %[1]s %[3]s;",
			name, upserts, strings.ReplaceAll(writtenQueries[name], "LAG", "TIMESTAMPDIFF(HOUR, ts, written)"))
	}

	o := load(t, "job.sql", script)
	o.Subtasks, o.Groups, o.Partitions = 2, 2, topology.Partitions{"scans": 2}
	o.Start, o.Unaligned, o.Random = clockStart, true, rand.New(rand.NewPCG(1, 0))
	job, err := offline.Start(o)
	must(t, err)
	return job
}

func appendWritten(t *testing.T, job *offline.Job, from, to int) {
	for i := from; i < to; i++ {
		ts := hoursAfterStart(-10) + int64(i)*1000
		_, err := job.Append("scans", record.Record{
			Value: fmt.Appendf(nil, `{"k":1,"n":%d,"ts":%d}`, i, ts), Timestamp: ts + 5*3_600_000, Partition: int32(i % 2),
		})
		must(t, err)
	}
}

func TestAMetadataColumnHasTheKafkaTimestampBesideAnEventTime(t *testing.T) {
	for name := range writtenQueries {
		t.Run(name, func(t *testing.T) {
			job := startWritten(t, slices.Compact([]string{name, "windowed"})...)
			appendWritten(t, job, 0, 6)
			must(t, job.Commit(t.Context()))
			must(t, job.Restart(job.Options())) // the records wait for the watermark
			must(t, job.Finish(t.Context()))
			wantCompacted(t, job, name, map[string]string{`{"k":1}`: `{"k":1,"n":5}`})
			if warnings := job.Options().Graph.UnseenFields(); warnings != nil {
				t.Errorf("the job warns: %q", warnings)
			}
		})
	}
}

// The file is a checkpoint of a binary in which the column had the event time, as in release be179e9.
func TestAJobThatReadTheEventTimeAsMetadataContinues(t *testing.T) {
	names := slices.Sorted(maps.Keys(writtenQueries))
	writer, job := startWritten(t, names...), startWritten(t, names...)
	appendWritten(t, writer, 0, 6)
	must(t, writer.Commit(t.Context()))

	appendWritten(t, job, 0, 12)
	must(t, job.Restore(storedCheckpoint(t, "testdata/written-1.json", writer), job.Options()))
	must(t, job.Finish(t.Context()))
	for _, name := range []string{"copied", "filtered", "grouped", "joined"} {
		wantCompacted(t, job, name, map[string]string{`{"k":1}`: `{"k":1,"n":5}`})
	}
}
