package top

import (
	"bytes"

	"github.com/cespare/xxhash/v2"
)

// The cache has cachedLimits entries, each of at most maxLimitBytes.
const cachedLimits, maxLimitBytes = 1024, 512

// limits remembers where the full lists of recently used keys end. A change beyond that point then
// needs no scan of its list. The cache is not part of the state.
type limits [cachedLimits]limit

// limit is the end of one list.
type limit struct {
	list []byte
	// last is a key in the tree after which no row is in the list. It is empty if that is unknown.
	last []byte
}

// of returns the entry of a list, and evicts any other list from it.
func (all *limits) of(list []byte) *limit {
	l := &all[xxhash.Sum64(list)%cachedLimits]
	if !bytes.Equal(l.list, list) {
		l.list = append(l.list[:0], list[:min(len(list), maxLimitBytes)]...)
		l.forget()
	}
	return l
}

func (l *limit) forget() { l.last = l.last[:0] }

func (l *limit) set(last []byte) {
	if len(l.list)+len(last) < maxLimitBytes {
		l.last = append(l.last[:0], last...)
	}
}

// excludes reports whether the row with a key in the tree is known to be below the list.
func (l *limit) excludes(key []byte) bool { return len(l.last) > 0 && bytes.Compare(key, l.last) > 0 }
