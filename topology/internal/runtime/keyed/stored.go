package keyed

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/step"
)

// This file has the bytes of the items in the queue. An item has a time, a key, an order and a
// value. The order sorts the items of one time and key, and its first byte, the class, puts records
// before timers. The value begins with the progress of a call that must resume, and then has the
// record, if there is one. Checkpoints contain these bytes, so every released form must stay
// readable.

// The order of an item in the queue begins with its class. For a record, the origin and a sequence
// number of eight bytes follow. For a timer or an alarm, the tag follows. held.go
// describes the order of a held record. With Options.SortKey, a sort key precedes the origin;
// tombstones.go has that of a tombstone.
const (
	recordClass byte = iota
	timerClass
	alarmClass
)

const sequenceSize = 8

// firstOrder is the order of a timer that precedes the records of its key and time. It has no tag.
const firstOrder = string(rune(recordClass))

// isTimer reports whether an order, which is not empty, is that of a timer or an alarm.
func isTimer(order []byte) bool { return order[0] != recordClass || len(order) == len(firstOrder) }

var errCorrupt = errors.New("a buffered record or timer in the state is corrupt")

// appendProgress appends the beginning of an item's value: the number of results so far and the
// cursor. A timer that was never resumed has an empty value instead, unless SetRecordTimer has set it.
func appendProgress(dst []byte, emitted uint32, cursor []byte) []byte {
	return sized.Append(binary.AppendUvarint(dst, uint64(emitted)), cursor)
}

// AppendRecord appends r without its key and its origin. The source is stored by name, because a
// changed pipeline may number its sources differently.
//
// Weir's internal headers are stored in the field of the source's name, after that name and the
// byte endOfName. If they were among the other headers, a binary that knows no internal headers
// would write them to topics after a restore. As it is, that binary reads the whole field as the
// name of an unknown source, and processes the record without the internal headers.
func AppendRecord(dst []byte, r *record.Record, sources []string) []byte {
	return append(appendRecordHead(dst, r, sources), r.Value...)
}

// appendRecordHead appends the stored form of r without the bytes of its value, which come last.
// After the source come six varints: the event time, the due time minus the event time, the
// partition, the offset, the side, and the number of public headers. Then follow r.Written (the
// Kafka timestamp) if it is known, those headers, and the length of the value plus one, or 0 for a
// tombstone.
func appendRecordHead(dst []byte, r *record.Record, sources []string) []byte {
	var source string
	if r.Source >= 0 {
		source = sources[r.Source]
	}
	headers := record.PublicHeaders(r.Headers)
	if len(headers) == len(r.Headers) {
		dst = append(binary.AppendUvarint(dst, uint64(len(source))), source...)
	} else {
		dst = sized.Append(dst, appendInternal(append([]byte(source), endOfName), r.Headers))
	}
	numbers := &[...]int64{
		r.Timestamp, r.Due() - r.Timestamp, int64(r.Partition), r.Offset, int64(r.Side), int64(len(headers)),
	}
	if r.Written.Known() {
		numbers[4] |= hasWritten
	}
	dst = slices.Grow(dst, len(numbers)*binary.MaxVarintLen64)
	dst = dst[:len(dst)+putVarints(dst[len(dst):cap(dst)], numbers)]
	if r.Written.Known() {
		dst = binary.AppendUvarint(dst, uint64(r.Written))
	}
	for _, h := range headers {
		dst = sized.AppendOptional(sized.AppendOptional(dst, h.Key), h.Value)
	}
	if r.Value == nil {
		return append(dst, 0)
	}
	return binary.AppendUvarint(dst, uint64(len(r.Value))+1)
}

// hasWritten is a flag in the varint that stores a record's Side. It is set if
// record.Record.Written follows the six varints. Checkpoints of plan version 1 never have it.
const hasWritten = 1 << 8

// endOfName is a byte that the name of no source has.
const endOfName = 0

// appendInternal appends the keys and values of the internal headers, which never leave the job.
func appendInternal(dst []byte, headers []record.Header) []byte {
	for _, h := range headers {
		if h.Internal() {
			dst = sized.AppendOptional(sized.AppendOptional(dst, h.Key), h.Value)
		}
	}
	return dst
}

// ReadRecord returns what AppendRecord wrote, with views into stored. The record has no key. Its
// source is -1 if the name is not among sources. The error is marked by step.Fatal.
func ReadRecord(stored []byte, sources []string) (r record.Record, err error) {
	r.Group = record.NoGroup
	err = readRecord(&r, stored, sources)
	return r, err
}

// Times are the event time and the due time of a record.
type Times struct{ Event, Due int64 }

// ReadValue decodes only the times and the value of what AppendRecord wrote. appendRecordHead lists
// the six numbers that it reads.
func ReadValue(stored []byte) (_ Times, value []byte, err error) {
	_, rest, ok := sized.Cut(stored)
	var numbers [6]int64
	n := readVarints(&numbers, rest)
	if !ok || n < 0 {
		return Times{}, nil, step.Fatal(errCorrupt)
	}
	d := readerOf(rest[n:])
	d.written(numbers[4])
	for headers := numbers[5]; headers > 0 && !d.Failed; headers-- {
		_, _ = d.Optional(), d.Optional()
	}
	value = d.Optional()
	if d.Failed || len(d.Rest) > 0 {
		return Times{}, nil, step.Fatal(errCorrupt)
	}
	return Times{Event: numbers[0], Due: numbers[0] + numbers[1]}, value, nil
}

// readRecord decodes a stored record into r, with views into stored. It sets all fields but Key and
// Group. appendRecordHead lists the six numbers that it reads.
func readRecord(r *record.Record, stored []byte, sources []string) error {
	field, rest, ok := sized.Cut(stored)
	var numbers [6]int64
	n := readVarints(&numbers, rest)
	if !ok || n < 0 {
		return step.Fatal(errCorrupt)
	}
	d, internal := readerOf(rest[n:]), reader{}
	// The field is usually just the name of the source. If no source has that name, internal
	// headers may follow it; see AppendRecord.
	r.Source = indexOf(sources, field)
	if r.Source < 0 {
		field, internal.Rest, _ = bytes.Cut(field, []byte{endOfName})
		r.Source = indexOf(sources, field)
	}
	r.Timestamp, r.Stamp, r.Headers = numbers[0], nil, nil
	if delay := numbers[1]; delay != 0 {
		r.Stamp = &record.Stamp{Due: r.Timestamp + delay}
	}
	r.Partition, r.Offset, r.Side = int32(numbers[2]), numbers[3], uint8(numbers[4])
	r.Written, r.Dated = d.written(numbers[4]), false
	for headers := numbers[5]; headers > 0 && !d.Failed; headers-- {
		r.Headers = append(r.Headers, record.Header{Key: d.Optional(), Value: d.Optional()})
	}
	for len(internal.Rest) > 0 {
		r.Headers = append(r.Headers, record.Header{Key: internal.Optional(), Value: internal.Optional()})
	}
	r.Value = d.Optional()
	if d.Failed || internal.Failed || len(d.Rest) > 0 {
		return step.Fatal(errCorrupt)
	}
	return nil
}

func indexOf(sources []string, name []byte) int32 {
	return int32(slices.IndexFunc(sources, func(source string) bool { return source == string(name) }))
}

// reader decodes the fields of stored records.
type reader struct{ sized.Reader }

func readerOf(stored []byte) reader { return reader{sized.Reader{Rest: stored}} }

// written reads the Written of a record if side, its stored Side, has the flag hasWritten.
// Otherwise it returns 0.
func (d *reader) written(side int64) record.Written {
	if side&hasWritten == 0 {
		return 0
	}
	return record.Written(d.Uvarint())
}

// source reads the first field of a record, and returns the name in it.
func (d *reader) source() []byte {
	name, _, _ := bytes.Cut(d.Field(), []byte{endOfName})
	return name
}

// progress reads what appendProgress wrote.
func (d *reader) progress() (emitted uint32, cursor []byte) {
	if len(d.Rest) == 0 {
		return 0, nil
	}
	if len(d.Rest) >= 2 && d.Rest[0]|d.Rest[1] == 0 { // the item was never resumed
		d.Rest = d.Rest[2:]
		return 0, nil
	}
	emitted = uint32(d.Uvarint())
	if n := d.Uvarint(); n > 0 {
		cursor = d.Bytes(n)
	}
	return emitted, cursor
}
