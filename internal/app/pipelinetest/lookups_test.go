package pipelinetest

import (
	"fmt"
	"strings"
	"testing"
)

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
