package tables

import "testing"

// cacheOf is a table with a cache of this many bytes.
type cacheOf int64

func (c cacheOf) CacheBytes() int64 { return int64(c) }

func TestTheMergeLimitFollowsTheCache(t *testing.T) {
	for _, c := range []struct {
		table any
		want  int
	}{
		{cacheOf(512 << 10), 256 << 10},
		{cacheOf(4 << 20), 1 << 20},
		{cacheOf(1 << 30), 8 << 20},
		{"a table without a cache", 8 << 20},
	} {
		if got := MergeLimit(c.table); got != c.want {
			t.Errorf("the limit for %v is %d, want %d", c.table, got, c.want)
		}
	}
}
