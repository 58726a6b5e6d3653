package sql

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

const (
	clockWatermark = ", WATERMARK FOR ts AS ts"
	clockTables    = `SET 'pipeline.name' = 'j'; SET 'table.exec.state.ttl' = '1 h';
CREATE TABLE s (k INT, v INT, ms BIGINT, ts AS TO_TIMESTAMP_LTZ(ms, 3), pt AS PROCTIME()` + clockWatermark + `)
  WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = 's');
CREATE TABLE appended (k BIGINT, v BIGINT) WITH ('connector' = 'kafka', 'format' = 'json', 'topic' = 'appended');
CREATE TABLE counted (k BIGINT PRIMARY KEY NOT ENFORCED, v BIGINT)
  WITH ('connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json', 'topic' = 'counted');
INSERT INTO `
)

// rowsAfterLostWatermark removes the WATERMARK from a running script. lead is how far its event times
// are ahead of the Kafka timestamps. Keys expire before the edit, live through it, and expire later.
func rowsAfterLostWatermark(t *testing.T, script string, lead time.Duration) []string {
	job := startRuleJob(t, script, offline.Options{Subtasks: 2})
	start := rankingStart
	put := func(minute int, keys ...int) {
		at := start.Add(time.Duration(minute) * time.Minute)
		job.SetClock(at)
		for _, k := range keys {
			value := fmt.Appendf(nil, `{"k":%d,"v":%d,"ms":%d}`, k, (minute+100)%20, at.Add(lead).UnixMilli())
			_, err := job.Append("s", record.Record{Value: value, Timestamp: at.UnixMilli()})
			must(t, err)
		}
		job.commit(nil)
	}
	put(-91, 5)
	put(-2, 1, 2, 3)
	put(-1, 1, 2, 4)

	must(t, job.edit(load(t, "job.sql", strings.Replace(script, clockWatermark, "", 1)).Graph))
	put(1, 1, 5, 6)
	put(21, 1, 2, 6)
	put(400, 7)
	put(403, 3)
	return job.finish()
}

func TestATTLStartsAgainWithoutItsWatermark(t *testing.T) {
	ranked := func(order string) string {
		return "counted SELECT 0, SUM(v) FROM (SELECT k, v, ROW_NUMBER() OVER (PARTITION BY k ORDER BY " + order +
			") n FROM s) WHERE n = 1"
	}
	for name, query := range map[string]string{
		"sum":          "counted SELECT k, SUM(v) FROM s GROUP BY k",
		"distinct":     "counted SELECT k, COUNT(DISTINCT v) FROM s GROUP BY k",
		"groups":       "counted SELECT v, COUNT(*) FROM (SELECT k, FIRST_VALUE(v) v FROM s GROUP BY k) GROUP BY v",
		"last row":     ranked("pt DESC"),
		"first row":    ranked("pt"),
		"join":         "appended SELECT x.k, 100 * x.v + y.v FROM s x JOIN s y ON x.k = y.k",
		"sum of pairs": "counted SELECT x.k, SUM(y.v) FROM s x JOIN s y ON x.k = y.k GROUP BY x.k",
		"left join":    "counted SELECT x.k, COUNT(*) FROM s x LEFT JOIN s y ON x.k = y.k AND x.v > y.v GROUP BY x.k",
		"top":          ranked("v DESC"),
		"over":         "appended SELECT k, SUM(v) OVER (PARTITION BY k ORDER BY pt) FROM s",
	} {
		script := clockTables + query
		want := rowsAfterLostWatermark(t, strings.Replace(script, clockWatermark, "", 1), 0)
		for _, lead := range []time.Duration{-48 * time.Hour, 0, 30 * time.Minute} {
			t.Run(fmt.Sprint(name, lead), func(t *testing.T) {
				wantRuleRows(t, rowsAfterLostWatermark(t, script, lead), want)
			})
		}
	}
}

func TestInFlightRecordsBringNoFormerTimeToATTL(t *testing.T) {
	script := clockTables + "appended SELECT k, SUM(v) OVER (PARTITION BY k ORDER BY pt) FROM s"
	was := startRuleJob(t, script, offline.Options{}).Plan()
	is := startRuleJob(t, strings.Replace(script, clockWatermark, "", 1), offline.Options{}).Plan()

	name, misreads := is.MatchInFlight(was.Blueprint())(was.Destinations(was.Edges[0].Out)[0])
	if _, fits := is.Destination(name); fits && !misreads {
		t.Errorf("the records would reach %s", name)
	}
}

// The stored rows get the time of the checkpoint, which the Kafka timestamps reach only a day later.
func TestAJoinThatLagsKeepsItsPairsWithoutItsWatermark(t *testing.T) {
	script := clockTables + "appended SELECT x.v, y.v FROM s x JOIN s y ON x.k = y.k AND x.v < y.v"
	job := startRuleJob(t, script, offline.Options{})
	job.SetClock(rankingStart.Add(24 * time.Hour))
	for v := range 2 {
		value := fmt.Appendf(nil, `{"k":1,"v":%d,"ms":%d}`, v, rankingStart.UnixMilli())
		_, err := job.Append("s", record.Record{Value: value, Timestamp: rankingStart.UnixMilli()})
		must(t, err)
		job.commit(nil)
		must(t, job.edit(load(t, "job.sql", strings.Replace(script, clockWatermark, "", 1)).Graph))
	}
	wantRuleRows(t, job.finish(), []string{`appended {"k":0,"v":1}`})
}

// Only s has a WATERMARK, and keeps it or loses it together with the order. Some of its rows still wait.
func TestATTLOfAJoinContinuesWithoutTheOrderOfTime(t *testing.T) {
	const last = "SELECT k, 100 * SUM(v) + LAST_VALUE(x) v FROM s JOIN d ON id = k GROUP BY k"
	table := "CREATE TABLE d (id INT PRIMARY KEY, x INT) " + upserts + "'d'); INSERT"
	for i, query := range []string{last, "SELECT v, COUNT(*) FROM (" + last + ") GROUP BY v"} {
		script := "SET 'table.exec.source.idle-timeout' = '0';" +
			strings.Replace(clockTables, "INSERT", table, 1) + "counted " + query
		want := rowsAfterLostOrder(t, script, script, 0)
		undated := strings.Replace(script, clockWatermark, "", 1)
		for lead, edited := range map[time.Duration]string{
			-20 * time.Minute: script, 0: script, 30 * time.Second: script, -48 * time.Hour: undated, time.Second: undated,
		} {
			t.Run(fmt.Sprint(i, lead), func(t *testing.T) {
				wantRuleRows(t, rowsAfterLostOrder(t, byKafkaTime+script, edited, lead), want)
			})
		}
	}
}

func rowsAfterLostOrder(t *testing.T, before, after string, lead time.Duration) []string {
	job := startRuleJob(t, before, offline.Options{Subtasks: 2})
	put := func(topic string, minute int, keys ...int) {
		at := rankingStart.Add(time.Duration(minute) * time.Minute)
		job.SetClock(at)
		for _, k := range keys {
			r := record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, k), Timestamp: at.UnixMilli()}
			r.Value = fmt.Appendf(nil, `{"id":%d,"k":%[1]d,"v":%d,"x":%[2]d,"ms":%d}`, k, minute, at.Add(lead).UnixMilli())
			_, err := job.Append(topic, r)
			must(t, err)
		}
		job.commit(nil)
	}
	put("d", 0, 1, 2, 3)
	put("s", 1, 1, 2, 4)
	put("d", 2, 1)
	put("s", 3, 1, 3, 5)
	if before != after && len(waitingSteps(t, job.Job)) == 0 {
		t.Error("no record waits")
	}

	must(t, job.edit(load(t, "job.sql", after).Graph))
	put("s", 10, 1, 6)
	put("d", 11, 6)
	put("s", 20, 3)
	put("d", 21, 1, 2, 3, 4, 5)
	put("s", 400, 7)
	put("d", 403, 2, 7)
	return job.finish()
}

// The times of s are Kafka timestamps in both scripts, and d has no event time in either.
func TestInFlightRecordsReachATTLWhoseClockStays(t *testing.T) {
	table := "CREATE TABLE d (id INT PRIMARY KEY, x INT) " + upserts + "'d'); INSERT"
	script := strings.NewReplacer("INSERT", table, clockWatermark, "").Replace(clockTables) +
		"counted SELECT x, LAST_VALUE(v) FROM s JOIN d FOR SYSTEM_TIME AS OF pt ON id = k GROUP BY x"
	was := startRuleJob(t, byKafkaTime+script, offline.Options{}).Plan()
	is := startRuleJob(t, script, offline.Options{}).Plan()
	positions := []record.Position{{Source: "s"}, {Source: "d"}}
	positions[0].Clock.Timed = true
	before := was.Blueprint()
	before.NoteClocks(positions)

	checked := 0
	for _, edge := range was.Edges {
		for _, stored := range was.Destinations(edge.Out) {
			if !strings.HasPrefix(stored, "operator counted-join-d by ") {
				continue
			}
			checked++
			name, misreads := is.MatchInFlight(before)(stored)
			if _, fits := is.Destination(name); !fits || misreads {
				t.Errorf("the records for %s are refused", stored)
			}
		}
	}
	if checked == 0 {
		t.Error("no edge leads to the join")
	}
}
