package change

import (
	"slices"

	"github.com/weirstream/weir/record"
)

// Part tells how a result of an outer join relates to the replacement of an unmatched row by a pair, or
// of a pair by an unmatched row. Those rows have different keys, so their changes may pass different subtasks.
// Like the mark of MarkMoved, a Part is a hint that results inherit.
type Part uint8

// The parts. A record with several marks has the greatest.
const (
	NoPart Part = iota
	// Follower is a further pair of a row whose replacement may still be under way.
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
