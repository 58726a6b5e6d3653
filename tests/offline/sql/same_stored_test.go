package sql

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"os"
	"slices"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/topology/verb"
)

// storedBacklogPipeline has waiting records, rows with the time of their last change, and a join that
// stores when its rows can end.
const storedBacklogPipeline = `version: 1
job: same
sources:
  a: {topic: a, format: json}
  b: {topic: b, format: json}
operators:
  unique: {from: b, key: k, deduplicate: {within: 1h}}
  sums: {from: a, key: k, aggregate: {shop: max(k), n: sum(n)}, ttl: 1h, table: true, final: true}
  counts: {from: unique, key: k, aggregate: {n: count()}, ttl: 2h, table: true, final: true}
  joined: {from: sums, key: key, join: {with: counts, select: {k: left.shop, n: left.n * 100 + right.n}}}
sinks:
  result: {from: joined, topic: result}
`

// waitingSteps returns the steps that have a record in their queue in the last checkpoint.
func waitingSteps(t *testing.T, job *offline.Job) (steps []string) {
	graph := job.Options().Graph
	blueprint := graph.Blueprint()
	for step, entries := range job.State() {
		state, err := graph.StoredState(blueprint.Operator(step))
		must(t, err)
		for _, table := range state.Tables() {
			hasRecord := func(e verb.Entry) bool { return e.Table == table.Name && showsRecord(t, table, e) }
			if table.Name == "queue" && slices.ContainsFunc(entries, hasRecord) {
				steps = append(steps, step)
			}
		}
	}
	return steps
}

func showsRecord(t *testing.T, queue verb.TableSpec, e verb.Entry) bool {
	parts, err := queue.Parts(e, nil)
	must(t, err)
	return slices.ContainsFunc(parts, func(p verb.Part) bool {
		shown, err := p.Render()
		must(t, err)
		return bytes.HasPrefix(shown.JSON, []byte(`{"due":`))
	})
}

// hasTimeOfChange reads the flags of a stored row, which follow three numbers.
func hasTimeOfChange(e verb.Entry) bool {
	if e.Table != "rows" {
		return false
	}
	for range 3 {
		_, n := binary.Varint(e.Value)
		e.Value = e.Value[n:]
	}
	return e.Value[0]&8 != 0
}

func isEndOfRow(e verb.Entry) bool {
	_, suffix, _ := verb.SplitKey(e.Key)
	return e.Table == "deferred" && suffix[0] >= 2
}

// The file stands for the state of users, so it is never rewritten. WEIR_WRITE_BACKLOG=testdata/FILE
// writes a further one.
func TestAStoredBacklogContinues(t *testing.T) {
	if path := os.Getenv("WEIR_WRITE_BACKLOG"); path != "" {
		saved, err := startInBacklog(t, "job.yaml", storedBacklogPipeline).Save()
		must(t, err)
		text, err := json.Marshal(saved)
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
	}

	text, err := os.ReadFile("testdata/backlog-1.json")
	must(t, err)
	var saved offline.Saved
	must(t, json.Unmarshal(text, &saved))
	if !slices.ContainsFunc(saved.States["sums.rows"], hasTimeOfChange) ||
		!slices.ContainsFunc(saved.States["joined"], isEndOfRow) {
		t.Error("the file lacks a kind of entry")
	}

	for _, groups := range []int{saved.Groups, 5} {
		j := startClocked(t, "job.yaml", storedBacklogPipeline, 2, 3)
		j.holdBacklog()
		o := j.Options()
		o.Groups = groups
		must(t, j.Restore(saved, o))
		if steps := waitingSteps(t, j.Job); !slices.Contains(steps, "sums") || !slices.Contains(steps, "unique") {
			t.Errorf("records wait only in %v", steps)
		}

		j.catchUp()
		j.wantRows(0, true, rowsWithN(backlogKeys, 7806)...) // the sum of 1 to 12, and every second record
	}
}
