package oracle

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
)

// editDistinctFields runs each version of an aggregate on a part of the events.
func editDistinctFields(t *testing.T, events []event, versions ...string) *offline.Job {
	t.Helper()
	var job *offline.Job
	for i, version := range versions {
		pipeline := "sources: {a: {topic: a, format: json}}\noperators: {o: {from: a, key: k, " + version + "}}\n" +
			"sinks: {out: {from: o, topic: out}}"
		if job == nil {
			job = start(t, pipeline, 1, nil)
		}
		must(t, job.Commit(t.Context()))
		o := job.Options()
		o.Graph, o.Groups, o.DropState, o.AcceptNulls = compile(t, pipeline), 2+i, true, true
		must(t, job.Restart(o))
		send(t, job, events[len(events)*i/len(versions):len(events)*(i+1)/len(versions)]...)
	}
	must(t, job.Commit(t.Context()))
	return job
}

// With a TTL, each field has a table of its own. Without one, several fields share a table.
func TestDistinctValuesSurviveEdits(t *testing.T) {
	const all, half, third = "all: count_distinct(v)", "half: 'count_distinct(t % 2 == 0 ? v : nil)'",
		"third: 'count_distinct(t % 3 == 0 ? v : nil)'"
	const ttl = ", ttl: 1h"
	version := func(fields ...string) string { return "aggregate: {" + strings.Join(fields, ", ") + "}" }
	var many []string
	for i := range 9 {
		many = append(many, fmt.Sprintf("m%d: count_distinct(v + %[1]d)", i))
	}
	var events []event
	random := rand.New(rand.NewPCG(1, 2))
	for i := range 150 {
		events = append(events, event{source: "a", fields: map[string]any{"k": random.IntN(2), "t": i, "v": random.IntN(20)}})
	}

	first := version(all, half, third)
	for name, edited := range map[string]string{
		"reordered":      version(third, "n: count()", all, half),
		"dropped":        version(half, third),
		"a second byte":  version(append(many, half, all)...),
		"other argument": version(all, "half: count_distinct(v + 3)", third),
		"other function": version("all: max(v)", half, third),
		"formula":        version(third, "twice: 2 * count_distinct(v)"),
		"one left":       version(half),
		"none left":      version("n: count()"),
		"TTL":            first + ttl,
	} {
		shared := editDistinctFields(t, events, first, edited, first)
		separate := editDistinctFields(t, events, first+ttl, strings.TrimSuffix(edited, ttl)+ttl, first+ttl)
		expect(t, name, output(t, shared, "out"), output(t, separate, "out"))
		if got, other := entriesOfKeys(shared, "o"), entriesOfKeys(separate, "o"); 3*got >= 2*other {
			t.Errorf("%s: the shared table leaves %d entries of %d", name, got, other)
		}
	}
}
