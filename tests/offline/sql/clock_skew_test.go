package sql

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const (
	skewWatermark = ", WATERMARK FOR ts AS ts"
	skewUnion     = " FROM (SELECT k, n, pt FROM a UNION ALL SELECT k, n, pt FROM b) "
	skewJoin      = "SELECT a.k, a.n + b.n FROM a JOIN b ON a.k = b.k"
)

// skewQueries has the result of a key that gets n = 2 in one table, and then n = 1 in the other.
var skewQueries = map[string]int{
	skewJoin: 3,
	"SELECT a.k, SUM(a.n + b.n) FROM a LEFT JOIN b ON a.k = b.k GROUP BY a.k":                    3,
	"SELECT k, 3 FROM a WHERE k IN (SELECT k FROM b)":                                            3,
	"SELECT k, SUM(n)" + skewUnion + "GROUP BY k":                                                3,
	"SELECT k, SUM(n)" + skewUnion + "GROUP BY k HAVING SUM(n) > 0":                              3,
	"SELECT k, SUM(n) OVER (PARTITION BY k ORDER BY pt)" + skewUnion:                             3,
	"SELECT k, n" + skewUnion + "QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY pt) = 1":     2,
	"SELECT k, n" + skewUnion + "QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY n DESC) = 1": 2,
}

// skewedJob has a TTL of an hour and the tables a and b, whose event times are off by their skews.
type skewedJob struct {
	*offline.Job
	skews map[string]time.Duration
}

func startSkewed(t *testing.T, query, watermarkOfB string, skewOfA time.Duration, seed uint64) skewedJob {
	const table = "CREATE TABLE %[1]s (k INT, n BIGINT, pt AS PROCTIME(), ts TIMESTAMP(3)%[2]s) " +
		"WITH ('connector' = 'kafka', 'topic' = '%[1]s', 'format' = 'json');"
	o := load(t, "job.sql", "SET 'pipeline.name' = 'skew'; SET 'table.exec.state.ttl' = '1 h';"+
		fmt.Sprintf(table, "a", skewWatermark)+fmt.Sprintf(table, "b", watermarkOfB)+
		"CREATE TABLE res (k INT PRIMARY KEY NOT ENFORCED, n BIGINT) "+upserts+"'res'); INSERT INTO res "+query)
	o.Start, o.Partitions = clockStart, topology.Partitions{"a": 2, "b": 2}
	o.Subtasks, o.Groups, o.Random = 2, 4, rand.New(rand.NewPCG(seed, 0))

	job, err := offline.Start(o)
	must(t, err)
	return skewedJob{job, map[string]time.Duration{"a": skewOfA}}
}

// write appends a record without running the job.
func (j skewedJob) write(t *testing.T, topic string, k, n int) {
	value := fmt.Appendf(nil, `{"k":%d,"n":%d,"ts":%d}`, k, n, j.Now().Add(j.skews[topic]).UnixMilli())
	_, err := j.Append(topic, record.Record{Value: value, Timestamp: j.Now().UnixMilli(), Partition: int32(k / 2 % 2)})
	must(t, err)
}

// send writes a record, and runs the job for ten minutes.
func (j skewedJob) send(t *testing.T, topic string, k, n int) {
	j.write(t, topic, k, n)
	must(t, j.Settle(t.Context()))
	for range 3 { // idle partitions need several steps to follow the others
		j.Wait(200 * time.Second)
		must(t, j.Commit(t.Context()))
	}
}

func skewRows(keys, n int) map[string]string {
	rows := map[string]string{}
	for k := range keys {
		rows[fmt.Sprintf(`{"k":%d}`, k)] = fmt.Sprintf(`{"k":%d,"n":%d}`, k, n)
	}
	return rows
}

func TestClocksThatDisagreeExpireNoRowEarly(t *testing.T) {
	t.Parallel()
	testrun.Slow(t)
	for query, n := range skewQueries {
		for _, watermark := range []string{"", skewWatermark} {
			for _, skew := range []time.Duration{0, -5 * time.Hour, -55 * time.Minute, 8 * time.Hour} {
				for first := range 2 {
					t.Run(fmt.Sprint(query, watermark, " ", skew, " ", first), func(t *testing.T) {
						startSkewed(t, query, watermark, skew, uint64(first)).wantPairs(t, first, n)
					})
				}
			}
		}
	}
}

// wantPairs sends each key to both tables, in alternating order. The job restarts within the last pairs.
func (j skewedJob) wantPairs(t *testing.T, first, n int) {
	const keys = 6
	topics := [...]string{"a", "b"}
	for k := range keys {
		j.send(t, topics[(first+k)%2], k, 2)
		if k >= keys-2 {
			must(t, j.Restart(j.Options()))
		}
		j.send(t, topics[(first+k+1)%2], k, 1)
	}

	wantCompacted(t, j.Job, "res", skewRows(keys, n))
}

func TestABacklogOfClocksThatDisagreeKeepsItsMatches(t *testing.T) {
	const keys = 60
	for seed := range uint64(8) {
		watermark := []string{"", skewWatermark}[seed%2]
		job := startSkewed(t, skewJoin, watermark, []time.Duration{-5 * time.Hour, 8 * time.Hour}[seed/2%2], seed)
		for k := range keys {
			job.write(t, "a", k, 2)
			job.SetClock(job.Now().Add(10 * time.Minute))
			job.write(t, "b", k, 1)
		}

		must(t, job.Elapse(t.Context(), time.Minute))
		must(t, job.Commit(t.Context()))
		wantCompacted(t, job.Job, "res", skewRows(keys, 3))
	}
}

func TestTwoLocalTimesMatchFromTheirFirstRecords(t *testing.T) {
	for first, skew := range []time.Duration{-8 * time.Hour, 2 * time.Hour} {
		job := startSkewed(t, skewJoin, skewWatermark, -5*time.Hour, 0)
		job.skews["b"] = skew
		job.wantPairs(t, first, 3)
	}
}

func TestAHistoryMeetsTheRecordsThatArriveWithIt(t *testing.T) {
	job := startSkewed(t, skewJoin, "", 0, 0)
	for k, age := range []time.Duration{200 * time.Hour, 100 * time.Hour} {
		job.skews["a"] = -age
		job.write(t, "a", k, 2)
		job.write(t, "b", k, 1)
	}

	must(t, job.Elapse(t.Context(), time.Minute))
	must(t, job.Commit(t.Context()))
	wantCompacted(t, job.Job, "res", skewRows(2, 3))
}

func TestASlowClockInKafkaTimestampsHasANotice(t *testing.T) {
	job := startSkewed(t, skewJoin, "", 0, 0)
	for range 3 {
		job.send(t, "b", 0, 1)
		at := job.Now().Add(-5 * time.Hour).UnixMilli()
		_, err := job.Append("a", record.Record{Value: fmt.Appendf(nil, `{"k":0,"n":2,"ts":%d}`, at), Timestamp: at})
		must(t, err)
	}

	must(t, job.Commit(t.Context()))
	if countNotices(job.Job, notice.HistoryMixed) == 0 {
		t.Error("the slow clock has no notice")
	}
}

func TestRowsStillExpireWhileClocksDisagree(t *testing.T) {
	for _, watermark := range []string{"", skewWatermark} {
		job := startSkewed(t, skewJoin, watermark, -2*time.Hour, 0)
		job.send(t, "a", 100, 2)
		job.send(t, "b", 101, 2)

		const keys = 11
		for k := range keys {
			job.send(t, "a", k, 2)
			job.send(t, "b", k, 1)
		}
		job.send(t, "b", 100, 1)
		job.send(t, "a", 101, 1)
		wantCompacted(t, job.Job, "res", skewRows(keys, 3))
	}
}

func TestAFirstRowOfTheFastClockEndsAfterItsTTL(t *testing.T) {
	query := "SELECT k, n" + skewUnion + "QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY pt) = 1"
	job := startSkewed(t, query, "", -5*time.Hour, 0)
	job.send(t, "a", 1, 1)
	job.send(t, "b", 0, 2)

	job.Wait(time.Hour)
	job.send(t, "b", 0, 1)
	wantCompacted(t, job.Job, "res", skewRows(2, 1))
}
