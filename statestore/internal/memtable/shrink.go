package memtable

// Maintain rebuilds a shard when it grows. After a backlog, a shard may be mostly garbage and not
// grow again for hours. So Freeze also measures the slack, which is the memory that no live entry
// needs. If the slack is most of the cache, and new changes, at their present rate, will not fill
// it soon, Maintain rebuilds the shards that have it.

const (
	// minSlack is the least slack that is worth any work, in bytes.
	minSlack = 1 << 20
	// slackGenerations keeps memory that will soon be needed again: the slack must exceed that many
	// times the size of the last generation's changes.
	slackGenerations = 64
	// shrinkStep limits the work of one call of Maintain, which stops once it has rebuilt shards of
	// this total size, in bytes.
	shrinkStep = 8 << 20
)

// shrinking is the state that the removal of slack keeps between calls.
type shrinking struct {
	// oversized are the shards that wait for a rebuild.
	oversized []tableShard
	// pinned is the slack that the last rebuilds could not free, such as unflushed tombstones.
	// pinnedAt is the flushed generation at that time. Until the next flush, that slack is no
	// reason for another rebuild.
	pinned   int
	pinnedAt uint32
}

// slack returns the garbage of the shard, and the part of its index that the live keys do not need.
func (s *shard) slack() int { return s.garbage + 8*max(len(s.index)-2*s.live-minIndex, 0) }

// planShrink lists the shards that are over a quarter slack, if shrinking is due. The parameter
// slack is the sum over all shards. Shrinking is due if the last list is done, and the slack that
// is not pinned exceeds half of the tables' memory, minSlack, and what the next slackGenerations
// generations would use.
func (c *Cache) planShrink(slack int) {
	if flushed := c.flushed.Load(); flushed != c.pinnedAt {
		c.pinned, c.pinnedAt = 0, flushed
	}
	c.pinned = min(c.pinned, slack)
	if len(c.oversized) > 0 || slack-c.pinned <= max(c.bytes/2, minSlack, slackGenerations*c.dirtyBytes) {
		return
	}

	c.pinned = 0
	for _, t := range c.tables {
		for _, sh := range t.shards {
			if sh != nil && sh.slack() > sh.bytes()/4 {
				c.oversized = append(c.oversized, tableShard{sh, t})
			}
		}
	}
}

// shrink rebuilds some of the oversized shards.
func (c *Cache) shrink() error {
	for done := 0; done < shrinkStep && len(c.oversized) > 0; {
		t, sh := c.oversized[0].table, c.oversized[0].shard
		c.oversized = c.oversized[1:]
		done += sh.bytes()
		if err := c.rebuild(t, sh, keepAll(sh, c.flushed.Load())); err != nil {
			return err
		}

		// A rebuild sizes the index for the number of keys that the shard had before, so shrink the
		// index separately.
		before := sh.bytes()
		sh.resizeIndex(indexFor(sh.used))
		c.bytes += sh.bytes() - before
		c.pinned += sh.slack()
	}
	return nil
}
