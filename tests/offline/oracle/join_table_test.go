package oracle

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/topology"
	"github.com/weirstream/weir/topology/verb"
)

// joinTable holds the rows of a table by key.
type joinTable = map[string]map[string]any

// joinTableAt returns a table with event time after its changes that are due up to time.
func joinTableAt(changes []event, time int64) joinTable {
	var at joinTable
	tableSteps(slices.DeleteFunc(slices.Clone(changes), func(e event) bool { return e.due > time }),
		func(_ int64, table joinTable) { at = table })
	return at
}

// joinLookups returns the results of a stream, given the table that each record sees.
func joinLookups(events []event, kind string, table func(event) joinTable) rows {
	want := rows{}
	for _, e := range events {
		if row := table(e)[joinKey(e)]; e.fields != nil && (row != nil || kind == "left") {
			want.add(joinKey(e), map[string]any{
				"l": e.id(), "r": row["id"], "total": joinPrice(joinCents(e.fields) + joinCents(row)),
			})
		}
	}
	slices.Sort(want[""])
	return want
}

const joinSelect = "select: {l: left.id, r: right.id, total: 'left.price + (right.price ?? 0)'}"

func joinTime(timed bool, disorder int64) string {
	if !timed {
		return ""
	}
	return fmt.Sprintf(", time: {from: t, disorder: %dms, idle: never}", disorder)
}

func TestJoinAsOf(t *testing.T) {
	forSeeds(t, 8, func(t *testing.T, random *rand.Rand) {
		disorder, kind, preload := random.Int64N(20), []string{"inner", "left"}[random.IntN(2)], random.IntN(2) == 0
		events := generate(random, stream{
			source: "a", partitions: 3, count: 90, step: 6, disorder: disorder, keys: 5, fields: joinFields(7),
		})
		changes := generate(random, stream{
			source: "b", partitions: 2, count: 60, step: 6, disorder: disorder, keys: 6, table: true, fields: joinFields(1),
		})
		readAsOf(changes, "b")
		var first, later []event
		for i := range changes {
			if e := &changes[i]; e.offset >= 4 {
				later = append(later, *e)
			} else {
				first = append(first, *e)
				if preload {
					e.due = math.MinInt64
				}
			}
		}
		if len(first) == 0 {
			return
		}
		job := runWithFaults(t, random, fmt.Sprintf(`
sources:
  a: {topic: a, %[1]s%[2]s, on_late: dead_letter, late_topic: late}
  b: {topic: b, %[1]s%[2]s, table: true}
operators:
  priced: {from: a, key: on, join: {with: b, type: %s, at: as_of, preload: %t, %s}}
sinks:
  out: {from: priced, topic: out}
`, joinTyped, joinTime(true, disorder), kind, preload, joinSelect), first, append(later, events...))
		onTime := slices.DeleteFunc(inOrder(events), event.late)
		expect(t, "results", joinOutput(t, job, "out"),
			joinLookups(onTime, kind, func(e event) joinTable { return joinTableAt(changes, e.time) }))
		expect(t, "late records", output(t, job, "late").sorted(), joinLate(events, "a"))
	})
}

func TestJoinLatest(t *testing.T) {
	forSeeds(t, 6, func(t *testing.T, random *rand.Rand) {
		kind, timed := []string{"inner", "left"}[random.IntN(2)], random.IntN(2) == 0
		events := generate(random, stream{
			source: "a", partitions: 3, count: 90, step: 6, disorder: 5, keys: 5, fields: joinFields(7),
		})
		changes := generate(random, stream{
			source: "b", partitions: 2, count: 60, step: 6, disorder: 5, keys: 6, table: true, fields: joinFields(1),
		})
		early := func(e event) bool { return e.offset < 10 }
		first := append(slices.DeleteFunc(slices.Clone(events), func(e event) bool { return !early(e) }), changes...)
		job := runWithFaults(t, random, fmt.Sprintf(`
sources:
  a: {topic: a, %[1]s%[2]s}
  b: {topic: b, %[1]s%[3]s, table: true}
operators:
  priced: {from: a, key: on, join: {with: b, type: %s, %s}}
  one: {from: priced, filter: key == "k1"}
  seen: {from: one, key: key, aggregate: {l: last(l)}}
sinks:
  out: {from: priced, topic: out}
  seen: {from: seen, topic: seen}
`, joinTyped, joinTime(timed, 5), joinTime(random.IntN(2) == 0, 5), kind, joinSelect), first,
			slices.DeleteFunc(slices.Clone(events), early))
		table := joinTableAt(changes, math.MaxInt64)
		expect(t, "results", output(t, job, "out").sorted(),
			joinLookups(events, kind, func(event) joinTable { return table }).sorted())
		if got := output(t, job, "seen")["k1"]; timed {
			joinExpectDueOrder(t, got, events)
		}
	})
}

// joinExpectDueOrder fails unless the rows, whose field l names an event, are ordered by due time.
func joinExpectDueOrder(t *testing.T, got []string, events []event) {
	t.Helper()
	var dues []int64
	for _, row := range got {
		dues = append(dues, events[slices.IndexFunc(events, func(e event) bool { return row == `{"l":"`+e.id()+`"}` })].due)
	}
	if !slices.IsSorted(dues) {
		t.Fatalf("the operator behind the join got records with the due times %v", dues)
	}
}

func TestMistakeStreamIsJoinedBeforeTheTableIsLoaded(t *testing.T) {
	for _, timed := range []bool{false, true} {
		job := start(t, `
sources:
  a: {topic: a, format: json`+joinTime(timed, 0)+`}
  b: {topic: b, format: json, table: true`+joinTime(timed, 0)+`}
operators:
  named: {from: b, map: {name: name}}
  priced: {from: a, key: on, join: {with: named, type: left, select: {t: left.t, name: right.name}}}
  counted: {from: priced, key: key, aggregate: {n: count()}}
sinks:
  out: {from: priced, topic: out}
  counted: {from: counted, topic: counted}
`, 2, topology.Partitions{"b": 2})
		row := joinEvent("b", "k", 50, map[string]any{"name": "Ada"})
		row.partition = 1
		job.Stall("b", 1, true)
		send(t, job, row, joinEvent("a", "k", 100, nil), joinEvent("a", "k", 101, nil))
		must(t, job.Commit(t.Context()))
		expect(t, "while the table loads", output(t, job, "out"), rows{})
		must(t, job.Restart(job.Options()))
		job.Stall("b", 1, false)
		send(t, job, joinEvent("a", "k", 102, nil))
		must(t, job.Commit(t.Context()))
		expect(t, "afterwards", output(t, job, "out"), rows{
			"k": {`{"name":"Ada","t":100}`, `{"name":"Ada","t":101}`, `{"name":"Ada","t":102}`},
		})
		if got := len(job.Output("counted")); timed && got != 2 {
			t.Errorf("the aggregate behind the join has had %d records, want 2: "+
				"the quiet table must not hold the watermark back", got)
		}
	}
}

// joinTables returns the changes of the join of the tables a and b.
func joinTables(a, b []event, kind string, foreign bool) rows {
	var want changelog
	for _, e := range slices.CompactFunc(inOrder(slices.Concat(a, b)), func(x, y event) bool { return x.due == y.due }) {
		next, right := joinTable{}, joinTableAt(b, e.due)
		for key, row := range joinTableAt(a, e.due) {
			on := key
			if foreign {
				on, _ = row["on"].(string)
			}
			if right[on] != nil || kind == "left" {
				next[key] = map[string]any{
					"l": row["id"], "r": right[on]["id"], "total": joinPrice(joinCents(row) + joinCents(right[on])),
				}
			}
		}
		want.step(next)
	}
	return want.rows
}

func TestJoinOfTwoTables(t *testing.T) {
	for _, key := range []string{"key", "on"} {
		t.Run("key="+key, func(t *testing.T) {
			forSeeds(t, 7, func(t *testing.T, random *rand.Rand) {
				disorder, kind, timed := random.Int64N(20), []string{"inner", "left"}[random.IntN(2)],
					[2]bool{random.IntN(4) > 0, random.IntN(3) > 0}
				a := generate(random, stream{
					source: "a", partitions: 3, count: 90, step: 3, disorder: disorder, keys: 6, table: true, fields: joinFields(5),
				})
				b := generate(random, stream{
					source: "b", partitions: 2, count: 40, step: 5, disorder: disorder, keys: 4, table: true, fields: joinFields(1),
				})
				job := runWithFaults(t, random, fmt.Sprintf(`
sources:
  a: {topic: a, %[1]s%[2]s, table: true}
  b: {topic: b, %[1]s%[3]s, table: true}
operators:
  both: {from: a, key: %s, join: {with: b, type: %s, %s}}
sinks:
  out: {from: both, topic: out}
`, joinTyped, joinTime(timed[0], disorder), joinTime(timed[1], disorder), key, kind, joinSelect),
					nil, slices.Concat(a, b))
				if got, want := output(t, job, "out"), joinTables(a, b, kind, key == "on"); timed[0] && timed[1] {
					expect(t, "changes", got, want)
				} else {
					expect(t, "final rows", got.last(), want.last())
				}
				if got, want := len(job.State()["both.merge"]), len(joinTableAt(a, math.MaxInt64)); key == "on" && got != want {
					t.Errorf("the merge stage has %d entries for %d left rows", got, want)
				}
			})
		})
	}
}

const joinForeignKeyPipeline = `
sources:
  a: {topic: a, format: json, table: true%[1]s}
  b: {topic: b, format: json, table: true%[1]s}
operators:
  both: {from: a, key: on, join: {with: b, type: left, select: {on: right.key, t: right.t, padding: right.padding}}}
  short: {from: both, map: {on: on, t: t}}
sinks:
  out: {from: short, topic: out}
`

func TestForeignKeyJoinWritesNoTombstoneWhenARowMoves(t *testing.T) {
	forSeeds(t, 3, func(t *testing.T, random *rand.Rand) {
		var events []event
		for range 150 {
			events = append(events, joinEvent("a", fmt.Sprint("row", random.IntN(3)), 0,
				map[string]any{"on": fmt.Sprint("k", random.IntN(5))}))
		}
		for i := range 5 {
			events = append(events, joinEvent("b", fmt.Sprint("k", i), 0, nil))
		}
		job := runWithFaults(t, random, fmt.Sprintf(joinForeignKeyPipeline, ""), nil, events)
		got, want := output(t, job, "out"), rows{}
		for _, e := range events[:150] {
			want.add(e.key, map[string]any{"on": joinKey(e), "t": 0})
			if slices.Contains(got[e.key], "null") {
				t.Fatalf("%s was never deleted, and has a tombstone", e.key)
			}
		}
		expect(t, "final rows", got.last(), want.last())
	})
}

func TestForeignKeyJoinEmitsALargeFanOutInParts(t *testing.T) {
	for _, timed := range []bool{false, true} {
		forSeeds(t, 1, func(t *testing.T, random *rand.Rand) {
			var first, events []event
			want := rows{}
			for i := range 40 {
				first = append(first, joinEvent("a", fmt.Sprint("row", i), 0, map[string]any{"on": "hot"}))
				want.add(fmt.Sprint("row", i), map[string]any{"on": "hot", "t": 2})
			}
			for time := range int64(2) {
				events = append(events, joinEvent("b", "hot", time+1, map[string]any{"padding": strings.Repeat("x", 60<<10)}))
			}
			job := runWithFaults(t, random, fmt.Sprintf(joinForeignKeyPipeline, joinTime(timed, 0)), first, events)
			expect(t, "final rows", output(t, job, "out").last(), want)
			joinRenderState(t, job)
		})
	}
}

// joinRenderState returns the entries of all operators as "weir state" shows them.
func joinRenderState(t *testing.T, job *offline.Job) rows {
	t.Helper()
	shown, graph := rows{}, job.Options().Graph
	for _, o := range graph.Blueprint().Operators {
		state, err := graph.StoredState(&o)
		must(t, err)
		entries := job.State()[o.Name]
		for _, e := range entries {
			for _, table := range state.Tables() {
				if table.Name == e.Table && table.Render != nil && !table.Hidden {
					rendered, err := table.Render(e, groupValues(entries, e))
					must(t, err)
					shown[o.Name+" "+e.Table] = append(shown[o.Name+" "+e.Table], string(rendered.JSON))
				}
				if table.Name == e.Table && table.Parts != nil {
					shown[o.Name+" "+e.Table] = append(shown[o.Name+" "+e.Table], joinRenderParts(t, table, e)...)
				}
			}
		}
	}
	return shown.sorted()
}

// groupValues returns the entries that belong to the whole key group of an entry.
func groupValues(entries []verb.Entry, of verb.Entry) verb.GroupValues {
	values := verb.GroupValues{}
	for _, e := range entries {
		if e.Group == of.Group && len(e.Key) == 0 {
			values[e.Table] = e.Value
		}
	}
	return values
}

func joinRenderParts(t *testing.T, table verb.TableSpec, e verb.Entry) (shown []string) {
	t.Helper()
	parts, err := table.Parts(e, nil)
	must(t, err)
	for _, part := range parts {
		rendered, err := part.Render()
		must(t, err)
		shown = append(shown, string(rendered.JSON))
	}
	return shown
}

func TestJoinBehindAJoinTakesResultsWithoutAKey(t *testing.T) {
	forSeeds(t, 2, func(t *testing.T, random *rand.Rand) {
		events := generate(random, stream{
			source: "a", partitions: 3, count: 60, step: 6, disorder: 5, keys: 9, fields: joinFields(4),
		})
		changes := generate(random, stream{
			source: "b", partitions: 1, count: 20, step: 6, disorder: 5, keys: 4, table: true, fields: joinFields(1),
		})
		readAsOf(changes, "b")
		job := runWithFaults(t, random, fmt.Sprintf(`
sources:
  a: {topic: a, %[1]s, on_late: drop}
  b: {topic: b, %[1]s, table: true}
operators:
  once: {from: a, key: on, join: {with: b, type: left, at: as_of, select: {id: left.id, price: left.price}}}
  twice: {from: once, key: key, join: {with: b, type: left, at: as_of, %s}}
sinks:
  out: {from: twice, topic: out}
`, joinTyped+joinTime(true, 5), joinSelect), changes, events)
		for _, st := range job.Plan().Steps {
			if to := st.Out[0]; st.Name == "twice.left" && job.Plan().Edges[to.Index].Route == nil {
				t.Fatal("the records that twice.left gives a key stay in their subtask")
			}
		}
		onTime := slices.DeleteFunc(inOrder(events), event.late)
		expect(t, "results", joinOutput(t, job, "out"),
			joinLookups(onTime, "left", func(e event) joinTable { return joinTableAt(changes, e.time) }))
	})
}
