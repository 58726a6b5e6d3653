package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

// busyBacklog is a job whose keys have a record every 40 minutes, so a TTL of an hour must end none. Each
// key has backlogRounds records, which the column n counts from 1. Even keys are in partition 0, and the
// others alternate. Keys from 4 on begin two rounds later, so only waiting records have them.
type busyBacklog struct {
	clockedJob
	file   string
	random *rand.Rand
	// unread has the partition of each record that the job has yet to read, by key.
	unread [backlogKeys][]int32
	// addsAggregates makes deploy pass --accept-nulls.
	addsAggregates bool
}

// startBusyBacklog returns a job that has read partition 0 far ahead. ahead is the distance of the column ts
// from the Kafka timestamps.
func startBusyBacklog(t *testing.T, text string, seed uint64, ahead time.Duration) *busyBacklog {
	j := &busyBacklog{file: "job.sql", random: rand.New(rand.NewPCG(seed, 0))}
	if strings.HasPrefix(text, "version:") {
		j.file = "job.yaml"
	}
	j.clockedJob = startClocked(t, j.file, text, 2, 2)

	readable := [2]int{7 + j.random.IntN(8), 1}
	for i := range (backlogRounds + 2) * backlogKeys {
		round, k := 1+i/backlogKeys, i%backlogKeys
		n, partition := round-k/4*2, int32(round*k%2)
		if n < 1 || n > backlogRounds {
			continue
		}

		at := fiveDaysAgo + time.Duration(2400*round+k)*time.Second
		_, err := j.AppendHeld("a", record.Record{
			Partition: partition, Timestamp: j.epoch(at),
			Value: fmt.Appendf(nil, `{"k":%d,"n":%d,"m":1,"ts":%d}`, k, n, j.epoch(at+ahead)),
		})
		must(t, err)
		if round <= readable[partition] {
			j.Deliver("a", partition)
		} else {
			j.unread[k] = append(j.unread[k], partition)
		}
	}
	j.pass(0)
	if len(waitingSteps(t, j.Job)) == 0 {
		t.Fatal("no record waits")
	}
	return j
}

// deploy crashes the job, and starts it with another text and other key groups.
func (j *busyBacklog) deploy(text string) {
	o := j.Options()
	o.AcceptNulls = j.addsAggregates
	o.Graph, o.Random, o.Groups = load(j.t, j.file, text).Graph, j.random, 12-7*j.random.IntN(2)
	j.Wait(time.Duration(j.random.IntN(2)) * 3 * time.Hour)
	must(j.t, j.Restart(o))
}

// expectRefusalOfAddedAggregates checks that a text needs --accept-nulls, and makes deploy pass it.
func (j *busyBacklog) expectRefusalOfAddedAggregates(text string) {
	o := j.Options()
	o.Graph = load(j.t, j.file, text).Graph
	if err := j.Restart(o); err == nil || !strings.Contains(err.Error(), "would read nulls") {
		j.t.Fatalf("the start without a flag gives %v", err)
	}
	j.addsAggregates = true
}

func (j *busyBacklog) deliverRest() {
	for _, partition := range slices.Concat(j.unread[:]...) {
		j.Deliver("a", partition)
	}
}

// finish lets the job read the rest with some crashes, and checks the last row of each key.
func (j *busyBacklog) finish(want func(k int) string) {
	j.deliverRest()
	for range j.random.IntN(4) {
		must(j.t, j.Step(j.t.Context(), j.random.IntN(10)))
		must(j.t, j.Checkpoint(j.t.Context()))
		must(j.t, j.Step(j.t.Context(), j.random.IntN(10)))
		o := j.Options()
		o.Subtasks, o.Unaligned = 1+j.random.IntN(3), j.random.IntN(2) == 0
		must(j.t, j.Restart(o))
	}
	j.pass(quietLimit)

	var rows []string
	for k := range backlogKeys {
		rows = append(rows, fmt.Sprintf(`{"k":%d,"n":%s}`, k, want(k)))
	}
	j.wantRows(0, true, rows...)
}

const (
	busySum       = backlogRounds * (backlogRounds + 1) / 2
	busyColumns   = "k INT, n BIGINT, m BIGINT, ts BIGINT, p AS PROCTIME(), t AS TO_TIMESTAMP_LTZ(ts, 3)"
	busyWatermark = ", WATERMARK FOR t AS t"
)

func busyScript(watermark, query string) string {
	return oneHourTTL + overAAndB(busyColumns+watermark, query, true)
}

// checkClockEdit tries a column that is behind the Kafka timestamps, equal to them, and ahead.
func checkClockEdit(t *testing.T, name, before, after string, ahead time.Duration, want int) {
	for seed := range testrun.Seeds(t, 3) {
		t.Run(fmt.Sprint(name, " ", seed), func(t *testing.T) {
			j := startBusyBacklog(t, before, seed, [...]time.Duration{-5 * time.Hour, 0, ahead}[seed%3])
			j.deploy(after)
			j.finish(func(int) string { return strconv.Itoa(want) })
		})
	}
}

// allowedAhead is within the default of time.ahead, which applies before a window and in a pipeline file.
const allowedAhead = 50 * time.Minute

const busySums = "SELECT k, SUM(n) AS n FROM a GROUP BY k"

const busyPairs = "SELECT x.k, COUNT(y.n) FROM a x JOIN a y ON x.k = y.k AND x.n + 1 = y.n GROUP BY x.k"

var busyQueries = map[string]struct {
	query string
	want  int
	// noWindow is true if the stored keys rule out a new window, also without a backlog.
	noWindow bool
}{
	"sum":    {query: busySums, want: busySum},
	"having": {query: busySums + " HAVING COUNT(*) > 0", want: busySum},
	"last":   {query: "SELECT k, SUM(n) + LAST_VALUE(IF(MOD(k, 2) = 0, n, 12)) FROM a GROUP BY k", want: busySum + 12},
	"changes": {
		query: "SELECT j / 2, MIN(n) + SUM(n) FROM (SELECT 2 * k j, n FROM (" + busySums + ")) GROUP BY j / 2",
		want:  2 * busySum,
	},
	"distinct": {query: "SELECT k, SUM(n) FROM (SELECT DISTINCT k, n FROM a) GROUP BY k", want: busySum},
	"top":      {query: "SELECT k, n FROM a QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY n) = 1", want: 1},
	"next":     {query: strings.Replace(busyPairs, "JOIN", "LEFT JOIN", 1), want: backlogRounds - 1},
	"outer":    {query: strings.Replace(liveQueries["join"], "JOIN", "LEFT JOIN", 1), want: backlogRounds},
	"latest": {
		query: "SELECT k, IF(MOD(k, 2) = 0, n, 12) FROM (SELECT k, n, COUNT(*) c FROM a GROUP BY k, n) WHERE c > 0",
		want:  12,
	},
	"tables": {
		query: "SELECT x.k, n + c FROM (" + busySums + ") x JOIN (SELECT k, COUNT(*) c FROM a GROUP BY k) y ON x.k = y.k",
		want:  busySum + backlogRounds,
	},
	"over": {query: "SELECT k, SUM(n) OVER (PARTITION BY k ORDER BY p) FROM a", want: busySum, noWindow: true},
}

func withWindow(query string) string {
	return busyScript(busyWatermark, query) + jsonTopicTable("hours", "n BIGINT", false) +
		"INSERT INTO hours SELECT COUNT(*) FROM TABLE(TUMBLE(TABLE a, DESCRIPTOR(t), INTERVAL '1' HOUR)) " +
		"GROUP BY window_start, window_end;"
}

func TestWaitingRecordsAreCarriedToAnotherClock(t *testing.T) {
	testrun.Slow(t)
	for name, c := range busyQueries {
		plain := busyScript("", c.query)
		checkClockEdit(t, name+" loses", busyScript(busyWatermark, c.query), plain, 5*time.Hour, c.want)
		if !c.noWindow {
			checkClockEdit(t, name+" gains", plain, withWindow(c.query), allowedAhead, c.want)
			checkClockEdit(t, name+" sorts", plain, sortedByTime+withWindow(c.query), allowedAhead, c.want)
		}
	}

	for name, kept := range map[string][2]string{
		"aggregate": {"aggregate: {shop: max(k), n: count()}, ttl: 1h", "k: shop, n: n - 11"},
		"top":       {"top: {n: 1, by: n}, ttl: 1h", `k: "top[0].k", n: "top[0].n"`},
	} {
		plain, timed := backlogPipeline("", kept[0], kept[1]), backlogPipeline(timedSource, kept[0], kept[1])
		checkClockEdit(t, "file "+name, plain, timed, allowedAhead, 1)
	}
}

// With this schedule, the unread records reach the join out of order.
func TestAFormerEventTimeDoesNotSettleTheRestOfABacklog(t *testing.T) {
	c := busyQueries["next"]
	j := startBusyBacklog(t, busyScript(busyWatermark, c.query), 53, 5*time.Hour)
	j.deploy(busyScript("", c.query))
	j.finish(func(int) string { return strconv.Itoa(c.want) })
}

func TestAnEditWithoutARightResultWaitsForTheBacklog(t *testing.T) {
	const first = "SELECT k, n FROM a QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY p) = 1"
	const narrow = " FROM (SELECT k, n + 0 AS n, m FROM a) GROUP BY k"
	sums, pairs := busyScript("", "SELECT k, SUM(n)"+narrow), liveQueries["join"]

	for name, edit := range map[string][3]string{
		"pairs":     {busyScript("", pairs), withWindow(pairs), "another clock"},
		"first row": {busyScript(busyWatermark, first), busyScript("", first), "another clock"},
		"divisor":   {sums, busyScript("", "SELECT k, SUM(n) / COUNT(m)"+narrow), "lack the field m"},
		"default":   {sums, busyScript("", "SELECT k, SUM(n) / COALESCE(SUM(m), 0)"+narrow), "lack the field m"},
	} {
		t.Run(name, func(t *testing.T) {
			j := startInBacklog(t, "job.sql", edit[0])
			edited := j.Options()
			edited.Graph, edited.AcceptNulls = load(t, "job.sql", edit[1]).Graph, true
			j.wantRefusalUntilCaughtUp(edited, edit[2])
		})
	}
}

// More records wait than one part of the results has.
func TestCarriedRecordsOfAllKeysKeepTheirOrder(t *testing.T) {
	const records = 5000
	const query = "SELECT MOD(k, 1), LAST_VALUE(s) FROM " +
		"(SELECT k, SUM(n) OVER (PARTITION BY k ORDER BY p) AS s FROM a) GROUP BY MOD(k, 1)"
	j := startClocked(t, "job.sql", busyScript(busyWatermark, query), 2, 1)
	j.Stall("a", 1, true)
	for i := 1; i <= records; i++ {
		j.send("a", 0, records-i, i, fiveDaysAgo+time.Duration(i)*time.Second)
	}
	j.wantRows(0, true)

	o := j.Options()
	o.Graph = load(t, "job.sql", busyScript("", query)).Graph
	must(t, j.Restart(o))
	j.Stall("a", 1, false)
	j.wantRows(quietLimit, true, rowsWithN(1, records)...)
}

func TestCarriedRecordsNeedNoFurtherInput(t *testing.T) {
	query := busyQueries["changes"].query
	plain := busyScript("", query)
	for _, texts := range [][2]string{{plain, withWindow(query)}, {busyScript(busyWatermark, query), plain}} {
		j := startClocked(t, "job.sql", texts[0], 2, 2)
		j.Stall("a", 1, true)
		for i := range 3 {
			j.send("a", 0, 0, 1, fiveDaysAgo+time.Duration(i)*time.Minute)
		}
		j.wantRows(0, true)

		o := j.Options()
		o.Graph = load(t, "job.sql", texts[1]).Graph
		must(t, j.Restart(o))
		j.Stall("a", 1, false)
		j.wantRows(quietLimit, true, `{"k":0,"n":6}`)
	}
}

// A null in place of m would count as 7, or fail. The second edit moves the accumulator of the first.
func TestANewAccumulatorSkipsWaitingRecordsThatLackItsField(t *testing.T) {
	script := func(watermark, columns, result string) string {
		return busyScript(watermark, "SELECT k, "+result+" FROM (SELECT k, n + 0 AS n"+columns+" FROM a) GROUP BY k")
	}
	file := func(ttl, fields, calls, result string) string {
		text := backlogPipeline("", "aggregate: {"+calls+"shop: max(k), n: sum(n)}"+ttl, "k: shop, n: "+result)
		text = strings.Replace(text, "sinks:\n", readerWithTTL+"sinks:\n  read: {from: reader, topic: read}\n", 1)
		return strings.Replace(text, backlogFields, fields+backlogFields, 1)
	}

	const added, formula = "100 * COALESCE(SUM(COALESCE(m, 7)), 0) + SUM(n)", `n, x: "x ?? 0"`
	edits := map[string][]string{
		"script": {script("", "", "SUM(n)"), script("", ", m", added), script("", ", m", "COALESCE(0 * MAX(m), 0) + "+added)},
	}
	for name, ttl := range map[string]string{"file": ", ttl: 1h", "stage": ""} {
		edits[name] = []string{
			file(ttl, "", "", "n"), file(ttl, "m: int(m), ", "x: sum(m * 1), ", formula),
			file(ttl, "m: int(m), ", "y: max(m + 1), x: sum(m * 1), ", formula),
		}
	}

	for name, texts := range edits {
		for seed := range testrun.Seeds(t, 4) {
			t.Run(fmt.Sprint(name, " ", seed), func(t *testing.T) {
				j := startBusyBacklog(t, texts[0], seed, 0)
				j.expectRefusalOfAddedAggregates(texts[1])
				for _, text := range texts[1 : 2+seed%2] {
					j.deploy(text)
					j.pass(0)
				}
				j.finish(func(k int) string {
					if j.file == "job.sql" {
						return strconv.Itoa(busySum + 100*len(j.unread[k]))
					}
					return fmt.Sprintf(`%d,"x":%d`, busySum, len(j.unread[k]))
				})
			})
		}
	}
}

func TestAStoredRowMeetsARowOfASlowerNewClock(t *testing.T) {
	j := startClocked(t, "job.sql", busyScript("", busyPairs), 1, 1)
	j.sendStamped("a", 0, 0, 1, j.epoch(-5*time.Hour), 0)
	j.pass(quietLimit)

	o := j.Options()
	o.Graph = load(t, "job.sql", withWindow(busyPairs)).Graph
	must(t, j.Restart(o))
	j.sendStamped("a", 0, 0, 2, j.epoch(j.elapsed()-5*time.Hour), j.elapsed())
	j.wantRows(quietLimit, true, rowsWithN(1, 1)...)
}

// With this schedule, a restart follows each of the last records, which are ahead.
func TestRestartsDoNotStrandTheEndOfABacklog(t *testing.T) {
	j := startBusyBacklog(t, busyScript("", busySums), 50, allowedAhead)
	j.deploy(sortedByTime + withWindow(busySums))
	j.finish(func(int) string { return strconv.Itoa(busySum) })
}

func narrowSums(watermark, result string) string {
	return busyScript(watermark, "SELECT k, "+result+" FROM (SELECT k, n + 0 AS n, m FROM a) GROUP BY k")
}

func TestAFormulaThatCannotFailTakesAnEmptyCount(t *testing.T) {
	j := startBusyBacklog(t, narrowSums("", "SUM(n)"), 0, 0)
	j.addsAggregates = true
	j.deploy(narrowSums("", "100 * COUNT(m) + COALESCE(SUM(n) / NULLIF(COUNT(m), 0), 0)"))
	j.finish(func(k int) string {
		if count := len(j.unread[k]); count > 0 {
			return strconv.Itoa(100*count + busySum/count)
		}
		return "0"
	})
}

func TestThePlanTellsWhatBecomesOfABacklog(t *testing.T) {
	sums := narrowSums("", "SUM(n)")
	expectPlanWarning(t, "job.sql", sums, sums, "")
	expectMixedPeriods(t, "job.sql", sums, narrowSums("", "SUM(n) + SUM(m)"), "only the records from now on")
	expectPlanWarning(t, "job.sql", busyScript("", busySums), sortedByTime+withWindow(busySums), "they come first")
}

func TestAnOverWindowLosesItsTTLAndItsEventTime(t *testing.T) {
	script := busyScript(busyWatermark, busyQueries["over"].query)
	checkClockEdit(t, "sum", script, strings.TrimPrefix(script, oneHourTTL), 5*time.Hour, busySum)
}

// deployStalled leaves a checkpoint of another text, in which the records still wait.
func (j *busyBacklog) deployStalled(text string) {
	j.deploy(text)
	must(j.t, j.Checkpoint(j.t.Context()))
	if len(waitingSteps(j.t, j.Job)) == 0 {
		j.t.Fatal("no record waits after the edit")
	}
}

func TestANewReaderOfTimesWaitsForCarriedRecords(t *testing.T) {
	script := func(watermark string) string {
		const view = "CREATE VIEW v AS SELECT k, SUM(n) OVER (PARTITION BY k ORDER BY p) AS n FROM a; INSERT INTO"
		return strings.Replace(busyScript(watermark, "SELECT k, n FROM v"), "INSERT INTO", view, 1)
	}
	j := startBusyBacklog(t, script(busyWatermark), 0, 0)
	j.deployStalled(script(""))

	edited := j.Options()
	edited.Graph = load(t, "job.sql", script("")+jsonTopicTable("firsts", "k INT, n BIGINT", false)+
		"INSERT INTO firsts SELECT k, n FROM v QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY PROCTIME()) = 1;").Graph
	j.deliverRest()
	j.wantRefusalUntilCaughtUp(edited, "an earlier edit")
}

// The records in the file are carried, and SUM(m) skips them.
func TestTheStoredFormOfABacklogAfterAnEdit(t *testing.T) {
	before := strings.Replace(narrowSums(busyWatermark, "SUM(n)"), ", m FROM", " FROM", 1)
	j := startBusyBacklog(t, before, 0, -5*time.Hour)
	j.addsAggregates = true
	j.deployStalled(narrowSums("", "100 * COALESCE(SUM(COALESCE(m, 7)), 0) + SUM(n)"))

	must(t, j.Restore(storedCheckpoint(t, "testdata/carried-1.json", j.Job), j.Options()))
	j.finish(func(k int) string { return strconv.Itoa(busySum + 100*len(j.unread[k])) })
}
