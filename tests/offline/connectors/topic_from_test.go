package connectors

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

func routed(t *testing.T, table bool) *topology.Graph {
	return graph(t,
		fmt.Sprintf(`sources: {s: {topic: in, format: json, table: %t, on_error: dead_letter, dead_letter: dead}},
 sinks: {o: {from: s, topic_from: to, topics: [A], topic_pattern: '[a-z]+', headers: {h: '1'}, format: csv, csv: {columns: n}}}`,
			table))
}

func to(topic string, n int) string { return fmt.Sprintf(`{"to":%q,"n":%d}`, topic, n) }

func TestOtherTopicsAreRecordErrors(t *testing.T) {
	j := start(t, offline.Options{Graph: routed(t, false), Subtasks: 3})
	j.send(to("A", 1), to("b", 2))
	must(t, j.Restart(offline.Options{
		Graph: routed(t, false), Subtasks: 2, Partitions: topology.Partitions{"b": 6, "odd": 7},
	}))
	j.send(to("b", 3), to("B", 0), to("in", 0), to("dead", 0), to("odd", 0), `{"to":1}`, "-", "{")
	j.expect("A", "1")
	j.expect("b", "3")
	j.expectErrors("does not exist", "does not permit", "another use", "another use", "7 partitions", "not a string",
		"tombstone", "not JSON")
}

func TestARowMovesBetweenTopics(t *testing.T) {
	j := start(t, offline.Options{Graph: routed(t, true), Subtasks: 2, Partitions: topology.Partitions{"b": 3}})
	j.send(to("A", 1), to("A", 2), to("b", 3), to("X", 4), to("A", 5), "-")
	j.expect("A", "1", "2", "-", "5", "-")
	j.expect("b", "3", "-")
	j.expect("dead", to("X", 4))
}

// Each restart adds a topic that sorts first, and so changes the indexes of the others.
func TestRecordsInFlightKeepTheirTopics(t *testing.T) {
	o := offline.Options{
		Graph: routed(t, false), Unaligned: true, Random: rand.New(rand.NewPCG(1, 2)),
		Partitions: topology.Partitions{"y": 1, "z": 6},
	}
	j, want, restored := start(t, o), map[string][]string{}, false
	for round := range 20 {
		for n := range 30 {
			topic := []string{"A", "y", "z"}[n%3]
			_, err := j.Append("in", record.Record{Key: []byte("k"), Value: []byte(to(topic, round*100+n))})
			must(t, err)
			want[topic] = append(want[topic], fmt.Sprint(round*100+n))
		}
		must(t, j.Step(t.Context(), 20))
		must(t, j.Checkpoint(t.Context()))
		restored = restored || j.HasInFlight()
		o.Subtasks, o.Partitions[string(rune('x'-round))] = 1+round%4, 2
		must(t, j.Restart(o))
	}
	must(t, j.Commit(t.Context()))
	for topic, values := range want {
		j.expect(topic, values...)
	}
	if !restored {
		t.Error("no checkpoint had records in flight")
	}
}

func TestANewRoutedSinkGetsAllRows(t *testing.T) {
	j := start(t, offline.Options{
		Graph: graph(t, `sources: {s: {topic: in, format: json, table: true}}, sinks: {all: {from: s, topic: all}}`),
	})
	j.send(to("A", 1))
	must(t, j.Restart(offline.Options{Graph: routed(t, true)}))
	must(t, j.Commit(t.Context()))
	j.expect("A", "1")
}

func TestTopicFromMistakes(t *testing.T) {
	refused(t, `kafka: {ledger: log}, sources: {s: {topic: in, format: json, table: true}, p: {topic_pattern: 'p.*'}},
 sinks: {o: {from: s, $}}`, map[string]string{
		"topic_from: a":                     "topics: is missing",
		"topic: value.type, topics: [a]":    "topic_from: is missing",
		"topic: 'events-{{type}}'":          "use topic_from",
		"topic_from: a, topic: b":           "conflicts with topic",
		"topic_from: a, topics: [in]":       "feed itself",
		"topic_from: a, topics: [p1]":       "feed itself",
		"topic_from: a, topics: [log]":      "ledger",
		"topic_from: a, topic_pattern: l.*": "ledger",
		"topic_from: a, topics: [a/b]":      "not a valid topic name",
		"topic_from: '1', topics: [a]":      "expected a string",
		"topic_from: topic, topics: [a]":    "not part of a row",

		"topic_from: a, topic_pattern: 'far:.*'":                                   "can only read",
		"topic_from: a, topics: [a], files: {path: 'file:///lake', format: jsonl}": "reads one topic back",
		"topic_from: a, topic_pattern: a.*, format: avro":                          "subjects cannot be named",
		"topic_from: a, topics: [a], deliver: {url: 'http://127.0.0.1:1'}":         "reads one topic back",
	})
}

// The row k of the table is in the topic a. The tombstone of a backfill must not reach the topic b
// while another sink may have a row k there.
func TestABackfillSparesATopicOfAnotherSink(t *testing.T) {
	for sinks, want := range map[[2]string][]string{
		{"topics: [a, b]", "topic: b"}:                                  {to("a", 1)},
		{"topic_pattern: a|b", `topic_from: '"b"', topic_pattern: b.*`}: {to("a", 1)},
		{"topic_pattern: a.*", `topic_from: '"b"', topic_pattern: b.*`}: {to("a", 1), "-"},
	} {
		with := func(filter string) offline.Options {
			return offline.Options{Partitions: topology.Partitions{"a": 1, "b": 1}, Graph: graph(t, fmt.Sprintf(`
 sources: {s: {topic: in, format: json, table: true}}, operators: {f: {from: s, filter: %s}},
 sinks: {o: {from: f, topic_from: to, %s}, other: {from: s, %s}}`, filter, sinks[0], sinks[1]))}
		}
		j := start(t, with("n > 0"))
		j.send(to("a", 1))
		must(t, j.Restart(with("n > 1")))
		must(t, j.Commit(t.Context()))
		j.expect("a", want...)
		j.expect("b", to("a", 1))
	}
}

func TestEachListedTopicNeedsTheMemoryOfASink(t *testing.T) {
	const source = "parallelism: 4, sources: {s: {topic: in, format: json}}, "
	one, err := parse(source + "sinks: {o: {from: s, topic_from: to, topics: [a, b]}}")
	must(t, err)
	two, err := parse(source + "sinks: {a: {from: s, topic: a}, b: {from: s, topic: b}}")
	must(t, err)
	if got, want := one.MemoryNeeded(), two.MemoryNeeded(); got != want {
		t.Errorf("the job needs %s, want %s", got, want)
	}
}

func TestCSVAndTopicsAroundFusedSteps(t *testing.T) {
	j := start(t, offline.Options{Subtasks: 3, Partitions: topology.Partitions{"a": 3, "b": 2}, Graph: graph(t, `
 sources: {s: {topic: in, format: csv, fields: {to: string, n: int}, on_error: dead_letter, dead_letter: dead}},
 operators: {m: {from: s, map: {to: to, n: n + 1}}, f: {from: m, filter: n > 1}, twice: {from: s, map: {n: n * 2}}},
 sinks: {o: {from: f, key: to, topic_from: to, topics: [a, b]}, rows: {from: twice, topic: rows, format: csv}}`)})
	j.send("a,0", "a,1", "b,2", to("b", 9))
	j.expect("a", to("a", 2))
	j.expect("b", to("b", 3))
	j.expect("rows", "0", "2", "4")
	j.expect("dead", to("b", 9))
}
