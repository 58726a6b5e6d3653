package sql

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

func TestLargeListsAreBoundedInBytes(t *testing.T) {
	testrun.Slow(t)
	const plain, once, sorted = "e, ''", "DISTINCT e, ''", "e, '' ORDER BY e"
	for _, c := range []struct {
		from, argument string
		values, size   int
	}{
		{"s", plain, 1002, 4}, {"s", once, 1002, 4}, {"u", sorted, 1002, 4},
		{"s", plain, 2, 1100}, {"u", sorted, 2, 1100},
		{"s", plain, 5, 700_000}, {"s", once, 5, 700_000}, {"u", sorted, 5, 700_000},
	} {
		text := fmt.Sprintf("SELECT k p, CHAR_LENGTH(LISTAGG(%s)) q FROM %s GROUP BY k", c.argument, c.from)
		job := startRuleJob(t, pairScript(text), offline.Options{})
		for i := range c.values {
			job.put(c.from, i, fmt.Sprintf(`"k":1,"e":"%0*d"`, c.size, i))
		}

		if c.values*c.size < 2<<20 {
			wantRuleRows(t, job.finish(), []string{fmt.Sprintf(`{"p":1,"q":%d,"n":1}`, c.values*c.size)})
		} else if err := job.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), "only 3 fit; group by") {
			t.Errorf("%+v: got %.300v, want the error of a full list", c, err)
		}
	}
}

func TestLargePatternsFindAMatchAfterACalmPeriod(t *testing.T) {
	const drops = `$APPEND SELECT k, fall FROM a MATCH_RECOGNIZE (PARTITION BY k ORDER BY ts MEASURES H.n - L.n AS fall
  AFTER MATCH SKIP PAST LAST ROW PATTERN (H O*? L) WITHIN INTERVAL '1' HOUR DEFINE L AS L.n < H.n - 15)`
	job := startRuleJob(t, ruleScript(nil, dropsRecords, drops), offline.Options{})
	for i, price := range append(slices.Repeat([]int{100}, 1050), 130, 100) {
		job.send([]record.Record{{Value: fmt.Appendf(nil, `{"k":1,"n":%d,"ts":%d}`, price, 100*i), Timestamp: 200_000}})
	}
	wantRuleRows(t, job.finish(), []string{`appended {"p":1,"q":30}`})
}

func TestLargePercentilesFollowEachChange(t *testing.T) {
	const median = "SELECT k p, CAST(2 * PERCENTILE(n, 0.5) AS BIGINT) q FROM u GROUP BY k"
	job := startRuleJob(t, pairScript(median), offline.Options{})
	random, rows := rand.New(rand.NewPCG(1, 0)), map[int]int{}

	for i := range 3000 {
		id := random.IntN(500)
		rows[id] = random.IntN(600) + max(i-1500, 1500-i) // the median falls, and then rises
		value := fmt.Sprintf(`"k":1,"n":%d`, rows[id])
		if random.IntN(6) == 0 {
			value = ""
			delete(rows, id)
		}
		job.put("u", id, value)
		if i%20 < 19 {
			continue
		}

		job.commit(nil)
		sorted := slices.Sorted(maps.Values(rows))
		want := fmt.Sprintf(`{"p":1,"q":%d,"n":1}`, sorted[len(sorted)/2]+sorted[(len(sorted)-1)/2])
		wantRuleRows(t, slices.Collect(maps.Values(compactedTopic(job.Job, "counted"))), []string{want})
	}
}

func TestLargeCostsGetAWarning(t *testing.T) {
	const pairs = "SELECT x.id p, y.id q FROM s x, z y WHERE "
	for text, want := range map[string]bool{
		pairs + "x.n < y.n":               true,
		pairs + "x.n = y.n OR x.m <> y.m": true,
		pairs + "x.n = y.n OR x.m = y.m":  false,
		pairs + "x.n BETWEEN y.n AND y.m": false,
		pairs + "x.k = y.k":               false,

		"SELECT id p, (SELECT SUM(n) FROM z) q FROM s":                                   true,
		"SELECT id p, n q FROM s WHERE n > (SELECT AVG(n) FROM z)":                       false,
		"SELECT id p, n q FROM s x WHERE NOT EXISTS (SELECT 1 FROM z y WHERE y.n > x.n)": false,

		unluckyOrder: false,
	} {
		got := false
		ask(t, pairScript(text)+"EXPLAIN", nil, query.Options{Warn: func(warning string) {
			got = got || strings.Contains(warning, "a hundred times the work")
		}})
		if got != want {
			t.Errorf("%s: a warning is %t, want %t", text, got, want)
		}
	}
}

// The releases up to d4beb77 stored a row with a long value in its table, and rejected it in the group.
func TestLargeListsDoNotRetractARejectedRow(t *testing.T) {
	script := pairScript("SELECT COUNT(*) p, CHAR_LENGTH(LISTAGG(e, '' ORDER BY id)) q FROM u GROUP BY k")
	job := startRuleJob(t, script, offline.Options{})
	add := func(id, size int) offline.Saved {
		job.put("u", id, fmt.Sprintf(`"k":1,"e":"%0*d"`, size, id))
		job.commit(nil)
		saved, err := job.Save()
		must(t, err)
		return saved
	}

	add(1, 5)
	released, later := add(2, 500), add(3, 1100)
	released.States["u.rows"], released.Positions = later.States["u.rows"], later.Positions
	must(t, job.Restore(released, job.Options()))

	job.put("u", 3, "")
	job.put("u", 2, "")
	if rows := job.finish(); !slices.Contains(rows, `{"p":1,"q":5,"n":1}`) {
		t.Errorf("got %q, want a group with only the first row", rows)
	}
}

func TestLargeComparisonsWithAnAggregateGetAWarning(t *testing.T) {
	withTTL := strings.Replace(pairScript(pairLatest), "'0'", "'1 d'", 1)
	for script, want := range map[string]bool{
		pairScript(pairLatest): false,
		withTTL:                true,
		prunesState + withTTL:  true,

		pairScript("SELECT id p, n q FROM s WHERE n > (SELECT COUNT(*) FROM z)"): true,
		pairScript("SELECT id p, n q FROM s WHERE n > (SELECT COUNT(*) FROM u)"): true,
	} {
		c, err := config.Parse("job.sql", []byte(script), nil)
		must(t, err)
		warnings := fmt.Sprint(c.Warnings)
		if strings.Contains(warnings, "a hundred times the work") != want {
			t.Errorf("%s: want a warning to be %t, and got %s", script, want, warnings)
		}
	}
}
