package sql

import (
	"fmt"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

const (
	oneHourTTL     = "SET 'table.exec.state.ttl' = '1 h';\n"
	plainColumns   = "k INT, n BIGINT, ts TIMESTAMP(3)"
	delayedColumns = plainColumns + ", WATERMARK FOR ts AS ts - INTERVAL '5' SECOND"
	countsOfA      = "SELECT k, COUNT(*) AS n FROM a GROUP BY k"

	fiveDaysAgo = -120 * time.Hour
	farFuture   = 75 * 365 * 24 * time.Hour
)

// clockedJob reads the topics a and b and writes the topic result. Its times count from its start.
type clockedJob struct {
	*offline.Job
	t *testing.T
}

// overAAndB returns a script with one query over two streams.
func overAAndB(columns, query string, keyed bool) string {
	return sameJobName + jsonTopicTable("a", columns, false) + jsonTopicTable("b", columns, false) +
		jsonTopicTable("result", "k INT, n BIGINT", keyed) + "INSERT INTO result " + query + ";\n"
}

func startClocked(t *testing.T, file, text string, partitions, subtasks int) clockedJob {
	o := load(t, file, text)
	o.Start = time.Date(2026, 1, 5, 12, 0, 0, 0, time.UTC)
	o.Partitions = topology.Partitions{"a": partitions, "b": partitions}
	o.Subtasks, o.Groups, o.ReadAhead = subtasks, 12, 4<<20
	job, err := offline.Start(o)
	must(t, err)
	return clockedJob{job, t}
}

// withEachClock runs a test for tables with and without a WATERMARK.
func withEachClock(t *testing.T, test func(t *testing.T, columns string)) {
	t.Run("watermark", func(t *testing.T) { test(t, delayedColumns) })
	t.Run("kafka", func(t *testing.T) { test(t, plainColumns) })
}

func (j clockedJob) elapsed() time.Duration       { return j.Now().Sub(j.Options().Start) }
func (j clockedJob) epoch(at time.Duration) int64 { return j.Options().Start.Add(at).UnixMilli() }

// send writes a record whose column ts equals its Kafka timestamp.
func (j clockedJob) send(topic string, partition, k, n int, at time.Duration) {
	j.sendStamped(topic, partition, k, n, j.epoch(at), at)
}

func (j clockedJob) sendStamped(topic string, partition, k, n int, ts any, stamp time.Duration) {
	_, err := j.Append(topic, record.Record{
		Partition: int32(partition), Timestamp: j.epoch(stamp),
		Key: fmt.Appendf(nil, `{"k":%d}`, k), Value: fmt.Appendf(nil, `{"k":%d,"n":%d,"ts":%v}`, k, n, ts),
	})
	must(j.t, err)
}

// pass commits now, and after each second of d.
func (j clockedJob) pass(d time.Duration) {
	j.t.Helper()
	must(j.t, j.Commit(j.t.Context()))
	for range d / time.Second {
		j.Wait(time.Second)
		must(j.t, j.Commit(j.t.Context()))
	}
}

// wantRows compares the last result of each key, or all results, once d has passed.
func (j clockedJob) wantRows(d time.Duration, keyed bool, want ...string) {
	j.t.Helper()
	j.pass(d)
	if err := compareRowLists(resultValues(j.Job, keyed), want); err != nil {
		j.t.Fatalf("%v after the start: %.600s", j.elapsed(), err)
	}
}

func rowKN(k, n int) string { return fmt.Sprintf(`{"k":%d,"n":%d}`, k, n) }

// rowsWithN returns a row for each k below keys.
func rowsWithN(keys, n int) (rows []string) {
	for k := range keys {
		rows = append(rows, rowKN(k, n))
	}
	return rows
}

// liveQueries give each key of a the number of its records, if those have n = 1, 2, 3 and so on.
var liveQueries = map[string]string{
	"group":      countsOfA,
	"having":     countsOfA + " HAVING COUNT(*) > 0",
	"two levels": "SELECT k, COUNT(*) FROM (SELECT DISTINCT k, n FROM a) GROUP BY k",
	"top":        "SELECT k, n FROM a QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY n DESC) = 1",
	"join":       "SELECT x.k, COUNT(*) FROM a x JOIN a y ON x.k = y.k AND x.n = y.n GROUP BY x.k",
	"outer join": "SELECT a.k, COUNT(*) FROM a LEFT JOIN b ON a.k = b.k GROUP BY a.k",
}

// wantNoDelay sends records to three partitions for more than two TTLs, and expects each result
// before the clock moves. The first ones follow a start and a restart.
func (j clockedJob) wantNoDelay(ahead time.Duration) {
	for n := 1; n <= 16; n++ {
		for k := range 3 {
			j.send("a", (k+n)%3, k, n, j.elapsed()+ahead)
		}
		j.wantRows(0, true, rowsWithN(3, n)...)

		if n == 1 {
			must(j.t, j.Restart(j.Options()))
			continue
		}
		j.pass(12 * time.Second)
		j.Wait(10 * time.Minute)
		j.pass(0)
	}
}

func TestATTLDoesNotDelayALiveRecord(t *testing.T) {
	withEachClock(t, func(t *testing.T, columns string) {
		for name, query := range liveQueries {
			for empty := range 2 {
				t.Run(fmt.Sprintf("%s, %d empty", name, empty), func(t *testing.T) {
					startClocked(t, "job.sql", oneHourTTL+overAAndB(columns, query, true), 3+empty, 2).wantNoDelay(0)
				})
			}
		}
	})
}

func TestATTLAcceptsARecordWithoutAValidTime(t *testing.T) {
	const tables = "SELECT k, SUM(n) FROM (" + countsOfA + ") GROUP BY k"
	withEachClock(t, func(t *testing.T, columns string) {
		for i, query := range []string{liveQueries["having"], liveQueries["two levels"], tables} {
			for _, ts := range []string{"null", `"soon"`, "-1", `"0001-01-01 00:00:00"`, `"9999-12-31 00:00:00"`} {
				t.Run(fmt.Sprint(i, " ", ts), func(t *testing.T) {
					j := startClocked(t, "job.sql", oneHourTTL+overAAndB(columns, query, true), 2, 2)
					j.sendStamped("a", 0, 0, 1, ts, 0)
					j.send("a", 0, 0, 2, 0)
					j.sendStamped("a", 0, 0, 3, ts, 0)
					j.send("a", 1, 0, 4, 0)
					j.wantRows(quietLimit, true, rowKN(0, 4))
				})
			}
		}
	})
}

// minutesOfA counts the records of the minutes 0 to 9, and drops those that are late or fail.
func minutesOfA(options string) string {
	return sameJobName + "CREATE TABLE a (" + delayedColumns + `) WITH ('connector' = 'kafka', 'topic' = 'a',
		'format' = 'json', 'weir.on_late' = 'drop', 'weir.on_error' = 'drop'` + options + ");" +
		jsonTopicTable("result", "k BIGINT, n BIGINT", false) + `INSERT INTO result
		SELECT MINUTE(window_start), COUNT(*) FROM TUMBLE(a, ts, INTERVAL '1' MINUTE)
		GROUP BY window_start, window_end HAVING MINUTE(window_start) < 10;`
}

// sendMinutes writes a record to each partition for each of the first eleven minutes of an hour.
func (j clockedJob) sendMinutes(hour time.Duration) {
	for minute := range 11 {
		for p := range j.Options().Partitions["a"] {
			at := hour + time.Duration(minute)*time.Minute + 30*time.Second
			j.sendStamped("a", p, 0, 0, j.epoch(at), max(at, 0))
		}
	}
}

func TestATopicWhoseTimesAllRunAheadWorks(t *testing.T) {
	for _, ahead := range []time.Duration{2 * time.Hour, farFuture} {
		t.Run(fmt.Sprint("windows ", ahead), func(t *testing.T) {
			j := startClocked(t, "job.sql", minutesOfA(""), 3, 2)
			j.sendMinutes(ahead)
			j.wantRows(0, false, rowsWithN(10, 3)...)
		})
		t.Run(fmt.Sprint("totals ", ahead), func(t *testing.T) {
			withEachClock(t, func(t *testing.T, columns string) {
				j := startClocked(t, "job.sql", oneHourTTL+overAAndB(columns, countsOfA, true), 3, 2)
				j.wantNoDelay(ahead)

				j.Wait(time.Hour)
				for k := range 3 {
					j.send("a", k, k, 1, j.elapsed()+ahead)
				}
				j.wantRows(quietLimit, true, rowsWithN(3, 1)...)
			})
		})
	}
}

// The fast clock sets the column, and may set the Kafka timestamp too.
func TestAFastClockDoesNotRestartOtherTotals(t *testing.T) {
	const keys, fast = 30, 45 * time.Minute
	withEachClock(t, func(t *testing.T, columns string) {
		script := "SET 'table.exec.state.ttl' = '30 min';" + overAAndB(columns, countsOfA, true)
		for _, partitions := range []int{1, 3} {
			for _, stamp := range []time.Duration{0, fast} {
				t.Run(fmt.Sprint(partitions, " ", stamp), func(t *testing.T) {
					j := startClocked(t, "job.sql", script, partitions, 2)
					for turn := range 10 {
						if turn == 7 {
							j.sendStamped("a", 0, keys, 0, j.epoch(j.elapsed()+fast), j.elapsed()+stamp)
							j.pass(time.Second)
						}
						for k := range keys {
							j.send("a", k%partitions, k, 0, j.elapsed())
						}
						j.pass(time.Second)
					}
					j.wantRows(quietLimit, true, append(rowsWithN(keys, 10), rowKN(keys, 1))...)
				})
			}
		}
	})
}

func TestARecordFromTheFutureMakesNoOtherLate(t *testing.T) {
	for name, options := range map[string]string{"default": "", "ahead": ", 'weir.time.ahead' = '1s'"} {
		for _, stamp := range []time.Duration{0, farFuture} {
			t.Run(fmt.Sprint(name, " ", stamp), func(t *testing.T) {
				j := startClocked(t, "job.sql", minutesOfA(options), 3, 2)
				j.sendStamped("a", 0, 0, 0, j.epoch(farFuture), stamp)
				j.sendMinutes(-time.Hour)
				j.wantRows(quietLimit, false, rowsWithN(10, 3)...)
			})
		}
	}
}

// The checkpoint is that of a release in which one record has raised the watermark of its partition.
func TestAStoredWatermarkInTheFutureHeals(t *testing.T) {
	for _, partitions := range []int{1, 3} {
		t.Run(fmt.Sprint(partitions), func(t *testing.T) {
			j := startClocked(t, "job.sql", minutesOfA(""), partitions, 2)
			j.send("a", 0, 0, 0, farFuture)
			j.pass(0)

			saved, err := j.Save()
			must(t, err)
			raised := record.Clock{Timed: true, Watermark: j.epoch(farFuture - 5*time.Second), Greatest: j.epoch(farFuture)}
			for i, p := range saved.Positions {
				if p.Partition == 0 {
					saved.Positions[i].Clock = raised
				}
			}
			must(t, j.Restore(saved, j.Options()))

			j.Wait(11 * time.Minute)
			j.sendMinutes(0)
			j.wantRows(quietLimit, false, rowsWithN(10, partitions)...)
		})
	}
}

// No later record shows whether the clock of the last ones was fast.
func TestLastRecordsThatAreAheadLeaveOnceTheirTimeHasCome(t *testing.T) {
	script := sortedByTime + overAAndB(delayedColumns, countsOfA, true)
	for _, written := range []time.Duration{0, fiveDaysAgo} {
		for _, restarts := range []bool{false, true} {
			t.Run(fmt.Sprint(written, " ", restarts), func(t *testing.T) {
				j := startClocked(t, "job.sql", script, 1, 1)
				j.send("a", 0, 0, 0, written)
				for _, ahead := range []time.Duration{30 * time.Minute, 40 * time.Minute, 35 * time.Minute} {
					j.sendStamped("a", 0, 0, 0, j.epoch(written+ahead), written)
				}
				j.pass(0)
				if restarts {
					must(t, j.Restart(j.Options()))
				}

				if written == 0 {
					j.wantRows(quietLimit, true, rowKN(0, 1))
					j.Wait(40 * time.Minute)
				}
				j.wantRows(quietLimit, true, rowKN(0, 4))
			})
		}
	}
}
