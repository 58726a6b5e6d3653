package correct

import (
	"time"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/record"
)

// Once a partition is fully read back, the subtask goes through its listed keys, and writes the
// wanted row of each key whose row in the topic differs. This is step 4 of the package comment. A
// key is left alone and counted if its right row is unknown, or if another producer may own it.
// entry.go defines the flags of a key, such as live and replayed, and spans.go defines the offset
// ranges Before and Again. e.have is the fingerprint of the row in the topic. The zero fingerprint
// stands for a tombstone or no row.

// sweepBytes is the size of the corrections at which one call of sweep ends.
const sweepBytes = 256 << 10

// sweep takes up to a page of keys from the list, and adds their corrections to out. Once out has
// sweepBytes, it puts the remaining keys back for the next call.
func (p *partition) sweep(out *record.Batch) error {
	if err := p.loadPage(); err != nil {
		return err
	}

	t := p.topic
	t.keys = t.keys[:0]
	page := sized.Reader{Rest: p.page}
	for len(page.Rest) > 0 {
		t.keys = append(t.keys, record.Record{Key: page.Optional(), Group: p.group})
	}
	if page.Failed {
		return errCorrupt
	}

	p.page = nil
	now := time.Now().UnixMilli()
	return t.each(t.keys, func(_ *partition, listed *record.Record) error {
		if out.Bytes >= sweepBytes {
			p.page = sized.AppendOptional(p.page, listed.Key)
			return nil
		}
		p.Pending--
		return p.correct(listed.Key, now, out)
	})
}

// correct adds the correction of a key to out, if the key needs one. The correction gets the
// current time as its timestamp, unless it is a row whose timestamp the sink sets.
func (p *partition) correct(key []byte, now int64, out *record.Batch) error {
	e, err := p.get(key)
	if err != nil || e.is(live) {
		return err
	}
	r, err := decodeRow(e.want)
	if err != nil {
		return err
	}
	// A rebuild must not change a row from before the topic's horizon, for which it lacks input.
	if !e.is(recent) && p.protects(key, &e, &r) || !p.decide(key, &e, p.topic.fingerprintOf(&r)) {
		return nil
	}
	if r.Value == nil && p.topic.feedsDatabase && !e.is(recent) {
		r = deletion.OfRepair(r, p.topic.Topic)
	}

	switch {
	case p.Rewriting: // the topic has that row already
	case r.Value == nil:
		p.Deleted++
	default:
		p.Changed++
	}
	if r.Value == nil || !p.topic.Use.Timestamp {
		r.Timestamp = now
	}
	r.Key, r.Group = key, p.group
	r.Source, r.Partition, r.Offset = -1, -1, -1 // no input record has caused it
	out.KeepAll([]record.Record{r})
	if t := p.topic; t.Preview != nil {
		t.Preview(t.Topic, &out.Records[len(out.Records)-1], e.have != fingerprint{})
	}
	return nil
}

// decide reports whether the wanted row of a key is written. want is the fingerprint of that row.
//
// A result of the replay is written if the topic has another row, or if its row could not be read.
// A tombstone for a database must also pass mayDelete.
// A key without such a result is written only if its right row is known and differs, and the key
// belongs to this job. If such a key is not written although its row may be wrong, it is counted in
// p.Foreign or p.Unknown.
func (p *partition) decide(key []byte, e *entry, want fingerprint) bool {
	if p.Rewriting {
		// The second pass writes each row again, but no tombstone.
		return !p.Denied && want != fingerprint{}
	}
	if e.is(replayed) {
		return p.decideResult(e, want)
	}

	known := p.knowsRow(e)
	switch {
	case known && want == e.have:
	// The key may not be this job's to change: another producer wrote it last, it belongs in another
	// partition, or its tombstone could delete the row of a key with another encoding.
	case e.is(foreign) || !p.isHome(key) || want == fingerprint{} && p.topic.hasOtherNotation(key):
		p.Foreign++
	case !known:
		p.Unknown++
	default:
		return true
	}
	return false
}

// decideResult is decide for a key that has a result.
func (p *partition) decideResult(e *entry, want fingerprint) bool {
	switch deletes := want == (fingerprint{}); {
	case deletes && e.is(recent):
		return true
	case deletes && p.topic.feedsDatabase:
		return p.mayDelete(e)
	}
	return p.isUnseen(e) || want != e.have
}

// isUnseen reports whether e.have proves nothing, because the topic cannot be read, or retention may
// have deleted the key's record. A reader of the topic may then have any row for the key.
func (p *partition) isUnseen(e *entry) bool {
	return p.Denied || p.Trimmed && !e.is(writtenSince|writtenBefore)
}

// knowsRow reports whether e.want is right for a key that the replay has not touched. That is never
// known if the topic cannot be read (Denied). Nor is it if the replay lacks input (Partial), because
// the missing records might have changed the key.
func (p *partition) knowsRow(e *entry) bool {
	if p.Denied || p.topic.Partial {
		return false
	}
	if e.is(writtenBefore) {
		// A record that no gap follows is the last one of its key. Any other needs the second reading.
		return e.offset >= p.Again.To || e.is(confirmed)
	}
	return p.wasAbsent(e)
}

// wasAbsent reports whether a key without a record before the savepoint had no row at that time.
//
// Compaction removes a row only when the cleaner has reached a later record of its key. A gap after
// the savepoint shows that the cleaner was there, unless scan.Lag.RuleOut has removed that gap.
func (p *partition) wasAbsent(e *entry) bool {
	switch {
	// The partition was empty at the savepoint, or the replay has started from an empty state.
	case p.Before.To == 0:
		return true
	// Retention may have deleted the key's record.
	case p.Trimmed:
		return false
	// The records before the savepoint have no gap, so none was removed.
	case p.Again.To == 0:
		return true
	}
	// Some record before the savepoint is gone. It cannot be of this key if the cleaner has not
	// reached the key's first record after the savepoint, and no record after the savepoint is
	// missing (Thinned).
	return !p.Thinned && p.Uncleaned > 0 && e.offset >= p.Uncleaned
}

// hasOtherNotation reports whether a key is written differently from all keys that the replay has
// produced in this subtask. A reader that decodes keys may take it for one of those, so its
// tombstone could delete a right row. The result is false if the replay has produced no key.
func (t *topic) hasOtherNotation(key []byte) (other bool) {
	for _, p := range t.partitions {
		if p == nil || len(p.Notations) == 0 {
			continue
		}
		if p.Notations.Has(key) {
			return false
		}
		other = true
	}
	return other
}

// isHome reports whether the sink may write a key to the partition p. If the key belongs in another
// partition, its current row is there, and a reader would apply a tombstone in p to that row.
func (p *partition) isHome(key []byte) bool {
	home, known := p.topic.PartitionOf(key, len(p.topic.To))
	return !known || home == int32(p.group)
}
