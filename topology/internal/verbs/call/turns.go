package call

import "github.com/weirstream/weir/record"

// The results of the verb apply leave in the order of their records, so neighbouring records should
// use different lanes. A lane for each key group would not do that, because a window emits its rows
// group by group. So the records take the lanes in turn, except that the calls of one key share a lane
// for as long as one of them is unfinished, and so keep their order.

// keyBuckets is the number of buckets into which the keys are hashed. Keys in one bucket count as the
// same key. It is a prime, so that a bucket does not follow from a key group.
const keyBuckets = 1021

// turns chooses the lanes for the verb apply.
type turns struct {
	// last is the lane that has had its turn last.
	last    int
	buckets [keyBuckets]struct {
		lane int
		// end is the number after that of the bucket's last record.
		end int64
	}
}

// next returns the lane of the record with the given key and number. The records before the number
// released are finished.
func (t *turns) next(key []byte, number, released int64, lanes int) int {
	if key == nil {
		return t.advance(lanes)
	}
	b := &t.buckets[record.GroupOf(key, keyBuckets)]
	if b.end <= released {
		b.lane = t.advance(lanes)
	}
	b.end = number + 1
	return b.lane
}

func (t *turns) advance(lanes int) int {
	t.last = (t.last + 1) % lanes
	return t.last
}
