package stage

import (
	"encoding/binary"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/internal/runtime/change"
)

// extension holds the parts of a stored row that only unusual sources need: the rows of several
// Kafka keys for one primary key (claims.go), and a second version for joins by event time
// (versions.go).
//
// A stored row has a place for storedRow.emitted, the row that the readers have got so far. A
// binary that knows no extensions ignores that place unless the row is pending (see below). With
// extendedFlag, it holds the extension instead, so that such a binary can still read the row.
//
// The stored form begins with extensionVersion and overtakenOffset as varints. Three fields with their
// lengths follow: the claims, the change from emittedOvertaken to overtaken, and a change from nil to
// the emitted row. The date of the row (dates.go) may come last.
type extension struct {
	// claims has the claims on the row in their stored form, or is empty.
	claims []byte
	// overtaken is nil unless a row with a lower offset than the current one has a later event time.
	// It is then that row, which joins by event time get in place of the current one.
	// emittedOvertaken is the one that those joins have got so far. The two differ only while the
	// row is pending, that is, while further changes of the key with the same due time follow.
	overtaken, emittedOvertaken []byte
	// overtakenOffset is the offset of the record that has brought the overtaken row.
	overtakenOffset int64
}

const extensionVersion = 1

// appendExtended appends the flags and the rest of a row with an extension.
func (s *storedRow) appendExtended(dst []byte, flags byte) []byte {
	var emitted, emittedOvertaken []byte
	if s.pending {
		flags |= pendingFlag
		emitted, emittedOvertaken = s.emitted, s.emittedOvertaken
	}

	field := make([]byte, 0, 16)
	extended := binary.AppendVarint(make([]byte, 0, 128), extensionVersion)
	extended = binary.AppendVarint(extended, s.overtakenOffset)
	extended = sized.Append(extended, s.claims)
	extended = sized.Append(extended, change.Append(field, emittedOvertaken, s.overtaken))
	extended = sized.Append(extended, change.Append(field, nil, emitted))
	if s.extendsDate() {
		extended = append(extended, s.date[:]...)
	}

	return change.Append(s.appendFlags(dst, flags|extendedFlag), extended, s.row)
}

// readExtension replaces s.emitted, which holds an extension, by its parts.
func (s *storedRow) readExtension() error {
	d := sized.Reader{Rest: s.emitted}
	if d.Varint() != extensionVersion {
		return errCorrupt
	}

	s.overtakenOffset = d.Varint()
	s.claims = d.Field()
	s.emittedOvertaken, s.overtaken = readRows(&d)
	_, s.emitted = readRows(&d)
	copy(s.date[:], d.Rest)
	return d.Err(errCorrupt)
}

// append appends the stored form of the claims: the field since, and then five varints and a row
// for each claim. That row is left out if it equals shown, the current row of the table.
func (all *claims) append(dst, shown []byte) []byte {
	dst = binary.AppendVarint(dst, all.since)
	for _, c := range all.list {
		hash := int64(c.kafkaKey) //nolint:gosec // read converts it back
		for _, n := range [...]int64{c.partition, c.offset, c.due, hash, c.written} {
			dst = binary.AppendVarint(dst, n)
		}

		var row []byte
		if !change.Same(c.row, shown) {
			row = change.Append(nil, nil, c.row)
		}
		dst = sized.Append(dst, row)
	}
	return dst
}

// read adds the claims that append has written.
func (all *claims) read(stored, shown []byte) error {
	d := sized.Reader{Rest: stored}
	all.since = d.Varint()

	for len(d.Rest) > 0 {
		c := claim{version: version{d.Varint(), d.Varint(), d.Varint()}, row: shown}
		c.kafkaKey = uint64(d.Varint()) //nolint:gosec // see append
		c.written = d.Varint()
		if row := d.Field(); len(row) > 0 {
			var err error
			if _, c.row, err = change.Rows(row); err != nil {
				return err
			}
		}
		all.list = append(all.list, c)
	}
	return d.Err(errCorrupt)
}

// readRows reads a field with the rows of a change.
func readRows(d *sized.Reader) (before, after []byte) {
	before, after, err := change.Rows(d.Field())
	if err != nil {
		d.Fail()
	}
	return before, after
}
