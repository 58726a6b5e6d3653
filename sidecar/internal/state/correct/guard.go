package correct

import (
	"slices"

	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/record"
)

// A job deletes order 1, and the application later restores it, with a note in a child table. A replay
// computes the old tombstone again, which would now delete the application's row and its note. So a
// delete that a repair causes in a database has two guards:
//
//   - The topic must show that the row is the job's. This file checks that.
//   - The delete must change no other row. Only the database can tell, so the tombstone gets a header,
//     and package sqlsink checks that in the transaction of the delete.

// mayDelete reports whether the tombstone that the replay has computed for a key goes to a database.
// If not, and the row may be wrong, it counts the key in p.Withheld or p.Foreign.
func (p *partition) mayDelete(e *entry) bool {
	switch {
	case p.Denied, p.isUnseen(e) && p.Thinned:
		p.Withheld++
		return false
	// The topic has all records since the savepoint, and none of this key. So the job has a row only if
	// it had written that by the savepoint, and the tombstone then repeats none.
	case p.isUnseen(e):
		return e.is(wasStored)
	case e.have == fingerprint{}:
		return false
	case e.is(foreign):
		p.Foreign++
		return false
	}
	return true
}

// withGuards marks the tombstones among the results that a replay writes directly, because their topic
// cannot be corrected. topic is empty unless it feeds a database. withGuards does not change records.
func withGuards(records []record.Record, topic string) []record.Record {
	if topic == "" {
		return records
	}
	marked := slices.Clone(records)
	for i, r := range marked {
		if r.Value == nil {
			marked[i] = deletion.OfRepair(r, topic)
		}
	}
	return marked
}

// tombstonesFirst reorders corrections, which all have different keys. A database can then check
// their deletes together.
func tombstonesFirst(corrections []record.Record) {
	next := 0
	for i := range corrections {
		if corrections[i].Value == nil {
			corrections[next], corrections[i] = corrections[i], corrections[next]
			next++
		}
	}
}
