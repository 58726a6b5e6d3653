// Package spill keeps data that may exceed the memory in a temporary file.
package spill

import (
	"errors"
	"os"
	"sync/atomic"
)

// File holds blocks. One goroutine adds them all, and any goroutine may then take each once. The zero
// value uses the system's directory for temporary files.
type File struct {
	Dir string

	file *os.File
	size int64
	// left counts the blocks that have not been taken yet.
	left atomic.Int64
}

// Block is a part of a File.
type Block struct {
	owner  *File
	offset int64
	size   int
}

// Add writes a block.
func (f *File) Add(content []byte) (*Block, error) {
	if f.file == nil {
		if err := f.create(); err != nil {
			return nil, err
		}
	}
	if _, err := f.file.Write(content); err != nil {
		return nil, err
	}

	b := &Block{f, f.size, len(content)}
	f.size += int64(len(content))
	f.left.Add(1)
	return b, nil
}

// create unlinks the file at once, so that a kill does not leave it behind. If some block is never
// taken, the garbage collector closes the file.
func (f *File) create() (err error) {
	if f.file, err = os.CreateTemp(f.Dir, "weir-spill-"); err != nil {
		return err
	}
	return os.Remove(f.file.Name())
}

// Take returns the content of b, and releases b.
func (b *Block) Take() ([]byte, error) {
	content, err := b.Read()
	return content, errors.Join(err, b.Release())
}

// Read returns the content of a block that has not been released.
func (b *Block) Read() ([]byte, error) {
	content := make([]byte, b.size)
	_, err := b.owner.file.ReadAt(content, b.offset)
	return content, err
}

// Retain keeps b readable until one more call of Release.
func (b *Block) Retain() { b.owner.left.Add(1) }

// Release ends the use of b. It closes the File if all other blocks have been released already, so
// no block can be added after that.
func (b *Block) Release() error {
	if b.owner.left.Add(-1) == 0 {
		return b.owner.file.Close()
	}
	return nil
}
