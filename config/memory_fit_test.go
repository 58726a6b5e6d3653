package config

import (
	"fmt"
	"strings"
	"testing"
)

// queries returns a job of n queries with four stores each, in two subtasks.
func queries(n int) string {
	var operators, sinks strings.Builder
	for i := range n {
		fmt.Fprintf(&operators, "  count%d: {from: in, key: k%[1]d, aggregate: {n: count()}}\n", i)
		fmt.Fprintf(&operators, "  again%d: {from: count%[1]d, key: n, aggregate: {keys: count()}}\n", i)
		fmt.Fprintf(&sinks, "  out%d: {from: again%[1]d, topic: out%[1]d}\n", i)
	}
	return "version: 1\njob: several\nparallelism: 2\nsources: {in: {topic: a, format: json, time: {disorder: 1s}}}\n" +
		"operators:\n" + operators.String() + "sinks:\n" + sinks.String()
}

func TestDefaultBuffersYieldToASmallCache(t *testing.T) {
	for name, c := range map[string]struct {
		job   string
		limit Size
		// want has the sizes of a channel, of the fetch and produce buffers, and of the cache.
		want string
	}{
		"one query":      {queries(1), 256 << 20, "1MiB 4MiB 4MiB 44MiB"},
		"four queries":   {queries(4), 256 << 20, "128KiB 1MiB 1MiB 69MiB"},
		"a larger limit": {queries(4), 448 << 20, "256KiB 4MiB 4MiB 132MiB"},
		"an ample limit": {queries(4), 512 << 20, "1MiB 4MiB 4MiB 143MiB"},
		"no limit":       {queries(4), 0, "1MiB 4MiB 4MiB 256MiB"},
		"a set buffer":   {queries(4) + "kafka: {prefetch: 4MiB}", 256 << 20, "128KiB 4MiB 1MiB 54MiB"},
		"large fetches":  {queries(4) + "kafka: {fetch_bytes: 1MiB}", 256 << 20, "128KiB 2MiB 1MiB 64MiB"},
		"a set cache":    {queries(4) + "state: {cache: 32MiB}", 272 << 20, "1MiB 4MiB 4MiB 32MiB"},
	} {
		t.Run(name, func(t *testing.T) {
			f := parse(t, c.job).Within(c.limit)
			f.State.Cache = f.CacheWithin(c.limit)

			got := fmt.Sprint(f.Exchange.Buffer, f.Kafka.Prefetch, f.Kafka.SinkBuffer, wholeMiB(f.State.Cache))
			if got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
			if need := f.MemoryNeeded(); c.limit > 0 && need > c.limit {
				t.Errorf("the settings need %s", need)
			}
		})
	}
}
