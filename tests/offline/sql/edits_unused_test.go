package sql

import (
	"maps"
	"strings"
	"testing"
)

func TestARemovedQueryNeedsAFlag(t *testing.T) {
	for _, input := range []string{"stream", "table"} {
		before := jobOf(input, "tumble").script()
		removed, _, _ := strings.Cut(before, "INSERT INTO res")

		for name, now := range map[string]string{
			"a mistyped target": strings.NewReplacer(" res ", " rse ", "'res'", "'rse'").Replace(before),
			"another query":     removed + "INSERT INTO res SELECT k, v FROM sales",
			"an older script":   removed,
		} {
			losses := 0
			for _, transition := range compareScripts(t, before, now) {
				losses += len(transition.Losses())
			}
			if losses == 0 {
				t.Errorf("%s: %s needs no flag", input, name)
			}
		}
	}
}

func TestAnUnusedColumnUnderARankingNeedsNoFlag(t *testing.T) {
	for _, ranking := range []string{
		"ORDER BY ts DESC) AS n FROM sales) WHERE n = 1",
		"ORDER BY v DESC, ts) AS n FROM sales) WHERE n <= 2",
	} {
		before := "SET 'pipeline.name' = 'shop';" + declareInputs("") + declareTarget("res") +
			"INSERT INTO res SELECT MOD(v, 7), SUM(k) FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY k " + ranking +
			" GROUP BY MOD(v, 7)"
		now := strings.Replace(before, "v INT,", "v INT, extra INT,", 1)

		job := tradingJob(t, before)
		warnings, err := job.edit(now)
		if err != nil || len(warnings) > 0 {
			t.Fatalf("%s: error: %v, warnings: %v", ranking, err, warnings)
		}
		job.trade(editSecond, editSecond+10)
		if got, want := job.finishedRows("res"), job.replayed(now).finishedRows("res"); !maps.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", ranking, got, want)
		}

		_, err = job.edit(strings.Replace(now, "SUM(k)", "SUM(extra)", 1))
		if err == nil || !strings.Contains(err.Error(), "would read nulls") {
			t.Errorf("%s: reading the column gives %v", ranking, err)
		}
	}
}

func TestAFurtherColumnChangesAKeyOfTheWholeRankedRow(t *testing.T) {
	for key, want := range map[string]string{"n": "changes", "value": "loses"} {
		before := handWritten("rows: {from: in, map: {k: k, n: n}}",
			"best: {from: rows, key: k, top: {n: 2, by: [n], output: changes}}", "each: {from: best, map: element}",
			"out: {from: each, key: "+key+", aggregate: {c: count()}}") + "compiler: {trace_elements: true}\n"
		if got := outcome(t, before, strings.Replace(before, "n: n}", "n: n, x: x}", 1)); got != want {
			t.Errorf("with the key %s, the edit %s, want %s", key, got, want)
		}
	}
}

func TestANewReaderOfAnExpiringTop1GetsItsStoredRows(t *testing.T) {
	script := func(columns string) string {
		query := "SET 'table.exec.state.ttl' = '7 d';" + bestOf(columns, "s", "PARTITION BY k ORDER BY v DESC", 1)
		return strings.Replace(notedScript(query, "INT"), notedWatermark, "", 1)
	}
	for now, want := range map[string][]int{
		script("k, v") + " AND v > 5": {13, 22, 31},
		script("0, SUM(v)"):           {11, 13, 22, 66},
	} {
		job := newBank(t, 1)
		job.start(script("k, v"))
		job.sendNoted("0", 11, 13, 22)

		job.dropsState = strings.Contains(now, "SUM") // the topic keeps the rows of the former query
		warnings, err := job.edit(now)
		must(t, err)
		if len(warnings) == 0 {
			t.Error("the plan does not tell that the reader lacks the expired rows")
		}
		job.sendNoted("0", 12, 21, 31)
		job.expectValues(want...)
	}
}
