package exchange

import (
	"fmt"

	"github.com/weirstream/weir/record"
)

// An unaligned checkpoint stores the in-flight records that its barrier has overtaken. This file
// encodes them for the checkpoint's files, in the same frames that a link uses.

// FileFormat is the version of the format that AppendRecords writes. Checkpoints store it, so a
// change to the encoding of records needs a new version, and ReadRecords must still read the old
// ones.
const FileFormat = 1

// StampedFileFormat is the version that adds a record's Side (its input at a join) and Stamp (its
// due time and origin).
const StampedFileFormat = 2

// InternalFileFormat is the version whose records may have Weir's internal headers. The frames are
// those of version 2. A binary that knows only version 2 would take those headers for ordinary
// ones, and write them to topics. The new number makes it refuse the file instead.
const InternalFileFormat = 3

// WrittenFileFormat is the version that adds the Kafka timestamp which a record keeps beside its
// event time.
const WrittenFileFormat = 4

// FormatOf returns the oldest file format that can hold the records.
func FormatOf(records []record.Record) int {
	for i := range records {
		if records[i].Written.Known() {
			return WrittenFileFormat
		}
	}
	if record.HasInternalHeaders(records) {
		return InternalFileFormat
	}
	for i := range records {
		if records[i].Side != 0 || records[i].Stamp != nil {
			return StampedFileFormat
		}
	}
	return FileFormat
}

// AppendRecords appends records of the channel with the given number, as frames like those of a
// link. It leaves out record.Record.Dated, which checkpoints do not store. It fails if a record is
// too large for a frame.
func AppendRecords(to []byte, number uint32, records []record.Record) ([]byte, error) {
	for len(records) > 0 {
		n, headers, size := cut(records)
		if err := checkSize(records, size); err != nil {
			return nil, err
		}
		to = appendFrame(to, frameBatch, number, size, func(to []byte) []byte {
			return appendBatch(to, records[:n], headers, isDated)
		})
		records = records[n:]
	}
	return to, nil
}

// ReadRecords decodes the output of AppendRecords, and calls each for every batch, in order. The
// batches do not refer to the memory of file.
func ReadRecords(file []byte, each func(number uint32, b *record.Batch) error) error {
	for len(file) > 0 {
		if len(file) < frameHeader {
			return fmt.Errorf("%w: a file that ends within a frame", ErrProtocol)
		}
		raw := [frameHeader]byte(file)
		h, err := parseHeader(&raw)
		if err != nil {
			return err
		}
		if h.kind != frameBatch || h.size > len(file)-frameHeader {
			return fmt.Errorf("%w: a frame of kind %d with %d bytes in a file that has %d left",
				ErrProtocol, h.kind, h.size, len(file)-frameHeader)
		}
		body := append(make([]byte, 0, h.size), file[frameHeader:frameHeader+h.size]...)
		if err := h.check(&raw, body); err != nil {
			return err
		}
		b, err := decodeBatch(body, func(n int) *record.Batch { return &record.Batch{Records: make([]record.Record, 0, n)} })
		if err != nil {
			return err
		}
		if err := each(h.number, b); err != nil {
			return err
		}
		file = file[frameHeader+h.size:]
	}
	return nil
}
