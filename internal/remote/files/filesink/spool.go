package filesink

import (
	"context"
	"encoding/binary"
	"os"
	"slices"
)

const (
	// spillBytes is the size at which the buffers of a spool go to its file.
	spillBytes = 256 << 10
	// maxIndexBytes limits the memory for the directories of a spool. Each costs its name and dirCost.
	maxIndexBytes, dirCost = 1 << 20, 128
	// linkBytes is the size of an extent in the file, and lengthBytes that of a value's length.
	linkBytes, lengthBytes = 16, 4
)

// spool holds the records of one Kafka partition until the next roll. It keeps their values in one
// local file, grouped by the directory that they will go to.
//
// The file is a sequence of chunks, each with values of one directory. A chunk starts with the
// extent of its directory's previous chunk, and continues with values, each after its length. The
// chunks of a directory thus form a linked list on disk, and the memory does not grow with them.
type spool struct {
	file *os.File
	dirs []*spooledDir
	// byName has the elements of dirs.
	byName map[fileKey]*spooledDir
	// end is the size of the file, and valueBytes is what the values count toward files.roll.size.
	end, valueBytes int64
	// buffered counts the bytes of values that are not in the file yet. indexBytes estimates the
	// memory of dirs, for maxIndexBytes.
	buffered, indexBytes int
	// spare is an empty buffer from the last spill, or nil.
	spare []byte
}

// extent is a part of the file. It is zero for no chunk.
type extent struct{ at, size int64 }

// fileKey tells the files of one roll apart.
type fileKey struct {
	// name is that of the directory.
	name string
	// columns is nil for JSON Lines, whose files take the records of all layouts.
	columns *layout
}

// spooledDir holds the values that will become one file.
type spooledDir struct {
	fileKey
	// firstOffset is the Kafka offset of the first value.
	firstOffset int64
	// last is the directory's newest chunk in the file.
	last extent
	// buffer is the next chunk, or nil.
	buffer []byte
}

// add buffers the value of the record at a Kafka offset, for the file with the given directory and
// columns. It does no I/O. A new buffer begins with the link to the previous chunk.
func (s *spool) add(row routed, columns *layout, offset int64) {
	d := s.byName[fileKey{string(row.dir), columns}]
	if d == nil {
		d = &spooledDir{fileKey: fileKey{string(row.dir), columns}, firstOffset: offset}
		s.dirs, s.byName[d.fileKey] = append(s.dirs, d), d
		s.indexBytes += len(row.dir) + dirCost
	}
	if d.buffer == nil {
		d.buffer, s.spare = binary.BigEndian.AppendUint64(s.spare, uint64(d.last.at)), nil
		d.buffer = binary.BigEndian.AppendUint64(d.buffer, uint64(d.last.size))
	}
	d.buffer = append(binary.BigEndian.AppendUint32(d.buffer, uint32(len(row.value))), row.value...)
	s.buffered += lengthBytes + len(row.value)
	// A packed row of many short numbers is far larger than its JSON, and must not fill the disk.
	s.valueBytes += int64(max(row.size, len(row.value)/2))
}

// full reports whether a roll is due, because the values have reached size bytes or because there
// are too many directories.
func (s *spool) full(size int64) bool { return s.valueBytes >= size || s.indexBytes >= maxIndexBytes }

// spill moves the buffers to the file. It can be repeated after an error.
func (s *spool) spill() error {
	for _, d := range s.dirs {
		if d.buffer == nil {
			continue
		}
		if _, err := s.file.WriteAt(d.buffer, s.end); err != nil {
			return err
		}
		if size := cap(d.buffer); size > cap(s.spare) && size <= 2*spillBytes {
			s.spare = d.buffer[:0]
		}
		d.last, d.buffer = extent{s.end, int64(len(d.buffer))}, nil
		s.end += d.last.size
	}
	s.buffered = 0
	return nil
}

// each calls f with the values of d in order. A value is valid during the call. It follows the links
// from the newest chunk back to the oldest, reads the chunks in the reverse of that order, and ends
// with the buffer.
func (s *spool) each(ctx context.Context, d *spooledDir, f func(value []byte) error) error {
	var chunks []extent
	for c := d.last; c.size > 0; {
		var link [linkBytes]byte
		if _, err := s.file.ReadAt(link[:], c.at); err != nil {
			return err
		}
		chunks = append(chunks, c)
		c = extent{int64(binary.BigEndian.Uint64(link[:])), int64(binary.BigEndian.Uint64(link[8:]))}
	}
	var chunk []byte
	for _, c := range slices.Backward(chunks) {
		chunk = slices.Grow(chunk[:0], int(c.size))[:c.size]
		if _, err := s.file.ReadAt(chunk, c.at); err != nil {
			return err
		}
		if err := eachInChunk(ctx, chunk, f); err != nil {
			return err
		}
	}
	return eachInChunk(ctx, d.buffer, f)
}

func eachInChunk(ctx context.Context, chunk []byte, f func(value []byte) error) error {
	for at := linkBytes; at < len(chunk); {
		end := at + lengthBytes + int(binary.BigEndian.Uint32(chunk[at:]))
		if err := f(chunk[at+lengthBytes : end]); err != nil {
			return err
		}
		at = end
	}
	return ctx.Err()
}
