package oracle

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
)

// joinFields returns a stream.fields that adds the join key on, which is null in a sixth of the
// records, and a price in cents with more digits than a float has.
func joinFields(keys int) func(*rand.Rand, map[string]any) {
	return func(random *rand.Rand, value map[string]any) {
		value["on"] = fmt.Sprint("k", random.IntN(keys))
		if random.IntN(6) == 0 {
			value["on"] = nil
		}
		value["price"] = joinPrice(1e18 + random.Int64N(1000))
	}
}

func joinPrice(cents int64) json.Number {
	return json.Number(fmt.Sprintf("%d.%02d", cents/100, cents%100))
}

// joinCents returns the price of a value in cents, and 0 for an absent side.
func joinCents(value map[string]any) int64 {
	price, _ := value["price"].(json.Number)
	cents, _ := json.Number(strings.Replace(price.String(), ".", "", 1)).Int64()
	return cents
}

// joinKey returns the join key of an event, and "" for null.
func joinKey(e event) string {
	key, _ := e.fields["on"].(string)
	return key
}

const joinTyped = "format: json, fields: {id: string, t: int, on: string, price: decimal}"

// joinResult is a result of an interval join with its place in the order of its key.
type joinResult struct {
	key string
	// time is the event time. A result of a timer follows those of the records of the same due time.
	time, due, timer int64
	// cause and partner are positions in the order of processing.
	cause, partner int
	left, right    map[string]any
}

// joinMeets reports whether two records within the bounds are a pair: no interval closes between
// the time at which its record is due and the time at which both are.
func joinMeets(l, r event, lower, upper int64) bool {
	leftWaits, rightWaits := l.time+upper >= r.due, r.time-lower >= l.due
	switch {
	case l.due < r.due:
		return leftWaits
	case r.due < l.due:
		return rightWaits
	}
	return leftWaits && rightWaits
}

// joinClosed reports whether e is late for every type of interval join.
func joinClosed(e event, left string, lower, upper int64) bool {
	if e.source == left {
		return e.late() && e.time+upper < e.due
	}
	return e.late() && e.time-lower < e.due
}

// joinStreams computes an interval join of the records of the sources left and right.
func joinStreams(events []event, left, right, kind string, lower, upper int64) (results []joinResult) {
	events = slices.DeleteFunc(inOrder(events), func(e event) bool { return e.fields == nil })
	matched := map[int]bool{}
	for i, l := range events {
		for j, r := range events {
			if d := r.time - l.time; l.source == left && r.source == right && joinKey(l) != "" &&
				joinKey(l) == joinKey(r) && lower <= d && d <= upper && joinMeets(l, r, lower, upper) {
				matched[i], matched[j] = true, true
				results = append(results, joinResult{
					key: joinKey(l), time: max(l.time, r.time), due: max(l.due, r.due), left: l.fields, right: r.fields,
					cause: max(i, j), partner: min(i, j),
				})
			}
		}
	}
	for i, e := range events {
		if matched[i] || kind == "inner" || kind == "left" && e.source != left || joinClosed(e, left, lower, upper) {
			continue
		}
		if e.late() && joinKey(e) != "" { // a match may have left
			continue
		}
		result, wait := joinResult{key: joinKey(e), time: e.time, due: e.due, cause: i, left: e.fields}, upper
		if e.source != left {
			result.left, result.right, wait = nil, e.fields, -lower
		}
		if wait >= 0 && result.key != "" {
			result.time, result.due, result.timer = e.time+wait, e.time+wait, 1
		}
		results = append(results, result)
	}
	slices.SortFunc(results, func(a, b joinResult) int {
		return cmp.Or(cmp.Compare(a.due, b.due), cmp.Compare(a.timer, b.timer), cmp.Compare(a.cause, b.cause),
			cmp.Compare(events[a.partner].time, events[b.partner].time), cmp.Compare(a.partner, b.partner))
	})
	return results
}

// joinOutput is output, with the rows without a key sorted, because their order is not promised.
func joinOutput(t testing.TB, job *offline.Job, topic string) rows {
	t.Helper()
	got := output(t, job, topic)
	slices.Sort(got[""])
	return got
}

// joinLate returns the late records of the given sources as their dead letters should be.
func joinLate(events []event, sources ...string) rows {
	late := rows{}
	for _, e := range events {
		if e.late() && e.fields != nil && slices.Contains(sources, e.source) {
			late.add(e.key, e.fields)
		}
	}
	return late.sorted()
}

func joinTwoStreams(random *rand.Rand, disorder int64) []event {
	s := stream{
		source: "a", partitions: 3, count: 70, start: -100, step: 8, disorder: disorder, keys: 5, table: true,
		fields: joinFields(3),
	}
	events := generate(random, s)
	s.source, s.partitions = "b", 2
	return append(events, generate(random, s)...)
}

func TestIntervalJoin(t *testing.T) {
	forSeeds(t, 10, func(t *testing.T, random *rand.Rand) {
		disorder, lower, kind := random.Int64N(20), random.Int64N(40)-25, []string{"inner", "left", "full"}[random.IntN(3)]
		upper, events := lower+random.Int64N(25), joinTwoStreams(random, disorder)
		job := runWithFaults(t, random, fmt.Sprintf(`
sources:
  a: {topic: a, %[1]s, time: {from: t, disorder: %[2]dms, idle: never}, on_late: dead_letter, late_topic: late}
  b: {topic: b, %[1]s, time: {from: t, disorder: %[2]dms, idle: never}, on_late: dead_letter, late_topic: late}
operators:
  pairs:
    from: a
    key: on
    join:
      with: b
      key: on
      type: %s
      between: [%dms, %dms]
      select: {l: left.id, r: right.id, t: timestamp, total: '(left.price ?? 0) + (right.price ?? 0)', own: right.key}
  keyed: {from: pairs, filter: key != nil}
  seen: {from: keyed, key: key, aggregate: {t: last(t), n: count()}}
sinks:
  out: {from: pairs, topic: out}
  seen: {from: seen, topic: seen}
`, joinTyped, disorder, kind, lower, upper), nil, events)
		want, seen, hasResult := rows{}, rows{}, map[any]bool{}
		for _, r := range joinStreams(events, "a", "b", kind, lower, upper) {
			hasResult[r.left["id"]] = true
			want.add(r.key, map[string]any{
				"l": r.left["id"], "r": r.right["id"], "t": r.time,
				"total": joinPrice(joinCents(r.left) + joinCents(r.right)), "own": r.right["k"],
			})
			if r.key != "" {
				seen.add(r.key, map[string]any{"t": r.time, "n": len(seen[r.key]) + 1})
			}
		}
		slices.Sort(want[""])
		expect(t, "results", joinOutput(t, job, "out"), want)
		expect(t, "aggregate behind the join", output(t, job, "seen"), seen)
		late := slices.DeleteFunc(events, func(e event) bool {
			doubtful := kind == "full" || kind == "left" && (e.source == "b" || !hasResult[e.fields["id"]])
			return !joinClosed(e, "a", lower, upper) && !(doubtful && joinKey(e) != "")
		})
		expect(t, "late records", output(t, job, "late").sorted(), joinLate(late, "a", "b"))
		expectNoState(t, job, "pairs")
	})
}

func TestMistakeJoinDependsOnWhichSideIsDeclaredFirst(t *testing.T) {
	compared := 0
	forSeeds(t, 3, func(t *testing.T, random *rand.Rand) {
		lower := random.Int64N(30) - 20
		upper := lower + random.Int64N(25)
		job := runWithFaults(t, random, fmt.Sprintf(`
sources:
  a: {topic: a, format: json, time: {from: t, disorder: 5ms, idle: never}, on_late: drop}
  b: {topic: b, format: json, time: {from: t, disorder: 5ms, idle: never}, on_late: drop}
operators:
  ab: {from: a, key: on, join: {with: b, key: on, type: full, between: [%dms, %dms], select: {a: left, b: right, t: timestamp}}}
  ba: {from: b, key: on, join: {with: a, key: on, type: full, between: [%dms, %dms], select: {a: right, b: left, t: timestamp}}}
sinks:
  ab: {from: ab, topic: ab}
  ba: {from: ba, topic: ba}
`, lower, upper, -upper, -lower), nil, joinTwoStreams(random, 5))
		compared += len(job.Output("ab"))
		expect(t, "swapped sides", joinOutput(t, job, "ba"), joinOutput(t, job, "ab"))
	})
	if compared == 0 {
		t.Fatal("no join had a result")
	}
}

// joinEvent returns a record of partition 0 whose record key and join key are key.
func joinEvent(source, key string, time int64, more map[string]any) event {
	e := event{source: source, key: key, time: time, fields: map[string]any{"on": key, "t": time}}
	maps.Copy(e.fields, more)
	return e
}

func joinPipeline(join string) string {
	return `
sources:
  a: {topic: a, format: json, time: {from: t, disorder: 0s, idle: never}, on_late: drop, on_error: dead_letter, dead_letter: dead}
  b: {topic: b, format: json, time: {from: t, disorder: 0s, idle: never}, on_late: drop, on_error: dead_letter, dead_letter: dead}
operators:
  pairs: {from: a, key: on, join: {` + join + `}}
sinks:
  out: {from: pairs, topic: out}
`
}

func TestMistakeLeftJoinEmitsBothTheNullRowAndTheMatch(t *testing.T) {
	job := start(t,
		joinPipeline("with: b, key: on, type: left, between: [-2ms, 10ms], select: {l: left.t, r: right.t}"), 2, nil)
	after := func(what string, want rows, events ...event) {
		t.Helper()
		send(t, job, events...)
		must(t, job.Commit(t.Context()))
		expect(t, what, output(t, job, "out"), want)
	}
	after("at the upper bound", rows{}, joinEvent("a", "paid", 100, nil), joinEvent("a", "unpaid", 100, nil),
		joinEvent("a", "other", 500, nil), joinEvent("b", "other", 110, nil))
	after("beyond the upper bound", rows{"paid": {`{"l":100,"r":110}`}, "unpaid": {`{"l":100,"r":null}`}},
		joinEvent("b", "paid", 110, nil), joinEvent("b", "unpaid", 111, nil))
}

func TestADelayedRecordOfAnOuterJoinIsMatchedOrLate(t *testing.T) {
	for kind, want := range map[string]rows{
		"left": {"unpaid": {`{"l":105}`}, "paid later": {`{"l":100}`}},
		"anti": {"unpaid": {`{"l":105}`}},
	} {
		pipeline := joinPipeline("with: b, key: on, between: [0ms, 10ms], select: {l: left.t}, type: " + kind)
		job := start(t, strings.ReplaceAll(pipeline, "on_late: drop", "on_late: dead_letter, late_topic: late"), 2, nil)
		send(t, job, joinEvent("a", "unpaid", 105, nil),
			joinEvent("a", "paid", 100, nil), joinEvent("a", "paid later", 100, nil),
			joinEvent("b", "paid", 102, nil), joinEvent("b", "paid later", 107, nil))
		must(t, job.Finish(t.Context()))

		expect(t, "results of "+kind, output(t, job, "out"), want)
		expect(t, "late records of "+kind, output(t, job, "late"), rows{"paid": {`{"on":"paid","t":100}`}})
	}
}

func TestIntervalSelfJoin(t *testing.T) {
	forSeeds(t, 2, func(t *testing.T, random *rand.Rand) {
		events := generate(random, stream{
			source: "a", partitions: 2, count: 60, step: 4, disorder: 5, keys: 3, fields: joinFields(3),
		})
		job := runWithFaults(t, random, `
sources:
  a: {topic: a, format: json, time: {from: t, disorder: 5ms, idle: never}, on_late: drop}
operators:
  pairs: {from: a, key: on, join: {with: a, key: on, between: [0ms, 9ms]}}
sinks:
  out: {from: pairs, topic: out}
`, nil, events)
		both, want := slices.Clone(events), rows{}
		for _, e := range events {
			e.source = "b"
			both = append(both, e)
		}
		for _, r := range joinStreams(both, "a", "b", "inner", 0, 9) {
			want.add(r.key, map[string]any{"left": r.left, "right": r.right})
		}
		expect(t, "results", output(t, job, "out").sorted(), want.sorted())
		expectNoState(t, job, "pairs")
	})
}

func TestIntervalJoinEmitsALargeFanOutInParts(t *testing.T) {
	forSeeds(t, 1, func(t *testing.T, random *rand.Rand) {
		var events []event
		want := rows{}
		for i := range 40 {
			events = append(events, joinEvent("a", "hot", int64(i), nil))
		}
		padding := strings.Repeat("x", 60<<10)
		for _, time := range []int64{50, 51} {
			events = append(events, joinEvent("b", "hot", time, map[string]any{"padding": padding}))
			for i := range 40 {
				want.add("hot", map[string]any{"l": i, "r": time})
			}
		}
		pipeline := joinPipeline("with: b, key: on, type: full, between: [0s, 1s], select: {l: left.t, r: " +
			"right.t, padding: right.padding}")
		pipeline = strings.Replace(pipeline, "sinks:\n  out: {from: pairs",
			"  short: {from: pairs, map: {l: l, r: r}}\nsinks:\n  out: {from: short", 1)
		job := runWithFaults(t, random, pipeline, nil, events)
		expect(t, "results", output(t, job, "out"), want)
		expectNoState(t, job, "pairs")
	})
}

// joinErrors returns the header weir.error of each record of the topic dead.
func joinErrors(job *offline.Job) (messages []string) {
	for _, r := range job.Output("dead") {
		for _, h := range r.Headers {
			if string(h.Key) == "weir.error" {
				messages = append(messages, string(h.Value))
			}
		}
	}
	return messages
}

func TestIntervalJoinRefusesAHotKeyAndFailedPairs(t *testing.T) {
	job := start(t, joinPipeline("with: b, key: on, between: [0s, 1s], max_per_key: 2, select: {n: left.n + 1}"), 1, nil)
	send(t, job, joinEvent("a", "k", 1, map[string]any{"n": "text"}), joinEvent("a", "k", 2, map[string]any{"n": 2}),
		joinEvent("a", "k", 3, map[string]any{"n": 3}), joinEvent("b", "k", 4, nil))
	job.End()
	must(t, job.Commit(t.Context()))
	expect(t, "results", output(t, job, "out"), rows{"k": {`{"n":3}`}})
	expect(t, "dead letters", output(t, job, "dead"), rows{"k": {
		`{"n":3,"on":"k","t":3}`, `{"left":{"n":"text","on":"k","t":1},"right":{"on":"k","t":4}}`,
	}})
	if got := joinErrors(job); !strings.Contains(got[0], `the key "k" has 2 left records`) ||
		!strings.HasPrefix(got[1], "select.n: ") {
		t.Errorf("the errors are %q", got)
	}
	expectNoState(t, job, "pairs")
}
