package oracle

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

// Rows move between the groups of sizes while that table is scanned. Their number never changes, so
// any other total comes from a scan that mixes two points in time. One subtask reads the topic, and
// the other has all state.
func TestAComputedTableIsScannedAtOneEventTime(t *testing.T) {
	const (
		size    = 2000
		idle    = `idle: {from: p, filter: "false"}`
		sink    = "to_idle: {from: idle, topic: idle}"
		readers = "; sizes: {from: p, key: g, aggregate: {n: count()}}; out: {from: sizes, key: '0', aggregate: {n: sum(n)}}"
	)
	var keys []string
	for i := 0; len(keys) < size; i++ {
		if record.GroupOf(fmt.Append(nil, i), 2) == 1 {
			keys = append(keys, fmt.Sprint(i))
		}
	}
	for _, rules := range []bool{false, true} {
		t.Run(fmt.Sprint("rules=", rules), func(t *testing.T) {
			random := rand.New(rand.NewPCG(1, 1))
			options := func(operators, sinks string) offline.Options {
				text := strings.Replace(overTable(operators, sinks), "table: true",
					"table: true, time: {from: t, disorder: 0s, idle: never}", 1)
				return offline.Options{Graph: compile(t, optimizer(rules, false)+text), Groups: 2, Subtasks: 2, Random: random}
			}
			job, err := offline.Start(options(idle, sink))
			must(t, err)
			put := func(key, group, time int) {
				send(t, job, event{source: "p", key: keys[key], fields: map[string]any{"g": keys[group], "t": time}})
			}
			for i := range size {
				put(i, i, 1)
			}
			put(0, 0, 10)
			must(t, job.Commit(t.Context()))
			must(t, job.Restart(options(idle+readers, sink+"; "+outSink)))
			for i := range 2000 {
				put(random.IntN(size), random.IntN(size), 20+i)
				if i%20 == 0 {
					must(t, job.Step(t.Context(), 1))
				}
			}
			job.End()
			must(t, job.Commit(t.Context()))
			expect(t, "totals", output(t, job, "out"), rows{"0": {`{"n":2000}`}})
		})
	}
}

func TestABackfillDoesNotRestoreThePrunedFieldsOfHeldRecords(t *testing.T) {
	lookup := func(field string) string {
		// The filter makes the table keep v, which the join drops at first.
		text := overTable("valued: {from: p, filter: v != nil}; "+
			"out: {from: s, key: key, join: {with: valued, select: {a: left.a, x: "+field+"}}}", outSink)
		return optimizer(true, true) + strings.Replace(text, "dead_letter, dead_letter: dead", "drop", 1)
	}
	job := withRows(t, lookup("right.g"), 1)
	job.Stall("p", 0, true)
	send(t, job, event{source: "p", key: "1"}, event{
		source: "s", key: "0", fields: map[string]any{"a": 1, "b": unreadText},
	})
	must(t, job.Restart(job.Options()))
	must(t, job.Commit(t.Context()))
	job.Stall("p", 0, false)
	if err := restartAs(t, job, lookup("left.b")); err == nil || !strings.Contains(err.Error(), "prune_state") {
		must(t, job.Commit(t.Context()))
		t.Fatalf("got %v and the results %v, want a refusal", err, output(t, job, "out"))
	}
	must(t, restartAs(t, job, lookup("right.v")))
	must(t, job.Commit(t.Context()))
	expect(t, "lookups", output(t, job, "out"), rows{"0": {`{"a":1,"x":2}`}})
}
