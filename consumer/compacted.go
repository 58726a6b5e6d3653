package consumer

import "github.com/weirstream/weir/internal/broker/wire"

// noteCompacted calls Options.Compacted if offsets are missing that the partition has not read yet,
// as after log compaction. It is called for each fetched record batch b, before p.next moves past b.
//
// Compaction leaves two signs. If it has removed whole batches, b begins after the expected offset
// (skipped). If it has removed single records, b has fewer records than offsets (thinned).
//
// accepted is false if b is a transaction marker or belongs to an aborted transaction. Such a batch
// is never delivered, so records that are missing from it are no loss.
func (p *partition) noteCompacted(b *wire.Batch, accepted bool) {
	skipped := b.FirstOffset > p.next
	thinned := accepted && b.LastOffset >= p.next && int64(b.Count) <= b.LastOffset-b.FirstOffset
	if (skipped || thinned) && p.lane.consumer.opts.Compacted != nil {
		p.lane.consumer.opts.Compacted(p.lane.subtask, p.next)
	}
}
