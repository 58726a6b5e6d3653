// Package shares divides the cache of a subtask among its stores, by the use that each makes of it.
//
// The memory is given out in four rounds, each of which takes from what the earlier ones have left:
//
//  1. Each store gets its minimum.
//  2. Each store gets room for its indexes and its changes. Without the first, each new key costs
//     reads from disk. Without the second, the store forces early checkpoints.
//  3. Stores are kept whole in memory, beginning with the most lookups for each byte. Such a store
//     neither reads from disk nor writes SSTables. A small table of a join usually is one.
//  4. The other stores get the rest, in proportion to their lookups.
package shares

import (
	"cmp"
	"slices"
)

// Need describes one store. All sizes are in bytes.
type Need struct {
	// Own is the share that the store would have if none lent to another. Least is the size below
	// which its cache must not fall, and is at most Own.
	Own, Least int64
	// State is the memory that all entries would take, including the evicted ones.
	State int64
	// Index is the part of State that finds the evicted entries.
	Index int64
	// Changes is the size of the changes of a recent checkpoint.
	Changes int64
	// Lookups is the weight of the recent lookups of keys that the store may have.
	Lookups float64
	// Whole is Share.Whole of the last division.
	Whole bool
}

// Share is the cache of one store.
type Share struct {
	Bytes int64
	// Whole is true if Bytes holds all entries, and leaves room for growth.
	Whole bool
}

const (
	// changesRoom is the cache that a store asks for, as a multiple of its changes. A store requests
	// an early checkpoint once its changes fill a quarter of its cache, so they may double before that.
	changesRoom = 8
	// indexRoom is the same for its indexes, which may take about half of its cache.
	indexRoom = 3
	// incumbency favours the stores that are whole. It costs a flush to displace one, and the
	// lookups of the others count double if they were prefetched.
	incumbency = 3
	// A store gets almost only new keys if Need.Changes is more than bytesPerLookup times Need.Lookups.
	// The latter covers about ten checkpoints, so that is less than one lookup for 2.5 KB of changes.
	bytesPerLookup = 256
)

// working returns the cache in which the store can add keys at full speed.
func (n Need) working() int64 { return max(changesRoom*n.Changes, indexRoom*n.Index) }

// whole returns the cache that holds the state of the store, with room for its growth.
//
// A store that gets only new keys needs room to double. It may well outgrow any cache, and must then
// begin to flush while its input can go on. Otherwise it would flush and evict all entries at once.
func (n Need) whole() int64 {
	growth := n.State / 8
	if n.Lookups < float64(n.Changes)/bytesPerLookup {
		growth = n.State
	}
	return n.State + growth + 2*n.Changes
}

// density returns the lookups for each byte.
func (n Need) density() float64 {
	density := n.Lookups / float64(n.State+1)
	if n.Whole {
		return incumbency * density
	}
	return density
}

// Divide returns a share for each need. Their sum is at most that of Need.Own.
func Divide(needs []Need) []Share {
	d := division{needs: needs, shares: make([]Share, len(needs))}
	var total int64
	for i, n := range needs {
		total += n.Own
		d.left += n.Own - n.Least
		d.shares[i].Bytes = n.Least
	}

	d.spread(min(d.left, total/2), func(n Need) float64 { return float64(n.working()) }, Need.working)
	d.keepWhole()
	d.spread(d.left, func(n Need) float64 { return n.Lookups + 1 }, Need.whole)
	// Only if all stores are whole is anything left. It lets them grow.
	d.spread(d.left, func(n Need) float64 { return float64(n.Own) }, func(Need) int64 { return total })

	for i, n := range needs {
		d.shares[i].Whole = d.shares[i].Bytes >= n.whole()
	}
	return d.shares
}

// division is the state of one call of Divide. left is the memory that no share has yet.
type division struct {
	needs  []Need
	shares []Share
	left   int64
}

// spread adds up to amount bytes to the shares, in proportion to weight. It raises no share above
// most, and offers the excess to the others.
func (d *division) spread(amount int64, weight func(Need) float64, most func(Need) int64) {
	for range d.needs { // each pass fills a share or gives out everything
		var sum float64
		for i, n := range d.needs {
			if d.shares[i].Bytes < most(n) {
				sum += weight(n)
			}
		}
		if sum == 0 || amount < int64(len(d.needs)) {
			return
		}

		perWeight := float64(amount) / sum
		for i, n := range d.needs {
			more := max(min(int64(perWeight*weight(n)), most(n)-d.shares[i].Bytes, amount), 0)
			d.shares[i].Bytes += more
			d.left -= more
			amount -= more
		}
	}
}

// keepWhole gives the densest stores all that they need, and ends at the first that does not fit.
// It leaves a quarter, because even a store that is far too large usually has some hot keys.
func (d *division) keepWhole() {
	order := make([]int, len(d.needs))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(d.needs[b].density(), d.needs[a].density()) })

	kept := d.left / 4
	for _, i := range order {
		more := max(d.needs[i].whole()-d.shares[i].Bytes, 0)
		if more > d.left-kept {
			return
		}
		d.shares[i].Bytes += more
		d.left -= more
	}
}
