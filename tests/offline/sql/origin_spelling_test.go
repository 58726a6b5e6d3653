package sql

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/expression"
)

// rowsAfterEdit runs half of a fixed input through each pipeline file, and returns the rows of res.
func rowsAfterEdit(t *testing.T, before, now string) map[string]string {
	job, err := offline.Start(load(t, "job.yaml", before))
	must(t, err)
	defer job.Close()

	for i := range 40 {
		if i == 20 {
			must(t, job.Commit(t.Context()))
			o := job.Options()
			o.Graph = load(t, "job.yaml", now).Graph
			must(t, job.Restart(o))
		}

		value := fmt.Appendf(nil, `{"k":%d,"n":%d,"m":%d,"paid":%t,"ts":%d}`, i%3, i%7, i, i%4 == 0, 1000*i)
		_, err := job.Append("in", record.Record{Key: fmt.Append(nil, i), Value: value})
		must(t, err)
	}
	job.End()
	must(t, job.Commit(t.Context()))
	return compactedTopic(job, "res")
}

func expectRowsOfFreshJob(t *testing.T, before, now string) {
	t.Helper()
	got, want := rowsAfterEdit(t, before, now), rowsAfterEdit(t, now, now)
	if len(want) == 0 || !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

const tableOfInput = "rows: {from: in, map: {k: k, n: n, m: m, paid: paid}, table: true}"

func TestRespelledFormulasKeepTheirAccumulators(t *testing.T) {
	for kind, file := range map[string]string{
		"stream": handWritten("out: {from: in, key: k, aggregate: {r: '%s'}}"),
		"stored": handWritten("out: {from: in, key: k, aggregate: {r: '%s'}, table: true}"),
		"window": handWritten("out: {from: in, key: k, aggregate: {r: '%s'}, window: {size: 30s}}"),
		"table":  handWritten(tableOfInput, "out: {from: rows, key: k, aggregate: {r: '%s'}}"),
	} {
		for name, formulas := range map[string][2]string{
			"both calls":      {"sum(m + 1) - sum(n + 1)", "(sum((m+1))) - sum((n+1))"},
			"another order":   {"sum(m) - sum(n)", "sum(m) - sum((n))"},
			"before count()":  {"100 * count(!paid) + count()", "100 * count(not paid) + count()"},
			"a renamed table": {"count_distinct(n) + sum(m)", "count_distinct((n)) + sum(m)"},
		} {
			t.Run(kind+"/"+name, func(t *testing.T) {
				expectRowsOfFreshJob(t, fmt.Sprintf(file, formulas[0]), fmt.Sprintf(file, formulas[1]))
			})
		}
	}
}

func TestASinkWithAPrefixDeletesItsFormerKeys(t *testing.T) {
	file := handWritten(tableOfInput, "out: {from: rows, key: %s, aggregate: {total: sum(m)}}")
	withKey := func(key string) string { return strings.Replace(file, "topic: res", "topic: res, key: "+key, 1) }

	prefixed := withKey(`'"shop-" + key'`)
	for _, key := range []string{"k", "'[k, n]'"} {
		expectRowsOfFreshJob(t, fmt.Sprintf(prefixed, "n"), fmt.Sprintf(prefixed, key))
	}

	// Here a tombstone for the former key would delete the only row.
	constant := withKey(`'"all"'`)
	expectRowsOfFreshJob(t, fmt.Sprintf(constant, `'"a"'`), fmt.Sprintf(constant, `'"b"'`))
}

func TestSimilarFormulasDiffer(t *testing.T) {
	for _, pair := range [][2]string{
		{"max(prices)", "prices | max()"}, {"n * 1.5", "n * 1.50"}, {"a.b", "a?.b"}, {"[n]", "[value.n]"},
		{`sql("a + 1")`, `sql("b + 1")`}, {`sql("a::INT")`, `sql("CAST(a AS INT)")`},
		{`sql("a::INT")`, `sql("a::BIGINT")`}, {`A.sql("a::INT")`, `B.sql("a::INT")`},
	} {
		if expression.SameSyntax(pair[0])(pair[1]) {
			t.Errorf("%s counts as %s", pair[0], pair[1])
		}
	}
}
