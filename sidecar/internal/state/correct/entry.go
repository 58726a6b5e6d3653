package correct

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/contracts/deletion"
	"github.com/weirstream/weir/internal/formats/schema/serde"
	"github.com/weirstream/weir/record"
)

var errCorrupt = errors.New("the state of the repair is corrupt")

// The flags of an entry.
const (
	// replayed means that the replay has a result for the key. That result is the wanted row, and no
	// record of the topic replaces it.
	replayed = 1 << iota
	// writtenSince and writtenBefore mean that the topic has a record from after or before the savepoint.
	writtenSince
	writtenBefore
	// foreign means that the last record is from another producer. The key is then left alone, unless
	// the replay has a result for it.
	foreign
	// live means that the job has written the key since the replay. The key then has its right row,
	// and gets no correction.
	live
	// confirmed means that the key's last record before the savepoint was found again when the records
	// before a gap were read a second time (step 3). Only then is a record before a gap trusted as the
	// wanted row.
	confirmed
	// early means that the last record has a timestamp before the horizon, the time from which a
	// rebuild may change rows; see checkpoint.Horizon. That can protect the row; see partition.protects.
	early
	// recent means that the result comes from input after the replay's end, which the job has read to
	// catch up. The job would have written it without a repair too, so no rule of a repair limits it.
	recent
)

// wasStored means that the replay's first result for the key is a tombstone, so that the savepoint
// had a row for it. It shares its bit with confirmed, which no key with a result has.
const wasStored = confirmed

// fingerprint identifies the content of a row. It is zero for a tombstone.
type fingerprint [16]byte

// entry is what is known about one key: the row that the topic has, and the row that it should
// have. It is stored as its fields in their order, with offset as a uvarint.
type entry struct {
	flags byte
	// have is the fingerprint of the key's last record in the topic.
	have fingerprint
	// offset locates the key's last record before the savepoint, or else its first one after it.
	offset int64
	// want is the row that the key should have, encoded by appendRow.
	want []byte
}

// is reports whether e has any of the given flags.
func (e *entry) is(flags byte) bool { return e.flags&flags != 0 }

func (e *entry) append(dst []byte) []byte {
	dst = append(dst, e.flags)
	dst = append(dst, e.have[:]...)
	dst = binary.AppendUvarint(dst, uint64(e.offset))
	return append(dst, e.want...)
}

// decodeEntry parses a stored entry. The result shares memory with the argument.
func decodeEntry(stored []byte) (e entry, err error) {
	if len(stored) <= 1+len(e.have) {
		return e, errCorrupt
	}

	e.flags = stored[0]
	copy(e.have[:], stored[1:])
	d := sized.Reader{Rest: stored[1+len(e.have):]}
	e.offset = int64(d.Uvarint())
	e.want = d.Rest
	return e, d.Err(errCorrupt)
}

// appendRow appends the timestamp, the value and the headers of r. A tombstone has its headers too, because
// one of them may name the schema of the key. An empty row also stands for a tombstone.
func appendRow(dst []byte, r *record.Record) []byte {
	dst = binary.AppendUvarint(dst, uint64(r.Timestamp))
	dst = sized.AppendOptional(dst, r.Value)
	for _, h := range r.Headers {
		dst = sized.AppendOptional(dst, h.Key)
		dst = sized.AppendOptional(dst, h.Value)
	}
	return dst
}

// decodeRow parses the result of appendRow. The record shares memory with the argument.
func decodeRow(row []byte) (r record.Record, err error) {
	if len(row) == 0 {
		return r, nil
	}

	d := sized.Reader{Rest: row}
	r.Timestamp = int64(d.Uvarint())
	r.Value = d.Optional()
	for len(d.Rest) > 0 {
		r.Headers = append(r.Headers, record.Header{Key: d.Optional(), Value: d.Optional()})
	}
	return r, d.Err(errCorrupt)
}

// fingerprintOf hashes the value of r. Its timestamp and headers count only if the sink sets them,
// and not if they are merely copied from the input. A header with the value's schema ID always
// counts.
//
// A database sink skips provisional tombstones, so after one the database may still have any
// earlier row of the key. Such a tombstone therefore gets a fingerprint that equals neither a row
// nor a plain tombstone, and its key is written again whichever of the two is wanted.
func (t *topic) fingerprintOf(r *record.Record) fingerprint {
	if deletion.IsProvisional(r, t.Topic) {
		return fingerprint{1}
	}
	if r.Value == nil {
		return fingerprint{}
	}

	content := record.Record{Value: r.Value}
	if t.Use.Headers {
		content.Headers = r.Headers
	} else if i := slices.IndexFunc(r.Headers, isSchemaID); i >= 0 {
		content.Headers = r.Headers[i : i+1]
	}
	if t.Use.Timestamp {
		content.Timestamp = r.Timestamp
	}
	t.hashed = appendRow(t.hashed[:0], &content)
	sum := sha256.Sum256(t.hashed)
	return fingerprint(sum[:])
}

// isSchemaID reports whether h has the schema ID of the value, as opposed to that of the key.
func isSchemaID(h record.Header) bool { return serde.IsSchemaHeader(h.Key, false) }
