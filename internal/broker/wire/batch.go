package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
)

// The byte offsets of the fields of a record batch.
const (
	atLength         = 8
	atLeaderEpoch    = 12
	atMagic          = 16
	atChecksum       = 17
	atAttributes     = 21 // the checksum covers the bytes from here to the end of the batch
	atLastDelta      = 23
	atFirstTimestamp = 27
	atMaxTimestamp   = 35
	atProducerID     = 43
	atProducerEpoch  = 51
	atSequence       = 53
	atCount          = 57
	atRecords        = 61
)

// Bits of the attributes.
const (
	codecBits        = 0x07
	appendTimeBit    = 0x08
	transactionalBit = 0x10
	controlBit       = 0x20
)

// magic is the format of record batches since Kafka 0.11.
const magic = 2

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// What may be wrong with a record batch.
var (
	// ErrCut means that a response ends within a batch, because the broker stopped at the requested
	// size. A fetch from the batch's first offset returns it whole.
	ErrCut = errors.New("the record batch goes on beyond the response")
	// ErrOld means that the data has a message format from before Kafka 0.11.
	ErrOld = errors.New("it has the format of Kafka before 0.11; rewrite the topic")
)

// Batch is the head of a record batch, with its records still encoded.
type Batch struct {
	FirstOffset, LastOffset int64
	LeaderEpoch             int32
	ProducerID              int64
	ProducerEpoch           int16
	// Transactional is true if the batch belongs to a transaction. Control is true if it holds a
	// control record, such as the marker that commits or aborts a transaction.
	Transactional, Control bool
	// Count is the number of records. Compaction removes records but keeps the offset range of the
	// batch, so Count may be less than the size of that range, or even 0.
	Count int

	attributes                   int16
	firstTimestamp, maxTimestamp int64
	records                      []byte
}

// Next cuts the first batch off data, the fetched bytes of one partition, and verifies its
// checksum. The batch is a view into data.
func Next(data []byte) (b Batch, rest []byte, err error) {
	if len(data) <= atMagic {
		return b, nil, ErrCut
	}
	if data[atMagic] < magic {
		return b, nil, ErrOld
	}
	if data[atMagic] > magic {
		return b, nil, fmt.Errorf("it has format %d, which this binary does not know", data[atMagic])
	}
	// The length field counts the bytes after itself, which begin with the leader epoch.
	size := int64(binary.BigEndian.Uint32(data[atLength:])) + atLeaderEpoch
	if size < atRecords {
		return b, nil, fmt.Errorf("it is damaged: %d bytes are too few for a record batch", size)
	}
	if size > int64(len(data)) {
		return b, nil, ErrCut
	}
	data, rest = data[:size:size], data[size:]
	if got, want :=
		crc32.Checksum(data[atAttributes:], castagnoli), binary.BigEndian.Uint32(data[atChecksum:]); got != want {
		return b, nil, fmt.Errorf("it is damaged: its checksum is %08x and should be %08x", got, want)
	}
	return parse(data), rest, nil
}

// parse reads the head of a whole batch.
func parse(data []byte) Batch {
	attributes := int16(binary.BigEndian.Uint16(data[atAttributes:]))
	first := int64(binary.BigEndian.Uint64(data))
	return Batch{
		FirstOffset: first, LastOffset: first + int64(int32(binary.BigEndian.Uint32(data[atLastDelta:]))),
		LeaderEpoch:   int32(binary.BigEndian.Uint32(data[atLeaderEpoch:])),
		ProducerID:    int64(binary.BigEndian.Uint64(data[atProducerID:])),
		ProducerEpoch: int16(binary.BigEndian.Uint16(data[atProducerEpoch:])),
		Transactional: attributes&transactionalBit != 0, Control: attributes&controlBit != 0,
		Count:          int(int32(binary.BigEndian.Uint32(data[atCount:]))),
		attributes:     attributes,
		firstTimestamp: int64(binary.BigEndian.Uint64(data[atFirstTimestamp:])),
		maxTimestamp:   int64(binary.BigEndian.Uint64(data[atMaxTimestamp:])),
		records:        data[atRecords:],
	}
}

// controlAbort is the type of an abort marker. The key of a control record is a version and a type,
// of two bytes each.
const controlAbort = 0

// Aborts reports whether the batch is the marker that aborts a transaction of its producer.
func (b *Batch) Aborts() bool {
	if !b.Control {
		return false
	}
	unread := *b // Records consumes its batch
	rs, err := unread.Records(nil)
	if err != nil {
		return false
	}
	marker, err := rs.key()
	return err == nil && len(marker) >= 4 && binary.BigEndian.Uint16(marker[2:]) == controlAbort
}
