package damage

import (
	"slices"
	"time"
)

// Late records can come every second, so one entry stands for many. It keeps its ID while it grows,
// because an administrator could otherwise never name it. An acknowledgement covers only the
// records that the entry had at that moment.

// AcknowledgedCounts is the kind of the notes that complete the Acknowledgements of entries of the
// kind Late. The key of a note is the ID of an entry, and its text is Lateness.Count in decimal.
const AcknowledgedCounts = "acknowledged-counts"

// Lateness describes the records of an entry of the kind Late. It is a stored format.
type Lateness struct {
	Count int64 `json:"count"`
	// Earliest is their least event time, in Unix milliseconds.
	Earliest int64 `json:"earliest"`
	// DelayMillis is a watermark delay that covers them all.
	DelayMillis int64 `json:"delay_ms,omitempty"`
}

// addLate returns l with further late records. They join the entry with the same text and topics,
// unless a repair has begun to cover that entry.
func (l List) addLate(e Entry, now time.Time) List {
	i := slices.IndexFunc(l, func(was Entry) bool { return was.isLike(e) && was.Repair == "" })
	if i < 0 {
		return l.Merge(List{e.foundAt(now)})
	}

	all := slices.Clone(l)
	late := &all[i].Late
	late.Count += e.Late.Count
	late.Earliest, late.DelayMillis = min(late.Earliest, e.Late.Earliest), max(late.DelayMillis, e.Late.DelayMillis)
	all[i].Rebuildable = all[i].Rebuildable || e.Rebuildable
	return all
}

// Acknowledge returns l without the entry that has an ID. count is the number of late records that
// the administrator has seen in it. Any further ones stay, under a new ID.
func (l List) Acknowledge(id string, count int64) List {
	rest := l.Without(id)
	for _, e := range l {
		if e.ID == id && e.Late.Count > count {
			e.ID = newID(id)
			e.Late.Count -= count
			rest = rest.Merge(List{e})
		}
	}
	return rest
}
