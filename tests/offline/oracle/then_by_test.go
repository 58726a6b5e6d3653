package oracle

import (
	"slices"
	"testing"
)

// The file stands for the state of users, so it is never rewritten. WEIR_WRITE_MATCH_STATE names a
// new one.
func TestStoredTombstonesKeepTheirPlaceUnderThenBy(t *testing.T) {
	job := start(t, `
sources: {a: {topic: a, format: json, time: {from: t, disorder: 1s, idle: never}}}
operators: {first: {from: a, key: key, deduplicate: {within: 1h, then_by: v}}}
sinks: {out: {from: first, topic: out}}`, 1, nil)
	value := func(v int) event { return event{source: "a", key: "k", fields: map[string]any{"t": 5000, "v": v}} }
	tombstone := event{source: "a", key: "k"}

	send(t, job, value(3), tombstone, value(1), tombstone)
	must(t, job.Commit(t.Context()))
	restoreMatches(t, job, "testdata/state-then-by-1.json")
	send(t, job, value(2), tombstone)
	must(t, job.Finish(t.Context()))

	var got []string
	for _, r := range job.Output("out") {
		got = append(got, string(r.Value))
	}
	if want := []string{"", `{"t":5000,"v":1}`, "", ""}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
