package join

import "bytes"

// An order is deleted under the foreign key A, and inserted again under B. A filter before the join
// does that to each order that leaves it and returns. Each owner reports its part to the stage
// Merge, and nothing connects the two reports. If the order is deleted again and inserted under C,
// the reports of C can overtake those of B. The stage would then emit the row of B after that of C.
//
// So the left side remembers the foreign keys of the rows that it has recently deleted. When such a
// row returns under another key, the side treats that as a move: it sends a second removal to the
// former owner, and marks both halves (stage.Move). The stage Merge then emits the new row only
// after all reports of the former owner.

const (
	// departedBytes is the memory of one generation of departedRows. A row is thus remembered for tens
	// of thousands of further deletions, which is more than the channel to its former owner can hold.
	departedBytes = 4 << 20
	// departedOverhead is the memory of an entry besides its keys.
	departedOverhead = 80
)

// departedRows has the foreign key of each recently deleted left row, by its primary key. No
// checkpoint stores it, because a restored job processes its in-flight records before new input.
type departedRows struct {
	// recent replaces older once it has departedBytes.
	recent, older map[string]joinKey
	bytes         int
}

func (d *departedRows) add(key []byte, from joinKey) {
	if d.recent == nil || d.bytes >= departedBytes {
		d.older, d.recent, d.bytes = d.recent, map[string]joinKey{}, 0
	}
	from.text = bytes.Clone(from.text)
	d.recent[string(key)] = from
	d.bytes += departedOverhead + len(key) + len(from.text)
}

// take forgets a row, and returns its former foreign key.
func (d *departedRows) take(key []byte) (from joinKey, found bool) {
	for _, generation := range [...]map[string]joinKey{d.recent, d.older} {
		if from, found = generation[string(key)]; found {
			delete(generation, string(key))
			break
		}
	}
	return from, found
}
