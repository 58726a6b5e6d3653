package sql

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

func lifeScript(selected string) string {
	return fmt.Sprintf(lifeTables, lifeWatermark) +
		"INSERT INTO result SELECT k, 0, CAST(n AS STRING) FROM (" + selected + ");"
}

func startLives(t *testing.T, o offline.Options) *offline.Job {
	o.Start = time.UnixMilli(lifeStart)
	job, err := offline.Start(o)
	must(t, err)
	return job
}

func commitLives(t *testing.T, job *offline.Job, events ...lifeEvent) {
	for _, e := range events {
		e.appendTo(t, job, 1)
	}
	must(t, job.Commit(t.Context()))
}

// No key returns, so the results must be those without a TTL.
func TestATTLBoundsTheStateOfFurtherQueries(t *testing.T) {
	testrun.Slow(t)
	const sums = "(SELECT k, SUM(n) AS n FROM events GROUP BY k)"
	for _, selected := range []string{
		"SELECT a.k, MOD(b.k, 7) AS n FROM events a LEFT JOIN events b ON a.k = b.k AND MOD(b.k, 2) = 0",
		"SELECT a.k, a.n + b.n AS n FROM " + sums + " a LEFT JOIN " + sums + " b ON a.k - MOD(a.n, 2) = b.k",
		"SELECT k, 1 AS n FROM (SELECT k FROM events EXCEPT SELECT k FROM events WHERE MOD(n, 4) = 0)",
		"SELECT k, COUNT(*) AS n FROM (SELECT k FROM events INTERSECT ALL SELECT k FROM events WHERE MOD(n, 2) = 0) " +
			"GROUP BY k",
		"SELECT k, n FROM " + sums + " QUALIFY RANK() OVER (PARTITION BY k / 3 ORDER BY MOD(n, 3)) <= 2",
		"SELECT k, n FROM " + sums + " ORDER BY n DESC LIMIT 3",
		"SELECT a.k, SUM(b.n) AS n FROM events a JOIN newest FOR SYSTEM_TIME AS OF a.ts AS b ON a.k = b.k GROUP BY a.k",
	} {
		t.Run(selected, func(t *testing.T) {
			newest := "CREATE VIEW newest AS " + strings.ReplaceAll(firstRowsBy("ts DESC", 1), "$", "events") + ";"
			script := strings.Replace(lifeScript(selected), "INSERT", newest+"INSERT", 1)
			random := rand.New(rand.NewPCG(1, 0))
			events := lifeEvents(random, nil)

			forever := startLives(t, load(t, "job.sql", strings.Replace(script, "'4 s'", "'0'", 1)))
			commitLives(t, forever, events...)
			must(t, forever.Finish(t.Context()))
			requireSameRows(t, runLives(t, random, load(t, "job.sql", script), events), lifeResult(forever))
		})
	}
}

// The YAML file is what release 23b9540 makes of the script. That release kept all its keys.
func TestAReleasedJobContinuesWithFinalRows(t *testing.T) {
	read := func(name string) offline.Options {
		text, err := os.ReadFile("testdata/23b9540/" + name)
		must(t, err)
		return load(t, name, string(text))
	}
	events := lifeEvents(rand.New(rand.NewPCG(1, 0)), nil)
	whole := startLives(t, read("ttl.yaml"))
	commitLives(t, whole, events...)

	job := startLives(t, read("ttl.yaml"))
	commitLives(t, job, events[:11]...)
	must(t, job.Restart(read("ttl.sql")))

	var sizes stateSizes
	for rest := events[11:]; len(rest) > 0; rest = rest[min(6, len(rest)):] {
		commitLives(t, job, rest[:min(6, len(rest))]...)
		sizes.add(job)
	}
	sizes.requireBounded(t)
	requireSameRows(t, lifeResult(job), lifeResult(whole))
}

func TestAGroupWithATTLKeepsItsStateWhenItGainsHaving(t *testing.T) {
	const sums = "SELECT k, SUM(n) AS n FROM events GROUP BY k"
	for _, removed := range []string{lifeWatermark, ""} {
		options := func(selected string) offline.Options {
			return load(t, "job.sql", strings.Replace(lifeScript(selected), removed, "", 1))
		}
		job := startLives(t, options(sums))
		commitLives(t, job, lifeEvent{lifeRow{k: 1, n: 2}, 0})

		edited := options(sums + " HAVING SUM(n) > 4")
		edited.DropState = removed == "" // only the empty order stage, because the source loses its event time
		must(t, job.Restart(edited))
		commitLives(t, job, lifeEvent{lifeRow{k: 1, n: 3}, 1}, lifeEvent{lifeRow{k: 2, n: 3}, 2})
		requireSameRows(t, lifeResult(job), map[string]string{`{"k":1,"place":0}`: `{"text":"5"}`})
	}
}

// Key 1 has two lives, with the sums 3 and 4. The second one begins while the join still has the first.
func TestAKeyThatReturnsIsANewRowInAJoin(t *testing.T) {
	const sums = "(SELECT k, SUM(n) AS n FROM events WHERE n > 0 GROUP BY k)"
	job := startLives(t, load(t, "job.sql", lifeScript(
		"SELECT /*+ STATE_TTL('a' = '1 h', 'b' = '1 h', 'table' = '1 h') */ a.k, SUM(b.n) AS n "+
			"FROM (SELECT k FROM events WHERE n = 0) a JOIN "+sums+" b ON a.k = b.k GROUP BY a.k")))

	for _, e := range []struct{ k, n, at int }{
		{1, 3, 0}, {2, 1, 20_000}, {2, 1, 20_001}, {1, 0, 21_000}, {1, 4, 22_000}, {2, 1, 23_000}, {1, 0, 24_000},
	} {
		commitLives(t, job, lifeEvent{lifeRow{k: e.k, n: e.n}, e.at})
	}
	must(t, job.Finish(t.Context()))
	requireSameRows(t, lifeResult(job), map[string]string{`{"k":1,"place":0}`: `{"text":"11"}`})
}

func TestValidationNamesWhatATTLLeavesUnbounded(t *testing.T) {
	const (
		counts = "a: {from: in, key: k, aggregate: {n: count()}, ttl: 1h"
		reader = "}, b: {from: a, key: n, aggregate: {m: count_distinct(n)}"
	)
	for operators, want := range map[string]string{
		counts + ", table: true" + reader:               "final: true removes them",
		counts + ", table: true, final: true" + reader:  "count_distinct keeps each different value",
		counts + ", final: true" + reader:               "only the rows of a table can be final",
		counts + ", table: true" + reader + ", ttl: 1h": "stay until they are deleted",
		counts + reader + ", final: true":               "set a ttl",

		"a: {from: in, key: k, join: {with: in, key: k, type: left, ttl: 1h, select: {n: left.n}}" +
			reader: "give that join final: true",
	} {
		said := validation("job.yaml", "{version: 1, job: j, sources: {in: {topic: in, format: json}}, "+
			"operators: {"+operators+"}}, sinks: {out: {from: b, topic: out}}}")
		if !strings.Contains(said, want) {
			t.Errorf("%s: %s, want %q", operators, said, want)
		}
	}

	said := ask(t, readings+"EXPLAIN SELECT n, COUNT(*) FROM (SELECT /*+ STATE_TTL('readings' = '1 h') */ "+
		"k, SUM(n) AS n FROM readings GROUP BY k) GROUP BY n", nil, query.Options{})
	if !strings.Contains(said, "keeps every key forever") {
		t.Errorf("a group without a TTL over final rows has no warning:\n%s", said)
	}
}

// One side is read to its end, and becomes final, before the other one begins.
func TestFinalRowsWaitForTheOtherSideOfAJoin(t *testing.T) {
	const others = `CREATE TABLE others (k INT, n BIGINT)
  WITH ('connector' = 'kafka', 'topic' = 'others', 'format' = 'json');
CREATE VIEW a AS SELECT k, MAX(n) AS n FROM events GROUP BY k;
CREATE VIEW b AS SELECT k, MAX(n) AS n FROM others GROUP BY k;`
	for _, joined := range []string{"a JOIN b", "b JOIN a", "a FULL JOIN b"} {
		script := lifeScript("SELECT 1 AS k, COUNT(a.n + b.n) AS n FROM " + joined + " ON a.k = b.k")
		job := startLives(t, load(t, "job.sql", strings.Replace(script, "INSERT", others+"INSERT", 1)))

		job.Stall("others", 0, true)
		for k := range 20 {
			value := fmt.Appendf(nil, `{"k":%d,"n":1}`, k)
			_, err := job.Append("others", record.Record{Value: value, Timestamp: int64(lifeStart + 1000*k)})
			must(t, err)
			commitLives(t, job, lifeEvent{lifeRow{k: k}, 1000 * k})
		}
		job.Stall("others", 0, false)

		must(t, job.Commit(t.Context()))
		requireSameRows(t, lifeResult(job), map[string]string{`{"k":1,"place":0}`: `{"text":"20"}`})
	}
}

// The former row of key 1 still waits for the watermark at its foreign key.
func TestAKeyThatReturnsWithAnotherForeignKeyHasItsResultAtOnce(t *testing.T) {
	const sums = "(SELECT k, SUM(n) AS n FROM events GROUP BY k)"
	job := startLives(t, load(t, "job.sql",
		lifeScript("SELECT 1 AS k, SUM(a.n) AS n FROM "+sums+" a LEFT JOIN "+sums+" b ON a.n = b.k")))

	for i := range 6 {
		commitLives(t, job, lifeEvent{lifeRow{k: 1, n: 10 + i%2}, lifeTTL * i})
		want := fmt.Sprintf(`{"text":"%d"}`, 10*(i+1)+(i+1)/2)
		requireSameRows(t, lifeResult(job), map[string]string{`{"k":1,"place":0}`: want})
	}
}

// SQL has no join on the primary key. The odd keys have no right row.
func TestAJoinOnThePrimaryKeyFreesFinalRows(t *testing.T) {
	o := load(t, "job.yaml", `version: 1
job: lives
sources:
  events: {topic: events, format: json}
operators:
  a: {from: events, key: k, aggregate: {n: count(), id: max(k)}, ttl: 4s, table: true, final: true}
  b: {from: a, filter: id % 2 == 0}
  both: {from: a, key: key, join: {with: b, type: left, select: {l: left.n, r: right.n}}}
  total: {from: both, key: '"all"', aggregate: {l: sum(l), r: sum(r)}}
sinks:
  result: {from: total, topic: result}
`)
	random := rand.New(rand.NewPCG(1, 0))
	events := lifeEvents(random, []int{15 * lifeTTL})
	even := 0
	for _, e := range events {
		even += 1 - e.k%2
	}
	want := map[string]string{"all": fmt.Sprintf(`{"l":%d,"r":%d}`, len(events), even)}
	requireSameRows(t, runLives(t, random, o, events), want)
}
