package diskio

import (
	"bufio"
	"errors"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// BufferSize is the size of one write to an SSTable or a blob file. Pebble writes 4 KiB at a time,
// and at that size the system call costs more than copying the bytes. Large writes also speed up
// later reads of single values: Linux caches one write as one block of pages (a folio), and needs
// one step less to look up a block of this size in its page cache.
const BufferSize = 256 << 10

// buffered is a file that is written sequentially through a buffer.
type buffered struct {
	vfs.File
	out *bufio.Writer
}

func newBuffered(f vfs.File) buffered { return buffered{f, bufio.NewWriterSize(f, BufferSize)} }

// Write implements vfs.File.
func (f buffered) Write(b []byte) (int, error) { return f.out.Write(b) }

// flushed flushes the buffer, and then runs call.
func (f buffered) flushed(call func() error) error {
	if err := f.out.Flush(); err != nil {
		return err
	}
	return call()
}

// Sync implements vfs.File.
func (f buffered) Sync() error { return f.flushed(f.File.Sync) }

// SyncData implements vfs.File.
func (f buffered) SyncData() error { return f.flushed(f.File.SyncData) }

// SyncTo implements vfs.File.
func (f buffered) SyncTo(length int64) (full bool, err error) {
	err = f.flushed(func() (err error) {
		full, err = f.File.SyncTo(length)
		return err
	})
	return full, err
}

// Close implements vfs.File. The file is closed even if the flush fails.
func (f buffered) Close() error {
	return errors.Join(f.out.Flush(), f.File.Close())
}

// eagerBytes is how much of a file is handed to the disk at a time.
const eagerBytes = 4 << 20

// eager is a file whose writeback starts while it is still being written. Otherwise writeback would
// start at the fsync, for which a checkpoint waits.
type eager struct {
	vfs.File
	// written is the number of bytes written so far. begun is the file offset up to which writeback
	// has been started.
	written, begun int64
}

// Write implements vfs.File.
func (f *eager) Write(b []byte) (int, error) {
	n, err := f.File.Write(b)
	f.written += int64(n)
	if f.written-f.begun >= eagerBytes {
		startWriteback(f.File, f.begun, f.written-f.begun)
		f.begun = f.written
	}
	return n, err
}
