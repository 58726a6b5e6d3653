package checkpoint

import (
	"context"

	"github.com/weirstream/weir/record"
)

// A rebuild must know how recent the records were that Kafka has deleted, to tell which results it
// can still compute. It cannot read those records any more. So the job keeps notes about its input,
// such as "no record before offset 9,000 has an event time after noon on March 2".
//
// Without a note, the rebuild estimates that time from the first record that remains. The estimate
// is too high if a long gap in event time precedes that record, so the job stores a TimeMark at
// each such gap. It is too low if the record was far behind earlier ones, so the job stores an
// UnsortedRange where it sees that.

// TimeMark says that no record of a partition before Offset has an event time after Greatest. A
// long gap in event time follows. Event times are in Unix milliseconds.
type TimeMark struct {
	Topic     string         `json:"topic"`
	TopicID   record.TopicID `json:"topic_id"`
	Partition int32          `json:"partition"`
	// From is a digest of the expression that gives the event time.
	From     string `json:"from"`
	Offset   int64  `json:"offset"`
	Greatest int64  `json:"greatest"`
	// Next is the greatest event time once the records after the gap were read.
	Next int64 `json:"next"`
}

// TimeMarks returns the stored marks. They belong to no checkpoint, because they describe the input.
func (c *Catalog) TimeMarks(ctx context.Context) ([]TimeMark, error) {
	return readList[TimeMark](ctx, c.Notes(timeMarkNotes))
}

// UpdateTimeMarks replaces the stored marks by the result of update.
func (c *Catalog) UpdateTimeMarks(ctx context.Context, update func([]TimeMark) []TimeMark) error {
	return updateList(ctx, c.Notes(timeMarkNotes), update)
}

// UnsortedRange describes records of a partition that were far behind its greatest event time. In
// the embedded TimeMark, Offset follows the last such record, and Next is not used.
type UnsortedRange struct {
	TimeMark
	// First is the offset of the first such record, and Records is their number.
	First   int64 `json:"first"`
	Records int64 `json:"records"`
	// Lag is the most milliseconds by which one of them was behind.
	Lag int64 `json:"lag_ms"`
}

// UnsortedRanges returns the stored ranges.
func (c *Catalog) UnsortedRanges(ctx context.Context) ([]UnsortedRange, error) {
	return readList[UnsortedRange](ctx, c.Notes(unsortedNotes))
}

// UpdateUnsortedRanges replaces the stored ranges by the result of update.
func (c *Catalog) UpdateUnsortedRanges(ctx context.Context, update func([]UnsortedRange) []UnsortedRange) error {
	return updateList(ctx, c.Notes(unsortedNotes), update)
}

// The kinds of the notes with those lists.
const (
	timeMarkNotes = "time-marks"
	unsortedNotes = "unsorted-ranges"
)
