package deliver

import (
	"slices"

	"github.com/weirstream/weir/internal/remote/destination"
	"github.com/weirstream/weir/record"
)

// recordSource is the part of consumer.Lane that a collector reads.
type recordSource interface {
	Poll() *record.Batch
	Release(*record.Batch)
	End(record.SourcePartition) (offset int64, known bool)
}

// collector copies waiting records, so that one write can carry several small fetches.
type collector struct {
	maxRecords, maxBytes int
	// whole is true if the destination should get whole Kafka transactions. A batch then ends where
	// a transaction ends, unless its first transaction alone exceeds the limits.
	whole bool
	// pending holds the records that were polled and are not written yet.
	pending record.Batch
	// starts has the offsets at which the transactions in pending begin.
	starts []int64
}

// noteStart records that a Kafka transaction begins at offset.
func (c *collector) noteStart(offset int64) {
	if c.whole {
		c.starts = append(c.starts, offset)
	}
}

func (c *collector) full() bool {
	return len(c.pending.Records) >= c.maxRecords || c.pending.Bytes >= c.maxBytes
}

// take returns the batch that follows the position from, and reports whether there is one. The
// batch may have no records and only a later offset, as after transaction markers. The caller
// passes the batch to drop once it is written.
func (c *collector) take(l recordSource, from record.Position) (b destination.Batch, ok bool) {
	for ok = c.full(); !c.full(); ok = true {
		polled := l.Poll()
		if polled == nil {
			break
		}
		c.pending.KeepAll(polled.Records)
		c.pending.At, c.pending.Next, c.pending.LeaderEpoch = polled.At, polled.Next, polled.LeaderEpoch
		l.Release(polled)
	}
	if !ok {
		return destination.Batch{Next: from}, false
	}

	b = destination.Batch{Records: c.pending.Records, Next: from, Starts: c.starts}
	b.Next.Offset, b.Next.LeaderEpoch = c.pending.Next, c.pending.LeaderEpoch
	// The batch needs no trimming if transactions may be split, if it has no records, or if it
	// reaches the last stable offset.
	if end, _ := l.End(c.pending.At); !c.whole || len(b.Records) == 0 || b.Next.Offset >= end {
		return b, true // the last stable offset is never inside a transaction
	}

	// The last transaction may be incomplete. If an earlier one precedes it, the batch ends there.
	switch n := b.StartOf(len(b.Records) - 1); {
	case n > 0:
		b.Next = b.After(n)
		b.Records = b.Records[:n]
	case !c.full(): // the rest of the transaction is committed, and comes with the next fetch
		return destination.Batch{Next: from}, false
	default:
		b.Unfinished = true
	}
	return b, true
}

// drop removes the records of a result of take.
func (c *collector) drop(written destination.Batch) {
	c.starts = slices.DeleteFunc(c.starts, func(offset int64) bool { return offset < written.Next.Offset })
	if len(written.Records) == len(c.pending.Records) {
		c.pending.Reset()
		return
	}

	rest := record.Batch{At: c.pending.At, Next: c.pending.Next, LeaderEpoch: c.pending.LeaderEpoch}
	rest.KeepAll(c.pending.Records[len(written.Records):])
	c.pending.Reset()
	c.pending = rest
}
