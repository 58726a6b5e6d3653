package sql

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

// The tests in this file compare lookups, FIRST_VALUE, LAST_VALUE and PROCTIME() over changing rows
// with a plain reference.

const (
	asUpserts = `'connector' = 'upsert-kafka', 'key.format' = 'json', 'value.format' = 'json'`

	dealTables = `SET 'pipeline.name' = 'deals';
CREATE TABLE deals (id INT PRIMARY KEY, item INT, n INT, due TIMESTAMP(3), ts TIMESTAMP(3), pt AS PROCTIME(),
  WATERMARK FOR ts AS ts) WITH (` + asUpserts + `, 'topic' = 'deals');
CREATE TABLE quotes (id INT PRIMARY KEY, n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH (` + asUpserts + `, 'topic' = 'quotes');
CREATE TABLE result (id INT PRIMARY KEY, a BIGINT, b BIGINT)
  WITH (` + asUpserts + `, 'topic' = 'result', 'value.fields-include' = 'EXCEPT_KEY');
`
)

// deal is a change of the table deals or quotes. Zero stands for null, and times are in seconds.
type deal struct {
	topic                string
	id, item, n, due, at int
	deletes              bool
}

func randomDeals(random *rand.Rand) (all []deal) {
	for at := 10; len(all) < 50; at += random.IntN(3) {
		d := deal{topic: "deals", id: 1 + random.IntN(8), item: random.IntN(4), n: random.IntN(4), at: at}
		d.due, d.deletes = random.IntN(at+20)*min(random.IntN(9), 1), random.IntN(6) == 0
		if random.IntN(3) == 0 {
			d.topic, d.id, d.n = "quotes", 1+random.IntN(3), 1+random.IntN(9)
		}
		all = append(all, d)
	}
	return all
}

func zeroAsNull(n int) any {
	if n == 0 {
		return nil
	}
	return n
}

func (d deal) appendTo(t *testing.T, job *offline.Job) {
	if topics, _ := job.Options().Graph.Topics(); !slices.Contains(topics, d.topic) {
		return
	}

	value, err := json.Marshal(map[string]any{
		"id": d.id, "item": zeroAsNull(d.item), "n": zeroAsNull(d.n), "due": zeroAsNull(1000 * d.due), "ts": 1000 * d.at,
	})
	must(t, err)
	if d.deletes {
		value = nil
	}

	key := fmt.Appendf(nil, `{"id":%d}`, d.id)
	_, err = job.Append(d.topic, record.Record{Key: key, Value: value, Timestamp: int64(1000 * d.at)})
	must(t, err)
}

// dealResults is the table result.
type dealResults map[int][2]int

func (r dealResults) requireIn(t *testing.T, job *offline.Job) {
	t.Helper()
	want := map[string]string{}
	for id, row := range r {
		value, err := json.Marshal(map[string]any{"a": zeroAsNull(row[0]), "b": zeroAsNull(row[1])})
		must(t, err)
		want[fmt.Sprintf(`{"id":%d}`, id)] = string(value)
	}
	requireSameRows(t, compactedTopic(job, "result"), want)
}

// startDeals starts a script. With random, the job has several subtasks and a random schedule.
func startDeals(t *testing.T, script string, random *rand.Rand) *offline.Job {
	o := load(t, "job.sql", dealTables+script)
	o.Start, o.Groups, o.Random = time.Unix(1000, 0), 4, random
	if random != nil {
		o.Subtasks, o.Unaligned = 1+random.IntN(3), random.IntN(2) == 0
	}

	job, err := offline.Start(o)
	must(t, err)
	t.Cleanup(job.Close)
	return job
}

func eachDealSeed(t *testing.T, test func(t *testing.T, random *rand.Rand)) {
	for seed := range testrun.Seeds(t, 8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { test(t, rand.New(rand.NewPCG(seed, 54))) })
	}
}

// dealsAt returns the rows of a table after the changes up to a time.
func dealsAt(changes []deal, topic string, at int) map[int]deal {
	rows := map[int]deal{}
	for _, d := range changes {
		switch {
		case d.topic != topic, d.at > at:
		case d.deletes:
			delete(rows, d.id)
		default:
			rows[d.id] = d
		}
	}
	return rows
}

// dealJoin is a lookup of deals in quotes. Its totals are wrong if a retraction differs from its row.
type dealJoin struct{ outer, totals bool }

func randomDealJoin(random *rand.Rand) dealJoin {
	return dealJoin{outer: random.IntN(2) == 0, totals: random.IntN(2) == 0}
}

func (j dealJoin) script(left, asOf string) string {
	from := fmt.Sprintf(" FROM %s d %s JOIN quotes FOR SYSTEM_TIME AS OF %s q ON d.item = q.id AND q.n <> 5",
		left, map[bool]string{true: "LEFT"}[j.outer], asOf)
	if j.totals {
		return "INSERT INTO result SELECT MOD(d.id, 2), SUM(d.n), SUM(q.n)" + from + " GROUP BY MOD(d.id, 2)"
	}
	return "INSERT INTO result SELECT d.id, d.n, q.n" + from
}

func (j dealJoin) results(rows map[int]deal, quoteOf func(deal) int) dealResults {
	results := dealResults{}
	for id, d := range rows {
		quote := quoteOf(d)
		if quote == 5 {
			quote = 0
		}
		if j.totals {
			id %= 2
		}
		if quote != 0 || j.outer {
			results[id] = [2]int{results[id][0] + d.n, results[id][1] + quote}
		}
	}
	return results
}

func TestChangingRowsFindTheVersionOfTheirTime(t *testing.T) {
	eachDealSeed(t, func(t *testing.T, random *rand.Rand) {
		join, changes := randomDealJoin(random), randomDeals(random)
		column := []string{"d.ts", "d.due"}[random.IntN(2)]

		job := startDeals(t, join.script("deals", column), random)
		for _, d := range changes {
			d.appendTo(t, job)
			disturb(t, job, random)
		}
		must(t, job.Finish(t.Context()))

		join.results(dealsAt(changes, "deals", 1000), func(d deal) int {
			return dealsAt(changes, "quotes", map[string]int{"d.ts": d.at, "d.due": d.due}[column])[d.item].n
		}).requireIn(t, job)
	})
}

// givesDealsEventTime is a query that does so without asking for the order of time.
const givesDealsEventTime = `CREATE TABLE ticks (id INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'ticks', 'format' = 'json');
CREATE TABLE other (id INT PRIMARY KEY) WITH (` + asUpserts + `, 'topic' = 'other');
CREATE VIEW ticked AS SELECT DISTINCT id FROM ticks GROUP BY id, TUMBLE(ts, INTERVAL '1' HOUR);
INSERT INTO other SELECT d.id FROM deals d JOIN ticked t ON d.id = t.id;`

func TestChangingRowsKeepWhatTheyLookedUp(t *testing.T) {
	eachDealSeed(t, func(t *testing.T, random *rand.Rand) {
		join, changes := randomDealJoin(random), randomDeals(random)
		form := [][2]string{
			{"deals", "d.pt"}, {"deals", "PROCTIME()"}, {"(SELECT id, item, n, PROCTIME() AS p FROM deals)", "d.p"},
		}[random.IntN(3)]

		other := []string{"", givesDealsEventTime}
		job := startDeals(t, other[random.IntN(2)]+join.script(form[0], form[1]), random)
		for i := range changes {
			changes[i].at = 10 + i
			if changes[i].topic == "deals" { // an update that changes no column of the query is no new row
				changes[i].n = 1 + i
			}

			if i > 0 && changes[i].topic != changes[i-1].topic {
				must(t, job.Commit(t.Context()))
			}
			changes[i].appendTo(t, job)
			disturb(t, job, random)
		}
		must(t, job.Commit(t.Context()))

		quoteOf := func(d deal) int { return dealsAt(changes, "quotes", d.at)[d.item].n }
		join.results(dealsAt(changes, "deals", 1000), quoteOf).requireIn(t, job)
	})
}

const edgesOfDeals = "INSERT INTO result SELECT COALESCE(item, 0), FIRST_VALUE(n), LAST_VALUE(n) " +
	"FROM deals GROUP BY COALESCE(item, 0)"

// dealLine has the current rows, in the order in which they got their item and their n.
type dealLine []deal

func (l dealLine) after(d deal) dealLine {
	same := func(row deal) bool { return row.id == d.id && row.item == d.item && row.n == d.n }
	if d.topic != "deals" || !d.deletes && slices.ContainsFunc(l, same) {
		return l
	}

	l = slices.DeleteFunc(l, func(row deal) bool { return row.id == d.id })
	if d.deletes {
		return l
	}
	return append(l, d)
}

func (l dealLine) edges() dealResults {
	results := dealResults{}
	for _, d := range l {
		results[d.item] = [2]int{cmp.Or(results[d.item][0], d.n), cmp.Or(d.n, results[d.item][1])}
	}
	return results
}

func TestFirstAndLastValueFollowChangingRows(t *testing.T) {
	eachDealSeed(t, func(t *testing.T, random *rand.Rand) {
		onArrival := startDeals(t, edgesOfDeals, random)
		byTime := startDeals(t, "SET 'weir.order' = 'time';"+edgesOfDeals, random)

		var line dealLine
		for i, d := range randomDeals(random) {
			d.at, d.item = 10+i, d.item%2
			for _, job := range []*offline.Job{onArrival, byTime} {
				d.appendTo(t, job)
				disturb(t, job, random)
			}

			line = line.after(d)
			must(t, onArrival.Commit(t.Context()))
			line.edges().requireIn(t, onArrival)
		}

		must(t, byTime.Finish(t.Context()))
		line.edges().requireIn(t, byTime)
	})
}

func TestAChangingRowHasTheTimeOfItsLastChange(t *testing.T) {
	const script = `INSERT INTO result SELECT 0, COUNT(*), SUM(60 * MINUTE(PROCTIME()) + SECOND(PROCTIME())) FROM deals`

	eachDealSeed(t, func(t *testing.T, random *rand.Rand) {
		job, changes := startDeals(t, script, random), randomDeals(random)
		for _, d := range changes {
			d.appendTo(t, job)
			disturb(t, job, random)
		}
		must(t, job.Commit(t.Context()))

		want := dealResults{}
		for _, d := range dealsAt(changes, "deals", 1000) {
			want[0] = [2]int{want[0][0] + 1, want[0][1] + d.at}
		}
		want.requireIn(t, job)
	})
}

// A window has the rows that the table has at its end, and whose last change is in it.
func TestWindowsOnProcTimeFollowStepsWithState(t *testing.T) {
	const script = `SET 'weir.window_rows.wait' = '0 s';
		CREATE TABLE untimed (id INT PRIMARY KEY, n INT, pt AS PROCTIME()) WITH (` + asUpserts + `, 'topic' = 'deals');
		CREATE TABLE log (id INT, n INT, pt AS PROCTIME())
		  WITH ('connector' = 'kafka', 'topic' = 'deals', 'format' = 'json');
		CREATE VIEW v AS %s;
		INSERT INTO result SELECT CAST(SECOND(window_start) AS INT), COUNT(*), SUM(n)
		FROM TUMBLE(TABLE v, DESCRIPTOR(pt), INTERVAL '10' SECOND) GROUP BY window_start, window_end`

	views := []struct {
		query   string
		changes bool
	}{
		{"SELECT n, pt FROM deals", true},
		{"SELECT n, pt FROM untimed", true},
		{"SELECT n, PROCTIME() AS pt FROM (SELECT MAX(n) AS n FROM log GROUP BY id)", true},
		{"SELECT a.n, PROCTIME() AS pt FROM untimed a FULL JOIN deals b ON a.n = b.n", true},
		{"SELECT a.n, a.pt FROM log a JOIN log b ON a.n = b.n", false},
		{"SELECT n, pt FROM log WHERE n IN (SELECT n FROM log other)", false},
		{"SELECT e AS n, pt FROM log, UNNEST(ARRAY[n]) u (e)", false},
		{"SELECT l.n, pt FROM log l LEFT JOIN quotes FOR SYSTEM_TIME AS OF pt q ON l.id = q.id", false},
	}

	eachDealSeed(t, func(t *testing.T, random *rand.Rand) {
		view := views[0]
		views = append(views[1:], view)
		job := startDeals(t, fmt.Sprintf(script, view.query), random)

		counted := map[[2]int]int{}
		for at := 10; at < 60; at += 1 + random.IntN(3) {
			d := dealAt(at, 1+random.IntN(4), at, 0)
			d.appendTo(t, job)
			disturb(t, job, random)

			if !view.changes {
				d.id = at
			}
			counted[[2]int{at / 10 * 10, d.id}] = d.n
		}
		must(t, job.Finish(t.Context()))

		want := dealResults{}
		for key, n := range counted {
			want[key[0]] = [2]int{want[key[0]][0] + 1, want[key[0]][1] + n}
		}
		want.requireIn(t, job)
	})
}
