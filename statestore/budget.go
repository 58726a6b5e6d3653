package statestore

import (
	"slices"

	"github.com/weirstream/weir/record"
)

const (
	// A store that lends cache to others keeps at least leastLent bytes. The cache of a store that
	// borrows grows to at most mostBorrowed bytes.
	leastLent, mostBorrowed = 256 << 10, 8 << 20
	// headroom is the cache that a store asks for, as a multiple of the memory that it uses. By
	// default a store requests an early checkpoint once its changes fill a quarter of its cache
	// (Store.Filling). With this headroom, the changes can be twice the memory in use before that.
	headroom = 8
)

// Budget lets the stores of one subtask lend each other the cache that they do not use. A plan has
// many stores that stay almost empty, so an equal share can be too small for the busy ones.
//
// A store's own share is its Options.CacheBytes. All caches together never exceed the sum of these
// shares, and a store that needs its own share gets it back at the next checkpoint. A store whose
// share is 8 MiB or more neither lends nor borrows.
//
// The zero value is ready for use. It belongs to the goroutine that owns the stores.
type Budget struct {
	stores []*Store
	// total is the sum of Options.CacheBytes.
	total int64
	// divided is the checkpoint of the last division.
	divided record.CheckpointID
}

// join adds a store that has been opened, if it can take part. b may be nil.
func (b *Budget) join(s *Store) {
	if b == nil || s.options.Backend != Pebble || s.options.CacheBytes >= mostBorrowed {
		return
	}
	b.stores = append(b.stores, s)
	b.total += s.options.CacheBytes
}

// divide resizes all caches, once for each checkpoint. b may be nil.
func (b *Budget) divide(n record.CheckpointID) {
	if b == nil || b.divided == n || len(b.stores) < 2 {
		return
	}
	b.divided = n

	demands := make([]int64, len(b.stores))
	for i, s := range b.stores {
		demands[i] = s.demand()
	}
	for i, size := range fairShares(b.total, demands) {
		b.stores[i].resize(size)
	}
}

// fairShares divides total by max-min fairness: the smallest demands are met, and the others get
// equal parts of the rest. What is left after all demands is divided equally, up to mostBorrowed.
func fairShares(total int64, demands []int64) []int64 {
	// level is the largest share, and left is the bytes that no demand has taken yet.
	level, left := int64(mostBorrowed), total
	for i, demand := range slices.Sorted(slices.Values(demands)) {
		if equal := left / int64(len(demands)-i); demand > equal {
			level, left = equal, 0
			break
		}
		left -= demand
	}

	shares := make([]int64, len(demands))
	for i, demand := range demands {
		shares[i] = min(demand+left/int64(len(demands)), level)
	}
	return shares
}

// demand returns the size of the cache, in bytes, that the store asks for until the next
// checkpoint. A store that is still loading its restored state (Store.Refill) asks for at least its
// own share, because that loading stops when the cache is full, and does not resume if it grows.
func (s *Store) demand() int64 {
	least := int64(leastLent)
	if s.cache.WarmingUp() {
		least = s.options.CacheBytes
	}
	return min(max(headroom*s.cache.Used(), least), mostBorrowed)
}

// resize changes the cache, and the limits of changes and deltas in proportion.
func (s *Store) resize(size int64) {
	part := float64(size) / float64(s.options.CacheBytes)
	s.cache.Resize(size, int64(part*float64(s.options.DirtyBytes)))
	s.backend.Resize(size, int64(part*float64(s.options.DeltaBytes)))
	s.figures.cacheBytes.Store(size)
}
