package kafkastore

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/klauspost/compress/zstd"
)

// The first byte of a chunk's value says how the rest is encoded.
const (
	rawChunk  = 0
	zstdChunk = 1
)

// chunkKeySize is the size of a chunk's key: the ID of its upload, and its number in the file.
const chunkKeySize = len(id{}) + 4

func chunkKey(upload id, number int) []byte {
	return binary.BigEndian.AppendUint32(upload[:], uint32(number))
}

// chunkCodec compresses the value of a chunk. Kafka's own compression of record batches is not used,
// because the broker would decompress each batch at the write and at each compaction. Any goroutine
// may use a chunkCodec.
type chunkCodec struct {
	encoder *zstd.Encoder
	decoder *zstd.Decoder
}

func newChunkCodec() (chunkCodec, error) {
	const concurrency = 2
	encoder, encoderErr := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest),
		zstd.WithWindowSize(chunkSize), zstd.WithEncoderConcurrency(concurrency))
	decoder, decoderErr := zstd.NewReader(nil, zstd.WithDecoderMaxMemory(2*chunkSize),
		zstd.WithDecoderConcurrency(concurrency))
	return chunkCodec{encoder, decoder}, errors.Join(encoderErr, decoderErr)
}

// encode returns the value of a chunk. It stores the content raw if compression saves nothing.
func (c chunkCodec) encode(content []byte) []byte {
	value := c.encoder.EncodeAll(content, []byte{zstdChunk})
	if len(value) < len(content) {
		return value
	}
	value[0] = rawChunk
	return append(value[:1], content...)
}

// decode returns the content of a chunk, which must have size bytes.
func (c chunkCodec) decode(value []byte, size int) (content []byte, err error) {
	if len(value) == 0 || value[0] > zstdChunk {
		return nil, errors.New("its encoding is unknown")
	}

	content = value[1:]
	if value[0] == zstdChunk {
		content, err = c.decoder.DecodeAll(content, nil)
	}
	if err == nil && len(content) != size {
		err = fmt.Errorf("it has %d bytes, %d were written", len(content), size)
	}
	return content, err
}
