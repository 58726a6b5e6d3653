package sql

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/tests/internal/viewedit"
)

const firstOfView, sumsOfView, withText = viewedit.FirstRows, viewedit.Sums, viewedit.WithText

// timedByTTL returns a script whose table has event time only because of the TTL.
func timedByTTL(query string) string { return busyScript(busyWatermark, query) }

func overView(columns, query, result string) string {
	return viewedit.WithView(timedByTTL(fmt.Sprintf(query, result)), columns)
}

func TestAStepOnArrivalTakesOtherColumns(t *testing.T) {
	testrun.Slow(t)
	for name, e := range viewedit.All {
		texts := func(query, call string) (before, now string) {
			return e.Before.Script(timedByTTL, query, call), e.Now.Script(timedByTTL, query, call)
		}
		t.Run(name+" first", func(t *testing.T) {
			before, now := texts(firstOfView, "")
			checkCaughtUpEdit(t, before, now, 1)
			checkFirstRowsOfBacklog(t, before, now, e.First)
		})
		t.Run(name+" sums", func(t *testing.T) {
			before, now := texts(sumsOfView, "SUM")
			checkCaughtUpEdit(t, before, now, 3)
			j := startBusyBacklog(t, before, 0, 0)
			j.deployOrCatchUp(now, e.Sums)
			j.finish(func(int) string { return strconv.Itoa(busySum) })
		})
	}
}

// checkCaughtUpEdit sends 1 before the edit and 2 after it. want is the result for that key.
func checkCaughtUpEdit(t *testing.T, before, now string, want int) {
	j := startClocked(t, "job.sql", before, 1, 1)
	j.send("a", 0, 0, 1, 0)
	j.pass(quietLimit)

	o := j.Options()
	o.Graph = load(t, "job.sql", now).Graph
	must(t, j.Restart(o))
	j.send("a", 0, 0, 2, j.elapsed())
	j.send("a", 0, 1, 5, j.elapsed())
	j.wantRows(quietLimit, true, fmt.Sprintf(`{"k":0,"n":%d}`, want), `{"k":1,"n":5}`)
}

// checkFirstRowsOfBacklog expects every other record, because two are 80 minutes apart.
func checkFirstRowsOfBacklog(t *testing.T, before, now, refusal string) {
	j := startBusyBacklog(t, before, 0, 0)
	j.deployOrCatchUp(now, refusal)
	j.deliverRest()

	var rows []string
	for i := range backlogKeys * backlogRounds / 2 {
		rows = append(rows, fmt.Sprintf(`{"k":%d,"n":%d}`, i%backlogKeys, 1+i/backlogKeys*2))
	}
	j.wantRows(quietLimit, false, rows...)
}

// deployOrCatchUp expects the refusal until the job has caught up, unless that is "".
func (j *busyBacklog) deployOrCatchUp(text, refusal string) {
	if refusal == "" {
		j.deployStalled(text)
		return
	}
	edited := j.Options()
	edited.Graph = load(j.t, j.file, text).Graph
	edited.Random = j.random
	j.deliverRest()
	clear(j.unread[:])
	j.wantRefusalUntilCaughtUp(edited, refusal)
}

func TestWaitingRecordsTakeAWiderType(t *testing.T) {
	narrow := func(text string) string { return strings.Replace(text, "n BIGINT", "n INT", 1) }
	first, sums := overView("n", firstOfView, "n"), overView("n", sumsOfView, "SUM(n)")
	checkFirstRowsOfBacklog(t, narrow(first), first, "")
	checkFirstRowsOfBacklog(t, first, narrow(first), "misread")

	j := startBusyBacklog(t, narrow(sums), 0, 0)
	j.deployStalled(sums)
	j.finish(func(int) string { return strconv.Itoa(busySum) })
}

func TestTheBacklogOfALastRowTakesOtherUnreadColumns(t *testing.T) {
	script := func(columns, result string) string {
		query := strings.Replace(firstOfView, "BY p", "BY p DESC", 1)
		return strings.ReplaceAll(overView(columns, query, "IF(MOD(k, 2) = 0, "+result+", 12)"), busyWatermark, "")
	}
	for _, columns := range []string{"n", withText} {
		j := startBusyBacklog(t, script(columns, "n"), 0, 0)
		j.deployStalled(script("m, n", "n"))
		j.deployOrCatchUp(script("m, n", "n * m"), "lack the field m")
		j.finish(func(int) string { return strconv.Itoa(backlogRounds) })
	}
}

func TestWaitingRecordsHaveTheirUnreadColumns(t *testing.T) {
	for _, watermark := range []string{"", busyWatermark} {
		script := func(columns, result string) string {
			return strings.ReplaceAll(overView(columns, sumsOfView, result), busyWatermark, watermark)
		}
		j := startBusyBacklog(t, script(withText, "SUM(n)"), 0, 0)
		j.addsAggregates = true
		j.deployStalled(script("CAST(m AS STRING) AS b, n", "SUM(n) + COUNT(IF(b IS NULL, 1, NULL))"))
		j.finish(func(int) string { return strconv.Itoa(busySum) })
	}
}

func TestATableOfSumsTakesOtherColumns(t *testing.T) {
	const query = sumsOfView + " HAVING COUNT(*) > 0"
	checkCaughtUpEdit(t, overView("n", query, "SUM(n)"), overView("n AS b", query, "SUM(b)"), 3)
	checkCaughtUpEdit(t, overView("n", query, "SUM(n)"), busyScript(busyWatermark, busyQueries["having"].query), 3)
}

func TestAStepWithoutATTLTakesOtherColumnsOnArrival(t *testing.T) {
	script := func(columns, query, result string) string {
		return strings.TrimPrefix(overView(columns, query, result), oneHourTTL) + oneHourTTL +
			jsonTopicTable("counts", "k INT, n BIGINT", true) + "INSERT INTO counts SELECT k, COUNT(*) FROM a GROUP BY k;"
	}
	checkCaughtUpEdit(t, script("n", firstOfView, "n"), script("n AS b", firstOfView, "b"), 1)
	checkCaughtUpEdit(t, script("n", sumsOfView, "SUM(n)"), script("n AS b", sumsOfView, "SUM(b)"), 3)
}

// A null in place of m would count as 7.
const sumsWithM = "100 * COALESCE(SUM(COALESCE(m, 7)), 0) + SUM(n)"

func TestWaitingRecordsStillLackTheColumnOfAnEarlierEdit(t *testing.T) {
	for _, watermark := range []string{"", busyWatermark} {
		script := func(columns, query, result string) string {
			return strings.ReplaceAll(overView(columns, query, result), busyWatermark, watermark)
		}
		t.Run("first"+watermark, func(t *testing.T) {
			j := startBusyBacklog(t, script("n", firstOfView, "n"), 0, 0)
			j.deployStalled(script("m, n", firstOfView, "n"))
			j.deployStalled(script("m, n", firstOfView, "n"))
			j.deployOrCatchUp(script("m, n", firstOfView, "m"), "lack the field m")
		})
		t.Run("sums"+watermark, func(t *testing.T) {
			j := startBusyBacklog(t, script("n", sumsOfView, "SUM(n)"), 0, 0)
			j.deployStalled(script("m, n", sumsOfView, "SUM(n)"))
			j.expectRefusalOfAddedAggregates(script("m, n", sumsOfView, sumsWithM))
			j.deploy(script("m, n", sumsOfView, sumsWithM))
			j.finish(func(k int) string { return strconv.Itoa(busySum + 100*len(j.unread[k])) })
		})
	}
}

// The first edit ends the sorting, and its checkpoint precedes the release of the sorted records.
func TestRecordsThatRemainInAnOrderStageAreConverted(t *testing.T) {
	testrun.Slow(t)
	const records = 20000
	plain := overView("n", sumsOfView, "SUM(n)")
	j := startClocked(t, "job.sql", sortedByTime+plain, 2, 1)
	j.Stall("a", 1, true)
	for i := range records {
		j.send("a", 0, 0, 1, fiveDaysAgo+time.Duration(i)*time.Second)
	}
	j.wantRows(0, true)

	o := j.Options()
	o.AcceptNulls = true // the last two edits add aggregates
	renamed := overView("n AS b", sumsOfView, "SUM(b)")
	for _, text := range []string{plain, renamed, plain, overView("m, n", sumsOfView, sumsWithM)} {
		o.Graph = load(t, "job.sql", text).Graph
		must(t, j.Restart(o))
		must(t, j.Checkpoint(t.Context()))
		if steps := waitingSteps(t, j.Job); !strings.Contains(fmt.Sprint(steps), ".order") {
			t.Fatalf("records wait only in %v", steps)
		}
	}

	o.Graph = load(t, "job.sql", overView("m, n", sumsOfView, "COALESCE(MAX(m), 0) + "+sumsWithM)).Graph
	must(t, j.Restart(o))
	j.Stall("a", 1, false)
	j.wantRows(quietLimit, true, rowsWithN(1, records)...)
}

// After the first edit, the waiting records have null or another value for m, and only SUM(m) skips them.
func TestNoLaterEditReadsTheColumnOfSkippedRecords(t *testing.T) {
	testrun.Slow(t)
	const query = "SELECT k, n + 0 * COALESCE(x, 0) FROM (SELECT k, %s FROM v GROUP BY k)"
	for _, watermark := range []string{"", busyWatermark} {
		script := func(columns, calls string) string {
			return strings.ReplaceAll(overView(columns, query, calls), busyWatermark, watermark)
		}
		for _, columns := range []string{"n", "m + 1 AS m, n"} {
			for _, e := range []struct{ columns, calls, refusal string }{
				{"m, n", "SUM(n * m) n, SUM(m) x", "an earlier edit"},
				{"m, n", "SUM(n) n, SUM(m) / COUNT(m) x", "an earlier edit"},
				{"m, n", "SUM(n) n, SUM(2 * m) x", ""},
				{"m AS c, n AS b", "SUM(b) n, SUM(c) x", ""},
			} {
				t.Run(columns+e.calls+watermark, func(t *testing.T) {
					j := startBusyBacklog(t, script(columns, "SUM(n) n, 0 x"), 0, 0)
					j.addsAggregates = true
					j.deployStalled(script("m, n", "SUM(n) n, SUM(m) x"))
					j.deployOrCatchUp(script(e.columns, e.calls), e.refusal)
					j.finish(func(int) string { return strconv.Itoa(busySum) })
				})
			}
		}
	}
}

func TestWaitingRecordsLackAColumnThatChangedWhileUnread(t *testing.T) {
	last := strings.Replace(firstOfView, "BY p", "BY p DESC", 1)
	for _, c := range []struct{ query, call, watermark string }{
		{firstOfView, "", ""}, {firstOfView, "", busyWatermark}, {sumsOfView, "SUM", busyWatermark}, {last, "", ""},
	} {
		script := func(columns, result string) string {
			return strings.ReplaceAll(overView(columns, c.query, c.call+"("+result+")"), busyWatermark, c.watermark)
		}
		t.Run(c.query+c.watermark, func(t *testing.T) {
			j := startBusyBacklog(t, script("100 * m AS m, n", "n"), 0, 0)
			j.deployStalled(script("m, n", "n"))
			j.deployOrCatchUp(script("m, n", "n * m"), "lack the field m")
		})
	}
}
