package oracle

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/topology"
)

const deliveredSink = `to_out: {from: out, topic: out, deliver: {url: "http://127.0.0.1:1/"}}`

// compareStored compares a pipeline with the stored form of another.
func compareStored(t *testing.T, before, now string) []topology.Transition {
	t.Helper()
	stored, err := topology.ParseBlueprint([]byte(compile(t, before).Blueprint().Text()))
	must(t, err)
	return topology.Compare(stored, compile(t, now).Blueprint(), func(string) bool { return false })
}

func TestAnUnchangedPipelineStartsNoBackfill(t *testing.T) {
	forSeeds(t, 20, func(t *testing.T, random *rand.Rand) {
		tables := edition{timed: random.IntN(2) == 0, modulus: 3}.edit(random).edit(random)
		for _, text := range []string{newRandomPipeline(random).String(), tables.String()} {
			if work := topology.BackfillOf(compareStored(t, text,
				optimizer(random.IntN(2) == 0, random.IntN(2) == 0)+text)); work != nil {
				t.Errorf("got the backfill %+v for\n%s", work, text)
			}
		}
	})
}

func TestABackfillOfASinkWithEffects(t *testing.T) {
	const (
		kept, changed = "out: {from: p, filter: v > 1}", "out: {from: p, filter: v > 2}"
		database      = `to_out: {from: out, topic: out, postgres: {url: "postgres://127.0.0.1:1/d", table: t, key: [id]}}`
	)
	for name, c := range map[string]struct {
		before, now, sink, warning string
		scans                      bool
	}{
		"a changed filter": {kept, changed, deliveredSink, "written only when it changes", false},
		"a new topic": {
			kept, kept, strings.Replace(deliveredSink, "topic: out", "topic: fork", 1), "written only when it changes", false,
		},
		"a computed table": {countedRows, summedRows, deliveredSink, "delivers every row", true},
		"a moved sink":     {kept, kept, "to_out: {from: out, topic: fork}", "rename the sink", false},
		"a moved view":     {kept, kept, "to_out: {from: out, topic: fork, view: {}}", "", true},
		"a renamed sink":   {kept, kept, "forked: {from: out, topic: fork}", "", true},
		"upserts":          {kept, changed, database, "", true},
	} {
		t.Run(name, func(t *testing.T) {
			list, warnings := compareStored(t, overTable(c.before, outSink), overTable(c.now, c.sink)), ""
			for _, transition := range list {
				for _, change := range transition.Changes {
					if change.Warning {
						warnings += change.Reason
					}
				}
			}
			scans := topology.BackfillOf(list) != nil
			if scans != c.scans || !strings.Contains(warnings, c.warning) || c.warning == "" && warnings != "" {
				t.Errorf("scans: %t, warns %q; want %t and %q", scans, warnings, c.scans, c.warning)
			}
		})
	}
}

func TestAHalfWrittenTopicIsCompletedDespiteDeliver(t *testing.T) {
	const scaled = "out: {from: p, map: {v: v * %d}}"
	job := withRows(t, overTable(fmt.Sprintf(scaled, 1), outSink), 2000)
	stopHalfway(t, job, overTable(fmt.Sprintf(scaled, 2), outSink))
	must(t, restartAs(t, job, overTable(fmt.Sprintf(scaled, 2), deliveredSink)))
	must(t, job.Commit(t.Context()))
	for key, values := range output(t, job, "out").last() {
		if values[0] != `{"v":4}` {
			t.Fatalf("key %s has %s", key, values[0])
		}
	}
}

// The key 1 belongs to another group. Another job may write it to the same topic, or the consumers
// may not be allowed to see it.
func TestARewrittenTopicGetsNoKeyThatAnUnchangedStepHides(t *testing.T) {
	for name, steps := range map[string]string{
		"a filter":       "own: {from: p, filter: g == 0}; out: {from: own, filter: key != '%d'}",
		"a repeated key": "own: {from: p, key: key, filter: g == 0}; out: {from: own, key: key, filter: key != '%d'}",
		"a route":        "parts: {from: p, route: {own: g == 0, _rest: true}}; out: {from: parts.own, filter: key != '%d'}",
	} {
		t.Run(name, func(t *testing.T) {
			job := withRows(t, overTable(fmt.Sprintf(steps, 0), outSink), 3)
			must(t, restartAs(t, job, overTable(fmt.Sprintf(steps, 2), outSink)))
			must(t, job.Commit(t.Context()))
			expect(t, "rows", output(t, job, "out"), rows{"0": {`{"g":0,"v":2}`}, "2": {`{"g":0,"v":2}`, "null"}})
		})
	}
}

// PostgreSQL takes 7 and {"g":7} for one row.
func TestPostgreSQLGetsNoTombstoneInAFormerNotation(t *testing.T) {
	pipeline := func(groups, sink string) string {
		return overTable("out: {from: p, key: '"+groups+"', aggregate: {n: count()}}",
			`to_out: {from: out, topic: out, `+sink+` postgres: {url: "postgres://127.0.0.1:1/d", table: t, key: [g, h]}}`)
	}
	before := pipeline("[g, 1]", "")
	for now, same := range map[string]bool{
		pipeline(`{"g": g, "h": 1}`, ""):               false,
		pipeline("[g, 1]", `key: '{"g": n, "h": 1}',`): false,
		pipeline("[g, 2]", ""):                         true,
		pipeline("[g, 1]", `key: '[n, 2]',`):           true,
	} {
		job := withRows(t, before, 3)
		must(t, restartAs(t, job, now))
		must(t, job.Commit(t.Context()))
		if got := output(t, job, "out"); (got.last()["[0,1]"] == nil) != same || len(got) != 4 {
			t.Errorf("got %v for\n%s", got, now)
		}

		was, is := topology.UseOf(compile(t, before), "out"), topology.UseOf(compile(t, now), "out")
		if !same && was.Keys == is.Keys {
			t.Errorf("a rebuild would delete the former keys of\n%s", now)
		}
	}
}

// keyedForPostgreSQL counts the rows of p by a column k. Without one, it keeps their keys.
func keyedForPostgreSQL(k string) string {
	const sink = `to_out: {from: out, topic: out, postgres: {url: "postgres://127.0.0.1:1/d", table: t, key: [g]}}`
	if k == "" {
		return overTable("out: {from: p, key: key, aggregate: {n: count()}}", sink)
	}
	return overTable("m: {from: p, map: {k: '"+k+"'}}; out: {from: m, key: k, aggregate: {n: count()}}", sink)
}

func withNotations(t *testing.T, k string, rows, subtasks int) *offline.Job {
	job, err := offline.Start(offline.Options{
		Graph: compile(t, keyedForPostgreSQL(k)), Groups: 8, Subtasks: subtasks, Start: wallClock,
	})
	must(t, err)
	for i := range rows {
		fields := map[string]any{"g": i, "next": i + 1, "named": map[string]any{"g": i}}
		send(t, job, event{source: "p", key: fmt.Sprintf(`{"g":%d}`, i), fields: fields})
	}
	must(t, job.Commit(t.Context()))
	return job
}

func wantDeleted(t *testing.T, job *offline.Job, wantKeys, wantDeleted int) {
	t.Helper()
	must(t, job.Commit(t.Context()))
	keys, deleted := map[string]bool{}, 0
	for _, r := range job.Output("out") {
		keys[string(r.Key)] = true
		if r.Value == nil && !deletion.IsProvisional(&r, "out") {
			deleted++
		}
	}
	if len(keys) != wantKeys || deleted != wantDeleted {
		t.Errorf("got %d keys and %d tombstones, want %d and %d", len(keys), deleted, wantKeys, wantDeleted)
	}
}

func TestTheRowsTellTheNotation(t *testing.T) {
	for _, c := range []struct {
		was, is       string
		keys, deleted int
	}{
		{"", "g", 80, 0}, {"g", "", 80, 0}, {"g", "named", 80, 0}, {"named", "g", 80, 0},
		{"named", `{"g": string(g)}`, 80, 0},
		{"g", "next", 41, 1}, {"", `{"g": next}`, 41, 1}, {`{"g": next}`, "", 41, 1},
		{"g", `"all"`, 41, 40}, {"g", `{"g": 1}`, 41, 0}, // one subtask has no row
	} {
		t.Run(c.was+" to "+c.is, func(t *testing.T) {
			job, now := withNotations(t, c.was, 40, 2), keyedForPostgreSQL(c.is)
			must(t, restartAs(t, job, now))
			wantDeleted(t, job, c.keys, c.deleted)

			var changes []topology.Change
			for _, transition := range compareStored(t, keyedForPostgreSQL(c.was), now) {
				changes = append(changes, transition.Changes...)
			}
			if !strings.Contains(fmt.Sprint(changes), "PostgreSQL may keep") {
				t.Errorf("got %v", changes)
			}
		})
	}
}

func TestASecondEditKnowsOfTheFormerNotation(t *testing.T) {
	job, named := withNotations(t, "g", 1500, 1), keyedForPostgreSQL("named")
	stopHalfway(t, job, named)
	must(t, restartAs(t, job, strings.Replace(named, "n: count()", "n: count(), c: sum(2)", 1)))
	wantDeleted(t, job, 3000, 0)
}
