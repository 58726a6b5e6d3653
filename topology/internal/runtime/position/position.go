// Package position tells whether a record has been overtaken by a later one of its partition.
//
// The events "placed" and "shipped" of an order are in one partition. A deduplication by event ID
// sends them to different subtasks, so the step that keeps the status of the order may get "shipped"
// first. That step therefore stores the positions of each key's records, called marks, and ignores
// "placed". No record waits. Records of different partitions have no order, and count as they arrive.
//
// # Offsets that go back
//
// After --seek, or in a recreated or truncated topic, a lower offset may be the newer record. A position
// therefore names its log, which is a digest of the topic, its ID, and the number of such rewinds. Marks
// of another log decide nothing.
//
// That is not enough, because the job may still hold records from before such a rewind, and a
// record does not tell its log. So the mark of a record that was written before the rewind is doubtful:
// it overtakes only the records that are no later by their Kafka timestamps either.
package position

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"time"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
)

// Rewinds tells what may have made the offsets of a job's sources go back.
type Rewinds struct {
	// Moves counts the requests of --seek that have moved a source, and the accepted losses of sources.
	Moves int
	// Last is a time at or after the last rewind. It is zero if there has been none.
	Last time.Time
}

// Reader finds the positions of records.
type Reader struct {
	// logs has the log of each value of record.Record.Source.
	logs    []uint32
	moves   int
	rewound int64
}

// NewReader returns a Reader without sources.
func NewReader(r Rewinds) *Reader {
	reader := &Reader{moves: r.Moves, rewound: math.MinInt64}
	if !r.Last.IsZero() {
		reader.rewound = r.Last.UnixMilli()
	}
	return reader
}

// AddSource adds the next source of the plan.
func (r *Reader) AddSource(topic string, id record.TopicID) {
	r.logs = append(r.logs, crc32.ChecksumIEEE(fmt.Appendf(nil, "%s %s %d", topic, id, r.moves)))
}

// Of returns the position of a record. That is zero for one that comes from no input record.
func (r *Reader) Of(rec *record.Record) Position {
	if rec.Source < 0 || int(rec.Source) >= len(r.logs) || rec.Partition < 0 || rec.Offset < 0 {
		return Position{}
	}
	written := rec.KafkaTime()
	return Position{known: true, rewound: r.rewound, mark: mark{
		log: r.logs[rec.Source], partition: uint64(rec.Partition), offset: uint64(rec.Offset), index: indexOf(rec),
		written: written, doubtful: written <= r.rewound,
	}}
}

// Position is the place of a record in its input partition. The zero value is comparable with none.
type Position struct {
	mark
	known bool
	// rewound is Rewinds.Last in milliseconds.
	rewound int64
}

// maxMarks limits the partitions that one key remembers. A further one replaces the oldest.
const maxMarks = 256

// Advance reports whether a later record of p's partition is among the marks. If not, it appends to
// dst the marks with p in place of the earlier one of its partition. Unreadable marks are dropped.
func (p Position) Advance(dst, marks []byte) (advanced []byte, overtaken bool) {
	if !p.known {
		return append(dst, marks...), false
	}

	start, others, oldestSize := len(dst), 0, 0
	for m, rest, ok := cutMark(marks); ok; m, rest, ok = cutMark(marks) {
		switch {
		case !p.sharesPartition(&m):
			dst, others = append(dst, marks[:len(marks)-len(rest)]...), others+1
			if others == 1 {
				oldestSize = len(dst) - start
			}
		case p.precedes(&m):
			return dst[:start], true
		}
		marks = rest
	}
	if others >= maxMarks {
		dst = append(dst[:start], dst[start+oldestSize:]...)
	}
	return p.Append(dst), false
}

// Precedes reports whether p is before the mark that Append has written, in the same partition.
func (p Position) Precedes(stored []byte) bool {
	m, _, ok := cutMark(stored)
	return ok && p.known && p.sharesPartition(&m) && p.precedes(&m)
}

func (p Position) sharesPartition(m *mark) bool { return p.log == m.log && p.partition == m.partition }

// precedes compares p with a mark of its partition.
func (p Position) precedes(m *mark) bool {
	if p.written > m.written && (m.doubtful || m.written <= p.rewound) {
		return false
	}
	return p.offset < m.offset || p.offset == m.offset && p.index != noIndex && p.index < m.index
}

// Append appends the mark of p, or nothing for the zero Position.
func (p Position) Append(dst []byte) []byte {
	if !p.known {
		return dst
	}

	partition := p.partition << 1
	if p.doubtful {
		partition |= 1
	}
	dst = binary.AppendUvarint(binary.BigEndian.AppendUint32(dst, p.log), partition)
	dst = binary.AppendUvarint(binary.AppendUvarint(dst, p.offset), p.index)
	return binary.AppendVarint(dst, p.written)
}

// mark is a stored position. Its form is the log in four bytes, big endian; as uvarints twice the
// partition, plus one if the mark is doubtful, the offset and the index; and the Kafka timestamp as a
// varint. The marks of a key follow each other, the latest last.
type mark struct {
	log                      uint32
	partition, offset, index uint64
	written                  int64
	doubtful                 bool
}

const logSize = 4

func cutMark(stored []byte) (m mark, rest []byte, ok bool) {
	if len(stored) < logSize {
		return m, nil, false
	}

	d := sized.Reader{Rest: stored[logSize:]}
	partition := d.Uvarint()
	m.log, m.partition, m.doubtful = binary.BigEndian.Uint32(stored), partition>>1, partition&1 != 0
	m.offset, m.index, m.written = d.Uvarint(), d.Uvarint(), d.Varint()
	return m, d.Rest, !d.Failed
}
