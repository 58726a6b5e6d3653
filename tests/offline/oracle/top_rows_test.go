package oracle

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/oddinput"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// keptRanking is a top with the table of its rows. rowKey formats the group and the position.
type keptRanking struct {
	n                     int
	key, tableKey, rowKey string
}

// keptRankings are those of the stored state.
var keptRankings = []keptRanking{
	{1, "g", "", "%[1]d"},
	{3, "g", "[g, position]", "[%d,%d]"},
	{2, "name", "[name, position]", `["k%d",%d]`},
	{4, `sql("ROW(g::INT, name::STRING)")`, `sql("ROW(KEY(1)::INT, KEY(2)::STRING, position::INT)")`, `[%d,"k%[1]d",%d]`},
}

// inTwoSteps returns best and ranks, which read the stream rows.
func (k keptRanking) inTwoSteps(by string) string {
	output, table := "", `map: "top[0]"`
	if k.tableKey != "" {
		output, table = ", output: changes", fmt.Sprintf("key: %q, map: element", k.tableKey)
	}
	return fmt.Sprintf("  best: {from: rows, key: %q, top: {n: %d, by: [%s]%s}}\n  ranks: {from: best, table: true, %s}\n",
		k.key, k.n, by, output, table)
}

// inOneStep returns the same ranks as one operator.
func (k keptRanking) inOneStep(by string) string {
	key, rowKey := k.key, ""
	if k.n > 1 {
		rowKey = ", row_key: position"
	}
	if strings.HasPrefix(k.tableKey, "[") {
		key = "[" + key + "]"
	}
	return fmt.Sprintf("  ranks: {from: rows, key: %q, table: true, top: {n: %d, by: [%s], output: rows%s}}\n",
		key, k.n, by, rowKey)
}

func (k keptRanking) pipeline() string { return rankedPipeline(k.inOneStep("v desc")) }

// rankedPipeline has an aggregate, which is right only if each change has the right old row.
func rankedPipeline(ranks string) string {
	return `
sources:
  a: {topic: a, format: json, fields: {g: int, v: int, id: string}}
operators:
  rows: {from: a, map: {v: v, id: id, g: g, name: '"k" + string(g)'}}
` + ranks + `  shown: {from: ranks, map: {id: id, v: v}}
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

func keepsTable(job *offline.Job) bool {
	return strings.Contains(job.Plan().Blueprint().Text(), `"borrowed":true`)
}

// keptEdits are pairs of an old and a new text. An edit with the topic again writes the counts
// there too.
var keptEdits = []struct {
	name  string
	stays bool
	pairs []string
}{
	{"nothing", true, nil},
	{"another query", true, []string{"sinks:\n", "sinks:\n  copy: {from: rows, topic: copy}\n"}},
	{"rules off", true, []string{"sources:", "optimizer: {rules: false}\nsources:"}},
	{"a reader that needs dates", false, []string{
		"sinks:\n", "  by_id: {from: ranks, key: id, last_row: true}\nsinks:\n  ids: {from: by_id, topic: ids}\n",
	}},
	{"a reader of the table", true, []string{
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
				if random.IntN(2) == 0 { // the edit also turns slots into positions
					pipeline = strings.Replace(pipeline, "row_key: position", "row_key: slot", 1)
				}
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
					t.Errorf("after the edit, the table borrows its rows: %t", !edit.stays)
				}
			})
		})
	}
}

// The copy of the rows is ahead of the readers by these changes.
func TestChangesInFlightSurviveTheCopyOfATable(t *testing.T) {
	k, again := keptRankings[1], strings.NewReplacer(keptEdits[4].pairs...)
	edited := []string{k.pipeline(), strings.NewReplacer(keptEdits[3].pairs...).Replace(k.pipeline())}
	toTable := func(f offline.InFlight) bool {
		return strings.Contains(strings.Join(f.Handle.Channels[0].Into, " "), "ranks.rows")
	}

	forSeeds(t, 6, func(t *testing.T, random *rand.Rand) {
		for range 50 {
			events := risingEvents(random)[:60]
			job := runUntilEdit(t, random, k.pipeline(), events)
			saved, err := job.Save()
			must(t, err)
			if !slices.ContainsFunc(saved.InFlight, toTable) {
				continue
			}

			o := job.Options()
			o.Graph = compile(t, again.Replace(edited[random.IntN(len(edited))]))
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

// oddRun runs each version of a pipeline on further documents. It returns all records, and the size of
// the first version's state.
func oddRun(t *testing.T, seed uint64, versions ...string) (trace rows, size int) {
	t.Helper()
	random := rand.New(rand.NewPCG(seed, 0))
	o := offline.Options{Graph: compile(t, versions[0]), Start: wallClock, AcceptNulls: true, EveryUpdate: true}
	job, err := offline.Start(o)
	must(t, err)

	trace = rows{}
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

		if n == 0 {
			size = stateSize(job)
		}
	}

	for _, topic := range []string{"out", "dead"} {
		for key, records := range wholeRecords(job, topic, true) {
			trace[topic+" "+key] = records
		}
	}
	return trace, size
}

func stateSize(job *offline.Job) (size int) {
	for _, entries := range job.State() {
		for _, e := range entries {
			size += len(e.Key) + len(e.Value)
		}
	}
	return size
}

func TestRankedRowsEqualTheElementsOfTheList(t *testing.T) {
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
			by, seed := g.pick("m desc", "timestamp desc", "e, t desc"), random.Uint64()
			run := func(ranks string) (rows, int) {
				first := fmt.Sprintf(pipeline, time, oddCopies(), ranks)
				t.Log(first)
				if k.tableKey != "" { // in two steps, a further column counts as a change of the table's key
					return oddRun(t, seed, first, first)
				}
				return oddRun(t, seed, first, strings.Replace(first, "all: value", "all: value, added: 1", 1))
			}

			// Unlike top[0], element leaves the text of a row as it is.
			elements := strings.NewReplacer("top[0]", "element", "{n: 1,", "{output: changes, n: 1,").Replace(k.inTwoSteps(by))
			got, once := run(strings.Replace(k.inOneStep(by), "ranks:", "best:", 1) + `  ranks: {from: best, filter: "true"}`)
			want, twice := run(elements)
			expect(t, "in one step", got, want)
			if 2*once >= twice {
				t.Fatalf("the state has %d bytes, and %d in two steps", once, twice)
			}
		}
	})
}

func TestOtherTablesStoreTheirOwnRows(t *testing.T) {
	for _, c := range []struct {
		ranking  int
		was, now string
	}{
		{0, "n: 1,", "n: 1, place_as: place,"},
		{0, "top: {", "ttl: 1h, top: {"},
		{0, "aggregate: {n: count()}", "last_row: true"},
		{1, "n: 3,", "n: 101,"},
		{1, "n: 3,", "n: 3, ties: rank,"},
	} {
		pipeline := strings.Replace(keptRankings[c.ranking].pipeline(), c.was, c.now, 1)
		if keepsTable(start(t, pipeline, 1, nil)) {
			t.Errorf("the top keeps the table with %q in place of %q", c.now, c.was)
		}
	}
}

// In the file, each top has kept the table of its reader, as in release d4beb77.
func TestStoredListsContinue(t *testing.T) {
	events := risingEvents(rand.New(rand.NewPCG(1, 2)))
	var saved []offline.Saved
	text, err := os.ReadFile("testdata/state-kept-tables-1.json")
	must(t, err)
	must(t, json.Unmarshal(text, &saved))
	for i, k := range keptRankings {
		expectListsOfRows(t, saved[i])
		pipeline := rankedPipeline(k.inTwoSteps("v desc"))
		job := start(t, pipeline, 1, nil)
		send(t, job, events...)
		must(t, job.Restore(saved[i], job.Options()))
		must(t, job.Commit(t.Context()))

		o := job.Options()
		o.Graph = compile(t, pipeline+"  all: {from: shown, topic: all}\n")
		must(t, job.Restart(o))
		must(t, job.Commit(t.Context()))
		want, _ := k.reference(events)
		expect(t, "a new sink", output(t, job, "all").last(), want)
	}
}

// expectListsOfRows checks that a read of the stored table finds the list of each row.
func expectListsOfRows(t *testing.T, saved offline.Saved) {
	stored, err := topology.ParseBlueprint([]byte(saved.Blueprint))
	must(t, err)
	unpacker, holder, err := topology.UnpackerOf(stored, "ranks.rows", saved.Groups)
	if err != nil || len(saved.States[holder]) == 0 {
		t.Fatalf("the rows are in %q: %v", holder, err)
	}

	for _, list := range saved.States[holder] {
		must(t, unpacker.Rows(list, func(e verb.Entry) error {
			if got := unpacker.ListOf(e.Key); !bytes.Equal(got, list.Key) {
				t.Errorf("the row %s has the list %s, want %s", e.Key, got, list.Key)
			}
			return nil
		}))
	}
}

func TestOnlySeveralRowsOfTopNeedAListAsTheirKey(t *testing.T) {
	for n, refused := range map[int]bool{1: false, 2: true} {
		_, err := parse(fmt.Sprintf(`
sources: {in: {topic: in, format: json}}
operators:
  rows: {from: in, map: {k: string(k), v: v}}
  best: {from: rows, key: k, top: {n: %d, by: v, output: rows}}
sinks: {out: {from: best, topic: out}}`, n))
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "must be a list") {
			t.Errorf("n: %d gives %v", n, err)
		}
	}
}

func TestLatestNeedsASingleRow(t *testing.T) {
	for rows, refused := range map[string]bool{"n: 1": false, "n: 2": true} {
		_, err := parse(`
sources: {in: {topic: in, format: json}}
operators:
  rows: {from: in, map: {k: k, v: v}}
  best: {from: rows, key: "[k]", table: true, top: {` + rows + `, by: v, latest: true, output: rows}}
sinks: {out: {from: best, topic: out}}`)
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "it needs n: 1") {
			t.Errorf("%s gives %v", rows, err)
		}
	}
}
