package connectors

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/weirstream/weir/internal/tool/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

func routed(t *testing.T, table bool) *topology.Graph {
	return graph(t, fmt.Sprintf(`sources: {s: {topic: in, format: json, table: %t, on_error: dead_letter, dead_letter: dead}},
 sinks: {o: {from: s, topic_from: to, topics: [A], topic_pattern: '[a-z]+', headers: {h: '1'}, format: csv, csv: {columns: n}}}`, table))
}

func to(topic string, n int) string { return fmt.Sprintf(`{"to":%q,"n":%d}`, topic, n) }

func TestOtherTopicsAreRecordErrors(t *testing.T) {
	j := start(t, offline.Options{Graph: routed(t, false), Subtasks: 3})
	j.send(to("A", 1), to("b", 2))
	must(t, j.Restart(offline.Options{Graph: routed(t, false), Subtasks: 2, Partitions: topology.Partitions{"b": 6, "odd": 7}}))
	j.send(to("b", 3), to("B", 0), to("in", 0), to("dead", 0), to("odd", 0), `{"to":1}`, "-", "{")
	j.expect("A", "1")
	j.expect("b", "3")
	j.expectErrors("does not exist", "does not permit", "another use", "another use", "7 partitions", "not a string", "tombstone", "not JSON")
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
		Graph: routed(t, false), Unaligned: true, Random: rand.New(rand.NewPCG(1, 2)), Partitions: topology.Partitions{"y": 1, "z": 6},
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
	j := start(t, offline.Options{Graph: graph(t, `sources: {s: {topic: in, format: json, table: true}}, sinks: {all: {from: s, topic: all}}`)})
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

		"topic_from: a, topic_pattern: a.*, format: avro":                  "subjects cannot be named",
		"topic_from: a, topics: [a], deliver: {url: 'http://127.0.0.1:1'}": "reads one topic back",
	})
}
