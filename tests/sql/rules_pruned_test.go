package sql

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/tool/offline"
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
		t.Errorf("the job has only the shortcuts %q", job.Plan().Shortcuts())
	}
}
