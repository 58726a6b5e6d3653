package memtable

import "github.com/weirstream/weir/statestore/internal/layout"

// With a state TTL, each value starts with an eight-byte big-endian stamp: its last use, by the
// operator's clock. Expire sets the threshold below which entries count as deleted. The cleanup is
// lazy:
//
//   - Maintain rebuilds the shards without their expired entries, one shard between two batches.
//   - A full snapshot omits the entries that had expired at its barrier, and a base (a checkpoint
//     that copies the whole database; see package lsm) deletes some of them from the database. A
//     checkpoint therefore never lacks an entry that is live by its own clock.
//
// Until then a read may return an expired entry, even after a restart, and the operator must ignore
// it. An older value of the key never reappears: if the database may hold one, a tombstone replaces
// the entry.

// Expire declares the entries whose TTL stamp is below before as deleted. The stamp is the first
// eight bytes of a value, big endian. The threshold must never decrease. Set it before a freeze and
// not after, so that a checkpoint drops entries by the same threshold with which a restore from it
// begins.
func (t *Table) Expire(before int64) {
	if before <= t.expired {
		return
	}
	t.expired = before
	t.cache.expiring = true
	if t.toExpire == 0 { // a pass in progress continues with the new threshold
		t.toExpire = len(t.shards)
	}
}

// expiredBefore reports whether the entry has a value whose TTL stamp is below the threshold
// before. Such an entry is as good as deleted. A threshold of 0 means that the table has no TTL.
func (e entry) expiredBefore(before int64) bool {
	if before == 0 || e.tombstone() {
		return false
	}
	return layout.StampedBefore(e.value(), before)
}

// expireShard rebuilds the next shard of a table that may have expired entries, and reports whether
// there was one.
func (c *Cache) expireShard() (bool, error) {
	if !c.expiring {
		return false, nil
	}
	for _, t := range c.tables {
		for t.toExpire > 0 {
			t.toExpire--
			if sh := t.shards[t.toExpire]; sh != nil && sh.live > 0 && sh.hasExpired(t.expired) {
				return true, c.rebuild(t, sh, keepAll(sh, c.flushed.Load()))
			}
		}
	}
	c.expiring = false
	return false, nil
}

// sampled is about how many slots of the index hasExpired checks.
const sampled = 64

// hasExpired reports whether a sample of the entries has one that has expired.
func (s *shard) hasExpired(before int64) bool {
	step := max(1, len(s.index)/sampled)
	for i := 0; i < len(s.index); i += step {
		if slot := s.index[i]; slot != 0 && s.arena.entry(uint32(slot)).expiredBefore(before) {
			return true
		}
	}
	return false
}
