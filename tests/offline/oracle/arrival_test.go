package oracle

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
)

// arrivalOperators has one operator of each kind that takes the option order.
var arrivalOperators = []string{
	"deduplicate: {within: 1h}",
	"aggregate: {n: count(), v: last(v)}",
	"aggregate: {n: count(), v: last(v)}, ttl: 1h",
	"top: {n: 2, by: [v desc]}",
	"join: {with: b, key: key, between: [-1s, 1s], select: {l: left.v, r: right.v}}",
}

func withOrder(order, operator string) string {
	return changePipeline("out: {from: a, key: key, order: " + order + ", " + operator + "}")
}

func commit(t *testing.T, job *offline.Job, events ...event) {
	t.Helper()
	send(t, job, events...)
	must(t, job.Commit(t.Context()))
}

// The watermark never passes the records, which have one time. They come out with order: arrival, and
// also if they were buffered before the order was changed.
func TestOrderArrivalEmitsWhileTheTopicIsQuiet(t *testing.T) {
	events := []event{timedEvent("a", 5, 1), timedEvent("a", 5, 2), timedEvent("b", 5, 3), timedEvent("a", 5, 4)}
	for _, operator := range arrivalOperators {
		want := output(t, runUndisturbed(t, withOrder("event_time", operator), events), "to_out")
		for buffered := range len(events) + 1 {
			job := start(t, withOrder("event_time", operator), 2, nil)
			commit(t, job, events[:buffered]...)
			expect(t, operator+" by event time", output(t, job, "to_out"), rows{})
			send(t, job, events[buffered:]...)
			must(t, restartAs(t, job, withOrder("arrival", operator)))
			commit(t, job)
			expect(t, fmt.Sprintf("%s after %d buffered records", operator, buffered), output(t, job, "to_out"), want)
		}
	}
}

// arrivalSources has two streams whose partitions may be far apart.
const arrivalSources = `
sources:
  a: {topic: a, format: json, time: {from: t, disorder: 10ms, idle: never}, on_late: drop}
  b: {topic: b, format: json, time: {from: t, disorder: 10ms, idle: never}, on_late: drop}
`

func arrivalInput(random *rand.Rand) []event {
	s := stream{source: "a", partitions: 3, count: 90, start: 1000, step: 6, disorder: 10, keys: 3}
	events := generate(random, s)
	s.source = "b"
	return append(events, generate(random, s)...)
}

// runChangingOrder runs a pipeline in which ORDER stands for the order. It starts with the first of
// the orders, and restarts with one of them again and again.
func runChangingOrder(t *testing.T, random *rand.Rand, pipeline string, events []event, orders ...string) *offline.Job {
	t.Helper()
	o := offline.Options{Partitions: map[string]int{"a": 3, "b": 3}, Start: wallClock, Random: random, Groups: 6}
	o.Graph = compile(t, strings.ReplaceAll(pipeline, "ORDER", orders[0]))
	job, err := offline.Start(o)
	must(t, err)
	for part := range slices.Chunk(interleave(random, events), 15) {
		send(t, job, part...)
		must(t, job.Step(t.Context(), random.IntN(30)))
		must(t, job.Checkpoint(t.Context()))
		must(t, job.Step(t.Context(), random.IntN(10)))
		o.Graph = compile(t, strings.ReplaceAll(pipeline, "ORDER", orders[random.IntN(len(orders))]))
		o.Subtasks, o.Groups = 1+random.IntN(3), 1+random.IntN(6)
		must(t, job.Restart(o))
	}
	job.End()
	commit(t, job)
	return job
}

func TestAnInnerJoinGivesTheSamePairsInEitherOrder(t *testing.T) {
	forSeeds(t, 8, func(t *testing.T, random *rand.Rand) {
		events, lower := arrivalInput(random), random.Int64N(60)-40
		upper := lower + random.Int64N(20)
		job := runChangingOrder(t, random, arrivalSources+fmt.Sprintf(`
operators:
  pairs: {from: a, key: k, order: ORDER, join: {with: b, key: k, between: [%dms, %dms], select: {l: left.id, r: right.id}}}
  counts: {from: pairs, key: key, window: {size: 20ms}, aggregate: {n: count()}}
sinks:
  pairs: {from: pairs, topic: pairs}
  counts: {from: counts, topic: counts}
`, lower, upper), events, "arrival", "event_time")
		pairs, counts, windows := rows{}, rows{}, map[keyedWindow]int{}
		for _, l := range events {
			for _, r := range events {
				if l.source == "a" && r.source == "b" && l.key == r.key && joinMeets(l, r, lower, upper) &&
					r.time-l.time >= lower && r.time-l.time <= upper {
					pairs.add(l.key, map[string]any{"l": l.id(), "r": r.id()})
					if start := max(l.time, r.time) / 20 * 20; max(l.due, r.due) < start+20 {
						windows[keyedWindow{l.key, start}]++
					}
				}
			}
		}
		for w, n := range windows {
			counts.add(w.key, map[string]any{"window_start": w.start, "window_end": w.start + 20, "n": n})
		}
		expect(t, "pairs", output(t, job, "pairs").sorted(), pairs.sorted())
		expect(t, "windows", output(t, job, "counts").sorted(), counts.sorted())
		expectNoState(t, job, "pairs")
	})
}

// keyedWindow identifies a tumbling window of one key.
type keyedWindow struct {
	key   string
	start int64
}

func TestARecordWithManyPairsContinuesOnArrival(t *testing.T) {
	const waiting = 5000 // more than the results of one part
	job := start(t,
		withOrder("arrival", "join: {with: b, key: key, between: [0s, 0s], select: {l: left.v, r: right.v}}"), 1, nil)
	want := rows{}
	for i := range waiting {
		send(t, job, timedEvent("b", 5, i))
	}
	commit(t, job)
	for left := range 2 {
		send(t, job, timedEvent("a", 5, left))
		for i := range waiting {
			want.add("k", map[string]any{"l": left, "r": i})
		}
	}
	commit(t, job)
	expect(t, "pairs", output(t, job, "to_out"), want)
}

// Which records pass depends on timing. No two of them may be duplicates, and every other record must
// be the duplicate of one.
func TestDeduplicateOnArrivalDropsOnlyDuplicates(t *testing.T) {
	forSeeds(t, 8, func(t *testing.T, random *rand.Rand) {
		events, within := arrivalInput(random), 1+random.Int64N(15)
		for i := range events { // a union also compares Kafka timestamps
			events[i].written = max(events[i].due, 1)
		}
		job := runChangingOrder(t, random, arrivalSources+fmt.Sprintf(`
operators:
  unique: {from: [a, b], key: k, order: ORDER, deduplicate: {within: %dms}}
sinks:
  out: {from: unique, topic: out}
`, within), events, "arrival", "arrival", "event_time")
		var passed []event
		for _, r := range job.Output("out") {
			passed = append(passed,
				events[slices.IndexFunc(events, func(e event) bool { return string(e.value()) == string(r.Value) })])
		}
		for _, e := range events {
			near := slices.DeleteFunc(slices.Clone(passed), func(p event) bool {
				return p.key != e.key || max(p.due-e.due, e.due-p.due) >= within
			})
			if hasPassed := slices.ContainsFunc(near, func(p event) bool { return p.id() == e.id() }); len(near) == 0 ||
				hasPassed && len(near) > 1 {
				t.Fatalf("%s has passed: %t, and %d records within %d ms of it have", e.id(), hasPassed, len(near), within)
			}
		}
		expectNoState(t, job, "unique")
	})
}

func TestOperatorsDownstreamSeeTheRowsOfArrivalInTheirOrder(t *testing.T) {
	forSeeds(t, 8, func(t *testing.T, random *rand.Rand) {
		events := arrivalInput(random)
		job := runChangingOrder(t, random, arrivalSources+`
operators:
  counts: {from: [a, b], key: k, order: ORDER, aggregate: {n: count()}}
  again: {from: counts, key: key, aggregate: {n: last(n)}}
  best: {from: [a, b], key: k, order: ORDER, top: {n: 1, by: [id desc]}, table: true}
  ids: {from: best, map: {id: 'top[0].id'}}
sinks:
  again: {from: again, topic: again}
  ids: {from: ids, topic: ids}
`, events, "arrival")
		counts, greatest, ids := rows{}, map[string]string{}, rows{}
		for _, e := range events {
			counts.add(e.key, map[string]any{"n": len(counts[e.key]) + 1})
			greatest[e.key] = max(greatest[e.key], e.id())
		}
		for key, id := range greatest {
			ids.add(key, map[string]any{"id": id})
		}
		expect(t, "counts", output(t, job, "again"), counts)
		expect(t, "best rows", output(t, job, "ids").last(), ids)
		expectNoState(t, job, "counts.sequence")
	})
}

func TestARowThatArrivesOutOfOrderIsNotLateDownstream(t *testing.T) {
	pipeline := changePipeline("side: {from: [a, b], key: key, order: ORDER, aggregate: {n: count()}}; " +
		"out: {from: side, key: key, window: {size: 1s}, aggregate: {n: last(n)}}")
	job := start(t, strings.ReplaceAll(pipeline, "ORDER", "arrival"), 1, nil)
	commit(t, job, timedEvent("a", 5000, 0))
	commit(t, job, timedEvent("b", 1000, 0))
	o := job.Options()
	if err := restartAs(t, job, strings.ReplaceAll(pipeline, "ORDER", "event_time")); err == nil ||
		!strings.Contains(err.Error(), "side.sequence") {
		t.Fatalf("a change back gives %v, want a refusal that names side.sequence", err)
	}
	must(t, job.Restart(o))
	job.End()
	commit(t, job)
	expect(t, "windows", output(t, job, "to_out"), rows{"k": {`{"n":2,"window_end":6000,"window_start":5000}`}})
}

func TestOperatorsWithAFixedOrderRefuseTheOption(t *testing.T) {
	for operator, want := range map[string]string{
		"from: a, map: v": "is not an option of map, " +
			"expected it beside filter or aggregate or deduplicate or match or join or top or over",
		"from: a, aggregate: {n: count()}, window: {size: 1s}":              "cannot be used with a window",
		"from: a, top: {n: 1, by: [v]}, window: {gap: 1s}":                  "cannot be used with a window",
		"from: p, aggregate: {n: count()}":                                  "cannot be used with a table",
		"from: p, top: {n: 1, by: [v]}":                                     "cannot be used with a table",
		"from: p, join: {with: q}":                                          "cannot be used with a table",
		"from: a, join: {with: q}":                                          "cannot be used with a join with a table",
		"from: a, join: {with: b, key: key, between: [0s, 1s], type: left}": "cannot be used with type: left",
	} {
		_, err := parse(changePipeline("out: {key: key, order: arrival, " + operator + "}"))
		if err == nil || !strings.Contains(err.Error(), "operators.out.order") || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", operator, err, want)
		}
	}
	const untimed = "out: {from: typed, key: key, order: %s, deduplicate: {within: 1h}}"
	compile(t, nullPipeline(fmt.Sprintf(untimed, "arrival")))
	if _, err := parse(nullPipeline(fmt.Sprintf(untimed, "event_time"))); err == nil ||
		!strings.Contains(err.Error(), "needs an input with event time") {
		t.Errorf("event_time without time gives %v", err)
	}
}
