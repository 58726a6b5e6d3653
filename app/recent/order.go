package recent

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/broker/scan"
)

// This file decides which records are the latest. The timestamp of a record is an event time, which
// says little about when the job wrote it. So offsets decide within a partition, and the times of
// the commits decide between partitions. The brokers put those times into the transaction markers.

// sameCommit is how far apart the markers of one checkpoint are taken to be at most.
const sameCommit = 50 * time.Millisecond

// entry is the place of a record, and its times.
type entry struct {
	topic     *scan.Topic
	partition int32
	offset    int64
	// committed is the time of the next marker. A record without a transaction has its timestamp.
	committed, timestamp time.Time
	// record is nil until the entry has been chosen and read.
	record *scan.Record
}

// lastEntries returns the last committed records of each partition, the highest offset first.
func lastEntries(ctx context.Context, client *scan.Client, t *scan.Topic) ([][]entry, error) {
	tails, err := client.Tails(ctx, t, records)
	if err != nil {
		return nil, err
	}
	// unmarked has the indexes of the entries that wait for their marker. A marker that never comes
	// lies behind an open transaction, so it counts as the newest.
	entries, unmarked, now := make([][]entry, len(tails)), make([][]int, len(tails)), time.Now()
	cursor := client.Cursor(t, tails)
	cursor.Markers = true
	err = cursor.Each(ctx, func(r *scan.Record) error {
		p := r.Partition
		if r.Attrs.IsControl() {
			for _, i := range unmarked[p] {
				entries[p][i].committed = r.Timestamp
			}
			unmarked[p] = nil
			return nil
		}
		e := entry{topic: t, partition: p, offset: r.Offset, committed: r.Timestamp, timestamp: r.Timestamp}
		if r.Attrs.IsTransactional() {
			e.committed, unmarked[p] = now, append(unmarked[p], len(entries[p]))
		}
		entries[p] = append(entries[p], e)
		return nil
	})
	for _, list := range entries {
		slices.Reverse(list)
	}
	return entries, err
}

// newestFirst merges lists that begin with their newest entry, and returns up to n entries. Each
// list keeps its order, so the first record of a key is its current row. The records of one commit
// have no order between lists. The lists then take turns, so that a long one hides no short one.
func newestFirst(lists [][]entry, n int) (merged []entry) {
	taken := make([]int, len(lists))
	next := func(list int) entry { return lists[list][taken[list]] }
	byCommit := func(a, b int) int { return next(a).committed.Compare(next(b).committed) }
	byTurn := func(a, b int) int {
		return cmp.Or(cmp.Compare(taken[a], taken[b]), next(b).timestamp.Compare(next(a).timestamp))
	}
	for len(merged) < n {
		var candidates []int
		for i := range lists {
			if taken[i] < len(lists[i]) {
				candidates = append(candidates, i)
			}
		}
		if candidates == nil {
			break
		}
		latest := next(slices.MaxFunc(candidates, byCommit)).committed
		candidates = slices.DeleteFunc(candidates, func(i int) bool { return latest.Sub(next(i).committed) > sameCommit })
		chosen := slices.MinFunc(candidates, byTurn)
		merged = append(merged, next(chosen))
		taken[chosen]++
	}
	return merged
}
