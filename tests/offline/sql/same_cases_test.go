package sql

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// sendParcels gives each of 24 lockers a parcel a day, which is collected ten minutes later.
func (j clockedJob) sendParcels() (pairs []string) {
	for i := range 96 {
		at := fiveDaysAgo + time.Duration(i)*time.Hour
		j.send("a", i%3, i%24, i, at)
		j.send("b", i%3, i%24, 0, at+10*time.Minute)
		pairs = append(pairs, rowKN(i%24, i))
	}
	return pairs
}

// sendSales gives each of 30 shops a sale every ten minutes, in changing partitions. n counts down
// to 1 in the last of 23 rounds. The job is down after the fifth.
func (j clockedJob) sendSales() {
	for round := range 23 {
		if round == 5 {
			j.pass(4 * time.Second)
			must(j.t, j.Restart(j.Options()))
		}
		for shop := range 30 {
			j.send("a", (shop+round/(1+shop%7))%3, shop, 23-round, fiveDaysAgo+time.Duration(600*round+shop)*time.Second)
		}
	}
}

func TestABacklogJoinsNoExpiredRows(t *testing.T) {
	withEachClock(t, func(t *testing.T, columns string) {
		script := oneHourTTL + overAAndB(columns, "SELECT a.k, a.n FROM a JOIN b ON a.k = b.k", false)
		j := startClocked(t, "job.sql", script, 3, 2)
		j.wantRows(quietLimit, false, j.sendParcels()...)
	})
}

func TestABacklogRestartsNoBusyTotal(t *testing.T) {
	withEachClock(t, func(t *testing.T, columns string) {
		j := startClocked(t, "job.sql", oneHourTTL+overAAndB(columns, countsOfA, true), 3, 2)
		j.sendSales()
		j.wantRows(quietLimit, true, rowsWithN(30, 23)...)
	})
}

func TestParallelismDoesNotChangeADeduplicatedCount(t *testing.T) {
	script := oneHourTTL + overAAndB(delayedColumns, `SELECT k, COUNT(*) FROM
		(SELECT *, ROW_NUMBER() OVER (PARTITION BY n ORDER BY ts) AS rn FROM a) WHERE rn = 1 GROUP BY k`, true)
	for subtasks := 1; subtasks <= 4; subtasks++ {
		t.Run(fmt.Sprint(subtasks), func(t *testing.T) {
			j := startClocked(t, "job.sql", script, 1, subtasks)
			for i := range 1000 {
				j.send("a", 0, i%10, i, fiveDaysAgo+time.Duration(i)*2*time.Minute)
			}
			j.wantRows(quietLimit, true, rowsWithN(10, 100)...)
		})
	}
}

func TestMiniBatchesWorkWithEventTimeAndATTL(t *testing.T) {
	const records = 3000
	script := "SET 'table.exec.mini-batch.enabled' = 'true';" + strings.Replace(
		overAAndB(delayedColumns, countsOfA, true), "'upsert-kafka'", "'upsert-kafka', 'weir.emit' = 'every_update'", 1)

	for name, settings := range map[string]string{"plain": "", "declared": declaredTime, "ttl": oneDay} {
		t.Run(name, func(t *testing.T) {
			j := startClocked(t, "job.sql", settings+script, 1, 1)
			for i := range records {
				j.send("a", 0, i%3, 0, fiveDaysAgo+time.Duration(i)*time.Second)
			}
			j.wantRows(quietLimit, true, rowsWithN(3, records/3)...)
			if updates := len(j.Output("result")); updates > records/10 {
				t.Errorf("%d updates for %d records of three keys", updates, records)
			}
		})
	}
}

func TestASortedTotalIsCompleteOnceItsTopicIsQuiet(t *testing.T) {
	for name, keyed := range map[string]bool{"table": true, "stream": false} {
		t.Run(name, func(t *testing.T) {
			j := startClocked(t, "job.sql", sameJobName+sortedByTime+jsonTopicTable("a", delayedColumns, keyed)+
				jsonTopicTable("result", "k INT, n BIGINT", true)+
				"INSERT INTO result SELECT MOD(k, 2), SUM(n) FROM a GROUP BY MOD(k, 2);", 3, 2)
			for k := range 100 {
				j.send("a", k%3, k, 1, 0)
			}
			j.wantRows(quietLimit, true, rowsWithN(2, 50)...)
		})
	}
}

// The Kafka timestamps are all five days apart, so only the column tells that the last record continues the total.
func TestATrueHavingKeepsTheClockOfATTL(t *testing.T) {
	for name, having := range map[string]string{"plain": "", "having": " HAVING SUM(n) > 0"} {
		t.Run(name, func(t *testing.T) {
			script := oneDay + overAAndB(delayedColumns, "SELECT k, SUM(n) FROM a GROUP BY k"+having, true)
			j := startClocked(t, "job.sql", script, 1, 1)
			for i, n := range []int{100, 20, 3} {
				column := time.Duration(3-min(i, 1)) * fiveDaysAgo
				j.sendStamped("a", 0, 0, n, j.epoch(column), time.Duration(2-i)*fiveDaysAgo)
			}
			j.wantRows(quietLimit, true, rowKN(0, 23))
		})
	}
}

func TestASortedStreamUnderAnotherKeyEndsWithItsLatestRows(t *testing.T) {
	withEachClock(t, func(t *testing.T, columns string) {
		j := startClocked(t, "job.sql", sortedByTime+overAAndB(columns, "SELECT k, n FROM a", true), 3, 2)
		j.sendSales()
		j.wantRows(quietLimit, true, rowsWithN(30, 1)...)
	})
}

// ttlVerbs are operators with a TTL of one hour. k and n are the expressions of the result.
var ttlVerbs = map[string]struct {
	options, k, n string
	keyed         bool
	feed          func(clockedJob) (want []string)
}{
	"aggregate": {"aggregate: {shop: max(k), n: count()}, ttl: 1h", "shop", "n", true, func(j clockedJob) []string {
		j.sendSales()
		return rowsWithN(30, 23)
	}},
	"top": {"top: {n: 1, by: n desc}, ttl: 1h", "top[0].k", "top[0].n", true, func(j clockedJob) []string {
		j.sendSales()
		return rowsWithN(30, 23)
	}},
	"deduplicate": {"deduplicate: {within: 1h}", "k", "n", false, func(j clockedJob) (want []string) {
		for i := range 96 { // a copy equals its original, because either may arrive first
			at := fiveDaysAgo + time.Duration(i)*time.Hour
			j.send("a", i%3, i%5, i, at)
			j.send("a", (i+1)%3, i%5, i, at+10*time.Minute)
			want = append(want, rowKN(i%5, i))
		}
		return want
	}},
	"join": {"join: {with: b, key: k, ttl: 1h, select: {k: left.k, n: left.n}}", "k", "n", false, clockedJob.sendParcels},
}

func TestPipelineFilesWithATTLGiveTheSameAnswerFromABacklog(t *testing.T) {
	const timed, pipeline = ", time: {from: ts, disorder: 5s}, on_late: fail", `version: 1
job: same
sources:
  a: {topic: a, format: json%[1]s}
  b: {topic: b, format: json%[1]s}
operators:
  kept: {from: a, key: k, %s}
  rows: {from: kept, map: {k: '%s', n: '%s'}}
sinks:
  result: {from: rows, topic: result}
  copy: {from: b, topic: copy}
`
	forms := map[string]struct{ source, order string }{
		"without time": {}, "on arrival": {timed, ", order: arrival"}, "sorted": {timed, ""},
	}

	for name, verb := range ttlVerbs {
		for formName, form := range forms {
			t.Run(name+" "+formName, func(t *testing.T) {
				text := fmt.Sprintf(pipeline, form.source, verb.options+form.order, verb.k, verb.n)
				j := startClocked(t, "job.yaml", text, 3, 2)
				j.wantRows(quietLimit, verb.keyed, verb.feed(j)...)
			})
		}
	}
}
