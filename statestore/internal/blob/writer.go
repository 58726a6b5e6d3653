package blob

import (
	"errors"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/weirstream/weir/statestore/internal/diskio"
)

// Large values are stored in blob files, outside the database, so that compactions need not copy
// them. A file ends with a sample of its records' offsets. Garbage collection looks those records
// up, to estimate how much of the file is still in use.

// Writer writes one blob file. It creates the file at the first value.
type Writer struct {
	files  *Files
	create func(path string) (vfs.File, error)
	file   vfs.File
	number uint64 // of the file
	at     uint64 // the offset of the next record
	stored []byte // scratch
	packer
	// written is the file once it is complete.
	written *File
	// The Writer samples bytes of the file at equal distances; see valueSamples. samples has the
	// offsets of the records that contain those bytes.
	samples []uint64
	// due is the offset of the next sampled byte, and every is the distance between two of them.
	due   uint64
	every uint64
}

// NewWriter returns a Writer for the next blob file, which it creates with create.
func (v *Files) NewWriter(create func(path string) (vfs.File, error)) *Writer {
	return &Writer{files: v, create: create}
}

// File returns the file after a successful Close, or nil if no value was written.
func (w *Writer) File() *File { return w.written }

// Write adds a value. Keys must be in ascending order.
func (w *Writer) Write(key, value []byte) (Reference, error) {
	w.stored = slices.Grow(w.appendRecord(w.stored[:0], key, value), recordAlign)
	return w.add(w.stored)
}

// add writes an encoded record. It pads stored in place, which may overwrite the spare capacity of
// the slice.
func (w *Writer) add(stored []byte) (Reference, error) {
	if w.file == nil {
		w.files.last++
		w.number, w.every = w.files.last, recordAlign
		var err error
		if w.file, err = w.create(w.files.path(w.number)); err != nil {
			return Reference{}, err
		}
	}
	r := Reference{File: w.number, at: w.at, size: uint64(len(stored))}
	stored = append(stored, make([]byte, padded(len(stored))-len(stored))...)
	w.sample(uint64(len(stored)))
	w.at += uint64(len(stored))
	_, err := w.file.Write(stored)
	return r, err
}

// sample adds the offset of the next record, which has size bytes, once for each sampled byte in
// that record. A large record therefore has more weight. When the list has 2*valueSamples entries,
// every second one is dropped and the distance doubles, so the samples stay few and evenly spread.
func (w *Writer) sample(size uint64) {
	for ; w.due < w.at+size; w.due += w.every {
		if len(w.samples) == 2*valueSamples {
			for i := range valueSamples {
				w.samples[i] = w.samples[2*i]
			}
			w.samples = w.samples[:valueSamples]
			w.every *= 2
		}
		w.samples = append(w.samples, w.at)
	}
}

// Close completes the file and adds it to the Files. If err, the caller's error so far, is not nil,
// Close removes the file and returns err.
func (w *Writer) Close(err error) error {
	if w.file == nil {
		return err
	}
	if err == nil {
		_, err = w.file.Write(appendSamples(nil, w.samples))
	}
	if err = errors.Join(err, w.file.Close()); err == nil {
		w.written, err = w.files.add(w.number)
	}
	if err != nil {
		return errors.Join(err, diskio.Remove(w.files.path(w.number)))
	}
	return nil
}
