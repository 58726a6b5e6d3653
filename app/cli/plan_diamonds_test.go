package cli

import (
	"fmt"
	"strings"
	"testing"
)

// diamonds returns a pipeline that splits and merges its stream 60 times, and so has 2^60 paths.
func diamonds(source, left, right, merge, last string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "version: 1\njob: j\ncheckpoint: {store: file:///unused}\nsources:\n  d0: {topic: in, %s}\n"+
		"operators:\n", source)
	for i := range 60 {
		fmt.Fprintf(&b, "  l%d: {from: d%[1]d, %s}\n  r%[1]d: {from: d%[1]d, %[3]s}\n", i, left, right)
		fmt.Fprintf(&b, "  d%d: {%s}\n", i+1, strings.ReplaceAll(merge, "#", fmt.Sprint(i)))
	}
	fmt.Fprintf(&b, "  last: {from: d60, %s}\nsinks:\n  out: {from: last, topic: out}\n", last)
	return b.String()
}

// A phase that follows every path never ends here, and one that quotes every path runs out of memory.
func TestCommandsHandleRepeatedMerges(t *testing.T) {
	const (
		json   = "format: json, fields: {v: int, at: timestamp}"
		timed  = json + ", time: {disorder: 1s}, on_late: drop"
		filter = "filter: v > 1"
		union  = "from: [l#, r#], filter: key != nil"
		join   = "from: l#, key: key, join: {with: r#, select: {v: left.v}}"
		count  = "key: v, aggregate: {n: count()}"
	)
	schema := editedCopy(t,
		`{"type":"record","name":"R","fields":[{"name":"v","type":"long"},{"name":"w","type":"long"}]}`)
	for name, c := range map[string]struct {
		pipeline string
		// edited replaces each "v > 1", and status is that of the comparison.
		edited string
		status int
	}{
		"copies": {diamonds(timed, filter, filter, union, `filter: at > "2026-01-01T00:00:00Z"`), "v > 2", exitFine},
		"window": {diamonds(timed, filter, filter, union, count+", window: {size: 1m}"), "(v) > 1", exitFine},
		"change events": {
			diamonds("format: json, envelope: debezium, table: false", filter, filter, union, count), "v > 2", exitFine,
		},
		"skipped fields": {
			diamonds("format: avro, schema: {framing: none, file: "+schema+"}", filter, filter, union, count), "v > 2", exitFine,
		},
		"tables":       {diamonds(json+", table: true", filter, filter, join, count), "v > 2", exitFine},
		"computed key": {diamonds(json, "map: {v: 'v > 1 ? 1 : 0'}", "map: {v: v + 1}", union, count), "v > 2", exitDecide},
	} {
		t.Run(name, func(t *testing.T) {
			old := editedCopy(t, c.pipeline)
			run := func(want int, args ...string) {
				if status, out, errOut := weir(t, args...); status != want {
					t.Fatalf("%q: status %d, want %d\n%.500s\n%.500s", args, status, want, out, errOut)
				}
			}
			run(exitFine, "validate", old)
			run(exitFine, "plan", old, "--partitions=in=2,out=2")
			run(c.status, "plan", editedCopy(t, c.pipeline, "v > 1", c.edited), "--against", old)
		})
	}
}
