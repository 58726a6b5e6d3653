package lookup

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// listCache is a plain cache, with the least recently used entry first.
type listCache []cacheEntry

func (l listCache) fits(limits cacheLimits) bool {
	for _, e := range l {
		limits.rows -= e.rows
		limits.bytes -= e.size()
	}
	return limits.rows >= 0 && limits.bytes >= 0
}

func TestCacheAgreesWithAList(t *testing.T) {
	for seed := range uint64(40) {
		random := rand.New(rand.NewPCG(seed, 0))
		limits := cacheLimits{rows: random.Int64N(16), bytes: random.Int64N(3000), ttl: 30, idle: 12, missing: seed%2 == 0}
		c, list := newCache(limits), listCache{}

		for now := range time.Duration(300) {
			key := []byte{byte(random.IntN(8))}
			var e cacheEntry
			if i := slices.IndexFunc(list, func(e cacheEntry) bool { return e.key == string(key) }); i >= 0 {
				if now-list[i].asked < limits.ttl && now-list[i].used < limits.idle {
					e = list[i]
				}
				list = slices.Delete(list, i, i+1)
			}
			if got := c.get(key, now); !bytes.Equal(got, e.answer) {
				t.Fatalf("seed %d, time %d: got %x, want %x", seed, now, got, e.answer)
			}

			if e.answer == nil {
				rows := random.Int64N(4)
				e = cacheEntry{key: string(key), answer: []byte{hasRows}, asked: now, rows: max(rows, 1)}
				for range rows {
					e.answer = appendPart(e.answer, make([]byte, random.IntN(100)))
				}
				c.put(key, e.answer, now)
			}

			e.used = now
			if (listCache{e}).fits(limits) && (limits.missing || len(e.answer) > 1) {
				list = append(list, e)
			}
			for !list.fits(limits) {
				list = list[1:]
			}
		}
	}
}
