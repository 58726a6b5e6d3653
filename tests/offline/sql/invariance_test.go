package sql

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/sql/lower"
)

// These tests run a query twice, with a difference that must not show in its results.

const keepForever = "SET 'table.exec.state.ttl' = '0';"

const readings = `CREATE TABLE readings (k INT, n INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'readings', 'format' = 'json');
`

// readingChanges returns the values that a job writes for each key. A tombstone is empty. The
// input is always the same, but with tombstones, one precedes each record.
func readingChanges(t *testing.T, script string, tombstones bool) map[string][]string {
	t.Helper()
	o := load(t, "job.yaml", ask(t, readings+script, nil, query.Options{Warn: quiet}))
	o.Start = time.Unix(60, 0)
	job, err := offline.Start(o)
	must(t, err)

	write := func(value []byte) {
		_, err := job.Append("readings", record.Record{Key: []byte("k"), Value: value, Timestamp: 1})
		must(t, err)
	}
	random := rand.New(rand.NewPCG(1, 0))
	for i := range 24 {
		if tombstones {
			write(nil)
		}
		write(fmt.Appendf(nil, `{"k":%d,"n":%d,"ts":%d}`, random.IntN(3), random.IntN(9), 1000*i))
		if i%8 == 7 {
			must(t, job.Commit(t.Context()))
		}
	}
	job.End()
	must(t, job.Commit(t.Context()))

	changes := map[string][]string{}
	for _, r := range job.Output(lower.ResultTopic) {
		changes[string(r.Key)] = append(changes[string(r.Key)], string(r.Value))
	}
	if len(changes) == 0 {
		t.Fatalf("no results from %s", script)
	}
	return changes
}

func TestATombstoneInAStreamIsNoRow(t *testing.T) {
	const (
		plain    = "SELECT k, n FROM readings"
		unnested = "SELECT k, e AS n FROM readings, UNNEST(ARRAY[n]) u (e)" // has no tombstones left
		grouped  = "SELECT k, SUM(n) AS n FROM readings GROUP BY k"
	)
	for _, branches := range [][]string{{plain}, {plain, unnested}, {unnested, plain}, {plain, grouped}} {
		for _, reader := range []string{
			"SELECT * FROM v",
			"SELECT COUNT(*) FROM v",
			"SELECT k, e FROM v, UNNEST(ARRAY[1]) u (e)",
			"SELECT * FROM v ORDER BY n NULLS FIRST, k LIMIT 2",
		} {
			script := "CREATE VIEW v AS " + strings.Join(branches, " UNION ALL ") + "; EXPLAIN " + reader
			values := func(tombstones bool) (all []string) { // without the keys, which can hold offsets
				for _, changes := range readingChanges(t, keepForever+script, tombstones) {
					all = append(all, changes...)
				}
				slices.Sort(all)
				return all
			}

			if got, want := values(true), values(false); !slices.Equal(got, want) {
				t.Errorf("%s\nwith tombstones: %q\nwithout: %q", script, got, want)
			}
		}
	}
}

func TestMiniBatchesKeepTheFinalRowsUnderEventTime(t *testing.T) {
	const (
		inTime = "SET 'weir.order' = 'time'; EXPLAIN "
		sums   = "SELECT k, SUM(n) AS n FROM readings GROUP BY k"
	)
	for _, script := range []string{
		inTime + sums,
		inTime + "SELECT MAX(n) FROM (" + sums + ")",
		inTime + "SELECT r.ts, s.n FROM readings r JOIN (" + sums + ") s ON r.k = s.k AND r.n < s.n",
		"EXPLAIN SELECT /*+ STATE_TTL('readings' = '3 s') */ k, SUM(n) FROM readings GROUP BY k",
		"EXPLAIN SELECT k, MAX(n) FROM (SELECT k, SUM(n) AS n FROM TUMBLE(readings, ts, INTERVAL '2' SECOND) " +
			"GROUP BY k, window_start, window_end) GROUP BY k",
	} {
		got, want := readingChanges(t, keepForever+miniBatch+script, false), readingChanges(t, keepForever+script, false)
		if !slices.Equal(lastChanges(got), lastChanges(want)) {
			t.Errorf("%s\nwith mini-batches: %q\nwithout: %q", script, got, want)
		}
	}
}

// lastChanges returns the last change of each key, sorted.
func lastChanges(byKey map[string][]string) (rows []string) {
	for _, changes := range byKey {
		rows = append(rows, changes[len(changes)-1])
	}
	slices.Sort(rows)
	return rows
}

func TestAnAliasDoesNotHideAFieldInOrderBy(t *testing.T) {
	const script = "EXPLAIN SELECT -n AS n " +
		"FROM (SELECT n, n AS m, ARRAY[NAMED_ROW('n', n)] AS a FROM readings) r ORDER BY "
	want := readingChanges(t, keepForever+script+"m LIMIT 1", false)
	for _, term := range []string{"a[1].n", "r.n"} {
		got := readingChanges(t, keepForever+script+term+" LIMIT 1", false)
		if !maps.EqualFunc(got, want, slices.Equal) {
			t.Errorf("ORDER BY %s gives %q, want %q", term, got, want)
		}
	}
}

// Each query has two forms, as in «one¦other».
func TestEquivalentQueriesWriteTheSameChanges(t *testing.T) {
	forms := regexp.MustCompile(`«(.*?)¦(.*?)»`)
	for _, both := range []string{
		"SELECT * FROM readings MATCH_RECOGNIZE (PARTITION BY k ORDER BY ts " +
			"MEASURES «MIN¦FIRST_VALUE»(CASE WHEN A.n > 4 THEN A.ts END) AS a, " +
			"«MAX¦LAST_VALUE»(CASE WHEN A.n > 4 THEN A.ts END) AS b PATTERN (A{3}) DEFINE A AS n > 0)",
		"SELECT COUNT(«*) FILTER (WHERE n > 4¦CASE WHEN (n > 4) IS TRUE THEN 1 END») AS c FROM readings",
		"SELECT COUNT(«*¦CASE WHEN (n > 4) IS TRUE THEN 1 WHEN CAST(NULL AS BOOLEAN) THEN 2 ELSE 3 END») AS c " +
			"FROM readings",
	} {
		script := keepForever + "EXPLAIN " + both
		want := readingChanges(t, forms.ReplaceAllString(script, "$1"), false)
		got := readingChanges(t, forms.ReplaceAllString(script, "$2"), false)
		if !maps.EqualFunc(got, want, slices.Equal) {
			t.Errorf("%s gives\n%q and\n%q", both, want, got)
		}
	}
}
