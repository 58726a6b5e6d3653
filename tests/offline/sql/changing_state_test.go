package sql

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/report/notice"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

// lastOfEachLife returns the rows of a deduplication whose keys expire, in the order of their times.
func lastOfEachLife(events []lifeEvent) (rows []lifeEvent) {
	for _, e := range events {
		rows = slices.DeleteFunc(rows, func(row lifeEvent) bool { return row.k == e.k && row.life == e.life })
		rows = append(rows, e)
	}
	return rows
}

// runLives also checks that no state grows with the keys.
func TestFinalRowsLeaveLookupsAndFirstAndLastValues(t *testing.T) {
	t.Parallel()
	const script = `SET 'weir.order' = 'time';
		CREATE VIEW lasts AS SELECT k, n, ts FROM events
		  QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY ts DESC) = 1;
		CREATE VIEW ticks AS SELECT one, n FROM (SELECT k - k AS one, n, ts FROM events)
		  QUALIFY ROW_NUMBER() OVER (PARTITION BY one ORDER BY ts DESC) = 1;
		INSERT INTO result
		SELECT MOD(l.k, 2), SUM(own.n), CAST(SUM(ahead.n) AS STRING)
		FROM (SELECT *, PROCTIME() AS pt FROM lasts) l
		  JOIN lasts FOR SYSTEM_TIME AS OF l.ts own ON l.k = own.k
		  JOIN ticks FOR SYSTEM_TIME AS OF l.ts + INTERVAL '6' SECOND ahead ON l.k - l.k = ahead.one
		WHERE l.ts < TIMESTAMP '2023-11-14 22:16:30' GROUP BY MOD(l.k, 2)
		UNION ALL
		SELECT 2, FIRST_VALUE(n), CAST(LAST_VALUE(n) AS STRING) FROM lasts`
	const end = 190_000 // the time in WHERE

	for seed := range testrun.Seeds(t, 1) {
		random := rand.New(rand.NewPCG(seed, 55))
		events := slices.CompactFunc(lifeEvents(random, []int{15 * lifeTTL}), func(a, b lifeEvent) bool {
			return a.at == b.at
		})
		for i := range events {
			events[i].n = i
		}

		var own, ahead [2]int
		rows := lastOfEachLife(events)
		for _, row := range rows {
			if row.at < end {
				own[row.k%2] += row.n
				ahead[row.k%2] += slices.IndexFunc(events, func(e lifeEvent) bool { return e.at > row.at+6000 }) - 1
			}
		}

		want := map[string]string{}
		for k, pair := range [][2]int{{own[0], ahead[0]}, {own[1], ahead[1]}, {rows[0].n, rows[len(rows)-1].n}} {
			want[fmt.Sprintf(`{"k":%d,"place":%d}`, k, pair[0])] = fmt.Sprintf(`{"text":"%d"}`, pair[1])
		}
		o := load(t, "job.sql", fmt.Sprintf(lifeTables, lifeWatermark)+script)
		requireSameRows(t, runLives(t, random, o, events), want)
	}
}

func commitDeals(t *testing.T, job *offline.Job, changes ...deal) {
	for _, d := range changes {
		d.appendTo(t, job)
		must(t, job.Commit(t.Context()))
	}
}

func quoteAt(at, n int) deal { return deal{topic: "quotes", id: 1, n: n, at: at} }

func dealAt(at, id, n, due int) deal {
	return deal{topic: "deals", id: id, item: 1, n: n, due: due, at: at}
}

func TestARowKeepsItsVersionBeyondTheTTL(t *testing.T) {
	job := startDeals(t, "SET 'table.exec.state.ttl' = '10 s';"+dealJoin{outer: true}.script("deals", "d.due"), nil)
	commitDeals(t, job, quoteAt(10, 1), dealAt(11, 1, 7, 11), quoteAt(20, 2),
		dealAt(30, 2, 7, 19), dealAt(31, 3, 7, 19), dealAt(90, 1, 8, 11), dealAt(90, 4, 7, 20))
	must(t, job.Finish(t.Context()))

	dealResults{1: {8, 1}, 2: {7, 1}, 3: {7, 0}, 4: {7, 2}}.requireIn(t, job)
	if !hasNotice(job, notice.VersionExpired) {
		t.Error("the row without a version is not reported")
	}
}

// The file has two versions, a row that waits for its time, and three values for FIRST_VALUE.
func TestStoredLookupsOfChangingRowsContinue(t *testing.T) {
	const script = `INSERT INTO result
		SELECT d.id, q.n, latest.n FROM (SELECT id, item, due, PROCTIME() AS p FROM deals) d
		  JOIN quotes FOR SYSTEM_TIME AS OF d.due q ON d.item = q.id
		  JOIN (SELECT 1 AS id, MIN(id) AS n FROM fixed) FOR SYSTEM_TIME AS OF d.p latest ON TRUE
		UNION ALL SELECT 0, FIRST_VALUE(n), LAST_VALUE(n) FROM deals`

	job := startDeals(t, `CREATE TABLE fixed (id INT PRIMARY KEY) WITH (`+asUpserts+`, 'topic' = 'fixed');`+script, nil)
	commitDeals(t, job, deal{topic: "fixed", id: 9}, quoteAt(10, 1), quoteAt(12, 2),
		dealAt(13, 1, 6, 11), dealAt(14, 2, 7, 40), dealAt(15, 3, 8, 12), dealAt(20, 3, 8, 12), quoteAt(20, 3))
	if path := os.Getenv("WEIR_WRITE_LOOKUPS"); path != "" {
		saved, err := job.Save()
		must(t, err)
		text, err := json.Marshal(saved)
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
	}

	text, err := os.ReadFile("testdata/changing-lookups-1.json")
	must(t, err)
	var saved offline.Saved
	must(t, json.Unmarshal(text, &saved))
	must(t, job.Restore(saved, job.Options()))

	commitDeals(t, job, deal{topic: "deals", id: 1, at: 21, deletes: true}, dealAt(22, 3, 8, 10), quoteAt(30, 4))
	must(t, job.Finish(t.Context()))
	dealResults{0: {7, 8}, 2: {4, 9}, 3: {1, 9}}.requireIn(t, job)
}

// Released versions run such a subquery as a regular join, and only with a TTL.
func TestABoundedSubqueryForgetsWithoutATTL(t *testing.T) {
	const query = `INSERT INTO result SELECT %s k, n, 'last' FROM events e WHERE NOT EXISTS (SELECT * FROM events f
		WHERE f.k = e.k AND f.ts > e.ts AND f.ts < e.ts + INTERVAL '1' SECOND)`
	const hint = "/*+ STATE_TTL('e' = '1h', 'f' = '1h') */"
	withTTL := fmt.Sprintf(lifeTables, lifeWatermark)
	withoutTTL := strings.Replace(withTTL, "SET 'table.exec.state.ttl' = '4 s';", "", 1)

	for _, script := range []string{
		withTTL + fmt.Sprintf(query, ""), withoutTTL + fmt.Sprintf(query, hint),
	} {
		job, err := offline.Start(load(t, "job.sql", script))
		must(t, err)
		t.Cleanup(job.Close)
		must(t, job.Commit(t.Context()))

		saved, err := job.Save()
		must(t, err)
		if !strings.Contains(saved.Blueprint, `"kind":"regular"`) {
			t.Errorf("there is no regular join in\n%s", script)
		}
	}

	random := rand.New(rand.NewPCG(0, 56))
	events, want := lifeEvents(random, nil), map[string]string{}
	for _, e := range lastOfEachLife(events) {
		want[fmt.Sprintf(`{"k":%d,"place":%d}`, e.k, e.n)] = `{"text":"last"}`
	}
	requireSameRows(t, runLives(t, random, load(t, "job.sql", withoutTTL+fmt.Sprintf(query, "")), events), want)
}

const dealPipeline = `version: 1
job: deals
sources:
  deals: {topic: deals, format: json, table: true, time: {disorder: 0s}, on_error: drop}
  quotes: {topic: quotes, format: json, table: true, time: {disorder: 0s}}
operators:
  %s
sinks: {result: {from: result, topic: result}}`

func startDealPipeline(t *testing.T, operators string) *offline.Job {
	o := load(t, "job.yaml", fmt.Sprintf(dealPipeline, operators))
	o.Start = time.Unix(1000, 0)
	job, err := offline.Start(o)
	must(t, err)
	t.Cleanup(job.Close)
	return job
}

const lookupOfDeals = `d: {from: deals, map_once: {due: due, n: 12 % int(n - 1)}}
  q: {from: quotes, map: {n: n}}
  result:
    from: d
    key: '{id: 1}'
    join: {with: q, at: as_of, time: left.due, history: 10s, select: {a: left.n, b: right.n}}`

func TestARowThatMapOnceRejectsLeavesItsTable(t *testing.T) {
	job := startDealPipeline(t, lookupOfDeals)
	commitDeals(t, job, quoteAt(10, 1), dealAt(11, 1, 6, 11), dealAt(12, 2, 6, 11), dealAt(13, 2, 1, 11))
	must(t, job.Finish(t.Context()))

	dealResults{1: {2, 1}}.requireIn(t, job)
}

func TestVersionsContinueWithALongerHistory(t *testing.T) {
	job := startDealPipeline(t, lookupOfDeals)
	commitDeals(t, job, quoteAt(10, 1), dealAt(11, 1, 6, 11), quoteAt(12, 2), quoteAt(15, 3), dealAt(15, 2, 6, 15))

	edited := strings.Replace(lookupOfDeals, "10s", "1m", 1)
	o := job.Options()
	o.Graph = load(t, "job.yaml", fmt.Sprintf(dealPipeline, edited)).Graph
	must(t, job.Restart(o))

	commitDeals(t, job, dealAt(40, 1, 8, 11), dealAt(41, 3, 6, 10))
	must(t, job.Finish(t.Context()))
	dealResults{1: {5, 1}, 2: {2, 3}, 3: {2, 1}}.requireIn(t, job)
}

func TestFirstAndLastOrderTheValuesOfATable(t *testing.T) {
	job := startDealPipeline(t, `all: {from: [deals, quotes], merge: [deal, quote]}
  result: {from: all, key: '{id: 0}', aggregate: {a: first(n), b: last(n)}}`)
	commitDeals(t, job, dealAt(10, 1, 1, 0), dealAt(11, 2, 2, 0), dealAt(12, 3, 3, 0), dealAt(13, 4, 1, 0),
		dealAt(14, 5, 2, 0), dealAt(15, 1, 0, 0), dealAt(16, 5, 0, 0))
	must(t, job.Finish(t.Context()))

	dealResults{0: {1, 2}}.requireIn(t, job)
}
