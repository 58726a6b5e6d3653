package oracle

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// grownTables has the options of a table p for each way in which its rows can be stored.
var grownTables = map[string]string{
	"without time": "table: true",
	"on arrival":   "table: true, time: {from: at, disorder: 5s, order: on_demand}",
	"in order":     "table: true, time: {from: at, disorder: 5s, order: always}",
	"claims":       "envelope: debezium, primary_key: [id]",
	"timed claims": "envelope: debezium, primary_key: [id], time: {from: at, disorder: 5s}",
}

// grownTable is a job that copies the table p, whose keys move between two partitions.
type grownTable struct {
	*offline.Job
	t        *testing.T
	debezium bool
	// written is the Kafka timestamp of the last record, and also its event time.
	written int64
}

func startGrownTable(t *testing.T, kind string) *grownTable {
	pipeline := fmt.Sprintf("sources: {p: {topic: p, format: json, %s}}\nsinks: {out: {from: p, topic: out}}\n",
		grownTables[kind])
	return &grownTable{
		Job: start(t, pipeline, 2, topology.Partitions{"p": 2}), t: t, debezium: kind == "claims" || kind == "timed claims",
		written: wallClock.Add(-time.Hour).UnixMilli(),
	}
}

// send writes a row, or deletes it. The Kafka key of a change event has a further column.
func (g *grownTable) send(partition int32, id int, deletes bool) {
	g.written++
	key, row := fmt.Append(nil, id), fmt.Appendf(nil, `{"id":%d,"at":%d}`, id, g.written)
	values := [][]byte{row}
	switch {
	case g.debezium && deletes:
		values = [][]byte{fmt.Appendf(nil, `{"op":"d","before":%s}`, row), nil}
		if id%2 == 0 { // compaction has removed the event
			values = values[1:]
		}
	case g.debezium:
		values[0] = fmt.Appendf(nil, `{"op":"c","after":%s}`, row)
	case deletes:
		values[0] = nil
	}
	if g.debezium {
		key = fmt.Appendf(nil, `{"id":%d,"shard":1}`, id)
	}
	for _, value := range values {
		_, err := g.Append("p", record.Record{Partition: partition, Key: key, Value: value, Timestamp: g.written})
		must(g.t, err)
	}
}

// pass lets a minute go by, and commits.
func (g *grownTable) pass() {
	must(g.t, g.Commit(g.t.Context()))
	g.SetClock(g.Now().Add(time.Minute))
	must(g.t, g.Commit(g.t.Context()))
}

func (g *grownTable) wantRows(want map[string]bool) {
	g.t.Helper()
	got := map[string]bool{}
	for _, r := range g.Output("out") {
		got[string(r.Key)] = true
		if r.Value == nil {
			delete(got, string(r.Key))
		}
	}
	if !maps.Equal(got, want) {
		keys := slices.Sorted(maps.Keys(got))
		g.t.Fatalf("the copy has %d rows, want %d; the first are %q", len(got), len(want), keys[:min(len(keys), 10)])
	}
}

// storedKeys counts the rows and the deleted keys in the last checkpoint.
func (g *grownTable) storedKeys() (n int) {
	for _, e := range g.State()["p.rows"] {
		if e.Table == "rows" {
			n++
		}
	}
	return n
}

func TestADeletedRowStaysDeletedThroughABacklog(t *testing.T) {
	for kind := range grownTables {
		for slow := range int32(2) {
			t.Run(fmt.Sprint(kind, slow), func(t *testing.T) {
				const deleted = 100
				g := startGrownTable(t, kind)
				for id := range deleted + 1 {
					g.send(0, id, false)
				}
				for id := range deleted {
					g.send(1, id, true)
				}

				for _, groups := range []int{0, 7} {
					g.Stall("p", slow, true)
					g.pass()
					o := g.Options()
					o.Groups = groups
					must(t, g.Restart(o))
				}
				g.pass()
				g.Stall("p", slow, false)
				g.pass()

				g.written += time.Minute.Milliseconds()
				g.send(0, 1000, false)
				g.send(1, 1001, false)
				g.pass()
				g.End()
				g.pass()
				g.wantRows(map[string]bool{"100": true, "1000": true, "1001": true})
				if n := g.storedKeys(); n != 3 {
					t.Errorf("the table stores %d keys for its 3 rows", n)
				}
			})
		}
	}
}

func TestARunningTableForgetsItsDeletedKeys(t *testing.T) {
	for kind := range grownTables {
		t.Run(kind, func(t *testing.T) {
			g := startGrownTable(t, kind)
			for id := range 100 {
				g.send(int32(id%2), id, false)
				g.send(int32(id%2), id, true)
			}
			g.pass()
			for range 2 {
				g.written += time.Minute.Milliseconds()
				g.send(0, 1000, false)
				g.send(1, 1001, false)
				g.pass()
			}
			if n := g.storedKeys(); n != 2 {
				t.Errorf("the table stores %d keys for its 2 rows", n)
			}
		})
	}
}

func TestATableOfAGrownTopicEndsWithItsLastRows(t *testing.T) {
	for _, kind := range []string{"without time", "on arrival", "in order"} {
		for seed := range testrun.Seeds(t, 100) {
			t.Run(fmt.Sprint(kind, seed), func(t *testing.T) {
				g, random, want := startGrownTable(t, kind), rand.New(rand.NewPCG(seed, 0)), map[string]bool{}
				for i := range 60 {
					id, deletes := random.IntN(12), random.IntN(2) == 0
					g.send(int32(i/30*id%2), id, deletes)
					want[fmt.Sprint(id)] = true
					if deletes {
						delete(want, fmt.Sprint(id))
					}
				}

				slow := random.Int32N(2)
				g.Stall("p", slow, true)
				g.pass()
				must(t, g.Restart(g.Options()))
				g.pass()
				g.Stall("p", slow, false)
				g.End()
				g.pass()
				g.wantRows(want)
			})
		}
	}
}

func TestTheOffsetsOfTwoTopicsDoNotOrderAKey(t *testing.T) {
	const table = "topic_pattern: 'p|q', time: {disorder: 1m}"
	for name, sinks := range map[string]string{"on arrival": "", "in order": "all: {from: p, topic: all}"} {
		t.Run(name, func(t *testing.T) {
			job := start(t, lookupIn(table, sinks), 1, topology.Partitions{"p": 1, "q": 1})
			p, q := topicPartition{"p", 0}, topicPartition{"q", 0}
			// The rows that are there at the start would be preloaded, and so be stored without their offsets.
			must(t, job.Commit(t.Context()))
			// The new rows get lower offsets than the old ones, and are due within the disorder.
			for _, key := range []string{"a", "b", "changed", "deleted"} {
				p.write(t, job, 10, key, "old")
			}
			must(t, job.Commit(t.Context()))
			q.write(t, job, 20, "changed", "new")
			q.write(t, job, 20, "deleted", "")
			p.write(t, job, 200, "a", "later")
			q.write(t, job, 200, "b", "later")
			expectNewRows(t, job, "changed")
		})
	}
}
