package oracle

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
)

const changeSources = `sources:
  a: {topic: a, format: json, time: {from: t, disorder: 0s, idle: never}, on_late: drop}
  b: {topic: b, format: json, time: {from: t, disorder: 0s, idle: never}, on_late: drop}
  p: {topic: p, format: json, time: {from: t, disorder: 0s, idle: never}, table: true}
  q: {topic: q, format: json, time: {from: t, disorder: 0s, idle: never}, table: true}
`

// changePipeline returns a pipeline whose operator out has a sink, as each source has.
func changePipeline(operators string) string {
	text := changeSources + "operators:\n  " + strings.ReplaceAll(operators, "; ", "\n  ") + "\nsinks:\n"
	for _, name := range []string{"a", "b", "p", "q", "out"} {
		text += fmt.Sprintf("  to_%s: {from: %[1]s, topic: to_%[1]s}\n", name)
	}
	if strings.Contains(operators, "side:") {
		text += "  to_side: {from: side, topic: to_side}\n"
	}
	return text
}

// timedEvent returns an event of the key k with the event time at and the field v.
func timedEvent(source string, at int64, v int) event {
	return event{source: source, key: "k", fields: map[string]any{"t": at, "v": v}}
}

func restartAs(t *testing.T, job *offline.Job, pipeline string) error {
	t.Helper()
	o := job.Options()
	o.Graph = compile(t, pipeline)
	return job.Restart(o)
}

func TestChangesThatWouldCorruptResultsAreRefused(t *testing.T) {
	const (
		window = "out: {key: key, window: {size: 1s}, aggregate: {n: count()}, from: %s}"
		unique = "side: {from: a, key: key, deduplicate: {within: 1ms}}; "
		lookup = "out: {from: a, key: key, join: {at: as_of, with: %s}}"
		totals = "out: {key: v, aggregate: {n: count()}, from: %s}"
		spent  = "out: {from: a, key: key, aggregate: {n: count()}, table: %t}"
	)
	f := fmt.Sprintf
	for name, c := range map[string]struct{ before, now, refusal string }{
		"a window gains a source that is behind":  {f(window, "a"), f(window, "[a, b]"), "now reads b"},
		"a window moves behind a buffer":          {unique + f(window, "a"), unique + f(window, "side"), "now reads side"},
		"a window moves in front of a buffer":     {unique + f(window, "side"), unique + f(window, "a"), "now reads a"},
		"a lookup moves to another table":         {f(lookup, "p"), f(lookup, "q"), "made from p.rows"},
		"an aggregate moves to another table":     {f(totals, "p"), f(totals, "q, table: false"), "made from p.rows"},
		"preload is switched on":                  {f(lookup, "p"), f(lookup, "p, preload: true"), "join.preload"},
		"an aggregate with state becomes a table": {f(spent, false), f(spent, true), "would lack"},
		"a window loses a source":                 {f(window, "[a, b]"), f(window, "a"), ""},
		"a window gains an empty operator":        {f(window, "a"), unique + f(window, "side"), ""},
		"the input of a window is renamed": {
			unique + f(window, "side"),
			strings.Replace(unique, "side: {", "other: {previously: side, ", 1) + f(window, "other"), "",
		},
		"a table that an aggregate reads is renamed": {
			"one: {from: p, key: v, aggregate: {v: max(v)}}; " + f(totals, "one"),
			"two: {previously: one, from: p, key: v, aggregate: {v: max(v)}}; " + f(totals, "two"), "",
		},
	} {
		t.Run(name, func(t *testing.T) {
			job := start(t, changePipeline(c.before), 1, nil)
			must(t, job.Commit(t.Context()))
			switch err := restartAs(t, job, changePipeline(c.now)); {
			case c.refusal == "":
				must(t, err)
			case err == nil:
				t.Fatal("the change is accepted")
			case !strings.Contains(err.Error(), c.refusal) && !strings.Contains(err.Error(), "would miss the stored rows"):
				t.Fatalf("got %v, want %q", err, c.refusal)
			}
		})
	}
}

func TestAnAddedSourceReopensNoWindow(t *testing.T) {
	pipeline := changePipeline("out: {from: a, key: key, window: {size: 1s}, aggregate: {n: count()}}")
	job := start(t, pipeline, 2, nil)
	send(t, job, timedEvent("a", 100, 0), timedEvent("a", 1100, 0))
	must(t, job.Commit(t.Context()))
	added := strings.NewReplacer("sources:\n", "sources:\n  c: {topic: c, format: json, time: {from: t, disorder: "+
		"0s}, on_late: drop}\n", "from: a, key", "from: [a, c], key")
	must(t, restartAs(t, job, added.Replace(pipeline)))
	send(t, job, timedEvent("c", 200, 0), timedEvent("c", 1200, 0))
	job.End()
	must(t, job.Commit(t.Context()))
	expect(t, "windows", output(t, job, "to_out"), rows{
		"k": {`{"n":1,"window_end":1000,"window_start":0}`, `{"n":2,"window_end":2000,"window_start":1000}`},
	})
}

func TestAWindowLosesFields(t *testing.T) {
	const all = "{gone: count_distinct(v), list: collect(v), n: count(), d: count_distinct(v), s: sum(v), m: " +
		"'percentile(v, 50)'}"
	var events []event
	for i := range 40 {
		events = append(events, timedEvent("a", int64(i*170+i/10*900), i*i%7))
	}
	for _, window := range []string{"{size: 2s}", "{size: 3s, every: 1s}", "{gap: 500ms}"} {
		for _, kept := range []string{"{s: sum(v), d: count_distinct(v), m: 'percentile(v, 50)'}", "{n: count()}"} {
			pipeline := func(fields string) string {
				return changePipeline("out: {from: a, key: key, window: " + window + ", aggregate: " + fields + "}")
			}
			job := start(t, pipeline(all), 1, nil)
			send(t, job, events[:25]...)
			must(t, job.Commit(t.Context()))
			o, before := job.Options(), len(job.Output("to_out"))
			o.Graph, o.DropState = compile(t, pipeline(kept)), true
			must(t, job.Restart(o))
			send(t, job, events[25:]...)
			job.End()
			must(t, job.Commit(t.Context()))
			want := output(t, runUndisturbed(t, pipeline(kept), events), "to_out")
			expect(t, window+kept, rows{"k": output(t, job, "to_out")["k"][before:]}, rows{"k": want["k"][before:]})
			expectNoState(t, job, "out")
		}
	}
}

func TestTheHighestOffsetStillWinsAfterTheDisorderOfATableIsLowered(t *testing.T) {
	pipeline := changePipeline(`out: {from: p, filter: "true"}`)
	job := start(t, strings.ReplaceAll(pipeline, "disorder: 0s", "disorder: 5s"), 1, nil)
	send(t, job, timedEvent("p", 4000, 1), timedEvent("p", 2000, 2))
	must(t, job.Commit(t.Context()))
	o := job.Options()
	o.Graph, o.Subtasks, o.Groups = compile(t, pipeline), 2, 7
	must(t, job.Restart(o))
	job.End()
	must(t, job.Commit(t.Context()))
	expect(t, "the table", output(t, job, "to_out"), rows{"k": {`{"t":2000,"v":2}`}})
}
