package oracle

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
)

// countedJoin returns a pipeline that writes the rows of j, and their number.
func countedJoin(sources, operators string) string {
	return sources + "\noperators:\n  " + operators + `
  n: {from: j, key: '0', aggregate: {n: count()}}
sinks:
  out: {from: j, topic: out}
  count: {from: n, topic: count}
`
}

func expectJoinCount(t *testing.T, job *offline.Job, n int) {
	t.Helper()
	want := rows{}
	if n > 0 {
		want.add("0", map[string]int{"n": n})
	}
	expect(t, "count", output(t, job, "count").last(), want)
}

// sendOnDay commits a record with the join key g, whose Kafka timestamp is on the given day.
func sendOnDay(t *testing.T, job *offline.Job, day int, source string, g int) {
	t.Helper()
	job.SetClock(wallClock.Add(time.Duration(day) * 24 * time.Hour))
	wait(t, job, 0) // the job has seen that it has no backlog
	send(t, job, joinEvent(source, fmt.Sprint(g), 0, map[string]any{"id": g, "g": g, "v": 7}))
	must(t, job.Commit(t.Context()))
}

func TestRegularJoinKeepsTheRowsOfTables(t *testing.T) {
	forSeeds(t, 4, func(t *testing.T, random *rand.Rand) {
		c := regularCase{kind: regularTypes[random.IntN(6)], on: true}
		left, right := regularInput(random, "a", true, 30), regularInput(random, "b", true, 20)
		join := strings.Replace(c.operator("with: b, ttl: 2ms"), regularOn, "on: sql('`left.v`::INT <= `right.v`::INT')", 1)
		job := runWithFaults(t, random, regularSources(true, true, true)+`
operators:
  j: {`+join+`}
  best: {from: j, key: '0', top: {n: 100, by: ['l ?? r']}}
  each: {from: best, flat_map: top}
sinks:
  out: {from: each, topic: out}
`, nil, slices.Concat(left, right))
		expect(t, "rows", withoutKeys(output(t, job, "out").last()),
			c.join(rowsAt(left, true, math.MaxInt64), rowsAt(right, true, math.MaxInt64), nil))
	})
}

func TestRegularJoinOutlastsTheJoinBeforeIt(t *testing.T) {
	forSeeds(t, 4, func(t *testing.T, random *rand.Rand) {
		left := regularInput(random, "a", false, 30)
		events := slices.Concat(left, regularInput(random, "b", true, 30))
		job := runWithFaults(t, random, countedJoin(regularSources(true, false, true),
			`first: {from: a, key: g, join: {with: b, type: left, ttl: [15ms, forever], select: {r: right.id}}}
  mapped: {from: first, map: {x: r}}
  j: {from: mapped, key: '"none"', join: {with: a, key: g, type: left, ttl: 1ms}}`), nil, events)
		expectJoinCount(t, job, len(left))
		expectNoState(t, job, "j")
		expectNoState(t, job, "j.rows")
	})
}

func TestRegularJoinSkipsAnOverdueRow(t *testing.T) {
	job := start(t,
		regularSources(false, false, false)+onlyJoin(regularCase{kind: "left"}.operator("with: b, ttl: 1h")), 1, nil)
	sendOnDay(t, job, 0, "a", 1)
	wait(t, job, 24*time.Hour)
	sendOnDay(t, job, 1, "b", 1)
	expect(t, "rows", withoutKeys(output(t, job, "out").last()), rows{"": {`{"l":1,"r":null}`}})
}

// The right rows have 6 MiB, so the left row needs several calls to expire. They change meanwhile.
func TestRegularJoinExpiresWithinAHotKey(t *testing.T) {
	forSeeds(t, 3, func(t *testing.T, random *rand.Rand) {
		job := start(t, countedJoin(regularSources(false, false, true),
			"j: {"+regularCase{kind: "inner"}.operator("with: b, ttl: [1h, forever]")+"}"), 1, nil)
		must(t, job.Restart(offline.Options{Graph: job.Options().Graph, Random: random, Subtasks: 3}))
		g := random.IntN(100)
		for i := range 24 {
			send(t, job, joinEvent("b", fmt.Sprint(i), 0, map[string]any{"id": i, "g": g, "pad": strings.Repeat("x", 256<<10)}))
		}
		sendOnDay(t, job, 0, "a", g)
		wait(t, job, 24*time.Hour)
		send(t, job, event{source: "b", key: "5"})
		for i := range 60 { // the timer visits the row 0 first and the row 9 last
			send(t, job, joinEvent("b", []string{"0", "9"}[i%2], 0, map[string]any{"id": 100 + i, "g": g}))
			must(t, job.Step(t.Context(), 1))
		}
		wait(t, job, 0)
		wait(t, job, time.Hour)
		expectJoinCount(t, job, 24)
		expectNoState(t, job, "j.rows")
	})
}

func expiringLeftJoin() string {
	return countedJoin(regularSources(false, false, false),
		"j: {"+regularCase{kind: "left"}.operator("with: b, ttl: 1h")+"}")
}

func TestRegularJoinDoesNotKeepARetypedTableOnTheLeft(t *testing.T) {
	was := countedJoin(regularSources(false, false, false), `m: {from: a, map: {g: g, v: int(v)}, table: true}
  j: {from: m, key: g, join: {with: b, key: g, ttl: forever, on: string(left.v) == right.id, select: {g: left.g}}}`)
	losses := lossesOf(comparePipelines(t, was, strings.Replace(was, "int(v)", "float(v)", 1)))
	if losses != "" {
		t.Errorf("the join can be recomputed, but the losses are %q", losses)
	}

	was = strings.Replace(was, "ttl: forever", "ttl: [forever, 1h]", 1)
	losses = lossesOf(comparePipelines(t, was, strings.Replace(was, "int(v)", "float(v)", 1)))
	if !strings.Contains(losses, "j: incompatible, its state is computed from fields of m.rows") {
		t.Errorf("the losses are %q", losses)
	}
}

func TestRegularJoinReaderReportsTheLossOfExpiredRows(t *testing.T) {
	was := strings.Replace(expiringLeftJoin(), "key: '0'", "key: l", 1)
	job := start(t, was, 1, nil)
	sendOnDay(t, job, 0, "a", 1)
	sendOnDay(t, job, 1, "a", 2)
	wait(t, job, 10*time.Second) // the quiet side follows
	now := strings.Replace(was, "count()", "count(), s: sum(l)", 1)
	if losses := lossesOf(comparePipelines(t, was, now)); !strings.HasPrefix(losses,
		"n: incompatible, it would lose the rows of j") {
		t.Errorf("the losses are %q", losses)
	}
	must(t, job.Restart(offline.Options{Graph: compile(t, now), DropState: true}))
	must(t, job.Commit(t.Context()))
	expect(t, "counts", output(t, job, "count").last(), rows{"1": {`{"n":1}`}, "2": {`{"n":1,"s":2}`}})
}

func TestRegularJoinGainsAColumn(t *testing.T) {
	text := countedJoin(regularSources(false, false, false), `m: {from: a, map: {«¦v: v, »id: id, g: g}}
  j: {from: m, key: g, join: {with: b, key: g, type: left, ttl: 1h, select: {«¦v: left.v, »l: left.id, r: right.id}}}`)
	was, now := alternatives.ReplaceAllString(text, "$1"), alternatives.ReplaceAllString(text, "$2")
	if losses := lossesOf(comparePipelines(t, was, strings.Replace(now, "left.id", "left.g", 1))); !strings.Contains(
		losses, "join.select was") {
		t.Errorf("a changed field gives the losses %q", losses)
	}
	job := start(t, was, 2, nil)
	sendOnDay(t, job, 0, "a", 1)
	must(t, job.Restart(offline.Options{Graph: compile(t, now), AcceptNulls: true}))
	sendOnDay(t, job, 0, "a", 2)
	sendOnDay(t, job, 0, "b", 1)
	expect(t, "rows", withoutKeys(output(t, job, "out").last()),
		rows{"": {`{"l":1,"r":1,"v":null}`, `{"l":2,"r":null,"v":7}`}})
	must(t, job.Restart(offline.Options{Graph: compile(t, was)}))
	sendOnDay(t, job, 0, "b", 2)
	expectJoinCount(t, job, 2)
}

func TestAJoinWithExpiredResultsKeepsATTL(t *testing.T) {
	for _, c := range []struct {
		kind, ttl string
		refused   bool
	}{{"left", "forever", true}, {"left", "36500d", false}, {"inner", "forever", false}} {
		was := countedJoin(regularSources(false, false, false),
			"j: {"+regularCase{kind: c.kind}.operator("with: b, ttl: 1h")+"}")
		losses := lossesOf(comparePipelines(t, was, strings.Replace(was, "ttl: 1h", "ttl: "+c.ttl, 1)))
		if (losses != "") != c.refused || c.refused && !strings.Contains(losses, "36500d") {
			t.Errorf("%+v gives the losses %q", c, losses)
		}
	}
}

func TestAJoinCannotGainOrLoseBroadcast(t *testing.T) {
	pipeline := func(broadcast bool) string {
		c := regularCase{kind: "inner", on: true, broadcast: broadcast}
		return regularSources(false, false, false) + onlyJoin(c.operator("with: b, ttl: forever"))
	}
	for _, was := range []bool{false, true} {
		losses := lossesOf(comparePipelines(t, pipeline(was), pipeline(!was)))
		if !strings.Contains(losses, "join.broadcast has changed") {
			t.Errorf("from broadcast: %t, the losses are %q", was, losses)
		}
	}
}
