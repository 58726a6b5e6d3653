package repair

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/weirstream/weir/checkpoint"
	"github.com/weirstream/weir/sidecar/internal/topics/inputs"
	"github.com/weirstream/weir/task"
)

// A rebuild estimates the event time of deleted records from the first record that remains. That
// estimate is too low if the partition was out of order there. So the job stores the ranges of
// offsets in which it has seen that, and missing.go reads them.

const (
	// maxRanges limits the unsorted ranges of a job, in memory and in the store.
	maxRanges = 256
	// New ranges are written to the store once storeEvery has passed since the last write, or as soon
	// as they cover manyRecords records. So the ranges of a bulk import of old records are stored at
	// each checkpoint, while a steady trickle of late records costs only one write a minute.
	storeEvery  = time.Minute
	manyRecords = 1000
)

// UnsortedInput notes where the records of a partition are far out of order, as in an import. Any
// goroutine may use it.
type UnsortedInput struct {
	mu sync.Mutex
	// unstored has the ranges that Store has yet to write.
	unstored []checkpoint.UnsortedRange
	// stored is the time of the last write.
	stored time.Time
}

// Observe notes the unsorted ranges in the report of a subtask, for the sources with event time.
// If the report is for the final checkpoint before a stop, the next Store writes without delay,
// because no later one follows. w may be nil.
func (u *UnsortedInput) Observe(r *task.Report, w *checkpoint.Written) {
	if len(r.Idleness) > 0 { // only a final checkpoint has that
		u.makeDue()
	}
	if len(r.Unsorted) == 0 {
		return
	}

	marks := marksOf(r.Positions, w)
	var added []checkpoint.UnsortedRange
	for _, seen := range r.Unsorted {
		if mark, isTimed := marks[sourcePartition{seen.Source, seen.Partition}]; isTimed {
			mark.Offset, mark.Greatest = seen.Last+1, seen.Greatest
			added = append(added,
				checkpoint.UnsortedRange{TimeMark: mark, First: seen.First, Records: seen.Records, Lag: seen.Lag})
		}
	}
	u.add(added)
}

func (u *UnsortedInput) makeDue() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.stored = time.Time{}
}

func (u *UnsortedInput) add(ranges []checkpoint.UnsortedRange) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.unstored = mergeRanges(slices.Concat(u.unstored, ranges))
}

func (u *UnsortedInput) isDue() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	var records int64
	for _, r := range u.unstored {
		records += r.Records
	}
	return records >= manyRecords || time.Since(u.stored) >= storeEvery
}

// Store adds the new ranges to those in the catalog, if that is due. After an error, a later call
// tries again.
func (u *UnsortedInput) Store(ctx context.Context, catalog *checkpoint.Catalog) {
	if !u.isDue() {
		return
	}
	added := u.take()
	add := func(stored []checkpoint.UnsortedRange) []checkpoint.UnsortedRange {
		return mergeRanges(slices.Concat(stored, added))
	}
	// The error is not logged, because a failing store also fails checkpoints, which report it.
	if len(added) > 0 && catalog.UpdateUnsortedRanges(ctx, add) != nil {
		u.add(added)
	}
}

func (u *UnsortedInput) take() (ranges []checkpoint.UnsortedRange) {
	u.mu.Lock()
	defer u.mu.Unlock()
	ranges, u.unstored = u.unstored, nil
	if len(ranges) > 0 {
		u.stored = time.Now()
	}
	return ranges
}

// mergeRanges returns one range for each partition and hour of event time. If there are more than
// maxRanges, it keeps those with the highest ratio of their number of records to their age.
func mergeRanges(ranges []checkpoint.UnsortedRange) (merged []checkpoint.UnsortedRange) {
	indexes := map[checkpoint.TimeMark]int{}
	for _, r := range ranges {
		// The map key is the range's mark without its offset, and with its time in whole hours.
		hour := r.TimeMark
		hour.Offset, hour.Greatest = 0, r.Greatest/time.Hour.Milliseconds()
		i, isKnown := indexes[hour]
		if !isKnown {
			indexes[hour] = len(merged)
			merged = append(merged, r)
			continue
		}
		m := &merged[i]
		m.First, m.Offset = min(m.First, r.First), max(m.Offset, r.Offset)
		m.Greatest, m.Lag = max(m.Greatest, r.Greatest), max(m.Lag, r.Lag)
		m.Records += r.Records
	}
	return worthiest(merged, maxRanges, func(r checkpoint.UnsortedRange) (int64, int64) { return r.Records, r.Greatest })
}

// allowForDisorder returns the latest event time of the deleted records of a partition. m.First
// is the first offset that Kafka still has, so it is 0 if nothing was deleted. m.Deleted is an
// estimate from the remaining record at the offset m.Dated. If that record lies in an unsorted
// range, the estimate may be too low by up to the Lag of the range, so it is raised. All times are
// in milliseconds.
func allowForDisorder(m inputs.Missing, partition int32, ranges []checkpoint.UnsortedRange) int64 {
	latest := m.Deleted
	for _, r := range ranges {
		if m.First > 0 && r.Partition == partition && r.First <= m.Dated && m.Dated < r.Offset {
			latest = max(latest, min(r.Greatest, m.Deleted+r.Lag))
		}
	}
	return latest
}
