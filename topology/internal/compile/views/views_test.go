package views_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/contracts/viewdef"
	"github.com/weirstream/weir/sql/lower"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/topology"
)

const (
	tables = sqlHead + `CREATE TABLE clicks (shop STRING, ts TIMESTAMP(3), p AS PROCTIME(), WATERMARK FOR ts AS ts)
  WITH ('connector' = 'kafka', 'topic' = 'clicks', 'format' = 'json', 'weir.on_late' = 'drop');
CREATE TABLE t (shop STRING PRIMARY KEY, c BIGINT)
  WITH ('connector' = 'upsert-kafka', 'topic' = 't', 'key.format' = 'json', 'value.format' = 'json');
`
	served  = "CREATE MATERIALIZED VIEW v WITH ('topic' = 'v') AS "
	kept    = "CREATE MATERIALIZED VIEW v WITH ('topic' = 'v', 'weir.view.retention' = '2h') AS "
	counts  = "SELECT shop, COUNT(*) c FROM clicks GROUP BY shop;"
	plain   = "CREATE MATERIALIZED VIEW v AS " + counts
	shops   = " FROM (SELECT DISTINCT shop FROM orders) s"
	best    = " LATERAL (SELECT id, n FROM orders WHERE shop = s.shop ORDER BY n LIMIT 2)"
	windows = " FROM TUMBLE(clicks, ts, INTERVAL '1' HOUR) GROUP BY shop, window_start, window_end"
)

// summary marks a declared view with !, and an input with a delay with ~.
func summary(g *topology.Graph) string {
	var all []string
	for _, v := range topology.ViewsOf(g) {
		text := strings.Join(append([]string{v.Name}, v.Aliases...), "=")
		if v.Declared {
			text += "!"
		}
		text += fmt.Sprint(viewdef.NamesOf(v.Key))
		for _, index := range v.Indexes {
			text += fmt.Sprint("+", index)
		}
		if v.Retention.Period > 0 {
			text += fmt.Sprint(v.Retention)
		}
		for _, in := range v.Inputs {
			text += " " + in.Topic
			if in.Delay != "" {
				text += "~"
			}
		}
		all = append(all, text)
	}
	return strings.Join(all, "; ")
}

func TestViewsOfScripts(t *testing.T) {
	for _, c := range [][2]string{
		{served + counts, "v![shop] clicks"},
		{"SET 'table.exec.state.ttl' = '1 d';" + served + counts, "v![shop] clicks"},
		{served + counts + "CREATE INDEX i ON V (C, shop); CREATE INDEX ON v (c, shop)", "v![shop]+[c shop] clicks"},
		{served + "SELECT n, id AS k FROM orders WHERE n > 0", "v![k] orders"},
		{served + "SELECT DISTINCT shop, n FROM orders", "v![shop n] orders"},
		{served + "SELECT COUNT(*) c, 'all' id FROM orders", "v![id] orders"},
		{served + "SELECT id, c FROM orders o JOIN t ON o.shop = t.shop", "v![id] orders t"},
		{served + "SELECT id, c FROM orders o LEFT JOIN t ON o.shop = t.shop", "v![id] orders t"},
		{served + "SELECT shop, window_start w, window_end, COUNT(*) c" + windows, "v![shop w] clicks~"},
		{kept + "SELECT shop, window_start w, window_end" + windows, "v![shop w]{2h0m0s [w window_end]} clicks~"},
		{strings.Replace(kept, "2h", "30 d", 1) + "SELECT DISTINCT ts FROM clicks", "v![ts]{720h0m0s [ts]} clicks"},
		{strings.Replace(kept, "2h", "0", 1) + counts, "v![shop] clicks"},
		{kept + "SELECT DISTINCT CAST(ts AS DATE) d FROM clicks", "v![d]{2h0m0s [d]} clicks"},
		{served + "SELECT window_end, shop, COUNT(*) c" + windows, "v![window_end shop] clicks~"},
		{
			served + "SELECT shop, ts FROM clicks QUALIFY ROW_NUMBER() OVER (PARTITION BY shop ORDER BY p DESC) = 1",
			"v![shop] clicks",
		},
		{
			served + "SELECT shop, id, ROW_NUMBER() OVER (PARTITION BY shop ORDER BY n) r FROM orders QUALIFY r <= 3",
			"v![shop r] orders",
		},
		{
			"CREATE MATERIALIZED VIEW v (a, b, PRIMARY KEY (a)) WITH ('topic' = 'v') AS SELECT shop, ts FROM clicks",
			"v![a] clicks",
		},
		{served + "SELECT n, id FROM orders ORDER BY n LIMIT 3", "v![id] orders"},
		{served + "SELECT shop, n, id" + shops + "," + best, "v![id] orders"},
		{served + "SELECT shop, n, id" + shops + " LEFT JOIN" + best + " b ON TRUE", "v![shop id] orders"},
		{served + counts + "INSERT INTO t SELECT * FROM v", "v![shop] clicks; t[shop] clicks"},
		{plain + "INSERT INTO t SELECT * FROM v", "t=v[shop] clicks"},
		{plain + "CREATE INDEX ON v (c); INSERT INTO t SELECT shop, c FROM v", "t=v![shop]+[c] clicks"},
		{plain + "INSERT INTO t SELECT * FROM v WHERE c > 1", "t[shop] clicks"},
		{plain + "INSERT INTO t SELECT shop, c + 1 FROM v", "t[shop] clicks"},
		{
			plain + "INSERT INTO t SELECT * FROM v; INSERT INTO t SELECT id, n FROM orders; CREATE INDEX ON t (c)",
			"t![shop]+[c] clicks orders",
		},
		{"INSERT INTO t " + counts + served + "SELECT * FROM t", "t[shop] clicks; v![shop] clicks~ t"},
		{"CREATE TABLE s WITH ('topic' = 's') LIKE clicks; INSERT INTO s SELECT shop, ts FROM clicks", ""},
	} {
		t.Run(c[0], func(t *testing.T) {
			if got := summary(compile(t, tables+c[0])); got != c[1] {
				t.Errorf("got %q, want %q", got, c[1])
			}
		})
	}
}

func TestAnAggregateOverAStreamIsAViewOnceItIsDeclared(t *testing.T) {
	for section, want := range map[string]string{
		"": "", "view: {}": "v![n] orders", "view: {aliases: w, indexes: ['c, n', c]}": "v=w![n]+[c n]+[c] orders",
	} {
		text := strings.Replace(yamlView("key: n, aggregate: {c: count()}", section), "table: true, ", "", 1)
		if got := summary(compile(t, text)); got != want {
			t.Errorf("%s: got %q, want %q", section, got, want)
		}
	}
}

func TestARetentionOnASourceGetsAWarning(t *testing.T) {
	const source = "CREATE TABLE s WITH ('weir.view.retention' = '1 d') LIKE clicks;"
	local, err := load(t, tables+source+kept+"SELECT DISTINCT ts FROM s")
	must(t, err)
	got := fmt.Sprint(local.Warnings(nil))
	if !strings.Contains(got, "the job does not write s;") || strings.Contains(got, "does not write v") {
		t.Errorf("the warnings are %s", got)
	}
}

func TestMistakes(t *testing.T) {
	const mapped = "map: {n: n}"
	for _, c := range [][2]string{
		{tables + served + "SELECT shop FROM clicks", "v needs a key, but its rows are a stream; select the columns"},
		{tables + served + "SELECT shop FROM orders", "no column has this part of its key: id;"},
		{tables + served + "SELECT shop, n" + shops + "," + best, "ROW_NUMBER();"},
		{tables + served + "SELECT id, n" + shops + " LEFT JOIN" + best + " b ON TRUE", "v needs a key"},
		{tables + served + "SELECT shop, ts FROM clicks ORDER BY shop LIMIT 2", "ROW_NUMBER();"},
		{tables + served + "SELECT window_start, COUNT(*) c" + windows, "v needs a key"},
		{tables + served + "SELECT COUNT(*) c FROM orders", "'all' AS id"},
		{tables + served + "SELECT id, n, n FROM orders", "has a column n already"},
		{tables + served + counts + "INSERT INTO v " + counts, "v is a view"},
		{tables + served + counts + "CREATE INDEX ON v (shpo)", "did you mean shop?"},
		{tables + served + counts + "CREATE INDEX ON v (c, c)", "in the list twice"},
		{tables + served + counts + "CREATE INDEX ON v (c DESC)", "order=desc"},
		{tables + served + counts + "CREATE INDEX ON orders (n)", "the job does not serve orders"},
		{tables + served + "SELECT * FROM orders; CREATE INDEX ON v (tags)", "tags is an ARRAY"},
		{tables + "CREATE VIEW v WITH ('topic' = 'v') AS " + counts, "write CREATE MATERIALIZED VIEW"},
		{tables + "CREATE MATERIALIZED VIEW v (PRIMARY KEY (c)) AS " + counts, "needs WITH ('topic'"},
		{tables + "CREATE MATERIALIZED VIEW v WITH ('connector' = 'print') AS " + counts, "'upsert-kafka' or 'jdbc'"},
		{tables + "CREATE MATERIALIZED VIEW v WITH ('topc' = 'v') AS " + counts, "needs the option 'topic'"},
		{tables + "CREATE MATERIALIZED VIEW w WITH ('topic' = 'v') AS " + counts + served + counts, "a topic of its own"},
		{tables + kept + counts, ": 'weir.view.retention' needs a time in the key of the view, which is (shop)"},
		{tables + strings.Replace(kept, "2h", "", 1) + counts, "'weir.view.retention' is not a duration"},
		{tables + strings.Replace(kept, "2h", "30", 1) + counts, "'weir.view.retention' is 30ms, expected 1s"},
		{tables + strings.Replace(kept, "retention", "retension", 1) + counts, "did you mean weir.view.retention?"},
		{yamlView(mapped, "view: {retention: ''}"), "sinks.v.view.retention: "},
		{yamlView(mapped, "view: {retention: soon}"), "is not a duration"},
		{yamlView(mapped, "view: {retention: 0s}"), "remove it to keep all rows"},
		{tables + plain, "a MATERIALIZED VIEW with a topic"},
		{yamlView(mapped, "view: {indexes: m}"), `sinks.v.view.indexes[0]: the view has no column "m"`},
		{yamlView(mapped, "view: {indexes: 'n,'}"), "an empty or a repeated name"},
		{yamlView(mapped, "view: {indexes: ["+strings.Repeat("n,", 17)+"]}"), "at most 16"},
		{yamlView(mapped, "view: {aliases: v}"), "is empty or taken"},
		{yamlView(mapped, "key: '[n, n + 1]', view: {key: [a, b, c]}"), "the key has 2 parts"},
		{yamlView(mapped+", table: false", "omit_key: true, view: {}"), "do without omit_key"},
	} {
		if _, err := load(t, c[0]); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("got %v, want %q", err, c[1])
		}
	}
}

func TestAnUnreadMaterializedViewGetsAWarning(t *testing.T) {
	for input, warns := range map[string]bool{"w": false, "v": false, "clicks": true} {
		local, err := load(t, tables+plain+"CREATE VIEW w AS SELECT * FROM v; INSERT INTO t SELECT shop, 1 FROM "+input)
		must(t, err)
		if got := fmt.Sprint(local.Warnings(nil)); strings.Contains(got, "does not compute v") != warns {
			t.Errorf("with an INSERT from %s, the warnings are %s", input, got)
		}
	}
}

func TestAnIndexChangesNoPlan(t *testing.T) {
	planOf := func(text string) []any {
		g := compile(t, text)
		p, err := topology.NewBasicPlan(g, topology.Partitions{"clicks": 1, "orders": 1, "t": 1, "v": 1}, 1, 0)
		must(t, err)
		return []any{p.Describe(), g.Blueprint().Text(), topology.NettedByDefault(g)}
	}
	const inserted = tables + plain + "INSERT INTO t SELECT * FROM v;"
	for _, c := range [][2]string{
		{tables + served + "SELECT shop, window_end" + windows, tables + kept + "SELECT shop, window_end" + windows},
		{inserted, inserted + "CREATE INDEX ON v (c)"},
		{tables + served + counts, tables + served + counts + "CREATE INDEX ON v (c)"},
		{yamlView("map: {n: n}", ""), yamlView("map: {n: n}", "view: {key: id, indexes: n, aliases: w}")},
	} {
		if without, with := planOf(c[0]), planOf(c[1]); !reflect.DeepEqual(without, with) {
			t.Errorf("the plan\n%v\nhas become\n%v", without, with)
		}
	}
}

func TestTheFileOfExplainServesTheSameRows(t *testing.T) {
	for _, key := range []string{"n", "n, id"} {
		script := sqlView(key, "'format' = 'json'", "id, n") + "; CREATE INDEX ON v (id)"
		file, err := lower.Job(syntax.Source(script), nil, new(syntax.Report)).YAML()
		must(t, err)
		if got, want := summary(compile(t, string(file))), summary(compile(t, script)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		wantRows(t, string(file), strings.NewReplacer("n", "7", ", id", ` "1"`).Replace("["+key+"]")+` {"id":"1","n":7}`)
	}
}
