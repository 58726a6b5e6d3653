package sql

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// pairScript counts the results (p, q) of a query over the streams s and z and the table u.
func pairScript(query string) string {
	const columns = "k INT, n BIGINT, m INT, d DECIMAL(4,1), f DOUBLE, e STRING"
	const stream = "CREATE TABLE %[1]s (id INT, " + columns + ", pt AS PROCTIME()) " +
		"WITH ('connector' = 'kafka', 'topic' = '%[1]s', 'format' = 'json');\n"
	return writesNulls + "SET 'pipeline.name' = 'pairs'; SET 'table.exec.state.ttl' = '0';\n" +
		fmt.Sprintf(stream, "s") + fmt.Sprintf(stream, "z") +
		"CREATE TABLE u (id INT PRIMARY KEY, " + columns + ") " + upserts + "'u');\n" +
		"CREATE TABLE counted (p BIGINT, q BIGINT, n BIGINT, PRIMARY KEY (p, q) NOT ENFORCED) " + upserts + "'counted');\n" +
		"INSERT INTO counted SELECT p, q, COUNT(*) FROM (" + query + ") v GROUP BY p, q;"
}

const (
	pairBand = "[x.n BETWEEN y.n AND y.n + 2|x.n >= y.n AND x.m < y.m AND x.k <> y.k|x.d <= y.f AND y.d - 1 < x.f|" +
		"(x.e = y.e OR x.n = y.d OR x.f = y.m)|(x.n = y.m AND x.k < y.k OR x.e = y.e)|x.n > y.m + 25]"
	pairTables = "SELECT x.id p, y.id q FROM u x "
	pairFilter = "[x.n > 18|y.n > 18|x.n > y.n|(x.n > 20 OR y.n IS NULL)]"
	pairLookup = "SELECT x.id p, y.n q FROM s x JOIN u FOR SYSTEM_TIME AS OF x.pt y ON "
	pairLatest = "SELECT id p, n q FROM s x WHERE n = (SELECT MAX(n) FROM s y WHERE y.k = x.k)"
	pairAbove  = "SELECT id p, n q FROM s x WHERE n > (SELECT AVG(n) FROM u y WHERE y.k = x.k)"
)

// pairQueries has queries to which each rule applies.
var pairQueries = map[string][]string{
	"index_join": {
		"SELECT x.id p, y.id q FROM [s|u] x [|LEFT|RIGHT|FULL] JOIN [z|u] y ON " + pairBand + " [|AND x.k = y.k]",
		"SELECT x.id p, y.id q FROM s x, z y WHERE x.n [>=|<] y.m AND x.d [<=|>] y.f",
		"SELECT id p, n q FROM [s|s|u] x WHERE [|NOT] EXISTS (SELECT 1 FROM [z|s|u] y WHERE " + pairBand + ")",
		"SELECT id p, n q FROM s x WHERE [|NOT] EXISTS (SELECT 1 FROM [z|s] y WHERE y.n [>|<] x.n [|AND y.m = 3])",
		pairLookup + pairBand,
	},
	"key_lookup": {
		"SELECT x.id p, y.id q FROM s x [|LEFT] JOIN u FOR SYSTEM_TIME AS OF x.pt y ON " +
			"[x.e = y.e|LOWER(x.e) = y.e|y.d = x.n|x.f = y.m AND x.k = y.k|x.k = y.k AND x.n > y.n]",
	},
	"filter_in_join": {
		pairTables + "JOIN u y ON x.k = y.k [|AND x.m < y.m] WHERE " + pairFilter + " [|AND y.m < 9] [|AND y.e LIKE 'e1%']",
		pairTables + ", u y WHERE x.n = y.m AND x.n > 3 OR y.m = x.n AND " + pairFilter,
		pairTables + ", u y WHERE x.k = y.k AND " + pairFilter + " AND " + pairBand,
		pairTables + "JOIN u y ON x.k = y.k [|LEFT] JOIN u w ON x.m = w.[id|n] WHERE " + pairFilter,
	},
	"compare_in_join": {
		"SELECT id p, n q FROM [s|u] x WHERE [|m > 3 AND] [n|d] [=|>=] " +
			"(SELECT [MAX|MIN](n) FROM [s|u] y [|WHERE y.k = x.k])",
		"SELECT id p, n q FROM [s|u] x WHERE n [>|<=] [|0.5 *] (SELECT AVG([n|d]) FROM [s|u] y [|WHERE y.k = x.k])",
		"SELECT x.id p, [x.n|y.n] q FROM u x LEFT JOIN u y ON x.k = y.id [|AND x.m < y.m] WHERE x.n [=|>] y.n",
		"SELECT x.id p, [y.id|y.n|x.n] q FROM [s|u] x LEFT JOIN u y ON x.k = y.k [|AND x.m < y.m] WHERE x.n [=|>] y.n",
		pairAbove + " AND m < (SELECT MAX(m) FROM z w WHERE w.k = x.k)",
	},
}

// put appends a row or a tombstone, if the query reads the topic.
func (j ruleJob) put(topic string, id int, value string) {
	if !slices.ContainsFunc(j.Plan().Sources, func(s topology.Source) bool { return s.Topic == topic }) {
		return
	}

	r := record.Record{Key: fmt.Appendf(nil, `{"id":%d}`, id)}
	if value != "" {
		r.Value = fmt.Appendf(nil, `{"id":%d,%s}`, id, value)
	}
	_, err := j.Append(topic, r)
	must(j.t, err)
}

// pairRounds commits rounds of random rows. Each round has one topic, so lookups are repeatable.
func (j ruleJob) pairRounds(seed uint64, from, to int) {
	for round := from; round < to; round++ {
		random := rand.New(rand.NewPCG(seed, uint64(round)))
		number := func() any {
			if random.IntN(12) == 0 {
				return "null"
			}
			return random.IntN(30+round) - 5
		}

		for i := range 15 {
			topic, id := []string{"u", "s", "z"}[round%3], 15*round+i
			value := fmt.Sprintf(`"k":%d,"n":%v,"m":%v,"d":%v,"f":%v,"e":"e%v"`,
				random.IntN(5)/4, number(), number(), float64(random.IntN(60))/2, number(), number())
			if topic == "u" {
				id = random.IntN(50)
				value = []string{value, ""}[random.IntN(8)/7]
			}
			j.put(topic, id, value)
		}
		j.commit(nil)
	}
}

func (j ruleJob) hasRule(rule string) bool {
	for _, note := range j.Options().Graph.Explain().Rules {
		if note.Rule == rule {
			return true
		}
	}
	return false
}

func TestPairRulesKeepTheRows(t *testing.T) {
	for rule, queries := range pairQueries {
		for seed := range testrun.Seeds(t, 15) {
			t.Run(fmt.Sprint(rule, seed), func(t *testing.T) {
				query := spellOut(rand.New(rand.NewPCG(seed, 0)), queries[int(seed)%len(queries)])
				t.Log(query)
				plain := startRuleJob(t, rulesOff+pairScript(query), offline.Options{})
				job := startRuleJob(t, pairScript(query), offline.Options{Subtasks: 2, FirstForms: seed%7 == 6})
				on, off := job.Options().Graph, plain.Options().Graph
				if !job.hasRule(rule) {
					t.Error("the rule does not apply")
				}

				job.pairRounds(seed, 0, 9)
				must(t, job.edit(off))
				job.pairRounds(seed, 9, 11)
				must(t, job.edit(on))
				job.pairRounds(seed, 11, 17)
				plain.pairRounds(seed, 0, 17)
				wantRuleRows(t, job.finish(), plain.finish())
			})
		}
	}
}

// These queries also run with TTLs, crashes, late records and dead letters.
func TestPairRulesKeepErrorsAndExpiry(t *testing.T) {
	const band = "[x.d > y.d AND x.n < y.n|(x.d = y.d OR x.n = y.d)|x.d > y.d]"
	queries := []string{
		"$APPEND SELECT x.n, y.n FROM a x JOIN b y ON [" + band + "|x.d >= y.d AND x.d < y.d + 2 / y.m] [|AND $ANY]",
		"$APPEND SELECT x.n, y.n FROM a x, b y WHERE $ANY AND " + band,
		"$COUNT (SELECT x.n p, y.n q FROM a x [LEFT|FULL] JOIN b y ON " + band + ") u GROUP BY p, q",
		"$COUNT (SELECT n p, m q FROM a x WHERE [|NOT] EXISTS (SELECT 1 FROM b y WHERE " + band + ")) u GROUP BY p, q",
		"$COUNT (SELECT n p, m q FROM a x WHERE d [=|>|<] (SELECT [MAX|AVG](d) FROM b y [|WHERE x.k = y.k])) u GROUP BY p, q",
		"$APPEND SELECT x.n, y.n FROM a x JOIN b y ON x.d + 2 / x.m > y.d AND x.d < y.d + 1",
	}
	for seed := range testrun.Seeds(t, 18) {
		pruning, i := "", int(seed)%len(queries)
		if seed%7 >= 5 {
			pruning = prunesState
		}
		compareRules(t, seed, "", pruning, queries[i])
	}
}

func TestPairRulesFollowEdits(t *testing.T) {
	for _, edit := range [][3]string{
		{pairLookup + "x.e = y.e AND x.n <> y.n", "x.e = y.e AND x.n <> y.n", "x.e <> y.e AND x.n = y.n"},
		{pairLookup + "x.e = y.e", "x.e = y.e", "x.e > y.e"},
		{pairLatest, "n = (", "n < ("},
		{pairAbove, "n > (", "n > 2 + ("},
	} {
		var rows [2][]string
		for i, setting := range []string{"", rulesOff} {
			script := setting + pairScript(edit[0])
			job := startRuleJob(t, script, offline.Options{})
			job.pairRounds(1, 0, 9)
			must(t, job.edit(load(t, "job.sql", strings.Replace(script, edit[1], edit[2], 1)).Graph))
			job.commit(nil)
			job.pairRounds(1, 9, 12)
			rows[i] = job.finish()

			if applies := job.hasRule("key_lookup") || job.hasRule("compare_in_join"); applies != (job.Shortcuts() != nil) {
				t.Errorf("%s: the edited job has the shortcuts %q", edit[2], job.Shortcuts())
			}
		}
		wantRuleRows(t, rows[0], rows[1])
	}
}

func TestPairRulesContinueFromACheckpoint(t *testing.T) {
	script := pairScript(pairLookup + "x.e = y.e AND x.k = y.k UNION ALL SELECT * FROM (" + pairAbove + ") w")
	whole, restored := startRuleJob(t, script, offline.Options{}), startRuleJob(t, script, offline.Options{})
	whole.pairRounds(1, 0, 7)
	restored.pairRounds(1, 0, 7)

	must(t, restored.Restore(storedCheckpoint(t, "testdata/pairs-1.json", whole.Job), restored.Options()))
	if got := restored.Shortcuts(); len(got) != 3 {
		t.Errorf("the job continues with %q, want three shortcuts", got)
	}
	whole.pairRounds(1, 7, 12)
	restored.pairRounds(1, 7, 12)
	wantRuleRows(t, restored.finish(), whole.finish())
}

func TestPairRulesLetALookupExceedABroadcast(t *testing.T) {
	job := startRuleJob(t, pairScript(pairLookup+"x.e = y.e"), offline.Options{})
	for i := range 12_000 {
		job.put("u", i, fmt.Sprintf(`"n":%d,"e":"u%[1]d"`, i))
	}
	job.commit(nil)
	job.put("s", 1, `"e":"u11999"`)
	wantRuleRows(t, job.finish(), []string{`{"p":1,"q":11999,"n":1}`})
}

func TestTooManyRowsForALookupStopTheJob(t *testing.T) {
	job := startRuleJob(t, pairScript(pairLookup+"x.k = y.k AND x.e <> y.e"), offline.Options{})
	for i := range 12_000 {
		job.put("u", i, `"k":1,"e":""`)
	}
	job.commit(nil) // the rows are small

	for i := range 40 {
		job.put("u", 12_000+i, fmt.Sprintf(`"k":1,"e":"%0100000d"`, i))
	}

	var stops interface{ OperatorDecides() bool }
	if err := job.Commit(t.Context()); !errors.As(err, &stops) || !stops.OperatorDecides() {
		t.Errorf("got %v, want an error that prevents a restart", err)
	}
}

func TestPairRulesDoNotReviseAllRows(t *testing.T) {
	const rows = 400
	for _, query := range []string{pairLatest, strings.Replace(pairAbove, "FROM u", "FROM s", 1)} {
		job := startRuleJob(t, pairScript(query), offline.Options{})
		for i := range rows {
			job.put("s", i, fmt.Sprintf(`"k":1,"n":%d`, i))
			if i%10 == 9 {
				job.commit(nil)
			}
		}

		for _, s := range job.Plan().Steps {
			if n := job.recordsInto(s.Name); n > 8*rows {
				t.Errorf("%s: %s has got %d records for %d rows", query, s.Name, n, rows)
			}
		}
	}
}
