package latest

import (
	"encoding/binary"
	"maps"
	"slices"

	"github.com/cespare/xxhash/v2"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
)

// When a row of an outer join finds its first match, the join deletes the unmatched row and inserts
// the pair. These two changes are the halves of a replacement, and they may come from different
// subtasks. The pair can even arrive before the unmatched row. With only one half of the
// replacement, the key may have no row, or the unmatched row may displace the pair. The operator
// holds such a result until the other half comes.
//
// The join marks such changes (change.PartOf). A Half is one of those two. A Follower inserts a
// second or later pair for the same row, and may overtake the halves.
//
// The other half may never come, because a filter can drop it. Each barrier therefore releases all
// held results, so a checkpoint never has to store one. Holding only delays the output. The stored
// rows are updated at once.

const (
	// maxHeldBytes limits the memory of the tracked keys and their held results. Beyond it, results
	// are emitted at once.
	maxHeldBytes = 8 << 20
	// replacementBytes is the memory of a replacement without its key and its result.
	replacementBytes = 128
	// releasedRecords is the most that one call of Barrier emits.
	releasedRecords = 1024
)

// replacements has the keys whose row is being replaced.
type replacements struct {
	byKey map[string]*replacement
	bytes int
	// releasing has the keys that the current barrier has yet to release.
	releasing []string
	// sources has the names of the sources, which keyed.AppendRecord needs.
	sources []string
}

// replacement is the state of one key whose row is being replaced.
type replacement struct {
	// surplus tells whether a half is missing. Both halves come from one input record, so they have the
	// same hash from causeOf. An insertion adds that hash and a deletion subtracts it, which gives 0
	// once both have come. With a plain count, halves of different replacements would complete each
	// other. surplus is also 0 if only a Follower has come so far.
	surplus uint64
	group   record.KeyGroup
	// held is the result that is held back, as keyed.AppendRecord writes it. It is nil if the key's
	// last result was emitted.
	held []byte
}

// track notes the role of the change r in a replacement. It returns the replacement for which the
// result of r must wait, or nil if the result can be emitted. It must be called before r is
// applied.
//
// The first row of a key never waits, because it displaces nothing. An update waits only if an
// earlier result of its key is held.
func (o *operator) track(r *record.Record) (*replacement, error) {
	// The compiler sets this flag if the operator is to wait for the halves from a join upstream.
	if !o.ctx.AwaitsReplacements {
		return nil, nil
	}
	part, open := change.PartOf(r), o.replacing.byKey[string(r.Key)]
	// The result need not wait if r is neither a Half nor a Follower, and its key has no replacement
	// under way. The result of a row from a backfill never waits.
	if part == change.NoPart && open == nil || r.Partition == change.ScannedPartition {
		return nil, nil
	}

	added, err := addedRows(r)
	if err != nil {
		return nil, err
	}
	if added == 0 {
		return open.ifHeld(), nil
	}

	isFirst := false
	if open == nil {
		isFirst, err = o.isFirstRow(added)
		// A Follower begins a replacement only as the first row of its key. It has then overtaken
		// the unmatched row, which must not displace it.
		if err != nil || part == change.Follower && !isFirst {
			return nil, err
		}
		open = o.replacing.begin(r.Key, o.rows.group)
	}
	if part == change.Half {
		open = o.replacing.count(r.Key, open, uint64(added)*causeOf(r))
	}
	if isFirst {
		return nil, nil
	}
	return open, nil
}

// causeOf returns a hash of the input record that has caused r.
func causeOf(r *record.Record) uint64 {
	var place [16]byte
	binary.BigEndian.PutUint32(place[:], uint32(r.Source))
	binary.BigEndian.PutUint32(place[4:], uint32(r.Partition))
	binary.BigEndian.PutUint64(place[8:], uint64(r.Offset))
	return xxhash.Sum64(place[:])
}

// addedRows returns 1 for an insertion, -1 for a deletion, and 0 for any other change.
func addedRows(r *record.Record) (int, error) {
	before, after, err := change.Rows(r.Value)
	switch {
	case change.IsFinal(r.Value), (before == nil) == (after == nil):
		return 0, err
	case before == nil:
		return 1, nil
	}
	return -1, nil
}

// isFirstRow reports whether a change inserts a row for a key that has none. added is the result of
// addedRows.
func (o *operator) isFirstRow(added int) (bool, error) {
	if added < 0 {
		return false, nil
	}
	stored, _, err := o.rows.last()
	return stored == nil, err
}

// ifHeld returns p if it has a result. p may be nil.
func (p *replacement) ifHeld() *replacement {
	if p == nil || p.held == nil {
		return nil
	}
	return p
}

// begin starts to track a replacement for a key. It returns nil if the memory is full.
func (s *replacements) begin(key []byte, group record.KeyGroup) *replacement {
	if s.bytes >= maxHeldBytes {
		return nil
	}
	p := &replacement{group: group}
	s.byKey[string(key)] = p
	s.bytes += replacementBytes + len(key)
	return p
}

// count adds a half to p, which may be nil. half is the hash of causeOf, negated for a deletion. If
// that completes p, count removes p and returns nil. Otherwise it returns p.
func (s *replacements) count(key []byte, p *replacement, half uint64) *replacement {
	if p == nil {
		return nil
	}
	p.surplus += half
	if p.surplus != 0 {
		return p
	}
	s.remove(string(key), p)
	return nil
}

func (s *replacements) remove(key string, p *replacement) {
	s.bytes -= replacementBytes + len(key) + len(p.held)
	delete(s.byKey, key)
}

func (s *replacements) hold(p *replacement, result []byte) {
	s.bytes += len(result) - len(p.held)
	p.held = result
}

// pass emits the result of r. If awaited is not nil and the memory suffices, it holds the result
// there instead. In both cases the result supersedes one that was held for the key.
func (s *replacements) pass(c *keyed.Call, r *record.Record, result []byte, awaited *replacement) {
	if awaited != nil && s.bytes+len(result) < maxHeldBytes {
		held := *r
		held.Value, held.Side = result, 0 // the side of the input record does not apply to a result
		s.hold(awaited, keyed.AppendRecord(make([]byte, 0, replacementBytes+len(result)), &held, s.sources))
		return
	}

	if p := s.byKey[string(c.Key)]; p != nil {
		s.hold(p, nil)
	}
	c.Pass(result)
}

// take removes the result from p.
func (s *replacements) take(key []byte, p *replacement) (record.Record, error) {
	r, err := keyed.ReadRecord(p.held, s.sources)
	r.Key, r.Group = key, p.group
	s.hold(p, nil)
	return r, err
}

// release emits the held result of the call's key, if it has one. It is called before the key
// becomes final, because no result may follow that.
func (s *replacements) release(c *keyed.Call) error {
	p := s.byKey[string(c.Key)].ifHeld()
	if p == nil {
		return nil
	}
	r, err := s.take(c.Key, p)
	c.EmitRecord(r)
	return err
}

// releasePart ends some replacements, and appends their results to b. Barrier calls it until more is
// false. No record arrives in between, so each key in s.releasing is still in s.byKey.
func (s *replacements) releasePart(b *record.Batch) (more bool, err error) {
	if len(s.releasing) == 0 {
		s.releasing = slices.Sorted(maps.Keys(s.byKey))
	}

	for len(s.releasing) > 0 && len(b.Records) < releasedRecords {
		key := s.releasing[0]
		s.releasing = s.releasing[1:]
		p := s.byKey[key]
		if p.held != nil {
			r, err := s.take([]byte(key), p)
			if err != nil {
				return false, err
			}
			b.Records = append(b.Records, r)
		}
		s.remove(key, p)
	}
	return len(s.releasing) > 0, nil
}
