package correct

import "github.com/weirstream/weir/record"

// This file applies the records that are read back from the output topic to the entries of their
// keys. These are steps 2 and 3 of the package comment. Afterward, each entry tells which row the
// topic has and which row it should have. entry.go defines the flags of an entry, and spans.go the
// offset ranges Before and Again.

// compare notes a chunk of the topic's records in their entries, and advances the reading position.
// The meaning of a record depends on whether it was written before or after the savepoint.
func (p *partition) compare(c *chunk) error {
	defer p.countUnread()

	// The partition cannot be read, so the repair goes on without the rest of its records.
	if c.denied {
		p.Denied = true
		p.abandon()
		return nil
	}

	read := p.current()
	p.advance(c.next, c.gaps)
	p.Uncleaned = c.uncleaned
	if p.Rewriting {
		return p.topic.each(c.records, func(_ *partition, r *record.Record) error { return p.noteRewrite(r, c.foreign) })
	}
	if read == &p.Again {
		return p.topic.each(c.records, (*partition).confirm)
	}

	p.Trimmed = p.Trimmed || c.gaps.Trimmed
	if read == &p.Before {
		return p.topic.each(c.records, (*partition).compareBefore)
	}

	// Before is empty for a replay from an empty state. With a savepoint, a gap after it may hide the
	// only record of a key that the wrong query has written. Thinned reports that to the user.
	hasSavepoint := p.Before.To > 0
	p.Thinned = p.Thinned || c.gaps.Trimmed || hasSavepoint && c.gaps.Compacted > 0
	return p.topic.each(c.records, func(_ *partition, r *record.Record) error {
		return p.compareSince(r, c.foreign)
	})
}

// compareSince notes a record from after the savepoint as the current row of its key. If the replay
// has no result for the key, the wanted row is a tombstone until compareBefore finds an older row.
func (p *partition) compareSince(r *record.Record, isForeign bool) error {
	e, err := p.get(r.Key)
	if err != nil || e.is(live) {
		return err
	}
	// The key has no entry, so the replay has no result for it.
	if e.flags == 0 {
		if err := p.list(r.Key); err != nil {
			return err
		}
		e.offset = r.Offset
		// The tombstone keeps the headers, because one of them may name the schema of the key.
		e.want = p.topic.rowOf(&record.Record{Headers: r.Headers})
	}

	// The flags foreign and early describe only the last record of the key, so they are set again.
	e.flags = e.flags&^(foreign|early) | writtenSince
	if p.topic.horizon.isEarly(r) {
		e.flags |= early
	}
	if isForeign {
		e.flags |= foreign
	}
	e.have = p.topic.fingerprintOf(r)
	return p.put(r.Key, &e)
}

// compareBefore notes a record from before the savepoint. It becomes the wanted row, unless the
// replay has a result for the key. A key without an entry needs no correction.
func (p *partition) compareBefore(r *record.Record) error {
	e, err := p.get(r.Key)
	// A key that the job has written since the replay (live) already has its right row.
	if err != nil || e.flags == 0 || e.is(live) {
		return err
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

// confirm notes a record from before the savepoint that is read for the second time. It marks the
// entry as confirmed if this is still the last such record of its key.
//
// Say that a key has records at offsets 10 and 50, and compaction removes both after the first
// reading has passed 10. That reading finds a gap at 50, and takes 10 for the last record. Kafka
// removes the records of a key in their order, so if 10 is still there at the second reading, no
// gap has hidden a later record of the key.
func (p *partition) confirm(r *record.Record) error {
	e, err := p.get(r.Key)
	// Only a wanted row that was taken from a record before the savepoint needs to be confirmed.
	if err != nil || !e.is(writtenBefore) || e.is(replayed) {
		return err
	}

	// The second reading may come from another replica, which still has a later record of the key.
	// Such a record withdraws the confirmation.
	e.flags &^= confirmed
	if r.Offset == e.offset {
		e.flags |= confirmed
	}
	return p.put(r.Key, &e)
}
