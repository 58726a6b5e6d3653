package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/app/query"
)

func TestAMisreadFieldGetsAWarning(t *testing.T) {
	const typo = `field x.amuont; it reads as null, did you mean "amount"?`
	for _, c := range []struct{ typ, query, values, want string }{
		{"TIMESTAMP(3)", "x AS y FROM a", "1772359200000 1772359200", "TO_TIMESTAMP_LTZ(x, 0)"},
		{"TIMESTAMP_LTZ(6)", "1 AS y FROM a WHERE YEAR(x) > 0", "1772359200", "TO_TIMESTAMP_LTZ(x, 0)"},
		{"ROW<t TIMESTAMP(3)>", "x.t FROM a", `{"t":1772359200}`, "TO_TIMESTAMP_LTZ(x.t, 0)"},
		{"TIMESTAMP(3)", "x AS y FROM a", `0 1000 1772359200000 "1970-01-21"`, ""},
		{"ROW<amuont INT>", "x.amuont FROM a", `{"amount":5}`, typo},
		{"ROW<amuont INT>", "x AS y FROM a", `null {"amount":5}`, typo},
		{"ARRAY<ROW<amuont INT, n INT>>", "amuont FROM a, UNNEST(x) AS u (amuont, n)", `[{"amount":5,"n":1}]`, typo},
		{"ROW<amount INT, amounts INT>", "COALESCE(x.amount, x.amounts) AS y FROM a", `{"amounts":5}`, "keep both"},
		{"ROW<amuont INT, n INT>", "x.n FROM a", `{"n":5}`, ""},
		{"ROW<amount INT>", "x.amount FROM a", `{} {"amount":null}`, ""},
	} {
		o := load(t, "job.sql", fmt.Sprintf(`SET 'pipeline.name' = 'j';
			CREATE TABLE a (x %s) WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'json');
			CREATE TABLE b WITH ('connector' = 'kafka', 'topic' = 'out', 'format' = 'json') AS SELECT %s`, c.typ, c.query))
		job, err := offline.Start(o)
		must(t, err)
		for value := range strings.FieldsSeq(c.values) {
			commitRecord(t, job, "k", `{"x":`+value+"}")
		}
		job.Close()

		if got := strings.Join(o.Graph.UnseenFields(), "\n"); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestACSVFileWithATitleAndWrittenDates(t *testing.T) {
	var out strings.Builder
	warn := func(text string) { t.Error(text) }
	in, err := query.ReadFile("t.csv", strings.NewReader("Sales, net\n\nid;d\n1;2026/03/04\n2;4 Mar 2026\n"), warn)
	must(t, err)
	must(t, query.Run(t.Context(), query.Options{
		Parts: []query.Part{{Text: "CREATE TABLE t (id INT, d DATE); SELECT d FROM t"}},
		Files: map[string]*query.Input{"t": in}, Final: true, JSON: true, Out: &out, Warn: warn,
	}))
	if got := out.String(); got != strings.Repeat(`{"d":"2026-03-04"}`+"\n", 2) {
		t.Errorf("got %s", got)
	}
}
