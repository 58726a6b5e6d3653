package oracle

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/oddinput"
)

// keptRanking is a top with the table of its rows. rowKey formats the group and the position.
type keptRanking struct {
	n                     int
	key, tableKey, rowKey string
}

var keptRankings = []keptRanking{
	{1, "g", "", "%[1]d"},
	{3, "g", "[g, position]", "[%d,%d]"},
	{2, "name", "[name, position]", `["k%d",%d]`},
	{4, `sql("ROW(g::INT, name::STRING)")`, `sql("ROW(KEY(1)::INT, KEY(2)::STRING, position::INT)")`, `[%d,"k%[1]d",%d]`},
}

// operators returns best and ranks, which read the stream rows.
func (k keptRanking) operators(by string) string {
	output, table := "", `map: "top[0]"`
	if k.tableKey != "" {
		output, table = ", output: changes", fmt.Sprintf("key: %q, map: element", k.tableKey)
	}
	return fmt.Sprintf("  best: {from: rows, key: %q, top: {n: %d, by: [%s]%s}}\n  ranks: {from: best, table: true, %s}\n",
		k.key, k.n, by, output, table)
}

// pipeline has an aggregate, which is right only if each change has the right old row.
func (k keptRanking) pipeline() string {
	return `
sources:
  a: {topic: a, format: json, fields: {g: int, v: int, id: string}}
operators:
  rows: {from: a, map: {v: v, id: id, g: g, name: '"k" + string(g)'}}
` + k.operators("v desc") + `  shown: {from: ranks, map: {id: id, v: v}}
  counts: {from: ranks, key: v, aggregate: {n: count()}}
sinks:
  out: {from: shown, topic: out}
  counted: {from: counts, topic: counts}
`
}

// risingEvents returns events whose values tend to rise, so that the lists change until the end.
func risingEvents(random *rand.Rand) (events []event) {
	for i := range 120 {
		e := event{source: "a", offset: i, key: "x"}
		e.fields = map[string]any{"id": e.id(), "g": random.IntN(5) + i/20, "v": random.IntN(4) + i/15}
		events = append(events, e)
	}
	return events
}

// reference returns the last rows of the two topics.
func (k keptRanking) reference(events []event) (out, counts rows) {
	value := func(e event) int { return e.fields["v"].(int) }
	bestFirst := func(a, b event) int { return cmp.Compare(value(b), value(a)) }

	out, counts = rows{}, rows{}
	filled, byValue := map[any]int{}, map[int]int{}
	for _, e := range slices.SortedStableFunc(slices.Values(events), bestFirst) {
		g := e.fields["g"]
		filled[g]++
		if filled[g] <= k.n {
			out.add(fmt.Sprintf(k.rowKey, g, filled[g]), map[string]any{"id": e.id(), "v": value(e)})
			byValue[value(e)]++
		}
	}

	for v, n := range byValue {
		counts.add(fmt.Sprint(v), map[string]int{"n": n})
	}
	return out, counts
}

func keepsTable(job *offline.Job) bool { return len(job.Shortcuts()) > 0 }

// keptEdits are pairs of an old and a new text. An edit with the topic again writes the counts
// there too.
var keptEdits = []struct {
	name  string
	stays bool
	pairs []string
}{
	{"nothing", true, nil},
	{"another query", true, []string{"sinks:\n", "sinks:\n  copy: {from: rows, topic: copy}\n"}},
	{"rules off", false, []string{"sources:", "optimizer: {rules: false}\nsources:"}},
	{"a reader of the top", false, []string{"sinks:\n", "sinks:\n  lists: {from: best, topic: lists}\n"}},
	{"a reader of the table", false, []string{
		"sinks:\n", "  again: {from: ranks, key: v, aggregate: {n: count()}}\nsinks:\n  more: {from: again, topic: again}\n",
	}},
}

// runUntilEdit runs a part of the events with crashes. Its last checkpoint may have in-flight records.
func runUntilEdit(t *testing.T, random *rand.Rand, pipeline string, events []event) *offline.Job {
	t.Helper()
	o := offline.Options{Graph: compile(t, pipeline), Start: wallClock, Random: random, Groups: 6, Unaligned: true}
	job, err := offline.Start(o)
	must(t, err)

	for part := range slices.Chunk(events, 30) {
		o.Subtasks = 2 + random.IntN(2)
		must(t, job.Restart(o))
		send(t, job, part...)
		must(t, job.Step(t.Context(), random.IntN(40)))
		must(t, job.Checkpoint(t.Context()))
		must(t, job.Step(t.Context(), random.IntN(10)))
	}

	expectNoState(t, job, "ranks.rows")
	if !keepsTable(job) {
		t.Fatal("the top does not keep the table")
	}
	return job
}

func TestATopKeepsItsTableThroughCrashesAndEdits(t *testing.T) {
	for _, edit := range keptEdits {
		t.Run(edit.name, func(t *testing.T) {
			forSeeds(t, 6, func(t *testing.T, random *rand.Rand) {
				k, events := keptRankings[random.IntN(len(keptRankings))], risingEvents(random)
				pipeline := k.pipeline()
				edited := strings.NewReplacer(edit.pairs...).Replace(pipeline)
				job := runUntilEdit(t, random, pipeline, events[:60])

				o := job.Options()
				o.Graph = compile(t, edited)
				for part := range slices.Chunk(events[60:], 20) {
					o.Subtasks, o.Groups = 1+random.IntN(3), 0
					if !job.HasInFlight() {
						o.Groups = 3 + random.IntN(6)
					}
					must(t, job.Restart(o))
					send(t, job, part...)
					must(t, job.Step(t.Context(), random.IntN(20)))
					must(t, job.Checkpoint(t.Context()))
				}
				job.End()
				must(t, job.Commit(t.Context()))

				out, counts := k.reference(events)
				expect(t, "rows", output(t, job, "out").last(), out)
				expect(t, "counts", output(t, job, "counts").last(), counts)
				if strings.Contains(edited, "again") {
					expect(t, "the new counts", output(t, job, "again").last(), counts)
				}
				if keepsTable(job) != edit.stays {
					t.Errorf("after the edit, the shortcuts are %q", job.Shortcuts())
				}
			})
		})
	}
}

// The copy of the rows is ahead of the readers by these changes.
func TestChangesInFlightSurviveTheCopyOfATable(t *testing.T) {
	k, edit := keptRankings[1], keptEdits[len(keptEdits)-1]
	toTable := func(f offline.InFlight) bool {
		return strings.Contains(strings.Join(f.Handle.Channels[0].Into, " "), "ranks.rows")
	}

	forSeeds(t, 3, func(t *testing.T, random *rand.Rand) {
		for range 50 {
			events := risingEvents(random)[:60]
			job := runUntilEdit(t, random, k.pipeline(), events)
			saved, err := job.Save()
			must(t, err)
			if !slices.ContainsFunc(saved.InFlight, toTable) {
				continue
			}

			o := job.Options()
			o.Graph = compile(t, strings.NewReplacer(edit.pairs...).Replace(k.pipeline()))
			must(t, job.Restart(o))
			must(t, job.Commit(t.Context()))

			out, counts := k.reference(events)
			expect(t, "rows", output(t, job, "out").last(), out)
			expect(t, "counts", output(t, job, "counts").last(), counts)
			expect(t, "the new counts", output(t, job, "again").last(), counts)
			return
		}
		t.Fatal("no checkpoint has changes in flight to the table")
	})
}

// oddRun runs each version of a pipeline on further documents. It returns all records and counters, the
// size of the first version's state, and whether that version has kept a table.
func oddRun(t *testing.T, seed uint64, twice bool, versions ...string) (trace rows, size int, kept bool) {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 0))
	o := offline.Options{Graph: compile(t, versions[0]), Start: wallClock, FirstForms: twice, AcceptNulls: true}
	job, err := offline.Start(o)
	must(t, err)

	trace, kept = rows{}, keepsTable(job)
	for n, version := range versions {
		o.Graph = compile(t, version)
		must(t, job.Restart(o))
		must(t, job.Commit(t.Context()))
		for i := range 50 {
			at := int64(1000 + 50*n + i - random.IntN(9))
			_, err := job.Append("in", record.Record{Value: oddinput.Document(random), Timestamp: at})
			must(t, err)
		}
		must(t, job.Commit(t.Context()))

		for i, step := range job.Plan().Steps {
			trace.add("step "+step.Name, job.Stats(0).Steps[i].RecordsOut.Load())
		}
		if n == 0 {
			size = stateSize(job)
		}
	}

	for _, topic := range []string{"out", "dead", "lists"} {
		for key, records := range wholeRecords(job, topic, true) {
			trace[topic+" "+key] = records
		}
	}
	return trace, size, kept
}

func stateSize(job *offline.Job) (size int) {
	for _, entries := range job.State() {
		for _, e := range entries {
			size += len(e.Key) + len(e.Value)
		}
	}
	return size
}

func TestAKeptTableHasTheSameBytes(t *testing.T) {
	const pipeline = `
sources:
  in: {topic: in, format: json, on_error: dead_letter, dead_letter: dead%s}
operators:
  rows:
    from: in
    map: {%s, all: value, "<": 0.5 * offset, g: offset %% 9 - 3, name: 'sql("COALESCE(t::STRING, '''')")'}
%s
sinks:
  out: {from: ranks, topic: out}
`
	rankings := append(slices.Clone(keptRankings),
		keptRanking{n: 100, key: `sql("ROW()")`, tableKey: `sql("ROW(position::INT)")`})
	for _, part := range []string{"f::DOUBLE", "d::DECIMAL(20, 3)", "m::TIMESTAMP(0)", "m::DATE", "yes::BOOLEAN"} {
		_, of, _ := strings.Cut(part, "::")
		rankings = append(rankings,
			keptRanking{n: 2, key: `sql("ROW(` + part + `)")`, tableKey: `sql("ROW(KEY(1)::` + of + `, position::INT)")`})
	}

	forSeeds(t, 1, func(t *testing.T, random *rand.Rand) {
		g := oddShapes{random}
		for _, k := range slices.Concat(rankings, rankings[:1], rankings[:1]) {
			time := g.pick("", ", time: {disorder: 5ms, idle: never, order: on_demand}")
			first := fmt.Sprintf(pipeline, time, oddCopies(), k.operators(g.pick("m desc", "timestamp desc", "e, t desc")))
			reshaped := first
			if k.tableKey == "" { // otherwise a further column counts as a change of the table's key
				reshaped = strings.Replace(first, "all: value", "all: value, added: 1", 1)
			}
			listed := strings.Replace(reshaped, "n: 1,", "n: 2,", 1) + "  lists: {from: best, topic: lists}\n"
			t.Log(first)

			seed := random.Uint64()
			got, once, kept := oddRun(t, seed, false, first, reshaped, listed)
			want, twice, _ := oddRun(t, seed, true, first, reshaped, listed)
			expect(t, "with one copy", got, want)
			if !kept || 2*once >= twice {
				t.Fatalf("the state has %d bytes, and %d with two copies", once, twice)
			}
		}
	})
}

func TestOtherTablesStoreTheirOwnRows(t *testing.T) {
	for _, c := range []struct {
		ranking  int
		was, now string
	}{
		{0, "top[0]", "top[0].v > 1 ? top[0] : nil"},
		{0, "n: 1,", "n: 2,"},
		{0, "n: 1,", "n: 1, ties: rank,"},
		{0, "n: 1,", "n: 1, place_as: place,"},
		{0, "top: {", "ttl: 1h, top: {"},
		{0, "table: true", "table: true, key: g % 2"},
		{0, "aggregate: {n: count()}", "last_row: true"},
		{1, "n: 3,", "n: 101,"},
		{1, "[g, position]", "[position, g]"},
		{1, "[g, position]", "[g % 2, position]"},
		{3, "KEY(1)::INT", "KEY(1)::STRING"},
		{3, "KEY(2)::STRING, ", ""},
	} {
		pipeline := strings.Replace(keptRankings[c.ranking].pipeline(), c.was, c.now, 1)
		if keepsTable(start(t, pipeline, 1, nil)) {
			t.Errorf("the top keeps the table with %q in place of %q", c.now, c.was)
		}
	}
}

func TestAStoredTableStaysWhereItIs(t *testing.T) {
	k, events := keptRankings[1], risingEvents(rand.New(rand.NewPCG(1, 2)))
	o := offline.Options{Graph: compile(t, k.pipeline()), Start: wallClock, FirstForms: true}
	job, err := offline.Start(o)
	must(t, err)
	send(t, job, events...)
	must(t, job.Commit(t.Context()))

	o.FirstForms = false
	must(t, job.Restart(o))
	if keepsTable(job) {
		t.Error("a top with stored trees keeps the table")
	}
}

// The file stands for the state of users, so it is never rewritten. WEIR_WRITE_STATE names a
// further one.
func TestStoredListsContinue(t *testing.T) {
	events := risingEvents(rand.New(rand.NewPCG(1, 2)))
	var saved []offline.Saved
	if path := os.Getenv("WEIR_WRITE_STATE"); path != "" {
		for _, k := range keptRankings {
			job := start(t, k.pipeline(), 1, nil)
			send(t, job, events[:60]...)
			must(t, job.Commit(t.Context()))
			checkpoint, err := job.Save()
			must(t, err)
			saved = append(saved, checkpoint)
		}

		text, err := json.Marshal(saved)
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
	}

	text, err := os.ReadFile("testdata/state-kept-tables-1.json")
	must(t, err)
	must(t, json.Unmarshal(text, &saved))
	for i, k := range keptRankings {
		job := start(t, k.pipeline(), 1, nil)
		send(t, job, events...)
		must(t, job.Restore(saved[i], job.Options()))
		must(t, job.Commit(t.Context()))
		if !keepsTable(job) {
			t.Error("the stored lists were unpacked")
		}

		o := job.Options()
		o.Graph = compile(t, k.pipeline()+"  all: {from: shown, topic: all}\n")
		must(t, job.Restart(o))
		must(t, job.Commit(t.Context()))
		want, _ := k.reference(events)
		expect(t, "a new sink", output(t, job, "all").last(), want)
	}
}
