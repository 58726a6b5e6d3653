package sql

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirstream/weir/app/offline"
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

		skipped := func(step string) bool { return strings.Contains(plan, step+" does not sort") }
		if skipped("first") != skips || !skipped("total.order") {
			t.Errorf("with %q, the plan is\n%s", thenBy, plan)
		}
	}
}

// deduplicateTie sends records of one key and one millisecond through a deduplication, and returns
// the output. Each record is a value of the field v, or "-" for a tombstone. The operator "rows"
// sorts the results again, and from chooses whether the sink reads "first" or "rows".
func deduplicateTie(t *testing.T, thenBy, from string, records []string) []string {
	rows := ""
	if from == "rows" {
		rows = `rows: {from: first, key: key, filter: "true", order: event_time}`
	}
	o := load(t, "job.yaml", `
version: 1
job: j
optimizer: {rules: false}
sources: {a: {topic: in, format: json, time: {from: t, disorder: 1s, idle: never}}}
operators:
  first: {from: a, key: key, deduplicate: {within: 1h, then_by: [`+thenBy+`]}}
  `+rows+`
sinks: {out: {from: `+from+`, topic: out}}`)
	job, err := offline.Start(o)
	must(t, err)
	defer job.Close()

	// A tombstone gets the greatest time of its partition, which this record sets.
	_, err = job.Append("in", record.Record{Key: []byte("other"), Value: []byte(`{"v":0,"t":5000}`)})
	must(t, err)
	for i, v := range records {
		r := record.Record{Key: []byte("k")}
		if v != "-" {
			r.Value = fmt.Appendf(nil, `{"v":%s,"t":5000}`, v)
		}
		_, err := job.Append("in", r)
		must(t, err)
		if i == 0 {
			must(t, job.Commit(t.Context()))
			must(t, job.Restart(o))
		}
	}
	must(t, job.Finish(t.Context()))

	var out []string
	for _, r := range job.Output("out") {
		switch {
		case string(r.Key) != "k":
		case r.Value == nil:
			out = append(out, "-")
		default:
			out = append(out, strings.TrimSuffix(strings.TrimPrefix(string(r.Value), `{"v":`), `,"t":5000}`))
		}
	}
	return out
}

// then_by chooses the record that passes. That record and the tombstones keep the order of the
// topic, which decides whether a compacted topic ends with the row.
func TestThenByMovesNoTombstoneAcrossTheRecordThatPasses(t *testing.T) {
	for _, c := range []struct{ thenBy, in, want string }{
		{"v", "1 -", "1 -"},
		{"v", "- 1", "- 1"},
		{"v desc", "1 -", "1 -"},
		{"v desc", "- 1", "- 1"},
		{"v", "null -", "null -"},
		{"v", "- null", "- null"},
		{"v", "1 - 2", "1 -"},
		{"v", "2 - 1", "- 1"},
		{"v desc", "1 - 2", "- 2"},
		{"v desc", "2 - 1", "2 -"},
		{"t, v", "- 3 - 1 - 2 -", "- - 1 - -"},
		{"v", "- -", "- -"},
	} {
		for _, from := range []string{"first", "rows"} {
			got := deduplicateTie(t, c.thenBy, from, strings.Fields(c.in))
			if !slices.Equal(got, strings.Fields(c.want)) {
				t.Errorf("then_by %s, sink of %s: %s gives %v, want %s", c.thenBy, from, c.in, got, c.want)
			}
		}
	}
}

// An edit of the precision of a time column may add or remove then_by while records wait.
func TestAWaitingTombstoneKeepsItsPlaceWhenThePrecisionChanges(t *testing.T) {
	pipeline := func(digits int) offline.Options {
		timestamp, thenBy := "TIMESTAMP(3)", ""
		if digits > 3 {
			timestamp = fmt.Sprintf("TIMESTAMP(%d EXACT)", digits)
			thenBy = `, then_by: ['sql("t::` + timestamp + `")']`
		}
		return load(t, "job.yaml", fmt.Sprintf(`
version: 1
job: j
sources: {a: {topic: in, format: json, time: {from: ms, disorder: 1s, idle: never}}}
operators:
  rows: {from: a, map: {t: 'sql("CAST(t::STRING AS %s)")'}}
  first: {from: rows, key: key, deduplicate: {within: 1h%s}}
  result: {from: first, map: {n: "1"}}
sinks: {out: {from: result, topic: out}}`, timestamp, thenBy))
	}
	for _, digits := range [][2]int{{6, 3}, {3, 6}, {6, 9}} {
		job, err := offline.Start(pipeline(digits[0]))
		must(t, err)
		for _, in := range []string{"a+", "a-", "b-", "b+"} {
			r := record.Record{Key: []byte(in[:1])}
			if in[1] == '+' {
				r.Value = []byte(`{"ms":5000,"t":"1970-01-01 00:00:05"}`)
			}
			_, err := job.Append("in", r)
			must(t, err)
		}
		must(t, job.Commit(t.Context()))
		must(t, job.Restart(pipeline(digits[1])))
		must(t, job.Finish(t.Context()))

		deletes := map[string][]bool{}
		for _, r := range job.Output("out") {
			deletes[string(r.Key)] = append(deletes[string(r.Key)], r.Value == nil)
		}
		if got, want := fmt.Sprint(deletes), "map[a:[false true] b:[true false]]"; got != want {
			t.Errorf("from %d to %d digits, the tombstones are at %s, want %s", digits[0], digits[1], got, want)
		}
	}
}
