package sql

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

// tiersAndZone declares a table with the ids 0 to 3, and a time zone with an offset of 5:30.
const tiersAndZone = `SET 'table.local-time-zone' = 'Asia/Kolkata';
CREATE TABLE tiers (id BIGINT PRIMARY KEY NOT ENFORCED, bonus BIGINT) ` + upserts + "'tiers');\n"

// bonusOf returns the bonus of the tier MOD(n, 5), or 0 if that has no row.
func bonusOf(n int) int { return [...]int{3, 1, 4, 2, 0}[n%5] }

// tiersAge is the age of the rows of tiers at lifeStart. It is the idle period.
const tiersAge = 60_000

// appendTiers fills the table, if the job reads it.
func appendTiers(t *testing.T, job *offline.Job) {
	if !slices.Contains(job.Options().Graph.Inputs(nil), "tiers") {
		return
	}

	for id := range 4 {
		key, value := fmt.Appendf(nil, `{"id":%d}`, id), fmt.Appendf(nil, `{"id":%d,"bonus":%d}`, id, bonusOf(id))
		_, err := job.Append("tiers", record.Record{Key: key, Value: value, Timestamp: lifeStart - tiersAge})
		must(t, err)
	}
	must(t, job.Restart(job.Options())) // a lookup waits for the rows that its table has at the start
}

// The indexes of two streamSteps.
const lookupStep, patternStep = 0, 2

// streamSteps make a stream with the columns k, n and ts of the stream $. The first needs the input
// table. The last needs event time in order, and drops records.
var streamSteps = []struct {
	sql string
	// of gets an event, and the previous one in the life of its key or nil.
	of func(e lifeEvent, previous *lifeEvent) []int
}{
	{
		"SELECT k, n + COALESCE(bonus, 0) AS n, ts FROM $ LEFT JOIN tiers FOR SYSTEM_TIME AS OF pt ON id = MOD(n, 5)",
		func(e lifeEvent, _ *lifeEvent) []int { return []int{e.n + bonusOf(e.n)} },
	},
	{
		"SELECT k, n + HOUR(TO_TIMESTAMP_LTZ(n * 1000, 0)) AS n, ts FROM $",
		func(e lifeEvent, _ *lifeEvent) []int { return []int{e.n + (e.n*1000+5*3600+30*60)/3600%24} },
	},
	{
		"SELECT k, n, ts FROM $ MATCH_RECOGNIZE (PARTITION BY k ORDER BY ts " +
			"MEASURES A.n + B.n AS n, MATCH_ROWTIME() AS ts AFTER MATCH SKIP TO NEXT ROW " +
			"PATTERN (A B) WITHIN INTERVAL '1.1' SECOND DEFINE B AS B.n <> A.n)",
		func(e lifeEvent, previous *lifeEvent) []int {
			if previous == nil {
				return nil
			}
			return onlyIf(previous.n != e.n && e.at-previous.at < 1100, previous.n+e.n)
		},
	},
}

func applyStreamStep(step int, events []lifeEvent) (results []lifeEvent) {
	previous := map[lifeRow]*lifeEvent{}
	for i, e := range events {
		key := lifeRow{life: e.life, k: e.k}
		for _, e.n = range streamSteps[step].of(e, previous[key]) {
			results = append(results, e)
		}
		previous[key] = &events[i]
	}
	return results
}

// The windows read a lookup, a local time or a pattern.
func TestComposedStreamsEndWithTheirWindows(t *testing.T) {
	eachComposedRun(t, 1, func(t *testing.T, r *composedRun) {
		events := windowEvents(r.random, 180, 0)
		c := &windowComposer{composer: composer{Rand: r.random}, events: events, size: windowSlide * (1 + r.random.IntN(2))}

		from, first := "events", c.IntN(len(streamSteps))
		for i := range streamSteps {
			if i == first || i > first && c.IntN(2) == 0 {
				from = c.declare(streamSteps[i].sql, from)
				c.events = applyStreamStep(i, c.events)
			}
		}

		want := c.insert(c.table(c.IntN(3)))
		views := strings.ReplaceAll(c.text(), "(events, ts", "("+from+", ts")
		t.Log(views)

		o := loadBounded(t, askForFinalWindows+tiersAndZone+windowTables()+views)
		requireSameRows(t, runLives(t, r.random, o, events), want)
	})
}
