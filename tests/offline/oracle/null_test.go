package oracle

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
	"github.com/weirstream/weir/record"
)

// nullPipeline returns a pipeline with the given operators, of which the sink writes out.
func nullPipeline(operators ...string) string {
	return `
x-errors: &errors {format: json, on_error: dead_letter, dead_letter: dead}
sources:
  a: {<<: *errors, topic: a, time: {disorder: 0s}, on_late: drop}
  b: {<<: *errors, topic: b, time: {disorder: 0s}, on_late: drop}
  typed: {<<: *errors, topic: typed, fields: {name: string, number: int}}
  p: {<<: *errors, topic: p, table: true}
  q: {<<: *errors, topic: q, table: true}
operators:
  ` + strings.Join(operators, "\n  ") + `
sinks:
  out: {from: out, topic: out}
  rest: {from: [a, b, p, q], topic: rest}
  typed_rest: {from: typed, topic: rest}
`
}

// feed commits records one by one. Each is a topic, a key and a value, with spaces in between.
func feed(t *testing.T, job *offline.Job, records ...string) {
	t.Helper()
	for _, text := range records {
		parts := strings.SplitN(text, " ", 3)
		r := record.Record{Key: []byte(parts[1]), Timestamp: wallClock.UnixMilli()}
		if parts[2] != "null" {
			r.Value = []byte(parts[2])
		}
		_, err := job.Append(parts[0], r)
		must(t, err)
		must(t, job.Commit(t.Context()))
	}
}

// runOn runs a pipeline to the end of the records, which are as for feed.
func runOn(t *testing.T, pipeline string, records ...string) *offline.Job {
	t.Helper()
	job := start(t, pipeline, 2, nil)
	feed(t, job, records...)
	job.End()
	must(t, job.Commit(t.Context()))
	return job
}

func TestAJoinKeyWithANullPartMatchesNothing(t *testing.T) {
	const selected = "select: {l: left.n, r: right.n}"
	for key, c := range map[string]struct{ whole, partial string }{
		`[shop, user]`:             {`["null","n\"n"]`, `["null",null]`},
		`{shop: shop, user: user}`: {`{"shop":"null","user":"n\"n"}`, `{"shop":"null","user":null}`},
		`[shop, [user]]`:           {`["null",["n\"n"]]`, `["null",[null]]`},
	} {
		user, guest := `{"shop":"null","user":"n\"n","n":1}`, `{"shop":"null","n":2}`
		rowsOfQ := []string{"q " + c.whole + ` {"n":1}`, "q " + c.partial + ` {"n":2}`}
		pair, left, right := `{"l":1,"r":1}`, `{"l":2,"r":null}`, `{"l":null,"r":2}`

		job := runOn(t, nullPipeline(fmt.Sprintf(`out: {from: a, key: '%s', join: {with: b, key: '%[1]s', type: `+
			`full, between: [0s, 1s], %s}}`, key, selected)),
			"a k "+user, "a k "+guest, "b k "+user, "b k "+guest)
		expect(t, "two streams", output(t, job, "out"), rows{c.whole: {pair}, c.partial: {left, right}})

		job = runOn(t, nullPipeline(fmt.Sprintf(`out: {from: a, key: '%s', join: {with: q, type: left, %s}}`, key, selected)),
			append(rowsOfQ, "a k "+user, "a k "+guest)...)
		expect(t, "a stream and a table", output(t, job, "out"), rows{c.whole: {pair}, c.partial: {left}})

		job = runOn(t, nullPipeline(fmt.Sprintf(`out: {from: p, key: '%s', join: {with: q, type: left, %s}}`, key, selected)),
			rowsOfQ[0], rowsOfQ[1], "p k "+guest, "q "+c.partial+` {"n":3}`, "p k "+user, "p k "+guest, "p k null")
		expect(t, "two tables", output(t, job, "out"), rows{"k": {left, pair, left, "null"}})
	}
}

func TestANullKeyReadsAsNullBehindAnOuterJoin(t *testing.T) {
	for _, key := range []string{"name", "number"} {
		job := runOn(t, nullPipeline(
			fmt.Sprintf(`j: {from: typed, key: %s, join: {with: q, type: left, select: {found: right != nil}}}`, key),
			fmt.Sprintf(`out: {from: j, map: {copy: %s, absent: %[1]s == nil}}`, key)), "typed k {}")
		expect(t, key, output(t, job, "out"), rows{"": {`{"absent":true,"copy":null}`}})
	}
}

func TestARowThatTheKeyOfTopRejectsBecomesADeadLetter(t *testing.T) {
	for _, table := range []bool{false, true} {
		job := runOn(t, nullPipeline(
			fmt.Sprintf(`shops: {from: a, key: shop, aggregate: {n: count(), region: last(region)}, table: %t}`, table),
			`out: {from: shops, key: region, top: {n: 1, by: [n desc]}}`), `a k {"shop":"s"}`)
		expect(t, "dead letters", output(t, job, "dead"), rows{"s": {`{"n":1,"region":null}`}})
	}
}

func TestANumberThatJSONCannotHoldIsNeverWrittenAsNull(t *testing.T) {
	want := rows{"1": {`{"r":"Infinity"}`}, "2": {`{"r":"-Infinity"}`}, "3": {`{"r":"NaN"}`}}
	for _, c := range []struct{ source, operator string }{
		{"a", "key: key, top: {n: 1, by: ['0']}"},
		{"a", "key: key, top: {n: 1, by: ['0']}, window: {size: 1s}"},
		{"p", "key: key, top: {n: 1, by: ['0']}"},
		{"a", "key: key, join: {with: q, type: left}"},
		{"a", "key: key, aggregate: {r: last(r)}"},
		{"a", "flat_map: '[r]'"},
		{"a", "filter: 'true'"},
	} {
		job := runOn(t, nullPipeline(fmt.Sprintf("m: {from: %s, map: {r: x / 0}}", c.source),
			fmt.Sprintf("out: {from: m, %s}", c.operator)),
			c.source+` 1 {"x":1}`, c.source+` 2 {"x":-1}`, c.source+` 3 {"x":0}`)
		expect(t, c.operator, output(t, job, "out"), rows{})
		expect(t, c.operator, output(t, job, "dead"), want)
	}
}

// An earlier release stored an infinite number as null, so top looks for that form in a retraction.
func TestRetractingARejectedInfiniteRowKeepsARowWithNull(t *testing.T) {
	job := runOn(t, `
sources:
  p: {topic: p, format: json, fields: {x: float}, table: true, on_error: dead_letter, dead_letter: dead}
operators:
  m: {from: p, map: {r: 'x == 1 ? x / 0 : x'}}
  out: {from: m, key: '"all"', top: {n: 2, by: ['0']}}
sinks:
  out: {from: out, topic: out}
`, `p 1 {}`, `p 2 {"x":1}`, `p 2 null`, `p 3 {"x":2}`, `p 1 null`, `p 3 null`)
	expect(t, "dead letters", output(t, job, "dead"), rows{"all": {`{"r":"Infinity"}`}})
	expect(t, "lists", output(t, job, "out"), rows{
		"all": {`{"top":[{"r":null}]}`, `{"top":[{"r":2},{"r":null}]}`, `{"top":[{"r":2}]}`, "null"},
	})
	expectNoState(t, job, "out")
}
