package exchange

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/weirstream/weir/record"
)

// A frame is a header and a body. The header has, big-endian, the length of the body (4 bytes), the
// CRC-32C of the rest of the frame (4), the kind (1) and the number of the channel (4). The two
// sides agree on shared parameters, such as the protocol version, before the first frame.
const (
	frameHeader = 13
	// maxSmall bounds the body of every frame but a batch. The longest part of such a body is the
	// transactional ID in a barrier.
	maxSmall = 64 << 10
)

// The kinds of frames.
const (
	frameBatch byte = iota + 1
	frameBarrier
	frameCredit
	// frameAlive is a heartbeat. Its channel number is 0.
	frameAlive
	// frameWatermark is sent only if the plan has watermarks.
	frameWatermark
)

// ErrProtocol marks a protocol violation by a peer. The connection is unusable afterward.
var ErrProtocol = errors.New("exchange between instances")

var castagnoli = crc32.MakeTable(crc32.Castagnoli) //nolint:gochecknoglobals // a table that crc32 wants

// appendFrame appends a frame to the buffer. The callback body must append the frame's body, of at
// most size bytes.
func appendFrame(to []byte, kind byte, number uint32, size int, body func([]byte) []byte) []byte {
	at := len(to)
	to = slices.Grow(to, frameHeader+size)[:at+frameHeader]
	to[at+8] = kind
	binary.BigEndian.PutUint32(to[at+9:], number)
	to = body(to)
	binary.BigEndian.PutUint32(to[at:], uint32(len(to)-at-frameHeader)) //nolint:gosec // at most maxBody
	binary.BigEndian.PutUint32(to[at+4:], crc32.Checksum(to[at+8:], castagnoli))
	return to
}

// header is a parsed frame header.
type header struct {
	size   int
	sum    uint32
	kind   byte
	number uint32
}

// parseHeader decodes a frame header, and rejects a body size that is too large for the frame's
// kind.
func parseHeader(b *[frameHeader]byte) (header, error) {
	size := binary.BigEndian.Uint32(b[:])
	h := header{int(size), binary.BigEndian.Uint32(b[4:]), b[8], binary.BigEndian.Uint32(b[9:])}
	most := uint32(maxBody)
	if h.kind != frameBatch {
		most = maxSmall
	}
	if size > most {
		return h, fmt.Errorf("%w: a frame of kind %d with %d bytes, at most %d are read", ErrProtocol, h.kind, size, most)
	}
	return h, nil
}

// check compares the checksum.
func (h header) check(b *[frameHeader]byte, body []byte) error {
	if crc32.Update(crc32.Checksum(b[8:], castagnoli), castagnoli, body) != h.sum {
		return fmt.Errorf("%w: a frame of channel %d with a wrong checksum", ErrProtocol, h.number)
	}
	return nil
}

// The flags of a barrier. They encode record.Barrier.Final and record.Barrier.Unsettled. With
// waitingFlag, the fields Waiting and Raised follow.
const finalFlag, unsettledFlag, waitingFlag = 1, 2, 4

// appendBarrier appends a barrier.
func appendBarrier(to []byte, b record.Barrier) []byte {
	var flags byte
	if b.Final {
		flags |= finalFlag
	}
	if b.Unsettled {
		flags |= unsettledFlag
	}
	if b.Waiting != "" || b.Raised != 0 {
		flags |= waitingFlag
	}
	to = binary.AppendVarint(to, int64(b.Checkpoint))
	to = binary.AppendVarint(to, int64(b.Attempt))
	to = append(to, flags)
	if flags&waitingFlag != 0 {
		to = binary.AppendVarint(appendBytes(to, []byte(b.Waiting)), b.Raised)
	}
	to = binary.AppendVarint(to, b.Next.ProducerID)
	to = binary.AppendVarint(to, int64(b.Next.Epoch))
	return appendBytes(to, []byte(b.Next.TransactionalID))
}

// maxBarrier returns an upper bound on the encoded size of b.
func maxBarrier(b record.Barrier) int {
	return 1 + 7*binary.MaxVarintLen64 + len(b.Waiting) + len(b.Next.TransactionalID)
}

// decodeBarrier reads the output of appendBarrier. It rejects a body that is truncated, has bytes
// left over, has unknown flags, or has a producer epoch beyond 16 bits.
func decodeBarrier(body []byte) (b record.Barrier, err error) {
	d := decoder{body: body}
	b.Checkpoint, b.Attempt = record.CheckpointID(d.varint()), record.Attempt(d.varint())
	flags := d.byte()
	b.Final, b.Unsettled = flags&finalFlag != 0, flags&unsettledFlag != 0
	if flags&waitingFlag != 0 {
		b.Waiting, b.Raised = string(d.bytes(d.uvarint())), d.varint()
	}
	b.Next.ProducerID = d.varint()
	epoch := d.varint()
	b.Next.Epoch = int16(epoch) //nolint:gosec // checked below
	b.Next.TransactionalID = string(d.bytes(d.uvarint()))
	if d.failed || d.at < len(body) || flags > finalFlag|unsettledFlag|waitingFlag || int64(b.Next.Epoch) != epoch {
		return b, errBody
	}
	return b, nil
}

// maxCredit bounds what a sender may be granted, far above any limit of a channel.
const maxCredit = 1 << 40

// decodeCredit returns the number of bytes that a credit frame grants.
func decodeCredit(body []byte) (int64, error) {
	d := decoder{body: body}
	n := d.uvarint()
	if d.failed || d.at < len(body) || n > maxCredit {
		return 0, errBody
	}
	return int64(n), nil
}
