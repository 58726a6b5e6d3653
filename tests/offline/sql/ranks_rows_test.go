package sql

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

func startRanking(t *testing.T, script string, seed uint64) *offline.Job {
	job, err := offline.Start(rankingOptions(t, "job.sql", rankingTables+script, seed))
	must(t, err)
	return job
}

// randomTopN returns a script that writes the rows of a top-N under their own IDs. Some read their numbers.
func randomTopN(random *rand.Rand) string {
	oneOf := func(texts ...string) string { return texts[random.IntN(len(texts))] }
	input := oneOf("events", "items",
		"(SELECT MOD(id, 11) AS id, SUM(n) AS n, MAX(note) AS note FROM events GROUP BY MOD(id, 11))")
	order := oneOf("n DESC", "n", "n DESC, id DESC", "MOD(id * 7 + n, 13)")
	limit := oneOf("2", "3", "7", "101")
	over := oneOf("ROW_NUMBER", "ROW_NUMBER", "RANK", "DENSE_RANK") + "() OVER (" +
		oneOf("", "PARTITION BY MOD(id, 2) ", "PARTITION BY MOD(n, 2) ") + "ORDER BY " + order + ")"

	numbered := "(SELECT id, note, " + over + " AS rn FROM " + input + ") WHERE rn <= " + limit
	ranked := oneOf(
		"SELECT id, note FROM "+input+" ORDER BY "+order+" LIMIT "+limit,
		"SELECT id, note FROM "+input+" QUALIFY "+over+" <= "+limit,
		"SELECT * FROM "+numbered,
		"SELECT id, note FROM "+input+" ORDER BY "+order+" LIMIT "+limit+" OFFSET "+oneOf("1", "4"),
		"SELECT id, note FROM "+numbered+" AND rn > 1",
		"SELECT id, note || '@' || CAST(rn AS STRING) AS note FROM "+numbered,
	)
	reader := oneOf(
		"SELECT id, id, note FROM ranked",
		"SELECT id, 0, UPPER(note) FROM ranked WHERE MOD(id, 5) > 0",
		"SELECT id, 0, MAX(note) FROM ranked GROUP BY id",
	)
	settings := oneOf("", rankingSettings["ttl"], rankingSettings["sorted"])
	return settings + "CREATE VIEW ranked AS " + ranked + ";" + rankingSink("best", reader)
}

// appendOneChange appends a record to each topic. Each i has a time of its own.
func appendOneChange(t *testing.T, job *offline.Job, random *rand.Rand, i int) {
	at := rankingStart.Add(time.Duration(i) * 10 * time.Second).UnixMilli()
	n, item, deletes := random.IntN(6)+i/20, random.IntN(15), random.IntN(6) == 0
	for topic, id := range map[string]int{"events": i, "items": item} {
		r := record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id), Timestamp: at}
		if !deletes {
			r.Value = fmt.Appendf(nil, `{"id":%d,"n":%d,"note":"n%d","ts":%d}`, id, n, i, at)
		}
		_, err := job.Append(topic, r)
		must(t, err)
	}
}

func TestARandomTopNWritesOnlyTheRowsThatChange(t *testing.T) {
	t.Parallel()
	testrun.Slow(t)
	tombstones := 0
	for seed := range uint64(100) {
		random := rand.New(rand.NewPCG(seed, 7))
		script := randomTopN(random)
		o := rankingOptions(t, "job.sql", rankingTables+bothInputs+script, seed)
		o.Partitions = topology.Partitions{"events": 1, "items": 1}
		job, err := offline.Start(o)
		must(t, err)

		// isMerged tells for each result whether rows were held before it. A row that has entered and
		// left its list meanwhile then has only its tombstone.
		var isMerged []bool
		for i := range rankingsStored {
			wasHeld := job.HasInFlight()
			appendOneChange(t, job, random, i)
			must(t, job.Commit(t.Context()))
			isMerged = append(isMerged, slices.Repeat([]bool{wasHeld}, len(job.Output("best"))-len(isMerged))...)
			if random.IntN(20) == 0 {
				must(t, job.Restart(job.Options()))
			}
		}

		// A result has the time of its cause. One cause must write a row at most once, and only to change it.
		last := map[string]record.Record{}
		for i, r := range job.Output("best") {
			was := last[string(r.Key)]
			cameAndLeft := isMerged[i] && r.Value == nil
			if was.Timestamp == r.Timestamp || bytes.Equal(was.Value, r.Value) && !cameAndLeft {
				t.Fatalf("seed %d: the row %s got %q, and then %q\n%s", seed, r.Key, was.Value, r.Value, script)
			}
			last[string(r.Key)] = r
			if r.Value == nil {
				tombstones++
			}
		}
	}
	if tombstones < 200 {
		t.Errorf("only %d rows have left their lists", tombstones)
	}
}

// bothInputs makes a script read both topics of appendRanked.
var bothInputs = rankingSink("all_events", "SELECT id, id, note FROM events") +
	rankingSink("all_items", "SELECT id, id, note FROM items")

// wantFreshRows runs the scripts in turn, with a crash before each edit, and compares the topics of the last.
func wantFreshRows(t *testing.T, scripts []string, topics ...string) {
	for seed := range uint64(3) {
		job, fresh := startRanking(t, bothInputs+scripts[0], seed), startRanking(t, bothInputs+scripts[len(scripts)-1], seed)
		const each = 25
		for i, script := range scripts[1:] {
			appendRanked(t, job, i*each, (i+1)*each)
			must(t, job.Commit(t.Context()))
			must(t, job.Restart(rankingOptions(t, "job.sql", rankingTables+bothInputs+script, seed)))
			must(t, job.Step(t.Context(), int(seed)*2))
			must(t, job.Checkpoint(t.Context()))
			must(t, job.Restart(job.Options()))
		}

		read := (len(scripts) - 1) * each
		appendRanked(t, job, read, read+int(seed)*2) // most lists get no further record
		appendRanked(t, fresh, 0, read+int(seed)*2)
		job.End()
		fresh.End()
		wantSameTopics(t, job, fresh, topics)
	}
}

func TestAnEditMayStartToReadTheRowNumber(t *testing.T) {
	t.Parallel()
	testrun.Slow(t)
	for _, name := range []string{"three", "many", "table_top"} {
		for _, settings := range []string{"plain", "ttl", "sorted"} {
			t.Run(name+" "+settings, func(t *testing.T) {
				without := rankingSettings[settings] + "CREATE VIEW ranked AS SELECT * FROM " + formerRankings[name] + ";" +
					rankingSink("sums", "SELECT k, k, CAST(SUM(price) AS STRING) FROM ranked GROUP BY k")
				with := func(topic string) string { return without + rankingSink(topic, "SELECT k, rn, note FROM ranked") }
				wantFreshRows(t, []string{without, with("early"), without, with("placed")}, "sums", "placed")
			})
		}
	}
}

func TestAFirstTTLKeepsTheLastRows(t *testing.T) {
	for _, name := range []string{"by_time", "by_arrival"} {
		for _, reader := range []string{"placed", "sums", "own"} {
			t.Run(name+" "+reader, func(t *testing.T) {
				script := rankingSink("last_rows", strings.ReplaceAll(rankingReaders[reader], "@", formerRankings[name]))
				wantFreshRows(t, []string{script, rankingSettings["ttl"] + script}, "last_rows")
			})
		}
	}
}

func TestAFirstTTLAlsoRemovesTheQuietKeys(t *testing.T) {
	script := bothInputs + rankingSink("last_rows", "SELECT id, id, note FROM events "+
		"QUALIFY ROW_NUMBER() OVER (PARTITION BY id ORDER BY ts DESC) = 1")
	job := startRanking(t, script, 1)
	job.SetClock(rankingStart.Add(time.Minute))
	appendRanked(t, job, 0, rankingsStored)
	must(t, job.Commit(t.Context()))
	must(t, job.Restart(rankingOptions(t, "job.sql", rankingTables+rankingSettings["ttl"]+script, 1)))

	wantKeys := func(want int) {
		must(t, job.Commit(t.Context()))
		if got := len(entriesOf(job, "last_rows-top lists")); got != want {
			t.Errorf("the state has %d keys, want %d", got, want)
		}
	}
	wantKeys(rankingsStored)
	job.SetClock(rankingStart.Add(24*time.Hour + 30*time.Second)) // a job that lags would keep the keys for a TTL
	appendRanked(t, job, rankingsExpired, rankingsEnd)
	wantKeys(rankingsEnd - rankingsExpired)
}

func TestTheLastRowToArriveAcceptsTheEditsOfAnAggregate(t *testing.T) {
	script := "CREATE VIEW v AS SELECT k, note FROM events WHERE n >= 0 " +
		"QUALIFY ROW_NUMBER() OVER (PARTITION BY k ORDER BY pt DESC) = 1;" +
		rankingSink("last_rows", "SELECT k, k, note FROM v")
	for name, pairs := range map[string][]string{
		"a renamed column": {"note FROM events", "note AS a FROM events", "note FROM v", "a || '!' FROM v"},
		"a renamed key":    {"k, note FROM events", "k AS z, note FROM events", "SELECT k, k,", "SELECT z, z + 0,"},
		"both sides":       {"n >= 0", "n > -1", "note FROM v", "note || '!' FROM v"},
	} {
		t.Run(name, func(t *testing.T) {
			wantFreshRows(t, []string{script, strings.NewReplacer(pairs...).Replace(script)}, "last_rows")
		})
	}
}

func TestADroppedRankingTakesOnlyItsOwnRowsWithIt(t *testing.T) {
	for _, c := range []struct{ ranking, settings, was, is string }{
		{"three", "plain", "n DESC", "id"},
		{"three", "ttl", "rn <= 3", "rn <= 2"},
		{"many", "plain", "rn <= 101", "rn <= 2"},
		{"tied", "plain", "n DESC", "id"},
	} {
		t.Run(c.ranking+" "+c.settings, func(t *testing.T) {
			script := rankingSettings[c.settings] +
				rankingSink("joined", strings.ReplaceAll(rankingReaders["joined"], "@", formerRankings[c.ranking]))
			job := startRanking(t, script, 1)
			appendRanked(t, job, 0, rankingsStored)
			must(t, job.Commit(t.Context()))
			items := len(entriesOf(job, "items.rows rows"))
			if items == 0 || len(entriesOf(job, "joined-join-i.rows rows")) == 0 {
				t.Fatal("the job has no rows")
			}

			edited := rankingOptions(t, "job.sql", rankingTables+strings.Replace(script, c.was, c.is, 1), 1)
			edited.DropState = true
			must(t, job.Restart(edited))
			must(t, job.Commit(t.Context()))

			if got := len(entriesOf(job, "items.rows rows")); got != items {
				t.Errorf("the joined table has %d of its %d rows", got, items)
			}
			if rows := entriesOf(job, "joined-join-i.rows rows"); len(rows) > 0 {
				t.Errorf("rows of the dropped lists remain: %v", rows)
			}
		})
	}
}
