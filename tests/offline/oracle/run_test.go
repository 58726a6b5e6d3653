package oracle

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// wallClock is the virtual clock at the start, and the Kafka timestamp of generated records.
var wallClock = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

// forSeeds runs test with n seeds.
func forSeeds(t *testing.T, n int, test func(t *testing.T, random *rand.Rand)) {
	t.Helper()
	first := 0
	if seed, err := strconv.Atoi(os.Getenv("WEIR_SEED")); err == nil {
		first, n = seed, 1
	}
	n = int(testrun.Seeds(t, uint64(n)))
	for seed := first; seed < first+n; seed++ {
		if !t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { test(t, rand.New(rand.NewPCG(uint64(seed), 28))) }) {
			return
		}
	}
}

func must(t testing.TB, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

// preamble has the settings that every pipeline file needs.
const preamble = "version: 1\njob: oracle\nkafka: {brokers: [127.0.0.1:1]}\ncheckpoint: {store: file:///unused}\n"

// parse compiles the sections sources, operators and sinks.
func parse(pipeline string) (*topology.Graph, error) {
	c, err := config.Parse("pipeline.yaml", []byte(preamble+pipeline), nil)
	if err != nil {
		return nil, err
	}
	return c.Graph, nil
}

func compile(t testing.TB, pipeline string) *topology.Graph {
	t.Helper()
	graph, err := recentGraphs.get(t, pipeline)
	must(t, err)
	return graph
}

// start starts a job whose topics have one partition unless partitions says otherwise.
func start(t testing.TB, pipeline string, subtasks int, partitions topology.Partitions) *offline.Job {
	t.Helper()
	job, err := offline.Start(offline.Options{
		Graph: compile(t, pipeline), Subtasks: subtasks, Partitions: partitions, Start: wallClock,
	})
	must(t, err)
	return job
}

// send appends events to the topics of their sources.
func send(t testing.TB, job *offline.Job, events ...event) {
	t.Helper()
	for _, e := range events {
		r := record.Record{Key: []byte(e.key), Value: e.value(), Partition: int32(e.partition)}
		r.Timestamp = cmp.Or(e.written, job.Now().UnixMilli())
		_, err := job.Append(e.source, r)
		must(t, err)
	}
}

// runWithFaults runs a pipeline to the end of its input, with random checkpoints, crashes and changes
// of the parallelism and of the number of key groups. The events in first are there at the start. The
// others arrive meanwhile.
func runWithFaults(t testing.TB, random *rand.Rand, pipeline string, first, events []event) *offline.Job {
	t.Helper()
	t.Log(pipeline)
	return runGraphsWithFaults(t, random, []*topology.Graph{compile(t, pipeline)}, first, events)
}

// runGraphsWithFaults is runWithFaults with the next of the graphs after each crash.
func runGraphsWithFaults(
	t testing.TB, random *rand.Rand, graphs []*topology.Graph, first, events []event,
) *offline.Job {
	t.Helper()
	starts := 0
	o := offline.Options{Partitions: topology.Partitions{}, Start: wallClock, Random: random, Groups: 6}
	for _, e := range slices.Concat(first, events) {
		o.Partitions[e.source] = max(o.Partitions[e.source], e.partition+1)
	}
	vary := func() {
		o.Graph, starts = graphs[starts%len(graphs)], starts+1
		o.Subtasks, o.Unaligned, o.ReadAhead = 1+random.IntN(4), random.IntN(2) == 0, 1<<(4+4*random.IntN(4))
	}
	vary()
	o.FirstForms = o.Subtasks == 2 // a quarter of the runs
	job, err := offline.Start(o)
	must(t, err)
	send(t, job, first...)
	if len(first) > 0 { // the first checkpoint fixes what counts as the initial content of a table
		must(t, job.Step(t.Context(), 8*o.Subtasks))
		must(t, job.Checkpoint(t.Context()))
	}
	disturb := func() {
		must(t, job.Step(t.Context(), random.IntN(12)))
		switch n := random.IntN(10); {
		case n < 4:
			job.Trigger()
		case n == 4:
			vary()
			if !job.HasInFlight() && random.IntN(2) == 0 {
				o.Groups = 1 + random.IntN(9)
			} else if job.HasInFlight() {
				o.Groups = 0
			}
			must(t, job.Restart(o))
		}
	}
	for events = interleave(random, events); len(events) > 0; disturb() {
		n := min(1+random.IntN(12), len(events))
		send(t, job, events[:n]...)
		events = events[n:]
	}
	job.End()
	for range 20 {
		disturb()
	}
	must(t, job.Commit(t.Context()))
	return job
}

// rows holds the values of each key in their order, as JSON with sorted fields. A tombstone is "null".
type rows map[string][]string

func (r rows) add(key string, value any) {
	text, _ := json.Marshal(value)
	r[key] = append(r[key], string(text))
}

// last keeps the last row of each key, and leaves out deleted keys.
func (r rows) last() rows {
	table := rows{}
	for key, values := range r {
		if last := values[len(values)-1]; last != "null" {
			table[key] = []string{last}
		}
	}
	return table
}

// sorted sorts the rows of each key, for results whose order is not promised.
func (r rows) sorted() rows {
	for _, values := range r {
		slices.Sort(values)
	}
	return r
}

// output returns the committed rows of a topic.
func output(t testing.TB, job *offline.Job, topic string) rows {
	t.Helper()
	got := rows{}
	for _, r := range job.Output(topic) {
		var value any
		if r.Value != nil {
			d := json.NewDecoder(bytes.NewReader(r.Value))
			d.UseNumber()
			must(t, d.Decode(&value))
		}
		got.add(string(r.Key), value)
	}
	return got
}

func expect(t testing.TB, what string, got, want rows) {
	t.Helper()
	keys := slices.Concat(slices.Collect(maps.Keys(got)), slices.Collect(maps.Keys(want)))
	slices.Sort(keys)
	for _, key := range keys {
		g, w := append(slices.Clip(got[key]), "nothing"), append(slices.Clip(want[key]), "nothing")
		for i := range min(len(g), len(w)) {
			if g[i] != w[i] {
				t.Fatalf("%s: row %d of key %q is\n  %s, want\n  %s\n(%d rows, want %d)",
					what, i, key, g[i], w[i], len(g)-1, len(w)-1)
			}
		}
	}
}

// expectNoState fails if an operator has state left in the last checkpoint.
func expectNoState(t testing.TB, job *offline.Job, operator string) {
	t.Helper()
	if entries := job.State()[operator]; len(entries) > 0 {
		t.Fatalf("%s has %d entries left, such as %q in table %s", operator, len(entries), entries[0].Key, entries[0].Table)
	}
}
