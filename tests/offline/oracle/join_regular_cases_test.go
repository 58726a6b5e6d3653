package oracle

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/topology"
)

func TestJoinConditionInOtherKinds(t *testing.T) {
	forSeeds(t, 2, func(t *testing.T, random *rand.Rand) {
		for _, k := range []struct {
			kind, args            string
			leftTable, rightTable bool
		}{
			{"full", "key: g, between: [-1h, 1h],", false, false}, {"right", "key: g, between: [-1h, 1h],", false, false},
			{"left", "", false, true}, {"left", "at: as_of, preload: true,", false, true}, {"left", "", true, true},
		} {
			left, right := regularInput(random, "a", k.leftTable, 16), regularInput(random, "b", k.rightTable, 16)
			sources := strings.NewReplacer("table: false", "on_late: drop", "4ms", "1s").
				Replace(regularSources(true, k.leftTable, k.rightTable))
			job := runWithFaults(t, random, sources+onlyJoin(fmt.Sprintf(
				"from: a, key: g, join: {with: b, type: %s, %s %s, select: {l: left.id, r: right.id}}",
				k.kind, k.args, regularOn)), right, left)
			got, rights := output(t, job, "out"), rowsAt(right, k.rightTable, math.MaxInt64)
			if k.leftTable {
				got = got.last()
			}
			for _, r := range rights {
				if k.rightTable {
					r["g"] = r["k"]
				}
			}
			expect(t, "rows", withoutKeys(got),
				regularCase{kind: k.kind, on: true}.join(rowsAt(left, k.leftTable, math.MaxInt64), rights, nil))
		}
	})
}

func TestRegularJoinValidation(t *testing.T) {
	for _, c := range [][2]string{
		{"key: on, join: {with: table, ttl: 0s}", "expected forever or a duration"},
		{"key: on, join: {with: table, ttl: [1s, 1s, 1s]}", "one for each"},
		{"key: on, join: {with: table, ttl: 1s, at: latest}", "join.at: has no effect"},
		{"key: on, join: {with: open, ttl: 1s}", "join.key: is missing"},
		{"key: on, join: {with: table, type: anti}", "set join.ttl"},
		{"key: on, join: {with: table, on: left.n}", "expected a condition"},
		{"key: on, join: {with: table, ttl: 1s, on: 'now() != nil'}", "now() is not part of a row"},
		{"key: on, join: {with: table, ttl: 1s, key: offset}", "offset is not part of a row"},
		{"key: on, order: event_time, join: {with: table, ttl: 1s}", "needs an input with event time"},
		{"key: on, join: {with: table, broadcast: true}", "remove key"},
		{"join: {with: open, broadcast: true}", "set join.ttl"},
		{"join: {with: table, broadcast: true, type: full}", "constant key"},
	} {
		if _, err := parse(joinRules("j: {from: s, " + c[0] + "}")); err == nil || !strings.Contains(err.Error(), c[1]) {
			t.Errorf("%s\ngives %v\nwant %s", c[0], err, c[1])
		}
	}
}

func TestRegularJoinChanges(t *testing.T) {
	was := joinRules("j: {from: s, key: on, join: {with: open, key: on, ttl: 1h, type: left, on: left.n > 1}}")
	for _, c := range [][3]string{
		{"1h", "[2h, forever]", ""}, {"n > 1", "n>1", ""}, {"n > 1", "n > 2", "join.on was"},
		{"type: left", "type: full", "join.type was"}, {"from: s,", "from: s, order: arrival,", ""},
	} {
		var losses string
		now := compile(t, strings.Replace(was, c[0], c[1], 1))
		for _, transition := range topology.Compare(compile(t, was).Blueprint(), now.Blueprint(),
			func(string) bool { return false }) {
			for _, loss := range notContinued(transition) {
				losses += loss.String() + "\n"
			}
		}
		if !strings.Contains(losses, c[2]) || (losses == "") != (c[2] == "") {
			t.Errorf("with %s the losses are %q, want %q", c[1], losses, c[2])
		}
	}
}

func TestRegularJoinOfTablesIsBackfilled(t *testing.T) {
	const join = "j: {from: p, key: g, join: {with: p, key: g, ttl: forever, on: left.key %s right.key}}; " +
		"out: {from: j, key: '0', aggregate: {n: count()}}"
	job := withRows(t, overTable(fmt.Sprintf(join, "<"), outSink), 6)
	must(t, job.Restart(offline.Options{Graph: compile(t, overTable(fmt.Sprintf(join, "<="), outSink))}))
	must(t, job.Commit(t.Context()))
	expect(t, "pairs", output(t, job, "out").last(), rows{"0": {`{"n":12}`}})
}

// The left rows have 2.5 MiB, so each change of the right row takes three calls.
func TestRegularJoinResumesWithinAHotKey(t *testing.T) {
	forSeeds(t, 1, func(t *testing.T, random *rand.Rand) {
		var events []event
		for i := range 40 {
			events = append(events,
				joinEvent("a", "k", 0, map[string]any{"id": i, "g": 1, "v": i, "pad": strings.Repeat("x", 64<<10)}))
		}
		var right []event
		for i, v := range []int{50, 20, -1, 3} {
			right = append(right, joinEvent("b", "k", int64(i+1), map[string]any{"id": "r", "g": 1, "v": v}))
		}
		c := regularCase{kind: "full", on: true}
		for _, timed := range []bool{false, true} {
			job := runWithFaults(t, random,
				regularSources(timed, false, true)+onlyJoin(c.operator("with: b, ttl: forever")), events, right)
			expect(t, "rows", withoutKeys(output(t, job, "out").last()),
				c.join(rowsAt(events, false, 0), rowsAt(right[3:], false, 0), nil))
		}
	})
}

func TestRegularJoinExpiresOnArrival(t *testing.T) {
	for timed, order := range map[bool]string{false: "", true: ", order: arrival"} {
		job := start(t, regularSources(timed, false, false)+
			onlyJoin(regularCase{kind: "left"}.operator("with: b, ttl: 1h")+order), 1, nil)
		for day := range int64(3) {
			job.SetClock(wallClock.Add(time.Duration(day) * 24 * time.Hour))
			fields := map[string]any{"id": day, "g": day % 2}
			send(t, job, joinEvent("a", "k", day*86_400_000, fields), joinEvent("b", "k", day*86_400_000, fields))
			must(t, job.Commit(t.Context()))
		}
		expect(t, "rows"+order, withoutKeys(output(t, job, "out").last()),
			rows{"": {`{"l":0,"r":0}`, `{"l":1,"r":1}`, `{"l":2,"r":2}`}})
		shown := joinRenderState(t, job)
		if len(shown["j.rows rows"]) != 1 || len(shown["j stored"]) != 2 ||
			!strings.Contains(shown["j stored"][0], `"matches":1,"left":{"g":0,"id":2`) {
			t.Errorf("the state is %v", shown)
		}
	}
}

func TestRegularJoinKeepsEqualRowsAndReportsAFailedPairOnce(t *testing.T) {
	job := start(t, joinRules(`twice: {from: untimed, flat_map: items}
  j: {from: twice, key: '"k"', join: {with: table, ttl: forever, type: left, on: left.v < right.v, select: {r: right.v}}}`),
		1, nil)
	send(t, job, event{source: "untimed", fields: map[string]any{"items": []map[string]int{{"v": 1}, {"v": 1}}}})
	for _, c := range [][2]any{{2, `{"r":2}`}, {"text", `{"r":null}`}, {3, `{"r":3}`}} {
		send(t, job, event{source: "table", key: "k", fields: map[string]any{"v": c[0]}})
		must(t, job.Commit(t.Context()))
		expect(t, "rows", withoutKeys(output(t, job, "out").last()), rows{"": slices.Repeat([]string{c[1].(string)}, 2)})
	}
	if n := len(job.Output("dead")); n != 2 {
		t.Errorf("there are %d dead letters, want 2", n)
	}
}

func TestBroadcastIsLimited(t *testing.T) {
	job := start(t, joinRules("j: {from: untimed, join: {with: table, broadcast: true, max_per_key: 1}}"), 1, nil)
	send(t, job, joinEvent("table", "a", 0, nil), joinEvent("table", "a", 1, nil), event{source: "table", key: "a"},
		joinEvent("table", "b", 0, nil))
	must(t, job.Commit(t.Context()))
	send(t, job, joinEvent("table", "c", 0, nil))
	if err := job.Commit(t.Context()); err == nil || !strings.Contains(err.Error(), "raise join.max_per_key") {
		t.Errorf("a second row gives %v", err)
	}
}

// WEIR_WRITE_JOINS=1 wrote the file, which stands for the state of users and is never rewritten.
func TestRegularJoinStateContinues(t *testing.T) {
	const path = "testdata/joins-1.json"
	if os.Getenv("WEIR_WRITE_JOINS") != "" {
		sources, _, _ := strings.Cut(storedPipeline, "operators:")
		text, err := json.Marshal(newStoredRun(t, sources+`operators:
  outer: {from: a, key: 'v > 1 ? g : nil', join: {with: live, key: g, type: full, ttl: [2s, forever], select: *select}}
  ruled: {from: a, join: {with: live, broadcast: true, at: as_of, on: left.v < right.v, select: *select}}
sinks:
`, []string{"outer", "ruled"}))
		must(t, err)
		must(t, os.WriteFile(path, append(text, '\n'), 0o600))
	}
	text, err := os.ReadFile(path)
	must(t, err)
	var s storedRun
	must(t, json.Unmarshal(text, &s))
	job := s.start(t, s.Input)
	o := job.Options()
	o.Subtasks, o.Groups = 2, 5
	must(t, job.Restore(s.Checkpoint, o))
	job.End()
	must(t, job.Commit(t.Context()))
	for topic, want := range s.Output {
		expect(t, topic, wholeRecords(job, topic, true), want)
	}
}
