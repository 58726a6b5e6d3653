package snapshots

import (
	"bufio"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/zstd"

	"github.com/weirstream/weir/record"
)

// magic begins a file, and has the version of its format. Raise the version also if package sortkey
// encodes a key differently, or if a decoder turns the same record into a different row. Older
// snapshots would no longer match the topic then.
//
// One Zstandard frame with a checksum follows. Each of its fields has its length as a varint, and then
// its bytes. The first field is the Header in JSON. The others are the key and the JSON of each row.
const magic = "weir view 1\n"

// windowBytes is the size of the Zstandard window. maxFieldBytes limits a row with its key, and so
// the memory that a damaged length can claim.
const windowBytes, maxFieldBytes = 1 << 20, 32 << 20

// Header describes the rows of a snapshot.
type Header struct {
	// Scope is a digest of everything that must be unchanged for the snapshot to be valid, such as
	// the topic and the columns. It equals Info.Scope.
	Scope      string              `json:"scope"`
	Checkpoint record.CheckpointID `json:"checkpoint"`
	Rows       int64               `json:"rows"`
	// The rows are the result of reading each partition up to its offset in Ends. Anchors
	// identifies the last record that was read in each partition. Package follow reads those
	// records again, to detect a topic that has lost records since.
	Ends    []int64  `json:"ends"`
	Anchors []Anchor `json:"anchors"`
	// LagMillis is the compaction lag (min.compaction.lag.ms) that the topic is known to have had,
	// or 0. It held for the records from the offsets in LagSince on; see scan.Lag.
	LagMillis int64   `json:"lag_ms"`
	LagSince  []int64 `json:"lag_since"`
	Times     Times   `json:"times,omitzero"`
}

// Anchor identifies a record. It is zero for a partition without records.
type Anchor struct {
	Offset int64  `json:"offset"`
	Digest string `json:"digest"`
}

// Times is for a view with a retention, whose rows expire by a time in each row. It summarizes
// those times, in milliseconds, over all rows that the view has ever had.
type Times struct {
	// Newest is the greatest time. Lead is the most by which a time exceeded the timestamp of its record.
	Newest int64 `json:"newest"`
	Lead   int64 `json:"lead"`
}

// Visitor takes an encoded key and its row, which are valid during the call.
type Visitor = func(key, row []byte) error

// Write writes a snapshot. rows must pass h.Rows rows to its argument.
func Write(to io.Writer, h Header, rows func(Visitor) error) error {
	if _, err := io.WriteString(to, magic); err != nil {
		return err
	}
	frame, err := zstd.NewWriter(to, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(windowBytes))
	if err != nil {
		return err
	}

	var buffer []byte
	write := func(fields ...[]byte) error {
		buffer = buffer[:0]
		for _, field := range fields {
			buffer = binary.AppendUvarint(buffer, uint64(len(field)))
			buffer = append(buffer, field...)
		}
		if len(buffer) > maxFieldBytes {
			return fmt.Errorf("a row has more than %d MiB", maxFieldBytes>>20)
		}
		_, err := frame.Write(buffer)
		return err
	}
	text, _ := json.Marshal(h) // the type always marshals
	if err := write(text); err != nil {
		return err
	}
	if err := rows(func(key, row []byte) error { return write(key, row) }); err != nil {
		return err
	}
	return frame.Close()
}

// Read passes the header of a snapshot to begin, and then each row to visit. The checksum comes last,
// so the caller must discard everything after an error.
func Read(from io.Reader, begin func(Header) error, visit Visitor) error {
	start := make([]byte, len(magic))
	if _, err := io.ReadFull(from, start); err != nil {
		return err
	}
	if string(start) != magic {
		return errors.New("the file has an unknown format")
	}
	frame, err := zstd.NewReader(from, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(windowBytes))
	if err != nil {
		return err
	}
	defer frame.Close()

	fields := bufio.NewReader(frame)
	h, err := readHeader(fields)
	if err != nil {
		return err
	}
	if err := begin(h); err != nil {
		return err
	}
	return readRows(fields, h.Rows, visit)
}

// readHeader reads the first field, and checks that its offsets are plausible.
func readHeader(from *bufio.Reader) (h Header, _ error) {
	text, err := readField(from, nil)
	if err != nil {
		return h, err
	}
	if err := json.Unmarshal(text, &h); err != nil {
		return h, err
	}
	// Each partition needs an anchor, which is either zero or a record below the partition's end.
	isInside := func(a Anchor, end int64) bool { return a == Anchor{} && end >= 0 || a.Offset >= 0 && a.Offset < end }
	if h.Rows < 0 || !slices.EqualFunc(h.Anchors, h.Ends, isInside) {
		return h, errors.New("the header is invalid")
	}
	return h, nil
}

// readRows visits count rows. It then reads to the end of the frame, which verifies the checksum.
func readRows(from *bufio.Reader, count int64, visit Visitor) (err error) {
	var key, row []byte
	for range count {
		if key, err = readField(from, key); err != nil {
			return err
		}
		if row, err = readField(from, row); err != nil {
			return err
		}
		if err := visit(key, row); err != nil {
			return err
		}
	}

	switch _, err := from.ReadByte(); {
	case err == nil:
		return errors.New("data follows the last row")
	case !errors.Is(err, io.EOF):
		return err
	}
	return nil
}

// readField reads one field, into scratch if that is large enough. No valid field is empty.
func readField(from *bufio.Reader, scratch []byte) ([]byte, error) {
	size, err := binary.ReadUvarint(from)
	if err != nil {
		return nil, err
	}
	if size == 0 || size > maxFieldBytes {
		return nil, fmt.Errorf("a field has the invalid length %d", size)
	}
	field := slices.Grow(scratch[:0], int(size))[:size]
	_, err = io.ReadFull(from, field)
	return field, err
}
