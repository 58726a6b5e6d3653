package sql

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

const prunedQueries = `$TEXTS $TABLE SET 'table.exec.state.ttl' = '0';
CREATE VIEW pairs AS SELECT x.n, x.s, y.u FROM texts x JOIN texts y ON x.d = y.d;
$APPEND SELECT n, CHAR_LENGTH(u) FROM pairs;
INSERT INTO counted SELECT id, 0, n + m FROM latest`

// An edit has the results that it has without the rules, unless it needs a field that was dropped.
func TestEditsOfAJobWithPrunedFields(t *testing.T) {
	script := prunesState + ruleScript(nil, dropsRecords, prunedQueries)
	graph := load(t, "job.sql", script).Graph
	records := withTableKeys(ruleRecords(rand.New(rand.NewPCG(1, 0)), 60))

	for name, c := range map[string]struct{ from, to, refusal string }{
		"fewer fields of the join":   {from: "CHAR_LENGTH(u)", to: "0"},
		"a narrower view":            {from: "x.s, ", to: ""},
		"fewer fields of the table":  {from: "n + m", to: "n"},
		"a backfill":                 {from: "id, 0, n + m FROM latest", to: "m, 1, SUM(n) FROM latest GROUP BY m"},
		"another key of the sink":    {from: "id, 0, n + m", to: "id + 20, 0, n + m"},
		"no rules":                   {from: prunesState, to: prunesState + rulesOff},
		"no prune_tables":            {from: prunesTables, to: ""},
		"another field of the join":  {"CHAR_LENGTH(u)", "CHAR_LENGTH(s)", "if it uses all their fields"},
		"another field of the table": {"n + m", "n + k", "it now needs k"},
		"dead letters":               {dropsRecords, writesLetters, "it now needs whole records"},
		"no prune_state":             {prunesState, "", "it now needs whole records"},
	} {
		t.Run(name, func(t *testing.T) {
			edited := load(t, "job.sql", strings.ReplaceAll(script, c.from, c.to)).Graph

			// This job starts as one of an earlier release. It stays whole through a restart.
			plain := startRuleGraph(t, offline.Options{Graph: graph, FirstForms: true})
			plain.commit(records[:20])
			must(t, plain.edit(graph))
			plain.commit(records[20:40])
			must(t, plain.edit(edited))

			job := startRuleGraph(t, offline.Options{Graph: graph})
			job.commit(records[:40])
			must(t, job.Restore(storedCheckpoint(t, "testdata/pruned-1.json", job.Job), job.Options()))
			job.commit(nil)
			err := job.edit(edited)
			if c.refusal != "" {
				if err == nil || !strings.Contains(err.Error(), c.refusal) {
					t.Errorf("got %v, want %q", err, c.refusal)
				}
				return
			}

			must(t, err)
			plain.send(records[40:])
			job.send(records[40:])
			wantRuleRows(t, job.finish(), plain.finish())
		})
	}
}

func TestAJoinWithStateNotesThatANewJoinBeforeItPrunes(t *testing.T) {
	script := prunesState + ruleScript(nil, dropsRecords, `$TEXTS CREATE VIEW v AS
SELECT x.n, x.s FROM texts x JOIN texts y ON x.d = y.d JOIN texts z ON x.k = z.k; $APPEND SELECT n, 0 FROM v`)
	job := startRuleJob(t, script, offline.Options{FirstForms: true, DropState: true})
	job.commit(ruleRecords(rand.New(rand.NewPCG(1, 0)), 10))

	must(t, job.edit(load(t, "job.sql", strings.Replace(script, "= y.d", "= y.d + 1", 1)).Graph))
	if job.Plan().Blueprint().Operator("v-join-z").Pruned == nil {
		t.Errorf("the job has only the shortcuts %q", job.Shortcuts())
	}
}

// A service may read a field of a table that the pipeline itself does not use.
func TestOnlyPruneTablesDropsTheFieldsOfATable(t *testing.T) {
	const pipeline = `{version: 1, job: j, optimizer: {%s: true}, sinks: {out: {from: m, topic: out}},
sources: {t: {topic: a, format: json, table: true}},
operators: {u: {from: t, map: {n: n, s: s}},
  j: {from: u, key: key, join: {with: u, select: {n: left.n, s: right.s}}},
  m: {from: j, map: {n: n}}}}`
	selected, unread := strings.Repeat("s", 80), strings.Repeat("u", 80)
	row := record.Record{Key: []byte("k"), Value: fmt.Appendf(nil, `{"n":1,"s":%q,"u":%q}`, selected, unread)}

	for setting, want := range map[string]bool{"prune_state": true, "prune_tables": false} {
		job := startRuleGraph(t, offline.Options{Graph: load(t, "job.yaml", fmt.Sprintf(pipeline, setting)).Graph})
		job.commit([]record.Record{row})

		for table, text := range map[string]string{"t.rows": unread, "j.rows": selected} {
			found := false
			for _, e := range job.State()[table] {
				found = found || strings.Contains(string(e.Value), text)
			}
			if found != want {
				t.Errorf("with %s, %s has its unused field: %t, want %t", setting, table, found, want)
			}
		}
	}
}
