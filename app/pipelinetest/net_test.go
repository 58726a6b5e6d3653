package pipelinetest

import (
	"fmt"
	"strings"
	"testing"
)

func TestATestListsNetChangesOrEveryUpdate(t *testing.T) {
	const pipeline = `
sources: {in: {topic: in, format: json}}
operators:
  legs: {from: in, flat_map: legs}
  sums: {from: legs, key: k, aggregate: {n: sum(n)}, table: true}
sinks: {out: {from: sums, topic: out}}
`
	const test = `
tests:
  - name: transfer
    inputs: {in: [{value: {legs: [{k: a, n: 5}, {k: a, n: -5}]}}]}
    expect:
      out: `
	const half, whole = "{key: a, value: {n: 5}}", "{key: a, value: {n: 0}}"

	for expected, failures := range map[string]int{whole: 0, half + ", " + whole: 0, half: 1} {
		got := results(t, write(t, pipeline, test+"["+expected+"]"), Options{Crash: true})[0].Failures
		if len(got) != failures {
			t.Errorf("%s has the failures %q, want %d", expected, got, failures)
		}
	}
}

func TestATestListsEachTombstoneOnce(t *testing.T) {
	const pipeline = `
sources: {in: {topic: in, format: json, table: true}}
operators: {by_k: {from: in, key: k, last_row: true}}
sinks: {out: {from: by_k, topic: out%s}}
`
	const test = `
tests:
  - name: deletion
    inputs: {in: [{key: x, value: {k: a}}, {key: x, value: null}]}
    expect:
      out: `
	const row, tombstone = "{key: a, value: {k: a}}, ", "{key: a, value: null}"

	for _, c := range [][2]string{
		{"", row + tombstone},
		{"", tombstone},
		{", postgres: {url: 'postgres://localhost/db', table: t, key: [k]}", row + tombstone},
	} {
		file := write(t, fmt.Sprintf(pipeline, c[0]), test+"["+c[1]+"]")
		if got := results(t, file, Options{Crash: true})[0].Failures; len(got) > 0 {
			t.Errorf("%q has the failures %q", c, got)
		}
	}
}

func TestALaterRecordHidesNoInvalidRowFromATest(t *testing.T) {
	const pipeline = `
sources: {in: {topic: in, format: json, table: true}}
operators: {sums: {from: in, key: k, aggregate: {n: sum(1 / n)}}}
sinks: {out: {from: sums, topic: out}}
`
	const test = `
tests:
  - name: correction
    inputs: {in: [{key: a, value: {k: a, n: ten}}, {key: a, value: {k: a, n: 1}}]}
    expect: {out: [{key: a, value: {n: 1}}]}
`
	got := results(t, write(t, pipeline, test), Options{})[0].Failures
	if !strings.Contains(fmt.Sprint(got), "cannot be processed") {
		t.Errorf("got the failures %q, want the error of the first row", got)
	}
}
