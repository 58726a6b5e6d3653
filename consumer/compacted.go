package consumer

import "github.com/weirstream/weir/internal/broker/wire"

// noteCompacted calls Options.Compacted if offsets are missing before b, or records in b. accepted
// is false for a transaction marker and for aborted records, which no reader misses.
func (p *partition) noteCompacted(b *wire.Batch, accepted bool) {
	skipped := b.FirstOffset > p.next
	thinned := accepted && b.LastOffset >= p.next && int64(b.Count) <= b.LastOffset-b.FirstOffset
	if (skipped || thinned) && p.lane.consumer.opts.Compacted != nil {
		p.lane.consumer.opts.Compacted(p.lane.subtask, p.next)
	}
}
