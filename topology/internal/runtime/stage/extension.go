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
// A stored row has a place for storedRow.emitted, the row that the readers have got so far. Earlier
// releases ignore that place unless the row is pending (see below). With extendedFlag, it holds the
// extension instead, so that those releases can still read the row.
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
	d := fieldReader{rest: s.emitted}
	if d.number() != extensionVersion {
		return errCorrupt
	}

	s.overtakenOffset = d.number()
	s.claims = d.field()
	s.emittedOvertaken, s.overtaken = d.rows()
	_, s.emitted = d.rows()
	copy(s.date[:], d.rest)
	return d.err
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
	d := fieldReader{rest: stored}
	all.since = d.number()

	for len(d.rest) > 0 && d.err == nil {
		c := claim{version: version{d.number(), d.number(), d.number()}, row: shown}
		c.kafkaKey = uint64(d.number()) //nolint:gosec // see append
		c.written = d.number()
		if row := d.field(); len(row) > 0 {
			_, c.row, d.err = change.Rows(row)
		}
		all.list = append(all.list, c)
	}
	return d.err
}

// fieldReader reads stored values in turn. After an error, all further values are zero.
type fieldReader struct {
	rest []byte
	err  error
}

func (d *fieldReader) fail() { *d = fieldReader{err: errCorrupt} }

func (d *fieldReader) number() int64 {
	n, size := binary.Varint(d.rest)
	if size <= 0 {
		d.fail()
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *fieldReader) field() []byte {
	field, rest, ok := sized.Cut(d.rest)
	d.rest = rest
	if !ok {
		d.fail()
	}
	return field
}

func (d *fieldReader) rows() (before, after []byte) {
	before, after, err := change.Rows(d.field())
	if err != nil {
		d.fail()
	}
	return before, after
}
