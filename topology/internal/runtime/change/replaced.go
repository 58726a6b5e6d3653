package change

import (
	"slices"

	"github.com/weirstream/weir/record"
)

// Part marks the role of a change in a replacement, which is a deletion and an insertion that
// belong together. When a row of an outer join finds its first match, the join deletes the
// unmatched row and inserts the joined pair. When it loses its last match, the join does the
// reverse. The two rows have different keys, so their changes may pass different subtasks, and
// package latest uses the marks to wait for both. A mark is only a hint. The results of a marked
// change inherit it.
type Part uint8

// The parts. If a record has both marks, it counts as Half.
const (
	NoPart Part = iota
	// Follower is the insertion of a second or later pair of the same row. It may overtake the
	// replacement that the first pair belongs to.
	Follower
	// Half is the deletion or the insertion of a replacement.
	Half
)

const followerHeader, halfHeader = record.InternalPrefix + "follower", record.InternalPrefix + "half"

// partHeaders are shared by all records without other headers.
var partHeaders = [...][]record.Header{
	Follower: {{Value: []byte(followerHeader)}},
	Half:     {{Value: []byte(halfHeader)}},
}

// Mark gives r the part p.
func (p Part) Mark(r *record.Record) {
	if len(r.Headers) == 0 {
		r.Headers = partHeaders[p]
	} else if PartOf(r) < p {
		// The mark goes first, because other steps look for their own mark in the last header.
		r.Headers = slices.Concat(partHeaders[p], r.Headers)
	}
}

// PartOf returns the part that r is marked with. r may have inherited the mark from the change that
// it was computed from.
func PartOf(r *record.Record) (p Part) {
	for _, h := range r.Headers {
		switch string(h.Value) {
		case halfHeader:
			return Half
		case followerHeader:
			p = Follower
		}
	}
	return p
}
