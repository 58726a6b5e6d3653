package blob

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"

	"github.com/klauspost/compress/s2"

	"github.com/weirstream/weir/statestore/internal/layout"
)

// This file encodes and decodes one record of a blob file. Its header has the checksum at byte 0,
// the key length at byte 4 and the value length at byte 8.

// recordHeader is the size of the header before a record's key.
const recordHeader = 12

// recordAlign is what the offsets of records are multiples of.
const recordAlign = 16

// padded rounds size up to a multiple of recordAlign.
func padded(size int) int { return (size + recordAlign - 1) &^ (recordAlign - 1) }

// compressed is set in a record's value length if the value is compressed.
const compressed = 1 << 31

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// packer compresses values. A value is stored compressed only if that saves over an eighth. failed
// counts the values in a row that were stored uncompressed.
type packer struct{ failed int }

// untried saves CPU time on data that does not compress. After 16 values in a row that were stored
// uncompressed, a packer tries to compress only every 16th value, until one shrinks again.
const untried = 16

// pack appends a value to b, and reports whether it is compressed.
func (p *packer) pack(b, value []byte) ([]byte, bool) {
	if p.failed < untried || p.failed%untried == 0 {
		b = slices.Grow(b, s2.MaxEncodedLen(len(value)))
		if packed := s2.Encode(b[len(b):cap(b)], value); len(packed) < len(value)-len(value)/8 {
			p.failed = 0
			return b[:len(b)+len(packed)], true
		}
	}
	p.failed++
	return append(b, value...), false
}

// appendRecord appends the record of key and value to b, without padding.
func (p *packer) appendRecord(b, key, value []byte) []byte {
	begin := len(b)
	b = append(append(b, make([]byte, recordHeader)...), key...)
	at := len(b)
	b, packed := p.pack(b, value)
	length := uint32(len(b) - at) //nolint:gosec // bounded by MaxEntry
	if packed {
		length |= compressed
	}
	binary.LittleEndian.PutUint32(b[begin+4:], uint32(len(key))) //nolint:gosec // bounded by MaxEntry
	binary.LittleEndian.PutUint32(b[begin+8:], length)
	binary.LittleEndian.PutUint32(b[begin:], crc32.Checksum(b[begin+4:], castagnoli))
	return b
}

// recordValue returns the value of a record. stored is the encoded record, and key is the length of
// its key. A compressed value is decompressed and appended to buffer.
func recordValue(buffer, stored []byte, key int) (grown, value []byte, err error) {
	value = stored[recordHeader+key:]
	if binary.LittleEndian.Uint32(stored[8:])&compressed == 0 {
		return buffer, value, nil
	}
	size, err := s2.DecodedLen(value)
	if err != nil || size > layout.MaxEntry {
		return buffer, nil, errors.Join(err, errChecksum)
	}
	at := len(buffer)
	buffer = slices.Grow(buffer, size)[:at+size]
	_, err = s2.Decode(buffer[at:], value)
	return buffer, buffer[at:], err
}

// recordSize reads a record's header, and returns the size of header, key and value together.
func recordSize(stored []byte) uint64 {
	return recordHeader + uint64(binary.LittleEndian.Uint32(stored[4:])) +
		uint64(binary.LittleEndian.Uint32(stored[8:])&^compressed)
}

// recordKey returns the key of a record, or nil if the record's checksum does not match.
func recordKey(stored []byte) []byte {
	if binary.LittleEndian.Uint32(stored) != crc32.Checksum(stored[4:], castagnoli) {
		return nil
	}
	return stored[recordHeader : recordHeader+binary.LittleEndian.Uint32(stored[4:])]
}

var errChecksum = errors.New("checksum mismatch")
