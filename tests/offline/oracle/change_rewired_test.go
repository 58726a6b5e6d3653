package oracle

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/internal/testhook/testrun"
	"github.com/weirstream/weir/topology"
)

// rewiredPipeline returns a pipeline in which side has a sink of its own, and out reads from.
func rewiredPipeline(side, from string) string {
	return changePipeline("side: {from: a, key: v, " + side + "}; out: {from: " + from + ", filter: 'true'}")
}

// deployInTurn runs each pipeline for two records, of which the second stays ahead of the watermark.
// It returns the refusals of all changes, which it overrides as they advise, and the number of results
// of out.
func deployInTurn(t *testing.T, pipelines ...string) (refusals []error, results int) {
	t.Helper()
	job := start(t, pipelines[0], 2, nil)
	defer job.Close()
	for i, pipeline := range pipelines {
		if i > 0 {
			refusals = append(refusals, restartAnyway(t, job, pipeline)...)
		}
		for _, v := range []int{2 * i, 2*i + 1} {
			send(t, job, timedEvent("a", int64(v+1)*10_000, v))
		}
		must(t, job.Commit(t.Context()))
	}
	job.End()
	must(t, job.Commit(t.Context()))
	return refusals, len(job.Output("to_out"))
}

// restartAnyway restarts the job with a pipeline, and consents to each moved reader that is refused. It
// always accepts that a topic keeps the keys of its former input.
func restartAnyway(t *testing.T, job *offline.Job, pipeline string) (refusals []error) {
	t.Helper()
	o := job.Options()
	o.Graph, o.DropState, o.Dropping = compile(t, pipeline), true, nil
	for {
		err := job.Restart(o)
		moved, ok := errors.AsType[topology.MovedReaderError](err)
		if !ok || slices.Contains(o.Dropping, moved.Step()) {
			must(t, err)
			return refusals
		}
		refusals, o.Dropping = append(refusals, err), append(o.Dropping, moved.Step())
	}
}

// expectTrueRefusal checks that a change is refused exactly if its number of results is outside those
// of the two unchanged pipelines. want is a part of that refusal.
func expectTrueRefusal(t *testing.T, before, now, want string) string {
	t.Helper()
	alarms, one := deployInTurn(t, before, before)
	_, other := deployInTurn(t, now, now)
	refusals, got := deployInTurn(t, before, now)
	text := fmt.Sprint(refusals)
	if strings.Contains(text, "would miss") != (got < min(one, other)) ||
		strings.Contains(text, "would repeat") != (got > max(one, other)) {
		t.Errorf("%d results, and %d and %d without a change, but the refusals are %s", got, one, other, text)
	}
	if len(alarms) > 0 || len(refusals) != min(len(want), 1) || !strings.Contains(text, want) {
		t.Errorf("the refusals are %s, want %q; without a change they are %v", text, want, alarms)
	}
	return text
}

func TestAMoveAroundEachVerbIsRefused(t *testing.T) {
	testrun.Slow(t)
	const arrival, pause = "order: arrival", "pause the producers"
	for side, remedy := range map[string]string{
		"deduplicate: {within: 1m}":                              arrival,
		"deduplicate: {within: 1m}, order: arrival":              "",
		"aggregate: {n: count()}":                                arrival,
		"aggregate: {n: count()}, order: arrival":                "",
		"aggregate: {n: count()}, table: true":                   pause,
		"aggregate: {n: count()}, table: true, order: arrival":   pause,
		"aggregate: {n: count()}, window: {size: 1s}":            pause,
		"aggregate: {n: count()}, window: {gap: 1s}":             pause,
		"top: {n: 1, by: v}":                                     arrival,
		"top: {n: 1, by: v}, order: arrival":                     "",
		"top: {n: 1, by: v}, window: {size: 1s}":                 pause,
		"join: {with: b, key: v, between: [0s, 1s], type: left}": pause,
		"join: {with: p, at: as_of, type: left}":                 pause,
		"join: {with: p, at: latest, type: left}":                "",
		"filter: 'true', table: true":                            pause,
		"filter: 'true'":                                         "",
	} {
		t.Run(side, func(t *testing.T) {
			for from, to := range map[string]string{"side": "a", "a": "side"} {
				before, now := rewiredPipeline(side, from), rewiredPipeline(side, to)
				if !strings.Contains(expectTrueRefusal(t, before, now, remedy), arrival) {
					continue
				}
				if refusals, got := deployInTurn(t, before, rewiredPipeline(side+", "+arrival, from), now); got != 6 ||
					refusals != nil {
					t.Errorf("from %s to %s, the remedy gives %d of 6 results and the refusals %v", from, to, got, refusals)
				}
			}
		})
	}
}

func TestOnlyHarmfulRewiringIsRefused(t *testing.T) {
	const (
		unique = "deduplicate: {within: 1m}"
		held   = "d: {from: a, key: v, " + unique + "}; side: {from: d, filter: 'true'}; "
		pass   = "out: {from: %s, filter: 'true'}"
		count  = "out: {from: %s, key: v, aggregate: {n: count()}}"
		halves = "even: {from: d, filter: v %% 2 == 0}; odd: {from: %s, filter: v %% 2 == 1}; out: {from: " +
			"[even, odd], filter: 'true'}"
		missed = ", and the topic to_out would miss them"
	)
	p := func(reader, from string) string { return changePipeline(held + fmt.Sprintf(reader, from)) }
	renamed := strings.NewReplacer(" d: {", " e: {previously: d, ", "from: d,", "from: e,").Replace
	onArrival := strings.NewReplacer(unique, unique+", order: arrival").Replace
	untimed := strings.NewReplacer(", time: {from: t, disorder: 0s, idle: never}, on_late: drop", "").Replace
	for name, c := range map[string]struct{ before, now, want string }{
		"an aggregate moves up": {
			p(count, "d"), p(count, "a"), "in d, and out would miss them",
		},
		"an aggregate moves down": {
			p(count, "a"), p(count, "d"), "in d, and out would repeat them",
		},
		"one of two paths moves": {p(halves, "d"), p(halves, "a"), "in d" + missed},
		"a rename and a move":    {p(pass, "d"), renamed(p(pass, "a")), "in e" + missed},
		"a renamed sink moves":   {p(pass, "d"), strings.Replace(p(pass, "a"), "to_out:", "x_to_out:", 1), "in d" + missed},
		"a move to a new buffer": {p(pass, "d"), p("n: {from: a, key: v, "+unique+"}; "+pass, "n"), "in d" + missed},
		"arrival and a move":     {p(pass, "d"), onArrival(p(pass, "a")), "in d" + missed},
		"a rename":               {p(count, "d"), renamed(p(count, "d")), ""},
		"an inserted step":       {p(count, "d"), p(count, "side"), ""},
		"a step on both paths":   {p(pass, "[a, d]"), p("n: {from: [a, d], filter: 'true'}; "+pass, "n"), ""},
		"a route on both paths": {
			p(pass, "[a, d]"), p("n: {from: [a, d], route: {x: v > 1, y: 'true'}}; "+pass, "[n.x, n.y]"), "",
		},
		"an inserted buffer": {p(pass, "a"), p("n: {from: a, key: v, "+unique+"}; "+pass, "n"), ""},
		"an added input":     {p(pass, "a"), p(pass, "[a, d]"), ""},
		"a removed input":    {p(pass, "[a, d]"), p(pass, "a"), ""},
		"another source":     {p(pass, "d"), p(pass, "b"), ""},
		"no event time":      {untimed(p(pass, "d")), untimed(p(pass, "a")), ""},
	} {
		t.Run(name, func(t *testing.T) { expectTrueRefusal(t, c.before, c.now, c.want) })
	}
	t.Run("the remedy for an aggregate", func(t *testing.T) {
		for from, to := range map[string]string{"d": "a", "a": "d"} {
			if refusals, got := deployInTurn(t, p(count, from), onArrival(p(count, from)), p(count, to)); got != 6 ||
				refusals != nil {
				t.Errorf("from %s to %s: %d of 6 results and the refusals %v", from, to, got, refusals)
			}
		}
	})
	t.Run("an empty buffer", func(t *testing.T) {
		const idle = "none: {from: a, filter: v < 0}; side: {from: none, key: v, aggregate: {n: count()}}; " + pass
		expectTrueRefusal(t, changePipeline(fmt.Sprintf(idle, "side")), changePipeline(fmt.Sprintf(idle, "none")), "")
	})
	t.Run("from one buffer to another", func(t *testing.T) {
		const slower = "n: {from: [a, b], key: v, " + unique + "}; " + pass
		const sink = "  to_n: {from: n, topic: to_n}\n"
		refusals, _ := deployInTurn(t, p(slower, "n")+sink, p(slower, "d")+sink)
		if text := fmt.Sprint(refusals); !strings.Contains(text, "in n"+missed) ||
			!strings.Contains(text, "in d, and the topic to_out would repeat them") {
			t.Errorf("the refusals are %s", text)
		}
	})
}
