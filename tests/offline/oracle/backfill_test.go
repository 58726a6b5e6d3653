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

// editedJob runs the editions of a pipeline, and keeps its own copy of the input tables.
type editedJob struct {
	*offline.Job
	t       *testing.T
	random  *rand.Rand
	edition edition
	tables  map[string]map[string]cell
	// copies has every change of p. keys is the number of keys of p, and clock is the event time.
	copies      rows
	keys, clock int
	// halfway counts the restores of an unfinished backfill.
	halfway int
}

func startEdited(t *testing.T, random *rand.Rand, timed bool) *editedJob {
	t.Helper()
	j := &editedJob{
		t: t, random: random, edition: edition{timed: timed, modulus: 3}.edit(random), keys: []int{12, 900}[random.IntN(2)],
		tables: map[string]map[string]cell{"p": {}, "q": {}}, copies: rows{},
	}
	var err error
	j.Job, err = offline.Start(offline.Options{
		Graph: compile(t, j.edition.String()), Partitions: topology.Partitions{"p": 2}, Start: wallClock,
		Random: random, Groups: 6,
	})
	must(t, err)
	must(t, j.Commit(t.Context()))
	j.change(2 * j.keys)
	must(t, j.Commit(t.Context()))
	return j
}

// change sends n changes of the tables.
func (j *editedJob) change(n int) {
	for range n {
		key := j.random.IntN(j.keys)
		e := event{source: "p", key: fmt.Sprint(key), partition: key % 2}
		if j.random.IntN(6) == 0 {
			e = event{source: "q", key: fmt.Sprint(key % 9)}
		}
		c, table := cell{j.random.IntN(10), j.random.IntN(9)}, j.tables[e.source]
		if _, exists := table[e.key]; exists && j.random.IntN(4) == 0 {
			delete(table, e.key)
		} else {
			j.clock++
			table[e.key], e.fields = c, map[string]any{"v": c.v, "g": c.g, "t": j.clock}
		}
		send(j.t, j.Job, e)
		if e.source == "p" {
			j.copies.add(e.key, e.fields)
		}
	}
}

func backfilling(t *testing.T, job *offline.Job) bool {
	t.Helper()
	saved, err := job.Save()
	must(t, err)
	b, err := topology.ParseBlueprint([]byte(saved.Blueprint))
	must(t, err)
	return b.Backfill != nil
}

// crash restarts the job with other subtasks, key groups and barriers.
func (j *editedJob) crash() {
	o := j.Options()
	o.Subtasks, o.Unaligned, o.Groups = 1+j.random.IntN(3), j.random.IntN(2) == 0, 0
	if !j.HasInFlight() && j.random.IntN(2) == 0 {
		o.Groups = 1 + j.random.IntN(9)
	}
	if backfilling(j.t, j.Job) {
		j.halfway++
	}
	must(j.t, j.Restart(o))
}

// upgrade crashes the job and starts the next edition. If in-flight records prevent that, it first
// takes an aligned checkpoint, as a graceful shutdown does.
func (j *editedJob) upgrade(next edition) {
	j.t.Logf("%#v", next)
	o := j.Options()
	o.Groups, o.Subtasks, j.edition = 0, 1+j.random.IntN(4), next
	old := o
	o.Graph = compile(j.t, next.String())
	if j.Restart(o) != nil {
		old.Unaligned = false
		must(j.t, j.Restart(old))
		must(j.t, j.Checkpoint(j.t.Context()))
		must(j.t, j.Restart(o))
	}
}

func (j *editedJob) disturb() {
	must(j.t, j.Step(j.t.Context(), j.random.IntN(4)))
	if j.random.IntN(3) > 0 {
		must(j.t, j.Checkpoint(j.t.Context()))
	}
	if j.random.IntN(2) == 0 {
		j.crash()
	}
}

// finish compares the output topics with the model.
func (j *editedJob) finish() {
	j.End()
	must(j.t, j.Commit(j.t.Context()))
	want := j.edition.tables(j.tables["p"], j.tables["q"])
	for _, topic := range editionTopics {
		expect(j.t, topic, output(j.t, j.Job, topic).last(), want[topic])
	}
	for key, values := range output(j.t, j.Job, "copy") {
		if len(slices.Compact(slices.Clone(values))) < len(values) ||
			!j.edition.timed && !slices.Equal(values, j.copies[key]) {
			j.t.Fatalf("the unchanged sink has %v for key %s, whose changes are %v", values, key, j.copies[key])
		}
	}
	expectNoBackfill(j.t, j.Job)
}

func expectNoBackfill(t *testing.T, job *offline.Job) {
	t.Helper()
	if backfilling(t, job) {
		t.Fatal("the backfill has not ended")
	}
	for operator, entries := range job.State() {
		for _, e := range entries {
			if e.Table == "unscanned" {
				t.Fatalf("%s still lists keys", operator)
			}
		}
	}
}

func TestBackfillsGiveTheRowsOfAFreshJob(t *testing.T) {
	runs, halfway := 0, 0
	forSeeds(t, 12, func(t *testing.T, random *rand.Rand) {
		j := startEdited(t, random, random.IntN(2) == 0)
		for range 1 + random.IntN(3) {
			j.change(random.IntN(60))
			j.disturb()
			j.upgrade(j.edition.edit(random))
			for range 1 + random.IntN(8) {
				j.change(random.IntN(30))
				j.disturb()
			}
		}
		j.finish()
		runs, halfway = runs+1, halfway+j.halfway
	})
	if runs > 10 && halfway < runs {
		t.Errorf("%d runs have restored only %d unfinished backfills", runs, halfway)
	}
}

// The tables do not change here, so each key has one right result, and any other is a partial one.
func TestABackfillPublishesEachRowOnceAndComplete(t *testing.T) {
	forSeeds(t, 6, func(t *testing.T, random *rand.Rand) {
		j := startEdited(t, random, random.IntN(2) == 0)
		j.releaseChanges()
		before, found := map[string]rows{}, rows{}
		for _, topic := range editionTopics {
			before[topic] = output(t, j.Job, topic)
		}
		next := j.edition.edit(random)
		next.least, next.lookup, next.totals = (j.edition.least+3)%9, true, true
		j.upgrade(next)
		for range 12 {
			key, result := fmt.Sprint(random.IntN(j.keys)), map[string]any{"v": nil}
			if c, ok := j.tables["p"][key]; ok && c.v >= next.least {
				result["v"] = c.v
			}
			found.add(key, result)
			send(t, j.Job, event{source: "s", key: key, fields: map[string]any{}})
			j.disturb()
		}
		j.finish()
		expect(t, "lookups", output(t, j.Job, "found"), found)
		expect(t, "the unchanged aggregate", output(t, j.Job, "steady"), before["steady"])
		for _, topic := range editionTopics {
			for key, values := range output(t, j.Job, topic) {
				if added := values[len(before[topic][key]):]; len(added) > 1 {
					t.Fatalf("%s got %s for key %s", topic, strings.Join(added, ", "), key)
				}
			}
		}
	})
}

// releaseChanges moves the watermarks past all changes, with rows that are deleted at once.
func (j *editedJob) releaseChanges() {
	if !j.edition.timed {
		return
	}
	for _, e := range []event{{source: "p", key: "x"}, {source: "p", key: "y", partition: 1}, {source: "q", key: "x"}} {
		row := e
		row.fields = map[string]any{"t": j.clock + 1000}
		send(j.t, j.Job, row, e)
	}
	must(j.t, j.Commit(j.t.Context()))
}

// A subtask reads no input while it scans. Here one subtask has all rows, so the other sends it
// changes of scanned and unscanned rows throughout. The table each is large enough to be scanned in
// parts too, and the lookup makes it wait for p after each restart.
func TestRowsChangeDuringABackfill(t *testing.T) {
	const size, readers = 2000, "each: {from: p, key: key, aggregate: {v: sum(v)}}; " +
		"direct: {from: p, key: '1', aggregate: {n: count(), sum: sum(v)}}; " +
		"out: {from: each, key: '0', aggregate: {n: count(), sum: sum(v)}}; "
	const lookup, found = "found: {from: s, key: key, join: {with: p}}", "to_found: {from: found, topic: found}"
	forSeeds(t, 6, func(t *testing.T, random *rand.Rand) {
		table := []string{"table: true", "table: true, time: {from: t, disorder: 5ms, idle: never}"}[random.IntN(2)]
		graph := func(operators, sinks string) *topology.Graph {
			return compile(t, strings.Replace(overTable(operators, sinks), "table: true", table, 1))
		}
		o := offline.Options{
			Graph: graph(lookup, found), Partitions: topology.Partitions{"p": 4}, Groups: 4, Subtasks: 2, Start: wallClock,
		}
		job, err := offline.Start(o)
		must(t, err)
		var keys []string
		for i := 0; len(keys) < size; i++ {
			if record.GroupOf(fmt.Append(nil, i), o.Groups) == 0 {
				keys = append(keys, fmt.Sprint(i))
			}
		}
		values, sum := make([]int, size), 0
		raise := func(key int) {
			values[key], sum = values[key]+1, sum+1
			send(t, job, event{
				source: "p", key: keys[key], partition: key % 4, fields: map[string]any{"v": values[key], "t": sum},
			})
		}
		for key := range size {
			raise(key)
		}
		must(t, job.Commit(t.Context()))
		o.Graph, o.Random = graph(readers+lookup, outSink+"; also: {from: direct, topic: out}; "+found), random
		for round := 0; round == 0 || backfilling(t, job); round++ {
			o.Unaligned = random.IntN(2) == 0
			if round%4 == 0 {
				for range 20 {
					raise(random.IntN(size))
				}
				must(t, job.Restart(o))
			}
			must(t, job.Checkpoint(t.Context()))
			if round == 400 {
				t.Fatal("the backfill makes no progress")
			}
		}
		job.End()
		must(t, job.Commit(t.Context()))
		want := fmt.Sprintf(`{"n":%d,"sum":%d}`, size, sum)
		expect(t, "totals", output(t, job, "out").last(), rows{"0": {want}, "1": {want}})
	})
}
