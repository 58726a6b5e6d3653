package sql

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
)

// finalPipeline has each step that stores something about final rows.
const finalPipeline = `version: 1
job: lives
sources:
  events: {topic: events, format: json%s}
operators:
  sums: {from: events, key: k, aggregate: {id: max(k), n: sum(n)}, ttl: 4s, table: true, final: true}
  groups: {from: sums, key: id - id %% 12, aggregate: {n: min(n) + max(n)}, ttl: 4s}
  lists: {from: sums, key: id - id %% 12, top: {n: 2, by: [n]}, ttl: 4s}
  best: {from: lists, map: {n: "top[0].n"}}
  primary: {from: groups, key: key, join: {with: sums, type: left, select: {n: right.n}}}
  foreign: {from: sums, key: id - n %% 7, join: {with: sums, type: left, select: {n: right.n}}}
  regular: {from: sums, key: id, join: {with: events, key: k, type: left, ttl: 12s, select: {n: right.n}}}
  of_groups: {from: groups, map: {step: '"groups"', n: int(n)}}
  of_best: {from: best, map: {step: '"best"', n: int(n)}}
  of_primary: {from: primary, map: {step: '"primary"', n: "int(n ?? 0)"}}
  of_foreign: {from: foreign, map: {step: '"foreign"', n: "int(n ?? 0)"}}
  of_regular: {from: regular, map: {step: '"regular"', n: "int(n ?? 0)"}}
  of_events: {from: events, map: {step: '"events"', n: int(n)}}
  merged:
    from: [of_groups, of_best, of_primary, of_foreign, of_regular, of_events]
    merge: [a, b, c, d, e, f]
    ttl: 4s
  totals: {from: merged, key: step, aggregate: {rows: count(), n: sum(n), most: max(n)}}
sinks:
  result: {from: totals, topic: result}
`

// waitingPipeline has the steps in which a final change waits for the watermark. The disorder of
// slow keeps those changes waiting at each checkpoint.
const waitingPipeline = `version: 1
job: lives
sources:
  events: {topic: events, format: json, time: {from: ts, disorder: 1s, order: on_demand}}
  slow: {topic: events, format: json, time: {from: ts, disorder: 6s, order: on_demand}}
operators:
  sums: {from: events, key: k, aggregate: {id: max(k), n: sum(n)}, ttl: 4s, table: true, final: true, order: arrival}
  lows: {from: slow, key: k, aggregate: {id: max(k), n: min(n)}, ttl: 4s, table: true, final: true, order: arrival}
  primary: {from: sums, key: key, join: {with: lows, select: {id: left.id + 1000, n: left.n + right.n}}}
  foreign: {from: lows, key: id - 1, join: {with: sums, select: {id: left.id + 2000, n: left.n + right.n}}}
  of_sums: {from: sums, map: {id: int(id), n: int(n)}}
  of_primary: {from: primary, map: {id: int(id), n: int(n)}}
  of_foreign: {from: foreign, map: {id: int(id), n: int(n)}}
  merged: {from: [of_sums, of_primary, of_foreign], merge: [a, b, c]}
  last: {from: merged, key: id, last_row: true}
  totals: {from: last, key: id - id % 1000, aggregate: {rows: count(), n: sum(n)}}
sinks:
  result: {from: totals, topic: result}
`

// deadlinePipeline has each step with final_at.
const deadlinePipeline = `version: 1
job: lives
sources:
  events: {topic: events, format: json, time: {from: ts, disorder: 1s}, on_late: fail}
operators:
  rows: {from: events, map: {k: k, n: n, w: ts - ts % 7000 + 7000}}
  sums:
    {from: rows, key: "[w, k]", aggregate: {ends: max(w), n: sum(n) + count_distinct(n)}, table: true, final_at: w}
  groups: {from: sums, key: ends, aggregate: {n: min(n)}, final_at: ends}
  lists: {from: sums, key: ends, top: {n: 2, by: [n]}, final_at: ends}
  firsts: {from: rows, key: w, top: {n: 2, by: [n]}, table: true, final_at: w}
  pairs:
    from: rows
    key: w
    join: {with: sums, key: ends, on: left.k % 4 == right.n % 4, ttl: forever, select: {n: right.n}}
    final_at: left.w ?? right.ends
  of_groups: {from: groups, map: {step: '"groups"', n: int(n)}}
  of_lists: {from: lists, map: {step: '"lists"', n: "int(top[0].n)"}}
  of_firsts: {from: firsts, map: {step: '"firsts"', n: "int(top[0].n)"}}
  of_pairs: {from: pairs, map: {step: '"pairs"', n: int(n)}}
  merged: {from: [of_groups, of_lists, of_firsts, of_pairs], merge: [a, b, c, d]}
  totals: {from: merged, key: step, aggregate: {rows: count(), n: sum(n)}}
sinks:
  result: {from: totals, topic: result}
`

// estimatePipeline stores an estimated watermark.
const estimatePipeline = `version: 1
job: lives
sources:
  events: {topic: events, format: json}
operators:
  sums: {from: events, key: k, aggregate: {n: sum(n)}, ttl: 4s, table: true, final: true}
  totals: {from: sums, key: n % 2, aggregate: {rows: count()}}
sinks:
  result: {from: totals, topic: result}
`

// A job that continues from a stored checkpoint has the results of one that never stopped, and frees
// the same state. The files stand for the state of users: WEIR_WRITE_STATE writes only a missing one.
func TestStoredFinalRowsContinue(t *testing.T) {
	testrun.Slow(t)
	events := lifeEvents(rand.New(rand.NewPCG(1, 0)), []int{lifeTTL + 1})
	// A part of a change always waits in waitingPipeline, so a restored sink is silent for 30 seconds.
	// Half of the later events must take longer than that.
	before, after := events[:60], events[60:340]

	for path, stored := range map[string]struct {
		pipeline string
		// tables must be in the file, with the bytes that are written today.
		tables []string
		// wrong are the totals that the writer of the file had got wrong. They must grow as the right ones do.
		wrong []string
	}{
		"testdata/final-1.json":         {pipeline: fmt.Sprintf(finalPipeline, ""), wrong: []string{"foreign", "regular"}},
		"testdata/final-2.json":         {pipeline: fmt.Sprintf(finalPipeline, ""), tables: []string{"sums.rows rows"}},
		"testdata/final-timed-1.json":   {pipeline: fmt.Sprintf(finalPipeline, ", time: {from: ts, disorder: 1s}")},
		"testdata/final-waiting-1.json": {pipeline: waitingPipeline, wrong: []string{"2000"}},
		"testdata/final-waiting-2.json": {pipeline: waitingPipeline, wrong: []string{"2000"}},
		"testdata/final-waiting-3.json": {
			pipeline: waitingPipeline, tables: []string{"primary deferred", "foreign deferred", "last rows"},
		},
		"testdata/final-at-1.json":       {pipeline: deadlinePipeline, tables: []string{"groups used", "firsts used"}},
		"testdata/final-at-2.json":       {pipeline: deadlinePipeline, tables: []string{"sums values"}},
		"testdata/final-estimate-1.json": {pipeline: estimatePipeline},
		"testdata/final-estimate-2.json": {pipeline: estimatePipeline, tables: []string{"sums queue"}},
	} {
		t.Run(path, func(t *testing.T) {
			o := load(t, "job.yaml", stored.pipeline)
			o.Groups = 2
			whole, restored := startLives(t, o), startLives(t, o)
			for _, e := range before {
				commitLives(t, whole, e)
				e.appendTo(t, restored, 1)
			}

			must(t, restored.Restore(storedCheckpoint(t, path, whole), restored.Options()))
			for _, table := range stored.tables {
				if got, want := entriesOf(restored, table), entriesOf(whole, table); len(got) == 0 || !maps.Equal(got, want) {
					t.Errorf("the file has %q in %s, want %q", got, table, want)
				}
			}

			requireSameRows(t, continueLives(t, restored, after, stored.wrong), continueLives(t, whole, after, stored.wrong))
			if got, want := countEntries(restored), countEntries(whole); !maps.Equal(got, want) {
				t.Errorf("the steps have %v entries, want %v", got, want)
			}
		})
	}
}

// continueLives returns the results after further events. For the keys in wrong, it returns how much
// the second half of the events has added.
func continueLives(t *testing.T, job *offline.Job, events []lifeEvent, wrong []string) map[string]string {
	var middle map[string]string
	for i, e := range events {
		if i == len(events)/2 {
			middle = lifeResult(job)
		}
		commitLives(t, job, e)
	}

	rows := lifeResult(job)
	for _, key := range wrong {
		var was, is struct{ Rows, N int }
		must(t, json.Unmarshal([]byte(middle[key]), &was))
		must(t, json.Unmarshal([]byte(rows[key]), &is))
		rows[key] = fmt.Sprint(is.Rows-was.Rows, " more rows with ", is.N-was.N)
	}
	return rows
}

func storedCheckpoint(t *testing.T, path string, writer *offline.Job) (saved offline.Saved) {
	if _, err := os.Stat(path); err != nil && os.Getenv("WEIR_WRITE_STATE") != "" {
		current, err := writer.Save()
		must(t, err)
		text, err := json.Marshal(current)
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
	}

	text, err := os.ReadFile(path)
	must(t, err)
	must(t, json.Unmarshal(text, &saved))
	return saved
}

// entriesOf returns a table, which is named as in countEntries.
func entriesOf(job *offline.Job, table string) map[string]string {
	values := map[string]string{}
	for name, entries := range job.State() {
		for _, e := range entries {
			if name+" "+e.Table == table {
				values[string(e.Key)] = string(e.Value)
			}
		}
	}
	return values
}

// countEntries skips the queues, whose pages depend on when a job has started.
func countEntries(job *offline.Job) map[string]int {
	counts := map[string]int{}
	for name, entries := range job.State() {
		for _, e := range entries {
			if e.Table != "queue" {
				counts[name+" "+e.Table]++
			}
		}
	}
	return counts
}
