package oracle

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// composedInput returns the content of the table fixed, and all other events.
func composedInput(random *rand.Rand, sources []*composedNode) (first, events []event) {
	for _, n := range sources {
		generated := generate(random, stream{
			source: n.name, partitions: 1 + random.IntN(3), count: 30, start: 1e6, step: 4, disorder: 5, keys: 4,
			table: n.table || random.IntN(3) == 0, // which gives a stream tombstones
			fields: func(random *rand.Rand, value map[string]any) {
				value["t"], value["v"], value["g"] = 100*value["t"].(int64), random.IntN(8), random.IntN(4)
				if random.IntN(15) == 0 {
					value["g"] = nil
				}
			},
		})
		for i := range generated { // the keys are the values of g, so that joins find matches
			generated[i].key = strings.TrimPrefix(generated[i].key, "k")
		}
		if n.name == "fixed" {
			first = generated
		} else {
			dateDeletes(generated, n.name, 100)
			events = append(events, generated...)
		}
	}
	return first, events
}

// runUndisturbed runs a pipeline in one subtask, with all its input there at the start.
func runUndisturbed(t *testing.T, pipeline string, events []event) *offline.Job {
	t.Helper()
	return runGraph(t, compile(t, pipeline), events)
}

func runGraph(t *testing.T, graph *topology.Graph, events []event) *offline.Job {
	t.Helper()
	partitions := topology.Partitions{}
	for _, e := range events {
		partitions[e.source] = max(partitions[e.source], e.partition+1)
	}
	job, err := offline.Start(offline.Options{Graph: graph, Partitions: partitions, Start: wallClock})
	must(t, err)
	send(t, job, events...)
	job.End()
	must(t, job.Commit(t.Context()))
	return job
}

// wholeRecords returns the values of a topic with their timestamps and headers. Records without a key
// have no order.
func wholeRecords(job *offline.Job, topic string, ordered bool) rows {
	all := rows{}
	for _, r := range job.Output(topic) {
		all[string(r.Key)] = append(all[string(r.Key)], fmt.Sprintf("%s at %d %s", r.Value, r.Timestamp, r.Headers))
	}
	slices.Sort(all[""])
	if ordered {
		return all
	}
	return all.sorted()
}

func headerOf(r *record.Record, name string) string {
	if i := slices.IndexFunc(r.Headers, func(h record.Header) bool { return string(h.Key) == name }); i >= 0 {
		return string(r.Headers[i].Value)
	}
	return ""
}

// expectLateAtSource fails unless each late record stems from an event that was late in its partition.
func expectLateAtSource(t *testing.T, job *offline.Job, events []event) {
	t.Helper()
	for _, r := range job.Output("late") {
		id := headerOf(&r, "weir.source") + "-" + headerOf(&r, "weir.partition") + "-" + headerOf(&r, "weir.offset")
		if !slices.ContainsFunc(events, func(e event) bool { return e.id() == id && e.late() }) {
			t.Fatalf("%s has become late between operators: %s", r.Value, r.Headers)
		}
	}
}

// runComposed runs a random pipeline with and without faults.
func runComposed(t *testing.T, random *rand.Rand, untimed bool) (
	got, want *offline.Job, sinks []*composedNode, events []event,
) {
	t.Helper()
	pipeline, sources, sinks := compose(random, untimed)
	graph, err := parse(pipeline)
	if err != nil && (strings.Contains(err.Error(), "preloads the table") ||
		strings.Contains(err.Error(), "may be the key or a field")) {
		return runComposed(t, random, untimed) // compose does not avoid these mistakes
	}
	first, events := composedInput(random, sources)
	got = runWithFaults(t, random, pipeline, first, events)
	return got, runGraph(t, graph, slices.Concat(first, events)), sinks, events
}

// dropFurtherRowErrors removes the dead letters of a table's rows that only job has. Its further checkpoints
// find rows that fail before they are taken back.
func dropFurtherRowErrors(job *offline.Job, written, expected rows) {
	ofTable := func(letter string) bool {
		return slices.ContainsFunc(job.Options().Graph.Operators, func(o topology.OperatorNode) bool {
			header := "{weir.operator " + o.Name
			return o.In.Table && (strings.Contains(letter, header+"}") || strings.Contains(letter, header+"."))
		})
	}
	for key, letters := range written {
		written[key] = slices.DeleteFunc(letters, func(letter string) bool {
			return ofTable(letter) && !slices.Contains(expected[key], letter)
		})
		if len(written[key]) == 0 {
			delete(written, key)
		}
	}
}

func TestRandomPipelinesGiveTheSameResultsUnderFaults(t *testing.T) {
	forSeeds(t, 20, func(t *testing.T, random *rand.Rand) {
		got, want, sinks, events := runComposed(t, random, false)
		for _, n := range append(sinks, &composedNode{name: "late"}, &composedNode{name: "dead"}) {
			written, expected := wholeRecords(got, n.name, n.ordered), wholeRecords(want, n.name, n.ordered)
			if n.name == "dead" {
				dropFurtherRowErrors(got, written, expected)
			}
			expect(t, n.name, written, expected)
			for _, r := range got.Output(n.name) {
				if r.Timestamp < 0 {
					t.Fatalf("%s: %s has the timestamp %d", n.name, r.Value, r.Timestamp)
				}
			}
		}
		expectLateAtSource(t, got, events)
	})
}

func TestRandomPipelinesOfTablesWithoutTimeEndWithTheSameRows(t *testing.T) {
	forSeeds(t, 6, func(t *testing.T, random *rand.Rand) {
		got, want, sinks, _ := runComposed(t, random, true)
		for _, n := range sinks {
			expect(t, n.name, output(t, got, n.name).last(), output(t, want, n.name).last())
		}
	})
}
