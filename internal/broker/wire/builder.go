package wire

import (
	"encoding/binary"
	"hash/crc32"
	"math/bits"

	"github.com/weirstream/weir/internal/base/prefetch"
	"github.com/weirstream/weir/record"
)

// Builder encodes a record batch. Add encodes each record directly into the buffer that is later
// sent to the broker. Reset must come before the first Add, because the zero value has no room for
// the head of the batch.
type Builder struct {
	buf []byte
	// Count is the number of records.
	Count int
	// first is the timestamp that the others are relative to, last the highest, in milliseconds.
	first, last int64
}

// Producer says who writes a batch.
type Producer struct {
	ID    int64
	Epoch int16
	// Sequence is the sequence number of the batch's first record.
	Sequence int32
	// Transactional says that the batch belongs to the producer's open transaction.
	Transactional bool
}

// Anonymous returns the non-idempotent producer, whose duplicates a broker cannot detect.
func Anonymous() Producer { return Producer{ID: -1, Epoch: -1, Sequence: -1} }

// BatchOverhead is the size of a record batch without its records.
const BatchOverhead = atRecords

// Bound returns an upper bound on the encoded size of r. Besides the data, it allows five bytes for
// each length, the offset delta and the header count, ten for the timestamp, and one for the
// attributes.
func Bound(r *record.Record) int {
	n := len(r.Key) + len(r.Value) + 36
	for i := range r.Headers {
		n += len(r.Headers[i].Key) + len(r.Headers[i].Value) + 10
	}
	return n
}

// Reset starts a new batch. It reuses the memory of room, which may be nil, and reserves the bytes
// of the batch's head, which Seal fills in.
func (b *Builder) Reset(room []byte) { *b = Builder{buf: append(room[:0], make([]byte, atRecords)...)} }

// GoOn copies the unfinished batch of other into the buffer of b, so that the batch can continue
// there when it outgrows its first buffer.
func (b *Builder) GoOn(other *Builder) {
	room := b.buf
	*b = *other
	b.buf = append(room[:0], other.buf...)
}

// Room returns the builder's buffer, which can be reused once the batch is no longer needed.
func (b *Builder) Room() []byte { return b.buf }

// Len is the size of the batch so far, in bytes.
func (b *Builder) Len() int { return len(b.buf) }

// Add appends a record. Nothing refers to r afterwards.
func (b *Builder) Add(r *record.Record) {
	if b.Count == 0 {
		b.first, b.last = r.Timestamp, r.Timestamp
	}
	b.last = max(b.last, r.Timestamp)
	stamp := r.Timestamp - b.first
	size := 1 + varintLen(stamp) + varintLen(int64(b.Count)) + fieldLen(r.Key) + fieldLen(r.Value) +
		varintLen(int64(len(r.Headers)))
	for i := range r.Headers {
		size += fieldLen(r.Headers[i].Key) + fieldLen(r.Headers[i].Value)
	}
	buf := appendVarint(b.buf, int64(size))
	buf = append(buf, 0) // the record's attributes, which Kafka does not use
	buf = appendVarint(buf, stamp)
	buf = appendVarint(buf, int64(b.Count))
	buf = appendField(buf, r.Key)
	buf = appendField(buf, r.Value)
	buf = appendVarint(buf, int64(len(r.Headers)))
	for i := range r.Headers {
		buf = appendField(buf, r.Headers[i].Key)
		buf = appendField(buf, r.Headers[i].Value)
	}
	// A reused buffer is no longer in the CPU's caches, so prefetch the part that the next records
	// will be written to.
	prefetch.Ahead(buf[len(buf):], size)
	b.buf = buf
	b.Count++
}

// Seal finishes the batch and returns its encoding, which refers to the builder's buffer.
func (b *Builder) Seal(p Producer, c *Compressor) ([]byte, error) {
	attributes := uint16(c.Codec)
	if c.Codec != None {
		small, err := c.compress(b.buf[atRecords:])
		if err != nil {
			return nil, err
		}
		b.buf = append(b.buf[:atRecords], small...)
	}
	if p.Transactional {
		attributes |= transactionalBit
	}
	head := b.buf
	binary.BigEndian.PutUint64(head, 0) // the broker gives the offset
	binary.BigEndian.PutUint32(head[atLength:], uint32(len(b.buf)-atLeaderEpoch))
	binary.BigEndian.PutUint32(head[atLeaderEpoch:], ^uint32(0)) // -1: the broker sets it
	head[atMagic] = magic
	binary.BigEndian.PutUint16(head[atAttributes:], attributes)
	binary.BigEndian.PutUint32(head[atLastDelta:], uint32(b.Count-1))
	binary.BigEndian.PutUint64(head[atFirstTimestamp:], uint64(b.first))
	binary.BigEndian.PutUint64(head[atMaxTimestamp:], uint64(b.last))
	binary.BigEndian.PutUint64(head[atProducerID:], uint64(p.ID))
	binary.BigEndian.PutUint16(head[atProducerEpoch:], uint16(p.Epoch))
	binary.BigEndian.PutUint32(head[atSequence:], uint32(p.Sequence))
	binary.BigEndian.PutUint32(head[atCount:], uint32(b.Count))
	binary.BigEndian.PutUint32(head[atChecksum:], crc32.Checksum(b.buf[atAttributes:], castagnoli))
	return b.buf, nil
}

// varintLen is the size of a signed number: seven bits a byte, after its sign has moved to the lowest bit.
func varintLen(v int64) int { return (bits.Len64(uint64(v<<1)^uint64(v>>63)|1) + 6) / 7 }

// fieldLen returns the size of b with its length prefix.
func fieldLen(b []byte) int { return varintLen(int64(len(b))) + len(b) }

func appendVarint(dst []byte, v int64) []byte {
	if v >= 0 && v < 64 {
		return append(dst, byte(v<<1))
	}
	return binary.AppendVarint(dst, v)
}

// appendField appends b with a length prefix. The length of nil is -1, because a null key or value
// differs from an empty one.
func appendField(dst, b []byte) []byte {
	if b == nil {
		return append(dst, 1) // the zigzag encoding of -1
	}
	return append(appendVarint(dst, int64(len(b))), b...)
}
