package blob

import (
	"encoding/binary"

	"github.com/weirstream/weir/statestore/internal/layout"
)

// The first byte of a database entry gives its kind.
const (
	inlined  = 0 // the value follows
	referred = 1 // a reference follows
)

// Reference is a database entry: either a small value itself, or the location of a large one.
type Reference struct {
	// inline is the value, if File is 0.
	inline []byte
	// File is the number of the blob file.
	File uint64
	// at is the offset of the record in its file, and size is its length. In a Reference that comes
	// from the index, size is only the bound of a size class; see Files.value.
	at, size uint64
	// Stamp is the value's TTL stamp, if its table has a TTL.
	Stamp []byte
}

// AppendInline appends the database entry for a value that is not in a blob file.
func AppendInline(b, value []byte) []byte { return append(append(b, inlined), value...) }

// Append appends the database entry for a value in a blob file. After the kind come the file
// number, the offset and the size as varints, and then the TTL stamp, if any.
func (r Reference) Append(b []byte) []byte {
	return append(binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(append(b, referred), r.File), r.at),
		r.size), r.Stamp...)
}

// ParseReference decodes a database entry. ok is false if the entry is malformed.
func ParseReference(entry []byte) (r Reference, ok bool) {
	if len(entry) == 0 || entry[0] > referred {
		return r, false
	}
	kind, entry := entry[0], entry[1:]
	if kind == inlined {
		return Reference{inline: entry}, true
	}
	for _, field := range []*uint64{&r.File, &r.at, &r.size} {
		value, n := binary.Uvarint(entry)
		if n <= 0 {
			return r, false
		}
		*field, entry = value, entry[n:]
	}
	r.Stamp = entry
	// File numbers start at 1. What follows the numbers must be a whole TTL stamp or nothing.
	return r, r.File > 0 && (len(entry) == 0 || len(entry) == layout.StampSize)
}

// RecordBytes returns the size that the value of a database entry has in a blob file, or 0.
func RecordBytes(entry []byte) int64 {
	r, _ := ParseReference(entry)
	return int64(r.size)
}
