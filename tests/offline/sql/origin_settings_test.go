package sql

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// handWritten returns a pipeline file whose sink reads the operator out.
func handWritten(operators ...string) string {
	return "version: 1\njob: j\n" +
		"sources: {in: {topic: in, format: json, time: {from: ts, disorder: 1s}, on_late: drop}}\n" +
		"sinks: {res: {from: out, topic: res}}\noperators:\n  " + strings.Join(operators, "\n  ") + "\n"
}

// outcome returns the worst effect of an edit: loses, warns, changes or keeps.
func outcome(t *testing.T, before, now string) string {
	stored, err := topology.ParseBlueprint([]byte(load(t, "job.yaml", before).Graph.Blueprint().Text()))
	must(t, err)

	var changes []topology.Change
	current := load(t, "job.yaml", now).Graph.Blueprint()
	for _, transition := range topology.Compare(stored, current, func(string) bool { return false }) {
		changes = append(changes, transition.Changes...)
	}
	t.Log(changes)

	switch {
	case slices.ContainsFunc(changes, func(c topology.Change) bool { return c.Loses }):
		return "loses"
	case slices.ContainsFunc(changes, func(c topology.Change) bool { return c.Warning }):
		return "warns"
	case slices.ContainsFunc(changes, func(c topology.Change) bool { return c.Fate != verb.Kept }):
		return "changes"
	}
	return "keeps"
}

func TestEditsOfHandWrittenPipelines(t *testing.T) {
	const traced = "compiler: {trace_elements: true}\n"
	sums := handWritten("big: {from: in, filter: n > 1}", "net: {from: big, map: {k: k, n: n * 2, other: 1}}",
		"sums: {from: net, key: k, aggregate: {total: sum(n)}}", "out: {from: sums, filter: total > 0}")
	best := handWritten("rows: {from: in, map: {k: k, n: n}}",
		"best: {from: rows, key: k, top: {n: 1, by: [n]}, window: {size: 1m}}",
		"first: {from: best, map: 'top[0]'}", "out: {from: first, key: n, aggregate: {c: count()}, window: {size: 1h}}")
	pattern := handWritten("out: {from: in, key: k, match: {pattern: A+ B, within: 1m, " +
		"define: {A: n > 0, B: n > last(A.n) && count() < 9}, select: {x: sum(m+1), y: 'sum(m + 1) * 1.5'}}}")
	table := strings.Replace(handWritten("out: {from: in, key: k, aggregate: {c: count()}, table: true}"),
		"topic: res", `topic: res, key: '"k" + key'`, 1)
	guarded := handWritten(`out: {from: in, key: 'sql("7 / n::INT", "n::INT <> 0")', deduplicate: {within: 1h}}`)
	lists := handWritten("out: {from: in, key: k, match: {pattern: A+ B, within: 1m, " +
		"define: {A: n > 0, B: n > first(m) && n < 9}, select: {x: sum(n), y: max(m)}}}")
	unique := handWritten("big: {from: in, filter: n > 1}", "once: {from: big, key: id, deduplicate: {within: 1h}}",
		"out: {from: once, key: k, aggregate: {total: sum(n)}}")
	unpacked := handWritten("each: {from: in, flat_map: items}", "big: {from: each, filter: n > 1}",
		"out: {from: big, key: k, aggregate: {total: sum(n)}}")

	for name, c := range map[string]struct{ file, old, edited, want string }{
		"renamed":               {sums, "sums", "totals", "loses"},
		"renamed, followed":     {sums + "compiler: {follow_renames: true}", "sums", "totals", "keeps"},
		"renamed, by default":   {sums + sqlRules, "sums", "totals", "keeps"},
		"renamed, overridden":   {sums + sqlRules + "compiler: {follow_renames: false}", "sums", "totals", "loses"},
		"another filter":        {sums, "n > 1", "n > 2", "warns"},
		"another input value":   {sums, "n * 2", "n * 3", "warns"},
		"an unread value":       {sums, "other: 1", "other: 2", "keeps"},
		"a respelled filter":    {sums, "n > 1", "(value.n>1)", "keeps"},
		"tracing turned off":    {best + traced, traced, "", "keeps"},
		"tracing turned on":     {best + "#", "#", traced, "keeps"},
		"respelled and traced":  {best + traced, "top[0]", "top[ 0 ]", "keeps"},
		"a respelled formula":   {pattern, "n > last(A.n) &&", "(n>last( A.n )) and", "keeps"},
		"another formula":       {pattern, "last(A.n)", "first(A.n)", "loses"},
		"two cells become one":  {pattern, "m+1", "m + 1", "changes"},
		"a function of a list":  {lists, "max(m)", "m | max()", "changes"},
		"one of two readers":    {lists, "sum(n)", "sum(value.n)", "keeps"},
		"before a deduplicate":  {unique, "n > 1", "n > 2", "warns"},
		"behind a flat_map":     {unpacked, "n > 1", "n > 2", "warns"},
		"a respelled sink key":  {table, `"k" + key`, `("k"+key)`, "keeps"},
		"another sink key":      {table, `"k" + key`, `"j" + key`, "warns"},
		"respelled with guards": {guarded, "7 / n", "7/n", "keeps"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := outcome(t, c.file, strings.ReplaceAll(c.file, c.old, c.edited)); got != c.want {
				t.Errorf("the edit %s, want %s", got, c.want)
			}
		})
	}
}

func TestAPipelineFileMayHaveNoSink(t *testing.T) {
	const file = "version: 1\njob: j\nsources: {in: {topic: in}}\nsinks: {}\n"
	for settings, valid := range map[string]bool{"": false, sqlRules: true, "compiler: {allow_no_sinks: true}": true} {
		if _, err := config.Parse("job.yaml", []byte(file+settings), nil); (err == nil) != valid {
			t.Errorf("with %q: %v", settings, err)
		}
	}
}

func TestKafkaKeysStayOnlyByTheSetting(t *testing.T) {
	const script = cdcSettings + "CREATE TABLE items (id INT PRIMARY KEY) WITH ('topic' = 'items', " + cdcOptions +
		byKafkaKey + "); CREATE TABLE copied (id INT PRIMARY KEY) WITH ('topic' = 'copied', " + cdcUpserts + ");" +
		"INSERT INTO copied SELECT * FROM items"
	edited := strings.Replace(script, byKafkaKey, "", 1)
	stored := load(t, "job.sql", script).Graph.Blueprint()

	checks := func(g *topology.Graph) bool {
		return topology.Compare(stored, g.Blueprint(), func(string) bool { return false })[0].ChecksValues()
	}
	if checks(formsOf(t, edited).respelled.Graph) {
		t.Error("a file with keep_kafka_keys has its keys checked")
	}
	if !checks(load(t, "job.sql", "SET 'weir.compiler.keep_kafka_keys' = 'false';"+edited).Graph) {
		t.Error("a script without keep_kafka_keys keeps its keys")
	}
}
