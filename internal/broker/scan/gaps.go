package scan

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A command that reads a topic may need to know whether it has seen every record. Missing offsets
// suggest that compaction has removed some, but certain brokers also leave offsets unused. This
// file notes the gaps that a cursor passes, and lag.go rules out the harmless ones.

// Gaps tells which records of a partition Kafka had removed before a cursor could read them.
type Gaps struct {
	// Compacted is the offset after the last place at which compaction may have removed records, or 0.
	// Lag.RuleOut tells whether the broker has only left those offsets unused.
	Compacted int64
	// Trimmed is true if the log began after the cursor's position.
	Trimmed bool

	// first is the offset at which the first gap begins. shape is that of the gap that points most
	// strongly to compaction.
	first int64
	shape gapShape
}

// gapShape tells how strongly a gap points to compaction.
type gapShape uint8

const (
	// beforeTransaction is a single missing offset directly before records of a transaction. It is
	// the only shape of unused offsets that Lag.RuleOut accepts from Apache Kafka itself.
	beforeTransaction gapShape = iota + 1
	// betweenBatches is any other gap between two record batches.
	betweenBatches
	// inBatch is a record batch that has lost records.
	inBatch
)

// Gaps returns what the cursor has passed in a partition so far.
func (c *Cursor) Gaps(partition int32) Gaps { return c.gaps[partition] }

// MayHaveUnused reports whether the cursor has passed gaps in a partition that may be unused
// offsets, and not removed records.
func (c *Cursor) MayHaveUnused(partition int32) bool {
	return c.gaps[partition].Compacted > 0 && c.gaps[partition].shape < inBatch
}

// BeginFrom reports whether there is a gap that compaction may have caused, and the first such gap
// begins at or after offset.
func (g *Gaps) BeginFrom(offset int64) bool { return g.Compacted > 0 && g.first >= offset }

// The places of the fields in the header of a record batch.
const (
	batchLengthAt, batchBodyAt = 8, 12
	lastDeltaAt, recordCountAt = 23, 57
	magicAt, producerAt        = 16, 43
	flagsAt                    = 22
	batchHeaderBytes           = 61
)

// The bits of the byte at flagsAt.
const transactionalFlag, controlFlag = 0x10, 0x20

// note looks for missing offsets in the record batches that a fetch has returned for a span. A
// batch with fewer records than offsets has lost some. Otherwise there is a gap if a batch begins
// after the expected offset.
func (g *Gaps) note(batches []byte, read Span) {
	field := func(at int) int64 { return int64(binary.BigEndian.Uint32(batches[at:])) }

	for next := read.From; next < read.To && len(batches) >= batchHeaderBytes; {
		first := int64(binary.BigEndian.Uint64(batches))
		end := first + field(lastDeltaAt) + 1
		switch {
		case end > next && field(recordCountAt) < end-first:
			g.add(Span{next, min(end, read.To)}, inBatch)
		case first == next+1 && batches[flagsAt]&(transactionalFlag|controlFlag) == transactionalFlag:
			g.add(Span{next, first}, beforeTransaction)
		case first > next:
			g.add(Span{next, min(first, read.To)}, betweenBatches)
		}

		next = max(next, end)
		batches = batches[min(batchBodyAt+field(batchLengthAt), int64(len(batches))):]
	}
}

// add notes a gap. Gaps come in the order of their offsets.
func (g *Gaps) add(gap Span, shape gapShape) {
	if g.Compacted == 0 {
		g.first = gap.From
	}
	g.Compacted, g.shape = gap.To, max(g.shape, shape)
}

// skipKnown drops the leading record batches whose producer ID is in known, and moves the offset past
// them. known is Cursor.Known, the producers whose records the caller does not need, so those batches
// need not be decoded.
func skipKnown(batches []byte, offset int64, known []int64) (rest []byte, next int64) {
	const withProducer = 2 // the magic byte of the batch format that has a producer ID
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
