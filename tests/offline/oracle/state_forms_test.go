package oracle

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
)

// formsPipeline returns a pipeline with the operator o. extra is a further column of the stream rows.
func formsPipeline(extra, operator string) string {
	return `
x-source: &source {format: json, time: {from: t, disorder: 15ms, idle: never}, on_late: drop, on_error: dead_letter, dead_letter: dead}
sources:
  a: {<<: *source, topic: a}
  b: {<<: *source, topic: b}
operators:
  rows: {from: a, map: {` + extra + `id: id, on: on, v: v}}
  o: {from: rows, key: on, ` + operator + `}
sinks:
  out: {from: o, topic: out}
  copy: {from: b, topic: copy}
`
}

func formsEvents(random *rand.Rand) []event {
	s := stream{source: "a", partitions: 1, count: 150, start: -100, step: 4, disorder: 15, keys: 3}
	s.fields = func(random *rand.Rand, value map[string]any) {
		value["on"], value["v"] = fmt.Sprint("k", random.IntN(2)), random.IntN(20)
	}
	const pairs = 90
	var left, events []event
	for len(left) < pairs { // the length is random
		left = generate(random, s)
	}
	for _, e := range left[:pairs] {
		twin := e
		twin.source = "b"
		events = append(events, e, twin)
	}
	return events
}

// shownEntries returns the rows, panes or waiting records that "weir state" shows for the operator o.
func shownEntries(t *testing.T, job *offline.Job) (shown []string) {
	state, err := job.Options().Graph.StoredState(job.Plan().Blueprint().Operator("o"))
	must(t, err)
	tables := state.Tables()[:1]
	if tables[0].Render == nil { // the queue of a window, which its panes follow
		tables = state.Tables()[1:3]
	}
	for _, table := range tables {
		for _, text := range renderTable(t, table, job.State()["o"]) {
			for item := range strings.SplitSeq(strings.Trim(text, "[{}]"), "}},{") {
				shown = append(shown, table.Name+" "+item)
			}
		}
	}
	slices.Sort(shown)
	return shown
}
