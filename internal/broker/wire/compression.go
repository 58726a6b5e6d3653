package wire

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/snappy/xerial"
	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/weirstream/weir/internal/base/reuse"
)

// Codec is the compression of a record batch, with the number that Kafka gives it.
type Codec int8

// The codecs.
const (
	None Codec = iota
	GZIP
	Snappy
	LZ4
	ZSTD
)

// codecs are the names that Kafka's compression.type has.
func codecs() []string { return []string{"none", "gzip", "snappy", "lz4", "zstd"} }

// String is Kafka's name of the codec.
func (c Codec) String() string {
	if names := codecs(); c >= 0 && int(c) < len(names) {
		return names[c]
	}
	return fmt.Sprintf("codec %d", int(c))
}

// UnmarshalText reads Kafka's name of a codec.
func (c *Codec) UnmarshalText(text []byte) error {
	at := slices.Index(codecs(), string(text))
	if at < 0 {
		return fmt.Errorf("unknown compression %q: use none, gzip, snappy, lz4 or zstd", text)
	}
	*c = Codec(at)
	return nil
}

// Decompressor decompresses record batches, and reuses codec state between them. One goroutine owns
// it. A nil Decompressor accepts only uncompressed batches.
type Decompressor struct {
	// Limit is the largest decompressed size of one batch, in bytes. Without it, a batch of one
	// megabyte could expand to a gigabyte.
	Limit int

	gzip gzip.Reader
	lz4  *lz4.Reader
	zstd *zstd.Decoder
	out  bytes.Buffer
	all  []byte // for snappy, which needs a preallocated buffer
}

// decompress returns the records of a batch with the codec c. Uncompressed data is returned as it
// is. Any other result is a copy, which later calls leave alone. A result of more than d.Limit
// bytes is an error.
func (d *Decompressor) decompress(c Codec, data []byte) ([]byte, error) {
	if c == None {
		return data, nil
	}
	if d == nil {
		return nil, fmt.Errorf("it is compressed by %s where nothing is", c)
	}
	if c == Snappy {
		return d.snappy(data)
	}
	r, err := d.stream(c, data)
	if err == nil {
		d.out.Reset()
		_, err = d.out.ReadFrom(io.LimitReader(r, int64(d.Limit)+1))
	}
	if err != nil && !errors.Is(err, zstd.ErrDecoderSizeExceeded) {
		return nil, fmt.Errorf("it does not decompress by %s: %w", c, err)
	}
	if err != nil || d.out.Len() > d.Limit {
		return nil, d.tooLarge()
	}
	// The records keep the result alive, so copy it to a buffer with little spare capacity.
	all := reuse.Clone(d.out.Bytes())
	if d.out.Cap() > spareBytes {
		d.out = bytes.Buffer{}
	}
	return all, nil
}

// zstdWindow is a window size that is always accepted, even for a small frame. When a broker
// compresses a batch itself, the zstd frame has no content size, and declares the full window of
// the compression level, up to 128 MiB. Decompressor.Limit still bounds the output.
const zstdWindow = 128 << 20

// spareBytes is the largest capacity of Decompressor.out that is kept for the next batch.
const spareBytes = 16 << 20

func (d *Decompressor) tooLarge() error {
	return fmt.Errorf("it decompresses to more than %d bytes", d.Limit)
}

// stream starts the algorithm of c over data.
func (d *Decompressor) stream(c Codec, data []byte) (io.Reader, error) {
	src := bytes.NewReader(data)
	switch c {
	case GZIP:
		return &d.gzip, d.gzip.Reset(src)
	case LZ4:
		if d.lz4 == nil {
			d.lz4 = lz4.NewReader(nil)
		}
		d.lz4.Reset(src)
		return d.lz4, nil
	case ZSTD:
		if d.zstd == nil {
			var err error
			most := uint64(max(d.Limit, zstdWindow)) + 1
			if d.zstd, err = zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxMemory(most)); err != nil {
				return nil, err
			}
		}
		return d.zstd, d.zstd.Reset(src)
	}
	return nil, errors.New("no such codec is known")
}

// snappy decompresses the framing of Kafka's Java client. The output size is unknown, so it retries
// with a doubling buffer.
func (d *Decompressor) snappy(data []byte) ([]byte, error) {
	for size := min(4*len(data)+1024, d.Limit); ; size = min(2*size, d.Limit) {
		if cap(d.all) < size {
			d.all = make([]byte, 0, size)
		}
		out, err := xerial.DecodeCapped(d.all, data)
		switch {
		case err == nil:
			return reuse.Clone(out), nil // see decompress
		case !errors.Is(err, xerial.ErrDstTooSmall):
			return nil, fmt.Errorf("it does not decompress by snappy: %w", err)
		case size == d.Limit:
			return nil, d.tooLarge()
		}
	}
}

// Compressor compresses record batches, and belongs to one goroutine.
type Compressor struct {
	// Codec is the compression to use.
	Codec Codec

	gzip *gzip.Writer
	lz4  *lz4.Writer
	zstd *zstd.Encoder
	out  bytes.Buffer // for gzip and lz4
	all  []byte       // for snappy and zstd
}

// compress returns data compressed, which is valid until the next call.
func (c *Compressor) compress(data []byte) ([]byte, error) {
	switch c.Codec {
	case None:
		return data, nil
	case Snappy:
		c.all = xerial.Encode(c.all[:0], data)
		return c.all, nil
	case ZSTD:
		if c.zstd == nil {
			var err error
			if c.zstd, err = zstd.NewWriter(nil, zstd.WithZeroFrames(true), zstd.WithEncoderConcurrency(1)); err != nil {
				return nil, err
			}
		}
		c.all = c.zstd.EncodeAll(data, c.all[:0])
		return c.all, nil
	}
	c.out.Reset()
	w, err := c.stream()
	if err != nil {
		return nil, err
	}
	_, err = w.Write(data)
	err = errors.Join(err, w.Close()) // which writes the rest
	return c.out.Bytes(), err
}

// lz4Block is the size of the blocks that Kafka's own clients write.
const lz4Block = lz4.Block64Kb

// stream returns the reused gzip or lz4 writer, set to write to c.out.
func (c *Compressor) stream() (io.WriteCloser, error) {
	switch c.Codec {
	case GZIP:
		if c.gzip == nil {
			c.gzip = gzip.NewWriter(nil)
		}
		c.gzip.Reset(&c.out)
		return c.gzip, nil
	case LZ4:
		if c.lz4 == nil {
			c.lz4 = lz4.NewWriter(nil)
			if err := c.lz4.Apply(lz4.BlockSizeOption(lz4Block)); err != nil {
				return nil, err
			}
		}
		c.lz4.Reset(&c.out)
		return c.lz4, nil
	}
	return nil, fmt.Errorf("record batches cannot be compressed by %s", c.Codec)
}
