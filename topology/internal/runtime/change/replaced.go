package change

import (
	"slices"

	"github.com/weirstream/weir/record"
)

// Part marks the role of a change in a replacement. When a row of an outer join finds its first
// match, the join deletes the unmatched row and inserts the pair. When it loses its last match, the
// join does the reverse. The two rows have different keys, so their changes may pass different
// subtasks, and package latest uses the marks to wait for both. A mark is only a hint, which
// results inherit.
type Part uint8

// The parts. A record with several marks has the greatest.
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
		r.Headers = slices.Concat(partHeaders[p], r.Headers) // other steps expect their header at the end
	}
}

// PartOf returns the part of r or of its cause.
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
