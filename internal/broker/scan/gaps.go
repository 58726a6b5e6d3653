package scan

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Gaps tells which records of a partition Kafka had removed before a cursor could read them.
type Gaps struct {
	// Compacted is the offset after the last place at which compaction has removed records, or 0.
	Compacted int64
	// Trimmed is true if the log began after the cursor's position.
	Trimmed bool
}

// Gaps returns what the cursor has passed in a partition so far.
func (c *Cursor) Gaps(partition int32) Gaps { return c.gaps[partition] }

// The places of the fields in the header of a record batch.
const (
	batchLengthAt, batchBodyAt = 8, 12
	lastDeltaAt, recordCountAt = 23, 57
	magicAt, producerAt        = 16, 43
	batchHeaderBytes           = 61
)

// note looks for missing offsets in the record batches that a fetch has returned for a span.
func (g *Gaps) note(batches []byte, read Span) {
	field := func(at int) int64 { return int64(binary.BigEndian.Uint32(batches[at:])) }

	for next := read.From; next < read.To && len(batches) >= batchHeaderBytes; {
		first := int64(binary.BigEndian.Uint64(batches))
		end := first + field(lastDeltaAt) + 1
		switch {
		case end > next && field(recordCountAt) < end-first:
			g.Compacted = min(end, read.To)
		case first > next:
			g.Compacted = min(first, read.To)
		}

		next = max(next, end)
		batches = batches[min(batchBodyAt+field(batchLengthAt), int64(len(batches))):]
	}
}

// skipKnown removes the first batches that are from known producers, and moves the offset behind them.
func skipKnown(batches []byte, offset int64, known []int64) (rest []byte, next int64) {
	const withProducer = 2 // the format of a batch
	rest, next = batches, offset
	for len(rest) >= batchHeaderBytes && rest[magicAt] == withProducer {
		size := batchBodyAt + int64(binary.BigEndian.Uint32(rest[batchLengthAt:]))
		if size > int64(len(rest)) || !slices.Contains(known, int64(binary.BigEndian.Uint64(rest[producerAt:]))) {
			break
		}
		last := int64(binary.BigEndian.Uint64(rest)) + int64(binary.BigEndian.Uint32(rest[lastDeltaAt:]))
		rest, next = rest[size:], max(next, last+1)
	}
	return rest, next
}

// IsDenied reports whether an error of a cursor means that this user may not read the topic.
func IsDenied(err error) bool { return errors.Is(err, kerr.TopicAuthorizationFailed) }
