package correct

import (
	"math"

	"github.com/weirstream/weir/record"
)

// compare applies a chunk of the topic to the entries.
func (p *partition) compare(c *chunk) error {
	defer p.countUnread()

	if c.denied {
		p.Denied = true
		p.Since.From, p.Before.From = p.Since.To, p.Before.To
		return nil
	}

	p.Trimmed = p.Trimmed || c.gaps.Trimmed
	if p.Since.From < p.Since.To {
		hasSavepoint := p.Before.To > 0
		p.Thinned = p.Thinned || c.gaps.Trimmed || hasSavepoint && c.gaps.Compacted > 0
		p.Since.From = c.next
		return p.topic.each(c.records, func(_ *partition, r *record.Record) error {
			return p.compareSince(r, c.foreign)
		})
	}

	if c.gaps.Compacted > p.Gap {
		p.Gap, p.Intact = c.gaps.Compacted, math.MaxInt64
		p.Stale = max(p.Stale, p.resumed)
	}
	if c.gaps.Trimmed {
		p.Stale = p.Before.From
	}
	p.Before.From = c.next
	return p.topic.each(c.records, (*partition).compareBefore)
}

// compareSince notes a record from after the savepoint.
func (p *partition) compareSince(r *record.Record, isForeign bool) error {
	e, err := p.get(r.Key)
	if err != nil || e.is(live) {
		return err
	}
	if e.flags == 0 {
		if err := p.list(r.Key); err != nil {
			return err
		}
		e.want = p.topic.rowOf(&record.Record{Headers: r.Headers})
	}

	if !e.is(writtenSince) {
		e.offset = r.Offset
	}
	e.flags = e.flags&^foreign | writtenSince
	if isForeign {
		e.flags |= foreign
	}
	e.have = p.topic.fingerprintOf(r)
	return p.put(r.Key, &e)
}

// compareBefore notes a record from before the savepoint.
//
// A key without such a record either is new, or has lost that record to compaction. Compaction proceeds in
// the order of offsets, so two records of one key prove that it has not passed the second. Only pairs after
// the last gap count, because compaction may have run since the earlier ones were read.
func (p *partition) compareBefore(r *record.Record) error {
	e, err := p.get(r.Key)
	if err != nil || e.flags == 0 || e.is(live) {
		return err
	}

	if e.is(writtenSince|writtenBefore) && min(e.offset, r.Offset) >= p.Gap {
		p.Intact = min(p.Intact, max(e.offset, r.Offset))
	}
	e.flags |= writtenBefore
	e.offset = r.Offset
	if !e.is(writtenSince) {
		e.have = p.topic.fingerprintOf(r)
	}
	if !e.is(replayed) {
		e.want = p.topic.rowOf(r)
	}
	return p.put(r.Key, &e)
}
