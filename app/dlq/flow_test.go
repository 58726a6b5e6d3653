package dlq

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirstream/weir/config"
	"github.com/weirstream/weir/topology"
)

// compile returns the graph of job j. Its source, in, reads the topic in and has the further keys given.
func compile(t *testing.T, source, operators, sinks string) *topology.Graph {
	t.Helper()
	text := "version: 1\njob: j\nsources:\n  in: {topic: in, format: json, on_error: dead_letter, dead_letter: dead" +
		source + "}\n"
	if operators != "" {
		text += "operators: {" + operators + "}\n"
	}
	file := filepath.Join(t.TempDir(), "pipeline.yaml")
	if err := os.WriteFile(file, []byte(text+"sinks: {"+sinks+"}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := config.Load(config.Options{File: file})
	if err != nil {
		t.Fatal(err)
	}
	return c.Graph
}

const (
	timed      = ", time: {disorder: 1s}, on_late: dead_letter"
	filterA    = "a: {from: in, filter: x > 0}"
	filterB    = "b: {from: in, filter: y > 0}"
	countA     = "a: {from: in, key: k, aggregate: {n: sum(x)}}"
	dedupA     = "a: {from: in, key: k, deduplicate: {within: 24h}}"
	mapAfterA  = ", b: {from: a, map: {y: '1'}}"
	sinkA      = "out: {from: a, topic: out}"
	sinkB      = "other: {from: b, topic: other}"
	twoSinks   = sinkA + ", " + sinkB
	hopping    = "a: {from: in, key: k, window: {size: 1h, every: 30m}, aggregate: {n: sum(x)}"
	callA      = "a: {from: in, call: {url: 'http://127.0.0.1:1/'}}"
	inOut      = "topic out may already have"
	inOther    = "topic other may already have"
	inAState   = "a may already have the record in its state"
	noSuchStep = "no single step"
)

func TestFlow(t *testing.T) {
	const closed = "the record is late: …, so 2 of its 2 windows had closed"
	for _, c := range []struct {
		name, source, operators, sinks string
		// failed are the steps that rejected the record with message. Releases wrote no reason.
		failed, message, reason string
		// effect is a part of the expected reason, and empty if the record has had no effect.
		effect    string
		preserved bool
	}{
		{name: "the only path", operators: filterA, sinks: sinkA, failed: "a", preserved: true},
		{
			name: "a formula over aggregates", operators: "a: {from: in, key: key, aggregate: {n: 1 / sum(x)}}", sinks: sinkA,
			failed: "a", effect: inAState, preserved: true,
		},
		{
			name: "a formula of over", operators: "a: {from: in, key: key, over: {select: {n: x - lag(x)}}}", sinks: sinkA,
			failed: "a", effect: inAState, preserved: true,
		},
		{name: "behind a filter", operators: filterA + mapAfterA, sinks: sinkB, failed: "b", preserved: true},
		{name: "a refusal behind a map", operators: filterA + mapAfterA, sinks: sinkB, failed: "other"},
		{
			name: "one of two branches", operators: filterA + "," + filterB, sinks: twoSinks, failed: "a",
			effect: inOther, preserved: true,
		},
		{name: "both branches", operators: filterA + "," + filterB, sinks: twoSinks, failed: "a b", preserved: true},
		{name: "a fork behind the failure", operators: filterA + mapAfterA, sinks: twoSinks, failed: "a", preserved: true},
		{
			name: "a fork before the failure", operators: filterA + mapAfterA, sinks: twoSinks, failed: "b",
			effect: inOut, preserved: true,
		},
		{
			name: "a diamond", operators: filterA + "," + filterB + ", c: {from: [a, b], filter: z > 0}",
			sinks:  "out: {from: c, topic: out}",
			failed: "c", effect: inOut, preserved: true,
		},
		{
			name: "a route", operators: "r: {from: in, route: {big: x > 1}}, a: {from: r.big, filter: x > 0}, b: " +
				"{from: r, filter: x > 0}",
			sinks: twoSinks, failed: "a", preserved: true,
		},
		{
			name: "a fork in a route", operators: "r: {from: in, route: {_big: x > 1}}, a: {from: r, filter: " +
				"x > 0}, b: {from: r, filter: x > 0}",
			sinks: twoSinks, failed: "a", effect: inOther, preserved: true,
		},
		{
			name: "a table with a sorted copy", source: ", table: true, time: {disorder: 1s, order: on_demand}",
			operators: "a: {from: in, map: {x: x}}, b: {from: a, key: key, window: {size: 1h}, window_rows: {time: x}}",
			sinks:     twoSinks, failed: "in.rows", preserved: true,
		},
		{
			name: "an envelope", source: ", envelope: connect", operators: filterA, sinks: sinkA,
			failed: "in.decode", preserved: true,
		},
		{name: "behind an envelope", source: ", envelope: connect", operators: filterA, sinks: sinkA, failed: "a"},
		{name: "flat_map itself", operators: "a: {from: in, flat_map: items}", sinks: sinkA, failed: "a", preserved: true},
		{
			name: "an element", operators: "a: {from: in, flat_map: items}" + mapAfterA, sinks: sinkB,
			failed: "b", effect: inOther,
		},
		{name: "a key", operators: countA, sinks: sinkA, failed: "a.key", preserved: true},
		{name: "an aggregate", operators: countA, sinks: sinkA, failed: "a"},
		{name: "behind an aggregate", operators: countA + mapAfterA, sinks: sinkB, failed: "b", effect: inAState},
		{
			name: "a sink with the name of an operator", operators: countA, sinks: "a: {from: a, topic: out}",
			failed: "a", effect: inAState,
		},
		{
			name: "a renamed operator", operators: "a: {from: in, previously: old, key: k, aggregate: {n: count()}}",
			sinks: sinkA, failed: "old.key", preserved: true,
		},
		{name: "a removed operator", operators: filterA, sinks: sinkA, failed: "old", effect: noSuchStep},
		{name: "a call", operators: callA, sinks: sinkA, failed: "a", effect: "with a new ID", preserved: true},
		{name: "a window", source: timed, operators: hopping + "}", sinks: sinkA, failed: "a"},
		{
			name: "a column called every_update", source: timed, sinks: sinkA, failed: "a",
			operators: strings.Replace(hopping, "{n:", "{every_update:", 1) + "}",
		},
		{
			name: "provisional rows", source: timed, operators: hopping + ", emit: every_update}", sinks: sinkA,
			failed: "a", effect: inAState,
		},
		{
			name: "late for all windows", source: timed, operators: hopping + ", emit: every_update}", sinks: sinkA,
			failed: "a", message: closed,
		},
		{
			name: "late for one window", source: timed, operators: hopping + "}", sinks: sinkA, failed: "a",
			message: strings.Replace(closed, "2", "1", 1), effect: inAState,
		},
		{
			name: "the code late", source: timed, operators: hopping + ", emit: every_update}", sinks: sinkA,
			failed: "a", reason: "late",
		},
		{
			name: "the code partly_late", source: timed, operators: hopping + "}", sinks: sinkA, failed: "a",
			message: closed, reason: "partly_late", effect: inAState,
		},
		{
			name: "the code error", source: timed, operators: hopping + ", emit: every_update}", sinks: sinkA, failed: "a",
			message: closed, reason: "error", effect: inAState,
		},
		{name: "an unknown code", operators: countA, sinks: sinkA, failed: "a", reason: "other", effect: inAState},
		{
			name: "a service says late", operators: callA, sinks: sinkA, failed: "a", message: closed,
			effect: "new ID", preserved: true,
		},
		{
			name: "behind a table", source: ", table: true", operators: filterA, sinks: sinkA, failed: "a",
			effect: "in.rows may already",
		},
		{name: "a bad row", source: ", table: true", operators: filterA, sinks: sinkA, failed: "in.rows", preserved: true},
		{
			name: "a second source of the topic", source: "}\n  again: {topic: in", operators: filterA,
			sinks:  sinkA + ", other: {from: again, topic: other}",
			failed: "a", effect: inOther, preserved: true,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f, err := newFlow(compile(t, c.source, c.operators, c.sinks))
			if err != nil {
				t.Fatal(err)
			}
			var failures []failure
			for step := range strings.FieldsSeq(c.failed) {
				l := letter{message: c.message}
				l.read(map[string]string{"weir.operator": step, "weir.reason": c.reason})
				failures = append(failures, failureOf(&l))
			}
			if got := f.processed("in", failures); !strings.Contains(got, c.effect) || (got == "") != (c.effect == "") {
				t.Errorf("effect %q, want %q", got, c.effect)
			}
			if got := f.preserved("in", failures[0].step); got != c.preserved {
				t.Errorf("preserved is %v", got)
			}
			if got, want := f.table("in") != "", strings.Contains(c.source, "table"); got != want {
				t.Errorf("a table is %v", got)
			}
		})
	}
}

// A semi join of two streams stores rows, although its result is a stream.
func TestTheRisksOfAJoinedStreamDoNotCallItATable(t *testing.T) {
	const script = `SET 'pipeline.name' = 'j';
CREATE TABLE orders (id INT) WITH ('connector' = 'kafka', 'topic' = 'in', 'format' = 'json');
CREATE TABLE payments (id INT) WITH ('connector' = 'kafka', 'topic' = 'payments', 'format' = 'json');
CREATE TABLE paid (id INT) WITH ('connector' = 'kafka', 'topic' = 'out', 'format' = 'json');
INSERT INTO paid SELECT id FROM orders WHERE id IN (SELECT id FROM payments);`
	loaded, err := config.Parse("job.sql", []byte(script), nil)
	if err != nil {
		t.Fatal(err)
	}
	f, err := newFlow(loaded.Graph)
	if err != nil {
		t.Fatal(err)
	}

	var k kind
	k.dropper, k.dropperIsTable = f.dropper("in", loaded.Graph.Sinks[0].Name)
	for _, reason := range []string{k.risks()[0].Reason, (&run{flow: f}).overwrites(t.Context(), "in")} {
		if !strings.HasPrefix(reason, "the JOIN payments of paid") || strings.Contains(reason, "table") {
			t.Errorf("the reason is %q", reason)
		}
	}
}

func TestDropper(t *testing.T) {
	for _, c := range []struct{ name, source, operators, sinks, failed, want string }{
		{"behind deduplicate", "", dedupA + mapAfterA, sinkB, "b", "a"},
		{"a sink behind deduplicate", timed, dedupA + mapAfterA, sinkB, "other", "a"},
		{"deduplicate itself", "", dedupA, sinkA, "a", ""},
		{"its key", "", dedupA, sinkA, "a.key", ""},
		{"another branch", "", dedupA + "," + filterB, twoSinks, "b", ""},
		{"behind a table", ", table: true", filterA, sinkA, "a", "in"},
		{
			"behind an aggregate's table", "",
			"a: {from: in, key: k, aggregate: {n: count()}, table: true}" + mapAfterA, sinkB, "b", "",
		},
	} {
		f, err := newFlow(compile(t, c.source, c.operators, c.sinks))
		if err != nil {
			t.Fatal(err)
		}
		if got, isTable := f.dropper("in", c.failed); got != c.want || isTable != (got == "in") {
			t.Errorf("%s: got %q (a table: %v), want %q", c.name, got, isTable, c.want)
		}
	}
}
