package oracle

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology"
)

// comparePipelines compares two results of changePipeline, of which the first is read from its stored form.
func comparePipelines(t *testing.T, before, now string) []topology.Transition {
	t.Helper()
	stored, err := topology.ParseBlueprint([]byte(compile(t, before).Blueprint().Text()))
	must(t, err)
	return topology.Compare(stored, compile(t, now).Blueprint(), func(string) bool { return false })
}

func lossesOf(list []topology.Transition) (text string) {
	for _, transition := range list {
		for _, loss := range transition.Losses() {
			text += loss.String() + "\n"
		}
	}
	return text
}

func TestStoredRecordsAreNotMisread(t *testing.T) {
	const (
		sum     = "out: {from: %s, key: key, aggregate: {n: sum(%s)}}"
		last    = "out: {from: %s, key: key, window: {gap: 1s}, aggregate: {n: last(%s)}}"
		window  = "out: {from: %s, key: key, window: {size: 1s}, aggregate: {n: sum(%s)}}"
		join    = "out: {from: %s, key: key, join: {with: %s, key: key, between: [0s, 1s], select: {n: %s}}}"
		unique  = "u: {from: %s, key: key, deduplicate: {within: 1s}}; out: {from: u, map: {n: %s}}"
		ranked  = "u: {from: %s, key: key, top: {n: 1, by: [v]}}; out: {from: u, map: {n: 'top[0].%s'}}"
		table   = "u: {from: %s, filter: 'true', table: true}; out: {from: u, map: {n: %s}}"
		set     = "s: {from: a, set: {w: v}}; "
		cents   = "s: {from: a, map: {v: v * 100}}; "
		euros   = "s: {from: a, map: {v: v * 1}}; "
		stale   = "both how its stored records are computed and how they are read"
		renamed = "; end: {from: out, map: {%s: n}}; side: {from: end, filter: 'true'}"
	)
	f := fmt.Sprintf
	for name, c := range map[string]struct{ before, now, refusal string }{
		"a new field before a buffer": {
			f(sum, "a", "v"), set + f(sum, "s", "w"), "out.order: incompatible, the edit changes both",
		},
		"a new field before sessions":    {f(last, "a", "v"), set + f(last, "s", "w"), stale},
		"a new field before a join":      {f(join, "a", "b", "left.v"), set + f(join, "s", "b", "left.w"), stale},
		"a new field before the right":   {f(join, "b", "a", "right.v"), set + f(join, "b", "s", "right.w"), stale},
		"a new field before deduplicate": {f(unique, "a", "v"), set + f(unique, "s", "w"), stale},
		"a new field before top":         {f(ranked, "a", "v"), set + f(ranked, "s", "w"), stale},
		"a new field before a table":     {f(table, "a", "v"), set + f(table, "s", "w"), "each key has a new row"},
		"another unit":                   {euros + f(sum, "s", "v"), cents + f(sum, "s", "v / 100"), stale},
		"a field is no longer dropped":   {"s: {from: a, drop: [w]}; " + f(sum, "s", "v"), f(sum, "a", "w"), stale},
		"other elements": {
			"s: {from: a, flat_map: x}; " + f(sum, "s", "v"), "s: {from: a, flat_map: y}; " + f(sum, "s", "w"), stale,
		},
		"a condition moves before a queue": {
			f(sum, "a", "abs(v)"), "s: {from: a, filter: v > 0}; " + f(sum, "s", "v"), stale,
		},
		"both sides of a join": {
			euros + "r: {from: b, map: {v: v * 1}}; " + f(join, "s", "r", "left.v - right.v"),
			cents + "r: {from: b, map: {v: v * 100}}; " + f(join, "s", "r", "left.v - right.v"), "one side at a time",
		},
		"both sides of a join behind a filter": {
			euros + "r: {from: s, filter: v > 0}; " + f(join, "s", "r", "left.v - right.v"),
			cents + "r: {from: s, filter: v > 0}; " + f(join, "s", "r", "left.v - right.v"),
			"a copy of any step that both sides share",
		},
		"only the steps before":   {f(sum, "a", "v"), set + f(sum, "s", "v"), ""},
		"only the reader":         {set + f(sum, "s", "v"), set + f(sum, "s", "w"), ""},
		"a renamed step":          {set + f(sum, "s", "v"), "r: {from: a, set: {w: v}}; " + f(sum, "r", "w"), ""},
		"a further input":         {f(sum, "a", "v"), f(sum, "[a, b]", "w"), ""},
		"a window stores no rows": {f(window, "a", "v"), set + f(window, "s", "w"), ""},
		"behind an aggregate":     {f(sum, "a", "v") + f(renamed, "x"), set + f(sum, "s", "v") + f(renamed, "y"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			before := changePipeline(c.before)
			if got := lossesOf(comparePipelines(t, before, changePipeline(c.now))); !strings.Contains(got, c.refusal) ||
				(got == "") != (c.refusal == "") {
				t.Errorf("the losses are %q, want %q", got, c.refusal)
			}
			if got := lossesOf(comparePipelines(t, before, before)); got != "" {
				t.Errorf("the unchanged pipeline loses state: %s", got)
			}
		})
	}
}

func TestHarmlessChangesKeepStoredRecords(t *testing.T) {
	const (
		pair   = "{from: %s, key: key, join: {with: %s, key: key, between: [0s, 1s], select: {v: left.v}}%s}"
		total  = "; out: {from: u, key: key, aggregate: {n: sum(v)}%s}"
		routed = "r: {from: a, route: {low: v < %d, high: 'true'}}; out: "
	)
	f := fmt.Sprintf
	ordered := func(first, order string) string { return "u: " + f(first, order) + f(total, order) }
	const unique, ranked = "{from: a, key: key, deduplicate: {within: 1s}%s}",
		"{from: a, key: key, top: {n: 1, by: [v]}%s}"
	const arrival = ", order: arrival"
	joined := f(pair, "a", "b", "%s")
	for name, c := range map[string]struct{ one, other string }{
		"order of deduplicate and an aggregate": {ordered(unique, ""), ordered(unique, arrival)},
		"order of a join and an aggregate":      {ordered(joined, ""), ordered(joined, arrival)},
		"order of deduplicate and top": {
			"u: " + f(unique, "") + "; out: " + f(strings.Replace(ranked, "from: a", "from: u", 1), ""),
			"u: " + f(unique, arrival) + "; out: " + f(strings.Replace(ranked, "from: a", "from: u", 1), arrival),
		},
		"a route before both sides": {
			f(routed, 1) + f(pair, "r.low", "r.high", ""), f(routed, 2) + f(pair, "r.low", "r.high", ""),
		},
		"a new step before the right side": {
			"out: " + f(pair, "a", "b", ""), "r: {from: b, set: {w: v}}; out: " + f(pair, "a", "r", ""),
		},
		"a filter before each side": {
			"out: " + f(pair, "a", "b", ""),
			"l: {from: a, filter: v > 0}; r: {from: b, filter: v > 0}; out: " + f(pair, "l", "r", ""),
		},
	} {
		t.Run(name, func(t *testing.T) {
			one, other := changePipeline(c.one), changePipeline(c.other)
			if got := lossesOf(comparePipelines(t, one, other)) + lossesOf(comparePipelines(t, other, one)); got != "" {
				t.Errorf("the change loses state: %s", got)
			}
		})
	}
}

func TestANewFieldBeforeABufferTakesTwoDeployments(t *testing.T) {
	const sum, set = "out: {from: %s, key: key, aggregate: {n: sum(%s)}}", "s: {from: a, set: {w: v}}; "
	job := start(t, changePipeline(fmt.Sprintf(sum, "a", "v")), 1, nil)
	send(t, job, timedEvent("a", 100, 1), timedEvent("a", 200, 2))
	must(t, job.Commit(t.Context()))
	final := changePipeline(set + fmt.Sprintf(sum, "s", "w"))
	if restartAs(t, job, final) == nil {
		t.Fatal("the change is accepted, although a buffered record lacks w")
	}
	must(t, restartAs(t, job, changePipeline(set+fmt.Sprintf(sum, "s", "v"))))
	send(t, job, timedEvent("a", 300, 4))
	must(t, job.Commit(t.Context()))
	must(t, restartAs(t, job, final))
	job.End()
	must(t, job.Commit(t.Context()))
	expect(t, "the sums", output(t, job, "to_out"), rows{"k": {`{"n":1}`, `{"n":3}`, `{"n":7}`}})
}

func TestKeysOfSeveralInputs(t *testing.T) {
	// keyed gives the aggregate an input for each expression of its key.
	keyed := func(expressions ...string) string {
		var operators, inputs []string
		for i, e := range expressions {
			operators = append(operators, fmt.Sprintf("m%d: {from: %s, map: {k: '%s'}}", i, []string{"a", "b"}[i], e))
			inputs = append(inputs, fmt.Sprint("m", i))
		}
		return changePipeline(strings.Join(operators, "; ") + "; out: {from: [" + strings.Join(inputs, ", ") +
			"], key: k, aggregate: {n: count()}}")
	}
	for name, c := range map[string]struct {
		one, other string
		same       bool
	}{
		"a further condition":           {keyed("v > 5 or v < 0 ? 1 : 2"), keyed("v > 5 or v == 1 or v < 0 ? 1 : 2"), false},
		"conditions in another order":   {keyed("x or y or z ? 1 : 2"), keyed("y or x or z ? 1 : 2"), false},
		"or in a string":                {keyed(`x + "a or c"`), keyed(`x + "a or b or c"`), false},
		"or beside another input":       {keyed("x or z ? v : w", "v"), keyed("x or y or z ? v : w", "v"), false},
		"or and a further input":        {keyed("x or z ? v : w"), keyed("x or y or z ? v : w", "v"), false},
		"an input takes another's key":  {keyed("x", "x"), keyed("x", "y"), false},
		"a further input":               {keyed("x"), keyed("x", "y"), true},
		"a further input, keys with or": {keyed("x or z ? v : w"), keyed("x or z ? v : w", "y or z ? v : w"), true},
	} {
		for _, pair := range [][2]string{{c.one, c.other}, {c.other, c.one}} {
			list := comparePipelines(t, pair[0], pair[1])
			if got := list[slices.IndexFunc(list,
				func(t topology.Transition) bool { return t.To == "out" })]; got.KeyChanged == c.same {
				t.Errorf("%s: %v", name, got.Changes)
			}
		}
	}
}

func TestATableIsRebuiltUnderANewName(t *testing.T) {
	before := changePipeline("out: {from: p, key: '0', aggregate: {n: count()}, table: false}")
	now := strings.Replace(before, "count()", "count(), total: sum(v)", 1)
	for pipeline, want := range map[string][]string{
		now: {"p", "p"}, // for p.rows and out.rows
		strings.NewReplacer("  p: {", "  p2: {", "from: p,", "from: p2,").Replace(now): nil,
	} {
		var got []string
		for _, transition := range comparePipelines(t, before, pipeline) {
			got = append(got, transition.Resuming...)
		}
		if !slices.Equal(got, want) {
			t.Errorf("%v must be renamed, want %v", got, want)
		}
	}
	const made = "u: {from: a, key: key, deduplicate: {within: 1s}}; out: {from: u, key: key, aggregate: " +
		"{n: count()}, table: %t}"
	list := comparePipelines(t, changePipeline(fmt.Sprintf(made, false)), changePipeline(fmt.Sprintf(made, true)))
	if got := list[len(list)-1]; !slices.Equal(got.Resuming, []string{"a", "u", "out"}) {
		t.Errorf("%v must be renamed for %s, want a, u and out", got.Resuming, got.To)
	}
}

func TestLateHistoryIsAnnounced(t *testing.T) {
	const window = "out: {key: key, window: {size: 1s}, aggregate: {n: count()}, from: %s}"
	before := changePipeline(fmt.Sprintf(window, "a"))
	at := func(source string, watermark int64) record.Position {
		return record.Position{Source: source, Topic: source, Clock: record.Clock{Timed: true, Watermark: watermark}}
	}
	positions := []record.Position{at("a", 7000), at("a", 5000), at("b", 9000), at("p", 9000), at("q", record.NoTime)}
	with := func(options, operators string) string {
		source := "sources:\n  c: {topic: c, format: json, time: {from: t, disorder: 0s}, on_late: drop" + options + "}\n"
		return strings.Replace(changePipeline(operators), "sources:\n", source, 1)
	}
	shared := fmt.Sprintf(window, "[a, c]")
	byKafkaTime := func(options string) string { return strings.Replace(with(options, shared), "from: t, ", "", 1) }
	for name, c := range map[string]struct{ now, want string }{
		"unchanged": {before, ""},
		"a shared window": {
			with("", shared), "c: new, it starts at the watermark of the operators that it feeds, " +
				"so records before 1970-01-01T00:00:05Z will be late for out (on_late: drop)",
		},
		"a new window": {with("", strings.Replace(shared, "out:", "side:", 1)+"; "+fmt.Sprintf(window, "a")), ""},
		"its own window": {
			with("", strings.Replace(fmt.Sprintf(window, "c"), "out:", "side:", 1)+"; "+fmt.Sprintf(window, "a")), "",
		},
		"a shared filter": {with("", "out: {from: [a, c], filter: 'true'}"), ""},
		"an early start":  {byKafkaTime(", start: '1970-01-01T00:00:04Z'"), "set start: 1970-01-01T00:00:05Z"},
		"a later start":   {byKafkaTime(", start: '1970-01-01T00:00:05Z'"), ""},
		"a time.from":     {with(", start: '1970-01-01T00:00:05Z'", shared), "set start: latest"},
		"no history":      {with(", start: latest", shared), ""},
		"a further topic": {
			strings.Replace(before, "topic: a,", "topic_pattern: 'a|a2',", 1),
			"a: new, each topic that is new to it starts at its watermark, so records before 1970-01-01T00:00:05Z",
		},
	} {
		changes := compile(t, c.now).LateHistory(compile(t, before).Blueprint(),
			comparePipelines(t, before, c.now), positions)
		if got := fmt.Sprint(changes); !strings.Contains(got, c.want) || (len(changes) == 0) != (c.want == "") {
			t.Errorf("%s: got %s, want %q", name, got, c.want)
		}
	}
}
