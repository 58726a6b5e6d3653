package oracle

import "testing"

// A key may look like broken JSON, or like the beginning of another key.
func TestOperatorsTakeAnyBytesAsAKey(t *testing.T) {
	keys := []string{`"`, `""`, `"\`, `[`, `{`, `[null`, `null`, `-`, `1`, `1.0`, `1]`, "\x00", "\x00\x00", "\xff", " "}
	for _, verb := range []string{
		"deduplicate: {within: 1h}",
		"aggregate: {n: count()}",
		"aggregate: {n: count()}, window: {size: 1h}",
		"top: {n: 2, by: [v]}",
		"over: {select: {n: row_number()}}",
	} {
		job := start(t, windowSource(0)+onlyJoin("from: a, key: key, "+verb), 2, nil)
		for i := range 2 {
			for _, key := range append(keys, "plain") {
				e := timedEvent("a", int64(i), i)
				e.key = key
				send(t, job, e)
			}
		}
		job.End()
		must(t, job.Commit(t.Context()))

		got := output(t, job, "out")
		if got["plain"] == nil {
			t.Fatalf("%s has no results", verb)
		}
		for _, key := range keys {
			expect(t, verb, rows{key: got[key]}, rows{key: got["plain"]})
		}
	}
}
