package pipelinetest

import "testing"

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
