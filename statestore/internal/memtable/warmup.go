package memtable

import (
	"errors"
	"slices"

	"github.com/weirstream/weir/record"
)

// A restore loads no keys from the database, so that its duration does not depend on the database's
// size. Keys are loaded on demand, and WarmUp loads the rest in small steps while the subtask is
// idle.
//
// For a key whose value does not fit into memory, WarmUp keeps only a fingerprint, a short hash.
// Once a shard is scanned, a key without an entry or a fingerprint is known to be absent, which
// saves a lookup on disk (coldkeys.go).

// warmUpStep is about how many bytes of keys and values a call of WarmUp loads: a fraction of a
// millisecond.
const warmUpStep = 64 << 10

// warmUpKeys is the number of keys that a call of WarmUp notes without their values.
const warmUpKeys = 1024

// warmUp is what is left to load.
type warmUp struct {
	groups []tableGroup // the shards that are not scanned to their end
	// next is the key at which the scan of groups[0] continues, or nil to begin with its first key.
	next []byte
	// keysOnly is true once memory has been three quarters full.
	keysOnly bool
}

type tableGroup struct {
	table *Table
	group record.KeyGroup
}

// MarkCold declares that the cold tier has entries of all tables in the given key groups, as it
// does after a restore. Misses in these key groups then ask the cold tier, and WarmUp loads them.
func (c *Cache) MarkCold(groups []record.KeyGroup) error {
	for _, t := range c.tables {
		for _, group := range groups {
			sh, err := t.writable(group)
			if err != nil {
				return err
			}
			sh.coldKeys.unscanned, sh.hasCold = true, true
			c.warmUp.groups = append(c.warmUp.groups, tableGroup{t, group})
		}
	}
	return nil
}

// WarmUp loads a little of what a restore left in the cold tier, and reports whether there is more
// to load. Once memory is three quarters full, it only notes the fingerprints of keys. It
// stops when the fingerprints no longer fit either.
func (c *Cache) WarmUp() (more bool, err error) {
	r := &c.warmUp
	if len(r.groups) == 0 {
		return false, nil
	}
	r.keysOnly = r.keysOnly || int64(c.bytes) > c.Limit()/4*3

	at, step := r.groups[0], c.loadFrom
	if r.keysOnly {
		step = c.noteFrom
	}
	next, err := step(at, r.next)
	if err != nil {
		return false, err
	}

	keys := &at.table.shards[at.group].coldKeys
	// The shard has given up its fingerprints (coldkeys.go), and there is no room for values.
	if r.keysOnly && keys.untracked {
		c.abandonWarmUp()
		return false, nil
	}
	r.next = next
	if next != nil {
		return true, nil
	}
	keys.unscanned = false
	r.groups = r.groups[1:]
	return len(r.groups) > 0, nil
}

// abandonWarmUp leaves the remaining shards unscanned, which makes their fingerprints useless.
func (c *Cache) abandonWarmUp() {
	for _, at := range c.warmUp.groups {
		c.untrack(at.table.shards[at.group])
	}
	c.warmUp = warmUp{}
}

// noteFrom notes the fingerprints of up to warmUpKeys keys of a key group in the cold tier. It
// returns the next key, or nil at the end.
func (c *Cache) noteFrom(at tableGroup, from []byte) (next []byte, err error) {
	t := at.table
	c.marks = c.marks[:0]
	err = c.cold.ScanKeys(t.id, at.group, from, func(key []byte) error {
		if len(c.marks) == warmUpKeys {
			next = slices.Clone(key)
			return errEnough
		}
		c.marks = append(c.marks, fingerprint(t.hash(key)))
		return nil
	})
	if err != nil && !errors.Is(err, errEnough) {
		return nil, err
	}

	c.noteCold(t.shards[at.group])
	return next, nil
}

// loadFrom loads about warmUpStep bytes of a key group, and returns the next key, or nil at the
// end. It skips keys that are in memory, whose values are at least as new.
func (c *Cache) loadFrom(at tableGroup, from []byte) (next []byte, err error) {
	t, loaded := at.table, 0
	sh := t.shards[at.group]
	err = c.cold.Scan(t.id, at.group, from, func(key, value []byte) error {
		if loaded > warmUpStep {
			next = slices.Clone(key)
			return errEnough
		}
		loaded += len(key) + len(value)
		hash := t.hash(key)
		place, ref := sh.find(hash, key)
		if ref != 0 {
			return nil
		}
		_, err := t.admit(sh, place, hash, key, value)
		return err
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return next, err
}

var errEnough = errors.New("cache warm-up step is complete")

// WarmingUp reports whether WarmUp has more to load.
func (c *Cache) WarmingUp() bool { return len(c.warmUp.groups) > 0 }
