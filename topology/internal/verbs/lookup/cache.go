package lookup

import (
	"math"
	"time"
)

const forever time.Duration = math.MaxInt64

// entryOverhead is about the memory of an entry and of its place in the map.
const entryOverhead = 160

// cacheLimits holds the options of lookup.cache. With the zero value, nothing is cached.
type cacheLimits struct {
	rows, bytes int64
	ttl, idle   time.Duration
	// missing is true if keys without rows are cached too.
	missing bool
}

// cache holds answers by key, and evicts the least recently used. Its times are durations since a
// fixed moment that the caller chooses. It belongs to one subtask.
type cache struct {
	limits      cacheLimits
	entries     map[string]*cacheEntry
	rows, bytes int64
	// ring is the sentinel of a circular list of the entries. ring.older is the entry that was used
	// last, and ring.newer the one to evict next.
	ring cacheEntry
}

// cacheEntry is the answer for one key; see store.go for its encoding. The field asked is the time
// of its query, and used that of its last use.
type cacheEntry struct {
	answer       []byte
	asked, used  time.Duration
	older, newer *cacheEntry
	key          string
	rows         int64
}

func (e *cacheEntry) size() int64 { return int64(len(e.key) + cap(e.answer) + entryOverhead) }

func (e *cacheEntry) unlink() { e.older.newer, e.newer.older = e.newer, e.older }

func newCache(limits cacheLimits) *cache {
	c := &cache{limits: limits, entries: map[string]*cacheEntry{}}
	c.ring.older, c.ring.newer = &c.ring, &c.ring
	return c
}

// get returns nil for an unknown or expired key.
func (c *cache) get(key []byte, now time.Duration) []byte {
	e := c.entries[string(key)]
	if e == nil {
		return nil
	}
	if now-e.asked >= c.limits.ttl || now-e.used >= c.limits.idle {
		c.remove(e)
		return nil
	}

	e.used = now
	e.unlink()
	c.link(e)
	return e.answer
}

// put caches the answer for a key. asked is the time of its query, from which the TTL counts. An
// error is not cached, nor is an answer that exceeds a limit on its own, or one without rows if the
// option missing is false.
func (c *cache) put(key, answer []byte, asked time.Duration) {
	if old := c.entries[string(key)]; old != nil {
		c.remove(old)
	}
	if c.limits.rows == 0 || answer[0] != hasRows || len(answer) == 1 && !c.limits.missing {
		return
	}

	e := &cacheEntry{key: string(key), answer: answer, asked: asked, used: asked, rows: max(countRows(answer), 1)}
	if e.rows > c.limits.rows || e.size() > c.limits.bytes {
		return
	}

	c.entries[e.key] = e
	c.rows += e.rows
	c.bytes += e.size()
	c.link(e)
	for c.rows > c.limits.rows || c.bytes > c.limits.bytes {
		c.remove(c.ring.newer)
	}
}

// link inserts e as the most recently used entry.
func (c *cache) link(e *cacheEntry) {
	e.older, e.newer = c.ring.older, &c.ring
	e.older.newer, e.newer.older = e, e
}

func (c *cache) remove(e *cacheEntry) {
	e.unlink()
	delete(c.entries, e.key)
	c.rows -= e.rows
	c.bytes -= e.size()
}

// countRows returns the number of rows in an answer that starts with hasRows.
func countRows(answer []byte) (n int64) {
	for rest := answer[1:]; len(rest) > 0; n++ {
		_, rest = cutPart(rest)
	}
	return n
}
