package pipelinetest

import (
	"fmt"
	"strings"
	"testing"
)

// The bad value is in the database, so the input record alone does not explain the error.
func TestAnErrorBehindALookupShowsTheRowOfTheDatabase(t *testing.T) {
	const pipeline = `
sources: {in: {topic: in, format: json}}
operators:
  priced:
    from: in
    lookup:
      postgres: {url: "${WEIR_TEST_UNSET_URL}", table: shop.packs}
      columns: {id: int, size: int}
      by: {id: pack}
      keep: {n: n}
      unique: true
  rest: {from: priced, map: {n: "int(n) % size"}}
sinks: {out: {from: rest, topic: out}}
`
	passes(t, write(t, pipeline, `lookups: {shop.packs: [{id: 7, size: 0}]}
tests:
- name: row
  inputs: {in: [value: {n: 1, pack: 7}]}
  fails: '"id":7,"size":0}'
`))
}

func TestLookupsReadTheRowsOfTheTestFile(t *testing.T) {
	const pipeline = `
sources: {in: {topic: in, format: json}}
operators:
  named:
    from: in
    lookup:
      postgres: {url: "${WEIR_TEST_UNSET_URL}", table: shop.users}
      columns: {id: int, name: string}
      by: {id: user}
      keep: {n: n}
sinks: {out: {from: named, topic: out}}
`
	const tests = `
tests:
  - name: names
    inputs: {in: [{value: {n: 1, user: 7}}, {value: {n: 2, user: 8}}]}
`
	passes(t, write(t, pipeline, "lookups: {shop.users: []}"+tests))
	passes(t, write(t, pipeline, "lookups: {shop.users: [{id: 7, name: Ada}]}"+tests+
		"    expect: {out: [{value: {n: 1, id: 7, name: Ada}}]}\n"))

	if _, err := Load(t.Context(), write(t, pipeline, tests), nil); !strings.Contains(fmt.Sprint(err), "lookups: {") {
		t.Errorf("without the rows, the error is %v", err)
	}
}
