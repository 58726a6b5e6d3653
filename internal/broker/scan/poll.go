package scan

import "context"

// A caller of Poll may hold a fetch of every partition, so the partitions share pollBytes. Each gets
// at least leastPollBytes.
const pollBytes, leastPollBytes = 16 << 20, 64 << 10

// Progress describes a partition after Poll.
type Progress struct {
	// Next is the offset at which reading continues.
	Next int64
	// Stable is the last stable offset, or 0 if the partition was not fetched.
	Stable int64
	// AtEnd is true if the partition has neither a further record nor an open transaction.
	AtEnd bool
}

// Poll fetches from the beginning of spans once, and does not wait for new records. It returns the
// progress by partition. It retries as Cursor.Next does.
func (c *Client) Poll(ctx context.Context, t *Topic, spans []Span) ([]*Record, []Progress, error) {
	cursor := c.Cursor(t, spans)
	cursor.progress = make([]Progress, len(spans))
	records, err := cursor.Next(ctx)
	for p := range cursor.progress {
		cursor.progress[p].Next = cursor.left[p].From
	}
	return records, cursor.progress, err
}
