package sql

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
)

// subtotals takes an aggregate.
const subtotals = `CREATE TABLE o (e TIMESTAMP(3), k INT, m BIGINT, g BIGINT, n BIGINT, v STRING)
  WITH ('connector' = 'kafka', 'topic' = 'o', 'format' = 'json');
INSERT INTO o SELECT window_end, k, m, GROUPING(k, m), COUNT(*), CAST(%s AS STRING)
FROM [$WINDOW|CUMULATE(a, ts, INTERVAL '5' SECOND, $TEN)]
GROUP BY $BOUNDS, [ROLLUP (k, m)|CUBE (k, m)|k, ROLLUP (m)|GROUPING SETS ((k), (m), (k))]`

func TestSubtotalsKeepEachCommittedRecord(t *testing.T) {
	for aggregate, folds := range map[string]bool{
		"[SUM|AVG](d)":                             true,
		"SUM(6 / n) FILTER (WHERE d > 2)":          true,
		"SUM(1e0 / n)":                             true,
		"VAR_POP(n * 2e152)":                       true, // the window rejects the larger values
		"$BEST(REPEAT('x', CAST(n AS INT)))":       true,
		"COUNT(DISTINCT n)":                        false,
		"[FIRST_VALUE|LISTAGG](CAST(n AS STRING))": false,
	} {
		t.Run(aggregate, func(t *testing.T) {
			for seed := range testrun.Seeds(t, 3) {
				random := rand.New(rand.NewPCG(seed, uint64(len(aggregate))))
				script := ruleScript(random, writesLetters, fmt.Sprintf(subtotals, aggregate))
				if folded := compareSubtotals(t, random, script); folded != folds {
					t.Errorf("the rule has saved work: %t", folded)
				}
				if t.Failed() {
					t.Fatalf("seed %d:\n%s", seed, script)
				}
			}
		})
	}
}

// compareSubtotals reports whether the window has got fewer records than without rules.
func compareSubtotals(t *testing.T, random *rand.Rand, script string) (folded bool) {
	job, plain := startRuleJob(t, script, offline.Options{}), startRuleJob(t, rulesOff+script, offline.Options{})
	crashing := startRuleGraph(t, offline.Options{Graph: job.Options().Graph, Random: random, Subtasks: 2})

	for part := range slices.Chunk(ruleRecords(random, 240), 80) {
		job.commit(part)
		plain.commit(part)
		crashing.send(part)
		crashing.crash()

		if got, want := timedRecords(job.Output("o")), timedRecords(plain.Output("o")); !slices.Equal(got, want) {
			t.Errorf("the sink has\n%q, want\n%q", got, want)
		}
	}

	letters := plain.finish()
	for _, j := range []ruleJob{job, crashing} {
		wantRuleRows(t, j.finish(), letters)
		wantRuleRows(t, timedRecords(j.Output("o")), timedRecords(plain.Output("o")))
	}
	return job.savedWork("fold_before_sets", plain)
}

// With 256 sets and long keys, the copies of a batch take several parts.
func TestSubtotalsCountEachRowOnceInEachSet(t *testing.T) {
	const rows, sets = 120, 256
	script := ruleScript(nil, dropsRecords, `$TEXTS $APPEND SELECT COUNT(*), SUM(n) FROM TUMBLE(texts, ts, $TEN)
GROUP BY $BOUNDS, CUBE (s, u, k, m, d, k + 1, m + 1, d + 1)`)

	var records []record.Record
	for i := range rows {
		value := fmt.Appendf(nil, `{"k":%d,"n":%d,"s":%q,"ts":1}`, i/10, i, strings.Repeat("x", 1000))
		records = append(records, record.Record{Value: value})
	}

	for _, unaligned := range []bool{false, true} {
		job := startRuleJob(t, script, offline.Options{Unaligned: unaligned})
		job.send(records)

		var count, sum int
		for _, row := range job.finish() {
			var p, q int
			_, err := fmt.Sscanf(row, `appended {"p":%d,"q":%d}`, &p, &q)
			must(t, err)
			count, sum = count+p, sum+q
		}
		if count != sets*rows || sum != sets*rows*(rows-1)/2 {
			t.Errorf("unaligned %t: the groups have %d rows with the sum %d", unaligned, count, sum)
		}
		if got := job.recordsInto("appended-group"); (got == sets*rows) != unaligned {
			t.Errorf("unaligned %t: the window has got %d records", unaligned, got)
		}
	}
}
