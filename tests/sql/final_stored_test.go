package sql

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"testing"

	"github.com/weirstream/weir/internal/tool/offline"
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

// A job that continues from a stored checkpoint has the results of one that never stopped, and frees
// the same state. The files stand for the state of users: WEIR_WRITE_STATE writes only a missing one.
func TestStoredFinalRowsContinue(t *testing.T) {
	events := lifeEvents(rand.New(rand.NewPCG(1, 0)), []int{lifeTTL + 1})
	before, after := events[:60], events[60:200]

	for path, clock := range map[string]string{
		"testdata/final-1.json":       "",
		"testdata/final-timed-1.json": ", time: {from: ts, disorder: 1s}",
	} {
		t.Run(path, func(t *testing.T) {
			o := load(t, "job.yaml", fmt.Sprintf(finalPipeline, clock))
			o.Groups = 2
			whole, restored := startLives(t, o), startLives(t, o)
			for _, e := range before {
				commitLives(t, whole, e)
				e.appendTo(t, restored, 1)
			}

			must(t, restored.Restore(storedCheckpoint(t, path, whole), restored.Options()))
			for _, e := range after {
				commitLives(t, whole, e)
				commitLives(t, restored, e)
			}

			requireSameRows(t, lifeResult(restored), lifeResult(whole))
			if got, want := countEntries(restored), countEntries(whole); !maps.Equal(got, want) {
				t.Errorf("the steps have %v entries, want %v", got, want)
			}
		})
	}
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
