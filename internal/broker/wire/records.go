package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/base/prefetch"
	"github.com/weirstream/weir/record"
)

// Records are the records of a batch that are not read yet.
type Records struct {
	batch *Batch
	// data is the encoding of the unread records, and left is their number.
	data []byte
	left int
	// slab has room for headers: one allocation serves those of many records.
	slab []record.Header
	// Headers counts the headers read.
	Headers int
}

// errDamaged says that the lengths and counts in the records of a batch do not match their bytes. A
// valid checksum does not rule that out, since a producer may have written them so.
var errDamaged = errors.New("it is damaged: its records do not end where they should")

// Compressed reports whether the batch is compressed, in which case its decoded records do not
// refer to the response.
func (b *Batch) Compressed() bool { return b.attributes&codecBits != 0 }

// Records returns a reader of the batch's records, and drops the batch's own reference to the
// response. d may be nil for an uncompressed batch.
func (b *Batch) Records(d *Decompressor) (Records, error) {
	data, err := d.decompress(Codec(b.attributes&codecBits), b.records)
	b.records = nil
	// The smallest record takes seven bytes.
	if err == nil && (b.Count < 0 || b.Count > len(data)/7) {
		err = fmt.Errorf("it is damaged: %d bytes cannot hold %d records", len(data), b.Count)
	}
	return Records{batch: b, data: data, left: b.Count}, err
}

// Left is the number of records not read yet.
func (r *Records) Left() int { return r.left }

// Unread returns the encoding of the unread records. For a compressed batch before the first read,
// that is a buffer that can later go to reuse.GiveBack.
func (r *Records) Unread() []byte { return r.data }

// Bytes is the size of what is not read yet.
func (r *Records) Bytes() int { return len(r.data) }

// Append reads up to n records and appends them to dst. Each record gets the Partition, Source and
// Group of template. Keys and values are views into the response, or into the decompressed batch.
func (r *Records) Append(dst []record.Record, template record.Record, n int) ([]record.Record, error) {
	n = min(n, r.left)
	at := len(dst)
	dst = slices.Grow(dst, n)[:at+n]
	for i := at; i < len(dst); i++ {
		into := &dst[i]
		into.Partition, into.Source, into.Group = template.Partition, template.Source, template.Group
		if r.nextPlain(into) {
			continue
		}
		if err := r.next(into); err != nil {
			return dst[:i], err
		}
	}
	return dst, nil
}

// next reads one record.
func (r *Records) next(into *record.Record) error {
	data := r.data
	size, n := varint(data)
	// After its length, a record has six fields of at least one byte each.
	if n <= 0 || size < 6 || size > int64(len(data)-n) {
		return errDamaged
	}
	r.data = data[n+int(size):]
	prefetch.Ahead(r.data, n+int(size)) // each length would otherwise be a cache miss
	data = data[n+1 : n+int(size)]      // skip the attributes byte, which Kafka does not use
	stamp, n := varint(data)
	if n <= 0 {
		return errDamaged
	}
	data = data[n:]
	delta, n := varint(data)
	if n <= 0 {
		return errDamaged
	}
	var ok1, ok2, ok3 bool
	into.Key, data, ok1 = field(data[n:])
	into.Value, data, ok2 = field(data)
	into.Headers, ok3 = r.headers(data)
	if !ok1 || !ok2 || !ok3 {
		return errDamaged
	}
	r.place(into, delta, stamp)
	return nil
}

// place sets the offset and the timestamp of a record, and counts it as read. delta and stamp are
// relative to the first offset and timestamp of the batch. With LogAppendTime, all records have the
// broker's timestamp, which the batch stores as its maximum.
func (r *Records) place(into *record.Record, delta, stamp int64) {
	into.Offset = r.batch.FirstOffset + delta
	into.SetTimestamp(r.batch.firstTimestamp + stamp)
	if r.batch.attributes&appendTimeBit != 0 {
		into.Timestamp = r.batch.maxTimestamp
	}
	r.left--
}

// nextPlain reads one record quickly if it is of the usual kind: it has a value and no headers, and
// each of its numbers takes at most two bytes. For any other record it changes nothing and returns
// false.
//
// The numbers stay in zigzag encoding until they are used: the low bit is the sign, n>>1 is a value
// that is not negative, and 1 stands for -1.
func (r *Records) nextPlain(into *record.Record) bool {
	data := r.data
	// The next lines read the attributes byte and four numbers of up to two bytes each, unchecked.
	if len(data) < 9 {
		return false
	}
	size, start := shortVarint(data, 0)
	stamp, at := shortVarint(data, start+1)
	delta, at := shortVarint(data, at)
	keySize, keyAt := shortVarint(data, at)
	end, keyEnd := start+size>>1, keyAt+keySize>>1
	// Leave the record to next if a number is long, if the size is negative or exceeds the data, or
	// if the key leaves no room for the value's length and the header count.
	if size|stamp|delta|keySize >= longVarint || size&1 != 0 || end > len(data) || keyEnd+2 > end {
		return false
	}
	valueSize, valueAt := shortVarint(data, keyEnd)
	last := end - 1 // the number of headers
	// The value must end right before the header count, and that count must be 0. The only negative
	// key length taken here is -1, a null key.
	if valueSize != (last-valueAt)<<1 || data[last] != 0 || keySize&1 != 0 && keySize != 1 {
		return false
	}
	into.Key, into.Value, into.Headers = nil, data[valueAt:last:last], nil
	if keySize != 1 { // which stands for -1
		into.Key = data[keyAt:keyEnd:keyEnd]
	}
	r.data = data[end:]
	prefetch.Ahead(r.data, end)
	r.place(into, int64(delta>>1^-(delta&1)), int64(stamp>>1^-(stamp&1)))
	return true
}

// longVarint is the least unsigned number that needs three bytes.
const longVarint = 1 << 14

// shortVarint reads an unsigned number of one or two bytes, and returns the position after it. For
// a longer number it returns longVarint or more.
func shortVarint(data []byte, at int) (v, next int) {
	v = int(data[at])
	if v < 0x80 {
		return v, at + 1
	}
	return v&0x7f | int(data[at+1])<<7, at + 2
}

// key reads the next record and returns only its key. In a control batch, that key tells whether
// the transaction was committed or aborted.
func (r *Records) key() ([]byte, error) {
	var marker record.Record
	if r.left == 0 {
		return nil, errDamaged
	}
	err := r.next(&marker)
	return marker.Key, err
}

// varint is binary.Varint with fast paths for one and two bytes, which cover most lengths and
// offsets.
func varint(data []byte) (int64, int) {
	var v uint64
	var n int
	switch {
	case len(data) > 0 && data[0] < 0x80:
		v, n = uint64(data[0]), 1
	case len(data) > 1 && data[1] < 0x80:
		v, n = uint64(data[0]&0x7f)|uint64(data[1])<<7, 2
	default:
		return binary.Varint(data)
	}
	return int64(v>>1) ^ -int64(v&1), n
}

// field reads length-prefixed bytes. A negative length yields nil.
func field(data []byte) (value, rest []byte, ok bool) {
	size, n := varint(data)
	if n <= 0 || size > int64(len(data)-n) {
		return nil, nil, false
	}
	data = data[n:]
	if size < 0 {
		return nil, data, true
	}
	return data[:size:size], data[size:], true
}

// headerSlab limits how many headers are allocated at once, unless one record has more.
const headerSlab = 1024

// headers reads the headers, which are the last part of a record. It reports false if they are
// damaged or do not end exactly where data ends.
func (r *Records) headers(data []byte) ([]record.Header, bool) {
	count, n := varint(data)
	// A header takes at least two bytes, for the lengths of its key and its value.
	if n <= 0 || count < 0 || count > int64(len(data)-n)/2 {
		return nil, false
	}
	data = data[n:]
	if count == 0 {
		return nil, len(data) == 0
	}
	if need := int(count); need > len(r.slab) {
		// Expect the remaining records to have as many headers as this one.
		r.slab = make([]record.Header, max(need, min(need*r.left, headerSlab)))
	}
	headers := r.slab[:count:count]
	r.slab = r.slab[count:]
	r.Headers += int(count)
	for i := range headers {
		var ok1, ok2 bool
		headers[i].Key, data, ok1 = field(data)
		headers[i].Value, data, ok2 = field(data)
		if !ok1 || !ok2 {
			return nil, false
		}
	}
	return headers, len(data) == 0
}
