package consumer

import (
	"time"

	"github.com/weirstream/weir/internal/broker/wire"
	"github.com/weirstream/weir/record"
)

// Gap describes unread offsets that are missing in the middle of a log, as after compaction. Kafka
// does not tell what they held: it may have been old values, tombstones, aborted records or markers.
type Gap struct {
	Subtask int
	At      record.SourcePartition
	// Offset is the first offset that may be missing.
	Offset int64
	// Since is the time of readmark.Mark for that offset. It is zero in the first response.
	Since time.Time
	// Initial is true if the offsets were written before the job began to read the partition.
	Initial bool
	// MayBeUnused is true for a single offset before the records of a transaction. Redpanda leaves
	// such an offset unused.
	MayBeUnused bool
}

// refusedGapError is an error of Options.Compacted.
type refusedGapError struct{ error }

// checkGap calls Options.Compacted if offsets are missing that the partition has not read yet. It is
// called for each fetched record batch b, before p.next moves past b.
//
// Compaction leaves two signs. If it has removed whole batches, b begins after the expected offset
// (skipped). If it has removed single records, b has fewer records than offsets (thinned).
//
// accepted is false if b is a transaction marker or belongs to an aborted transaction. Such a batch
// is never delivered, so records that are missing from it are no loss.
func (p *partition) checkGap(b *wire.Batch, accepted bool) error {
	skipped := b.FirstOffset > p.next
	thinned := accepted && b.LastOffset >= p.next && int64(b.Count) <= b.LastOffset-b.FirstOffset
	if !skipped && !thinned || p.lane.consumer.opts.Compacted == nil {
		return nil
	}

	end := b.FirstOffset
	if thinned {
		end = b.LastOffset + 1
	}
	end = p.bound.limit(end)
	mark := p.ends.markAt(p.next)
	if end <= mark.From { // the job has read those offsets before a repair
		return nil
	}

	err := p.lane.consumer.opts.Compacted(Gap{
		Subtask: p.lane.subtask, At: p.at, Offset: p.next, Since: mark.Since,
		Initial:     mark.Since.IsZero() || end <= mark.FirstEnd,
		MayBeUnused: !thinned && end == p.next+1 && b.Transactional && !b.Control,
	})
	if err != nil {
		return refusedGapError{err}
	}
	return nil
}
