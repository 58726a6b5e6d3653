package pipelinetest

import "testing"

func TestTheNextRecordDoesNotHideTheErrorOfARow(t *testing.T) {
	const pipeline = `
sources: {in: {topic: in, format: json, table: true}}
operators: {rest: {from: in, map: {n: 7 % n}}}
sinks: {out: {from: rest, topic: out}}
`
	const test = `
tests:
  - name: corrected
    inputs: {in: [{key: a, value: {n: 0}}, {key: a, value: {n: 2}}]}
    expect: {out: [{key: a, value: {n: 1}}]}
`
	if len(results(t, write(t, pipeline, test), Options{})[0].Failures) == 0 {
		t.Error("the test passes, although a job can fail on its first record")
	}
}
