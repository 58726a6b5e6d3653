package operators

import "github.com/weirstream/weir/record"

// Keys and values have fixed sizes, so the limits allocate nothing. Garbage collection would make
// their short turns uneven.
type (
	key   [10]byte
	value [32]byte
)

// plainWindow counts by key in tumbling windows. It needs records in the order of their times.
type plainWindow struct {
	// size and end are the length of a window and the end of the open one, in milliseconds.
	size, end int64
	counts    map[key]int64
	results   int64
}

func (w *plainWindow) add(r *record.Record) {
	if r.Timestamp >= w.end {
		w.results += int64(len(w.counts))
		clear(w.counts)
		w.end = (r.Timestamp/w.size + 1) * w.size
	}
	w.counts[key(r.Key)]++
}

// plainJoin joins two streams. It needs records in the order of their times, and at most one record
// per key and side within the interval.
type plainJoin struct {
	// within is how long a record waits for its match, in milliseconds.
	within int64
	// waiting has the values of each side by key.
	waiting [2]map[key]value
	// ring has those records in the order of time, from first to before end.
	ring       [4 * perSecond]buffered
	first, end int
	results    int64
}

type buffered struct {
	side int
	key  key
	time int64
}

func (j *plainJoin) add(side int, r *record.Record) {
	for ; j.first < j.end; j.first++ {
		oldest := &j.ring[j.first%len(j.ring)]
		if oldest.time >= r.Timestamp-j.within {
			break
		}
		delete(j.waiting[oldest.side], oldest.key)
	}
	if _, found := j.waiting[1-side][key(r.Key)]; found {
		j.results++
	}
	j.waiting[side][key(r.Key)] = value(r.Value)
	j.ring[j.end%len(j.ring)] = buffered{side, key(r.Key), r.Timestamp}
	j.end++
}
