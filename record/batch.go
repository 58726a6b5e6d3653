package record

import (
	"slices"
	"unsafe"

	"github.com/weirstream/weir/internal/base/reuse"
)

// Header is one Kafka record header.
type Header struct {
	Key, Value []byte
}

// Record is one Kafka record in a subtask. Key, Value and Headers are views into memory that is
// reused after the batch is processed, so code that retains a record must copy it with Batch.Keep.
// An operator may replace a view but must never write through one.
type Record struct {
	// Key is nil where the record has no key.
	Key []byte
	// Value is nil for a tombstone.
	Value   []byte
	Headers []Header
	// Timestamp is in milliseconds since the Unix epoch. In a stream with event time it is that time.
	Timestamp int64
	// Offset, Partition and Source name the input record that this one comes from; the results of an operator carry
	// those of the record that caused them.
	Offset    int64
	Partition int32
	// Source is the index of the source in the plan. It is -1 for a record that comes from no single
	// input record, such as a row that an operator reads from its state.
	Source int32
	// Group is the key group of Key, or NoGroup if it has not been computed. Code that replaces Key
	// must reset Group.
	Group KeyGroup
	// Side tells an operator with two inputs which of them the record belongs to.
	Side uint8
	// Dated is true if the Kafka timestamp agrees with the time at which the consumer saw the record
	// appear, so that the timestamp can be trusted. Only jobs with lookups set it. A result has the
	// value of the record that caused it. Checkpoints omit it.
	Dated bool
	// Stamp holds the due time and the origin; see time.go. It is nil if the record is due at its
	// Timestamp, and if Source, Partition and Offset give its origin.
	Stamp *Stamp
	// Written keeps the Kafka timestamp when Timestamp is an event time. A result has the value of
	// the record that caused it.
	Written Written
}

// PartialSide is the Side of a partial result, which stands for several records of its key on their
// way to an aggregate. Only that aggregate can read its Value.
const PartialSide uint8 = 128

// Batch is the unit that moves between subtasks. One goroutine owns a batch at a time; sending it passes ownership.
type Batch struct {
	Records []Record
	// Next is the offset to continue from after this batch, and LeaderEpoch the epoch of the last record batch read.
	// They are set by a source, for the partition At, even where Records is empty (control records, aborted data).
	Next        int64
	LeaderEpoch int32
	At          SourcePartition
	// Bytes is the memory that the batch retains, which counts against buffer limits. It excludes
	// the unused space in chunks, which can double the total.
	Bytes int

	// chunks is the memory of Alloc, which allocates from the last chunk. headers holds the headers
	// that Keep has copied.
	chunks  [][]byte
	headers []Header
	// stamps is the block of memory from which LendStamp allocates the next Stamp.
	stamps *stampBlock
	// kept allocates the stamps that Keep copies.
	kept Stamps
}

// SourcePartition names a partition of one source of the plan.
type SourcePartition struct {
	Source    int32
	Partition int32
}

// Each chunk of a batch is twice as large as the previous one, within these bounds. Chunks start
// small because a channel counts only the used bytes of a queued batch against its limit. With large
// chunks, a queue of small batches would hold far more memory than that limit.
const leastChunk, mostChunk = 256, 64 << 10

// Alloc returns n uninitialized bytes that are valid until Reset. Operators build new keys and
// values in them.
func (b *Batch) Alloc(n int) []byte {
	last := len(b.chunks) - 1
	if last < 0 || n > cap(b.chunks[last])-len(b.chunks[last]) {
		last++
		b.chunks = append(b.chunks, reuse.Take(max(n, min(leastChunk<<min(last, 16), mostChunk)))[:0])
	}
	at := len(b.chunks[last])
	b.chunks[last] = b.chunks[last][:at+n]
	return b.chunks[last][at : at+n : at+n]
}

// Adopt makes b the owner of memory to which its records may refer. Reset returns that memory to
// the shared pool.
func (b *Batch) Adopt(memory []byte) { b.chunks = append(b.chunks, memory[:cap(memory)]) }

// Overhead returns the size in bytes of the given numbers of records and headers, excluding their
// keys and values.
func Overhead(records, headers int) int {
	return records*int(unsafe.Sizeof(Record{})) + headers*int(unsafe.Sizeof(Header{}))
}

// Keep appends a copy of r that refers to memory of b alone, and counts that in Bytes.
// The stamp of the copy stays valid after Reset.
func (b *Batch) Keep(r *Record) {
	b.Records = append(b.Records, *r)
	own := &b.Records[len(b.Records)-1]
	own.Key, own.Value, own.Headers = b.copyOf(r.Key), b.copyOf(r.Value), nil
	b.Bytes += Overhead(1, len(r.Headers))
	if r.Stamp != nil {
		b.Bytes += int(unsafe.Sizeof(Stamp{})) + len(r.Stamp.Origin)
		own.Stamp = b.kept.copyOf(*r.Stamp)
	}
	if len(r.Headers) == 0 {
		return
	}
	at := len(b.headers)
	for _, h := range r.Headers {
		b.headers = append(b.headers, Header{Key: b.copyOf(h.Key), Value: b.copyOf(h.Value)})
	}
	own.Headers = slices.Clip(b.headers[at:])
}

// KeepAll appends copies of the records that refer to memory of b alone, and counts them in Bytes.
func (b *Batch) KeepAll(records []Record) {
	for i := range records {
		b.Keep(&records[i])
	}
}

// copyOf copies view into the memory of b. It preserves the difference between nil and empty.
func (b *Batch) copyOf(view []byte) []byte {
	if view == nil {
		return nil
	}
	own := b.Alloc(len(view))
	b.Bytes += copy(own, view)
	return own
}

// Clone returns a shallow copy of b for a second consumer. The copy has its own Records slice, but
// shares keys, values and headers with b. It is valid until b is reset.
func (b *Batch) Clone() *Batch {
	c := *b
	c.chunks, c.headers, c.stamps, c.kept = nil, nil, nil, Stamps{}
	c.Records = append([]Record(nil), b.Records...)
	return &c
}

// Reset empties b for reuse, and returns the memory of Alloc and Keep to the shared pool.
func (b *Batch) Reset() {
	for _, c := range b.chunks {
		reuse.GiveBack(c)
	}
	b.releaseStamps()
	clear(b.Records)
	clear(b.chunks)
	clear(b.headers)
	*b = Batch{Records: b.Records[:0], chunks: b.chunks[:0], headers: b.headers[:0]}
}
