package sql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirstream/weir/internal/app/offline"
	"github.com/weirstream/weir/record"
)

// The results of a running aggregate are sorted by time, but those of one millisecond are not in
// the order of then_by.
func TestThenByAlsoOrdersAnInputThatIsSortedByTime(t *testing.T) {
	job, err := offline.Start(load(t, "job.yaml", `
version: 1
job: j
sources: {a: {topic: in, format: json, time: {from: t, disorder: 0s, idle: never}}}
operators:
  seen: {from: a, key: k, aggregate: {v: last(v)}}
  first: {from: seen, key: key, deduplicate: {within: 1h, then_by: [v]}}
sinks: {out: {from: first, topic: out}}`))
	must(t, err)
	defer job.Close()

	const keys = 20
	for k := range keys {
		for _, v := range []int{3, 1, 2} {
			_, err := job.Append("in", record.Record{Value: fmt.Appendf(nil, `{"k":%d,"v":%d,"t":%d}`, k, v, 1000*(k+1))})
			must(t, err)
		}
		must(t, job.Commit(t.Context()))
	}
	must(t, job.Finish(t.Context()))

	if n := len(job.Output("out")); n != keys {
		t.Errorf("%d records have passed, want %d", n, keys)
	}
	for _, r := range job.Output("out") {
		if string(r.Value) != `{"v":1}` {
			t.Errorf("the key %s has passed with %s", r.Key, r.Value)
		}
	}
}

func TestThePlanSkipsNoSortThatThenByNeeds(t *testing.T) {
	for thenBy, skips := range map[string]bool{"": true, ", then_by: v": false, ", then_by: [v desc]": false} {
		plan := load(t, "job.yaml", `
version: 1
job: j
sources: {a: {topic: in, format: json, time: {from: t, disorder: 0s}}}
operators:
  seen: {from: a, key: k, aggregate: {v: last(v)}}
  first: {from: seen, key: key, deduplicate: {within: 1h`+thenBy+`}}
  total: {from: first, key: key, aggregate: {n: count()}}
sinks: {out: {from: total, topic: out}}`).Graph.Explain().Text()

		if strings.Contains(plan, "first does not sort") != skips || !strings.Contains(plan, "total.order does not sort") {
			t.Errorf("with %q, the plan is\n%s", thenBy, plan)
		}
	}
}
