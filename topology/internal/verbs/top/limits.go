package top

import (
	"bytes"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/record"
)

// Over a table, the tree of a key has all its rows, and the list is only the best of them. Most
// changes concern rows that are below the list, which means that they rank too low to be in it.
// This file caches the tree key of each list's last row, so that such a change is recognized by one
// comparison. deferred.go then collects those changes in memory.

// The cache has cachedLimits entries, each of at most maxLimitBytes.
const cachedLimits, maxLimitBytes = 1024, 512

// limits remembers where the full lists of recently used keys end. A change beyond that point then
// needs no scan of its list. The cache is not part of the state.
type limits [cachedLimits]limit

// limit is the end of one list.
type limit struct {
	// list is the record key of the list, cut to maxLimitBytes, and group is its key group.
	list  []byte
	group record.KeyGroup
	// used tells when this entry was last used, as a value of the handler's counter
	// retracting.calls. It is 0 if the entry was never used.
	used uint64
	// last is a key in the tree after which no row is in the list. It is empty if that is unknown.
	last []byte
	// deferred has the changes that are collected in memory and not yet in the tree, or is nil. All
	// of them sort after last. changesBelow counts the changes below the list that went straight to
	// the tree. Once it reaches busyChanges, further ones are deferred.
	deferred     *deferred
	changesBelow int
}

// of returns the entry for the list with the given key. The hash of the key selects two entries.
// The result is the one that belongs to the list, or else the less recently used one, which the
// caller must then claim.
func (all *limits) of(list []byte) *limit {
	hash := xxhash.Sum64(list)
	first, second := &all[hash%cachedLimits], &all[hash>>32%cachedLimits]
	if !first.isFor(list) && (second.isFor(list) || second.used < first.used) {
		return second
	}
	return first
}

// isFor reports whether the entry belongs to a list. It is false for a list whose key is too long
// for the cache.
func (l *limit) isFor(list []byte) bool { return l.used > 0 && bytes.Equal(l.list, list) }

// claim gives an entry without deferred changes to another list.
func (l *limit) claim(group record.KeyGroup, list []byte) {
	l.list = append(l.list[:0], list[:min(len(list), maxLimitBytes)]...)
	l.group, l.changesBelow = group, 0
	l.forget()
}

// isBusy reports whether the changes below the list are deferred.
func (l *limit) isBusy() bool { return l.changesBelow >= busyChanges }

func (l *limit) forget() { l.last = l.last[:0] }

// set notes the key in the tree at which the list ends, unless that is too long for the cache.
func (l *limit) set(last []byte) {
	if len(l.list)+len(last) < maxLimitBytes {
		l.last = append(l.last[:0], last...)
	}
}

// excludes reports whether the row with a key in the tree is known to be below the list.
func (l *limit) excludes(key []byte) bool { return len(l.last) > 0 && bytes.Compare(key, l.last) > 0 }
