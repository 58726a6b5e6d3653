package exchange

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/weirstream/weir/record"
)

// This file encodes and decodes records as the body of a frame, for links and for checkpoint files.
//
// A link splits a batch into frames of about frameSize, and the receiver decodes each frame as a
// batch. A large batch therefore neither delays the link's other channels nor enlarges a buffer. A
// decoded frame takes at most a small multiple of its size in memory.
const (
	// frameSize bounds the body of a frame with more than one record. Larger frames are no faster on a loopback.
	frameSize = 32 << 10
	// maxBody limits the body of any frame, and so the size of a record. Kafka's default limit is
	// far lower.
	maxBody = 128 << 20
)

// The memory overhead of a batch: the approximate sizes of a record.Batch with its queue entry,
// a record.Record and a record.Header.
const (
	batchWeight  = 384
	recordWeight = 120
	headerWeight = 48
)

// weightOf returns the credit that a frame consumes. Sender and receiver compute the same value.
func weightOf(body, records, headers int) int {
	return batchWeight + body + recordWeight*records + headerWeight*headers
}

// Flags of a record.
const (
	hasKey = 1 << iota
	hasValue
	hasHeaders
	// sameSource says that the record has the source and the partition of the one before.
	sameSource
	// hasSide, hasStamp and hasWritten occur only in plans with event time or joins. They announce
	// these fields of record.Record: Side, the input of a join; Stamp, the due time and origin; and
	// Written, the Kafka timestamp that is kept beside an event time.
	hasSide
	hasStamp
	hasWritten
	// isDated is record.Record.Dated, which lets a lookup trust the Kafka timestamp. A checkpoint
	// file never has it.
	isDated
)

// The maximum encoding overhead of a record, a header and a stamp.
const (
	recordExtra = 1 + 2*binary.MaxVarintLen64 + 6*binary.MaxVarintLen32
	headerExtra = 2 * binary.MaxVarintLen32
	stampExtra  = binary.MaxVarintLen64 + binary.MaxVarintLen32
	// leastRecord and leastHeader are the shortest encodings.
	leastRecord, leastHeader = 4, 2
)

// cut returns the number of records that go into the next frame, their number of headers, and an
// upper bound on their encoded size. The first record is always taken, even if it exceeds
// frameSize.
func cut(records []record.Record) (n, headers, size int) {
	size = 2 * binary.MaxVarintLen32
	for i := range records {
		r := &records[i]
		more := recordExtra + len(r.Key) + len(r.Value) + min(int(r.Side), 1)
		if r.Stamp != nil {
			more += stampExtra + len(r.Stamp.Origin)
		}
		if r.Written.Known() {
			more += binary.MaxVarintLen64
		}
		for _, h := range r.Headers {
			more += headerExtra + len(h.Key) + len(h.Value)
		}
		if n > 0 && size+more > frameSize {
			break
		}
		n, headers, size = n+1, headers+len(r.Headers), size+more
	}
	return n, headers, size
}

var errLargeRecord = errors.New("a record is too large for another instance")

// checkSize returns an error for a frame that is too large for the receiver. Only a frame with a
// single record can be that large.
func checkSize(records []record.Record, size int) error {
	if size <= maxBody {
		return nil
	}
	r := &records[0]
	return fmt.Errorf("%w: it takes %d bytes, at most %d are sent; it comes from source %d, partition %d, offset %d",
		errLargeRecord, size, maxBody, r.Source, r.Partition, r.Offset)
}

// appendBatch encodes records, whose total number of headers is headers. Numeric fields are encoded
// as deltas from the previous record. The flags in omit are never set; callers pass isDated if the
// reader must not get that flag.
func appendBatch(to []byte, records []record.Record, headers int, omit byte) []byte {
	to = binary.AppendUvarint(to, uint64(len(records)))
	to = binary.AppendUvarint(to, uint64(headers)) //nolint:gosec // a number of things
	last := &record.Record{}
	for i := range records {
		to = appendRecord(to, &records[i], last, omit)
		last = &records[i]
	}
	return to
}

// appendRecord encodes r: a byte of flags, the timestamp, offset and key group as deltas from the
// previous record last, and then the fields that the flags announce.
func appendRecord(to []byte, r, last *record.Record, omit byte) []byte {
	flags := flagsOf(r, last) &^ omit
	to = append(to, flags)
	to = binary.AppendVarint(to, r.Timestamp-last.Timestamp)
	to = binary.AppendVarint(to, r.Offset-last.Offset)
	to = binary.AppendVarint(to, int64(r.Group)-int64(last.Group))
	if flags&sameSource == 0 {
		to = binary.AppendVarint(to, int64(r.Partition)-int64(last.Partition))
		to = binary.AppendVarint(to, int64(r.Source)-int64(last.Source))
	}
	if r.Key != nil {
		to = appendBytes(to, r.Key)
	}
	if r.Value != nil {
		to = appendBytes(to, r.Value)
	}
	if len(r.Headers) > 0 {
		to = binary.AppendUvarint(to, uint64(len(r.Headers)))
		for _, h := range r.Headers {
			to = appendOptional(appendOptional(to, h.Key), h.Value)
		}
	}
	if r.Side != 0 {
		to = append(to, r.Side)
	}
	if r.Stamp != nil {
		to = binary.AppendVarint(to, r.Stamp.Due-r.Timestamp)
		to = append(binary.AppendUvarint(to, uint64(len(r.Stamp.Origin))), r.Stamp.Origin...)
	}
	if r.Written.Known() {
		to = binary.AppendVarint(to, int64(r.Written-last.Written))
	}
	return to
}

// flagsOf returns the flags of r. last is the previous record in the frame.
func flagsOf(r, last *record.Record) (flags byte) {
	if r.Side != 0 {
		flags |= hasSide
	}
	if r.Stamp != nil {
		flags |= hasStamp
	}
	if r.Written.Known() {
		flags |= hasWritten
	}
	if r.Dated {
		flags |= isDated
	}
	if r.Key != nil {
		flags |= hasKey
	}
	if r.Value != nil {
		flags |= hasValue
	}
	if len(r.Headers) > 0 {
		flags |= hasHeaders
	}
	if r.Partition == last.Partition && r.Source == last.Source {
		flags |= sameSource
	}
	return flags
}

func appendBytes(to, b []byte) []byte {
	return append(binary.AppendUvarint(to, uint64(len(b))), b...)
}

// appendOptional encodes b so that nil and empty remain distinct.
func appendOptional(to, b []byte) []byte {
	if b == nil {
		return binary.AppendUvarint(to, 0)
	}
	return append(binary.AppendUvarint(to, uint64(len(b))+1), b...)
}

var errBody = fmt.Errorf("%w: a body that does not hold what it says", ErrProtocol)

// decodeBatch decodes a frame body. The records refer to the memory of body. take must return an
// empty batch with capacity for at least n records.
func decodeBatch(body []byte, take func(n int) *record.Batch) (*record.Batch, error) {
	d := decoder{body: body}
	count, headers := d.count(leastRecord), d.count(leastHeader)
	// A sender exceeds frameSize only for a single large record.
	if d.failed || len(body) > frameSize && count > 1 {
		return nil, errBody
	}
	b := take(count)
	b.Records = b.Records[:count]
	if headers > 0 {
		d.headers = make([]record.Header, 0, headers)
	}
	last := &record.Record{}
	for i := range b.Records {
		r := &b.Records[i]
		d.record(r, last)
		last = r
	}
	// The body must have no bytes left over, and as many headers as it announced.
	if d.failed || d.at < len(body) || len(d.headers) < headers {
		return nil, errBody
	}
	b.Bytes = weightOf(len(body), count, headers)
	return b, nil
}

// known holds the plan's numbers of sources and key groups. 0 means unknown.
type known struct{ sources, groups int }

// check rejects records whose source or key group is out of range. Either may be -1, for none.
func (k known) check(records []record.Record) error {
	for i := range records {
		r := &records[i]
		if k.sources > 0 && (r.Source < -1 || int(r.Source) >= k.sources) ||
			k.groups > 0 && (r.Group < record.NoGroup || int(r.Group) >= k.groups) {
			return fmt.Errorf("%w: a record of source %d and key group %d, where there are %d and %d",
				ErrProtocol, r.Source, r.Group, k.sources, k.groups)
		}
	}
	return nil
}

// decoder reads a frame body. It sets failed if the body is truncated or malformed, and the
// returned values are then meaningless.
type decoder struct {
	body []byte
	// at is the read position in body.
	at int
	// headers has room for the headers of all records in the frame, which take slices of it.
	headers []record.Header
	stamps  record.Stamps
	failed  bool
}

// record decodes the next record into r, overwriting all its fields.
func (d *decoder) record(r, last *record.Record) {
	flags := d.byte()
	r.Key, r.Value, r.Headers, r.Side, r.Stamp = nil, nil, nil, 0, nil
	r.Timestamp, r.Offset = last.Timestamp+d.varint(), last.Offset+d.varint()
	r.Group = record.KeyGroup(d.int32(int32(last.Group)))
	r.Partition, r.Source = last.Partition, last.Source
	if flags&sameSource == 0 {
		r.Partition, r.Source = d.int32(last.Partition), d.int32(last.Source)
	}
	if flags&hasKey != 0 {
		r.Key = d.bytes(d.uvarint())
	}
	if flags&hasValue != 0 {
		r.Value = d.bytes(d.uvarint())
	}
	if flags&hasHeaders != 0 {
		r.Headers = d.headersOf()
	}
	if flags&hasSide != 0 {
		r.Side = d.byte()
	}
	if flags&hasStamp != 0 {
		due := r.Timestamp + d.varint()
		r.Stamp = d.stamps.New(due, d.bytes(d.uvarint()))
	}
	r.Written, r.Dated = 0, flags&isDated != 0
	if flags&hasWritten != 0 {
		r.Written = last.Written + record.Written(d.varint())
	}
}

// headersOf reads the headers of a record whose flags announce some. It fails if there are none, or
// more than are left of the frame's total.
func (d *decoder) headersOf() []record.Header {
	at, n := len(d.headers), d.uvarint()
	if n == 0 || n > uint64(cap(d.headers)-at) { //nolint:gosec // a capacity is not negative
		d.failed = true
		return nil
	}
	for range n {
		d.headers = append(d.headers, record.Header{Key: d.optional(), Value: d.optional()})
	}
	return d.headers[at:len(d.headers):len(d.headers)]
}

func (d *decoder) byte() byte {
	if d.at >= len(d.body) {
		d.failed = true
		return 0
	}
	b := d.body[d.at]
	d.at++
	return b
}

// uvarint reads a number. Most take one byte.
func (d *decoder) uvarint() uint64 {
	if d.at < len(d.body) && d.body[d.at] < 0x80 {
		d.at++
		return uint64(d.body[d.at-1])
	}
	return d.longUvarint()
}

func (d *decoder) longUvarint() uint64 {
	v, n := binary.Uvarint(d.body[d.at:])
	if n <= 0 {
		d.failed = true
		return 0
	}
	d.at += n
	return v
}

func (d *decoder) varint() int64 {
	v := d.uvarint()
	return int64(v>>1) ^ -int64(v&1) //nolint:gosec // the zigzag of encoding/binary
}

// int32 reads a delta and adds it to last. It fails if the sum does not fit an int32.
func (d *decoder) int32(last int32) int32 {
	v := d.varint()
	sum := int64(last) + v
	if v < -math.MaxUint32 || v > math.MaxUint32 || int64(int32(sum)) != sum { //nolint:gosec // that is the question
		d.failed = true
	}
	return int32(sum) //nolint:gosec // checked above
}

// count reads the number of items in a list. It fails if the rest of the body is too short for that
// many items of least bytes each.
func (d *decoder) count(least int) int {
	n := d.uvarint()
	if n > uint64((len(d.body)-d.at)/least) { //nolint:gosec // a length is not negative
		d.failed = true
		return 0
	}
	return int(n) //nolint:gosec // bounded by a length
}

func (d *decoder) bytes(n uint64) []byte {
	if n > uint64(len(d.body)-d.at) { //nolint:gosec // a length is not negative
		d.failed = true
		return nil
	}
	at := d.at
	d.at += int(n) //nolint:gosec // bounded by a length
	return d.body[at:d.at:d.at]
}

// optional reads the encoding of appendOptional: 0 for nil, or the length plus one and the bytes.
func (d *decoder) optional() []byte {
	n := d.uvarint()
	if n == 0 {
		return nil
	}
	return d.bytes(n - 1)
}
