package blob

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// A blob file is never changed, so it keeps values that have been replaced. This file reclaims that
// space. It picks the files with the fewest live values, and copies those values to the blob file
// of the next flush. The old files can then be deleted.

const (
	// spaceAmplification limits the total size of the files, as a multiple of the size of the live
	// values. Rewritten values are uploaded again. With this limit, and changes spread evenly over
	// the keys, checkpoints upload 1.4 times the bytes that have changed.
	//
	// The alternative is to collect each file once its own live share falls below a threshold. That
	// does nearly as well in the long run. But if a state was built at once, all its files lose their
	// live values at the same rate. They would grow to 2.2 times the live values before the first is
	// collected, and might no longer fit into the page cache.
	spaceAmplification = 1.7
	// collectedAtOnce limits the number of files that one SSTable collects.
	collectedAtOnce = 16
	// readAtOnce limits the size of those files, as a multiple of the newest file. They are read
	// whole.
	readAtOnce = 4
	// rewrittenShare limits the bytes that one flush rewrites, as a share of the size of the previous
	// blob file. That file has both new and rewritten values. So in a steady state, a flush rewrites
	// at most two bytes for each new byte.
	rewrittenShare = 2.0 / 3
)

// Database is what garbage collection needs of Pebble, to find out whether a value is live.
type Database interface {
	NewIter(*pebble.IterOptions) (*pebble.Iterator, error)
}

// LiveValues iterates over the live values of the files that are being collected. The zero value is
// empty.
type LiveValues struct {
	readers []*liveReader
}

// PickForGC selects the files whose live values the next SSTable will rewrite, and opens a reader
// on each. maxFiles is the number of files above which small ones are selected. The caller rewrites
// all live values, closes the result, and calls DropCollected once lookups find the new values.
//
// The work is limited in proportion to the size of the newest file. catchUp is true in a series of
// flushes whose purpose is to remove dead data (lsm.Flusher.BeginCleaning). Their own files may be
// tiny, so the limit then follows the size of the largest file.
func (v *Files) PickForGC(db Database, maxFiles int, catchUp bool) (s LiveValues, err error) {
	if err := v.estimateSome(db); err != nil {
		return s, err
	}
	v.collected = v.pick(maxFiles, catchUp)
	for _, f := range v.collected {
		r, err := v.newLiveReader(db, f)
		if err == nil {
			s.readers = append(s.readers, r)
			err = r.advance()
		}
		if err != nil {
			return s, errors.Join(err, s.Close())
		}
	}
	return s, nil
}

// SkipGC is called instead of PickForGC for an SSTable that rewrites nothing. It forgets any earlier
// selection, so that DropCollected does not delete files whose values were not rewritten.
func (v *Files) SkipGC() { v.collected = nil }

// DropCollected deletes the files that PickForGC selected. After an error it may be called again.
func (v *Files) DropCollected() error {
	if err := v.drop(v.collected); err != nil {
		return err
	}
	v.collected = nil
	return nil
}

// sorted returns the files sorted by order, and then by number.
func (v *Files) sorted(order func(a, b *File) int) []*File {
	v.Readers.RLock()
	defer v.Readers.RUnlock()
	return slices.SortedFunc(maps.Values(v.files), func(a, b *File) int {
		return cmp.Or(order(a, b), cmp.Compare(a.number, b.number))
	})
}

// pick selects the files to collect. While all files take too much space (spaceAmplification), it
// takes those with the smallest live share. Otherwise, if the number of files exceeds the parameter
// most, it takes the smallest ones, and at least two so that the number falls.
//
// pick limits the work so that no checkpoint takes much longer than the others, but takes at least
// one file. The limits are relative to the size of the newest file, or of the largest with catchUp.
func (v *Files) pick(most int, catchUp bool) (chosen []*File) {
	// least is the number of files to take whatever the limits, and tooMuch the excess in bytes.
	files, least := v.sorted(func(a, b *File) int { return cmp.Compare(a.live, b.live) }), 1
	tooMuch := 0.0
	for _, f := range files {
		if f.estimated > 0 { // the other files have no estimate yet, for example after a restart
			tooMuch += float64(f.size) * (1 - spaceAmplification*f.live)
		}
	}
	if tooMuch <= 0 {
		if len(files) <= most {
			return nil
		}
		files, least = v.sorted(func(a, b *File) int { return cmp.Compare(a.size, b.size) }), 2
		tooMuch = math.Inf(1)
	}
	unit := v.newest().size
	if catchUp {
		unit = slices.MaxFunc(files, func(a, b *File) int { return cmp.Compare(a.size, b.size) }).size
	}
	// left is the live bytes that may still be rewritten, and room the bytes that may be read.
	left, room := float64(unit)*rewrittenShare, readAtOnce*unit
	for i, f := range files[:min(len(files), collectedAtOnce)] {
		left -= float64(f.size) * f.live
		room -= f.size
		// Stop if this file would exceed a limit on the work, or if enough space is freed already.
		if i >= least && (left < 0 || room < 0 || tooMuch <= 0) {
			break
		}
		chosen = append(chosen, f)
		tooMuch -= float64(f.size) * (1 - f.live)
	}
	return chosen
}

func (v *Files) newest() *File {
	v.Readers.RLock()
	defer v.Readers.RUnlock()
	return v.files[slices.Max(slices.Collect(maps.Keys(v.files)))]
}

// first returns the reader with the smallest key, or nil at the end.
func (s *LiveValues) first() *liveReader {
	var first *liveReader
	for _, r := range s.readers {
		if r.key != nil && (first == nil || bytes.Compare(r.key, first.key) < 0) {
			first = r
		}
	}
	return first
}

// Relocator is told about the values that Rewrite copies.
type Relocator interface {
	// Stamped reports whether the reference for key carries the value's TTL stamp.
	Stamped(key []byte) bool
	// Relocated receives the new reference for key. The slices are valid only during the call.
	Relocated(key []byte, to Reference) error
}

// Rewrite copies the live values with keys below limit to w, in key order. limit is the next key
// that the caller itself writes. An old value under that key is about to be replaced, so it is
// skipped. A nil limit copies all remaining values.
func (s *LiveValues) Rewrite(limit []byte, w *Writer, r Relocator) error {
	for {
		next := s.first()
		if next == nil || limit != nil && bytes.Compare(next.key, limit) > 0 {
			return nil
		}
		if !bytes.Equal(next.key, limit) {
			if err := next.copyTo(w, r); err != nil {
				return err
			}
		}
		if err := next.advance(); err != nil {
			return err
		}
	}
}

// Close closes the readers.
func (s *LiveValues) Close() error {
	var err error
	for _, r := range s.readers {
		err = errors.Join(err, r.entries.Close())
	}
	s.readers = nil
	return err
}

// liveReader iterates over the live values of one file.
type liveReader struct {
	values  *Files
	file    *File
	in      *bufio.Reader
	entries *pebble.Iterator // of the database, to check whether a value is live
	at, end int64            // the offsets of the next byte to read and of the end of the records
	// stored is the current record, as encoded in the file. key points into it, and is nil at the
	// end of the file.
	stored, key []byte
	value       []byte // scratch buffer for stamp
	// known is how many of the next values have had their index slots prefetched by lookAhead.
	known int
}

func (v *Files) newLiveReader(db Database, f *File) (*liveReader, error) {
	_, end, err := v.samples(f)
	if err != nil {
		return nil, err
	}
	entries, err := db.NewIter(nil)
	if err != nil {
		return nil, fmt.Errorf("reading the state database: %w", err)
	}
	r := &liveReader{values: v, file: f, entries: entries, end: end}
	r.in = bufio.NewReaderSize(io.NewSectionReader(f, 0, end), diskio.BufferSize)
	return r, nil
}

// copyTo writes the current value to w.
func (r *liveReader) copyTo(w *Writer, relocator Relocator) error {
	to, err := w.add(r.stored)
	if err == nil && relocator.Stamped(r.key) {
		to.Stamp, err = r.stamp()
	}
	if err != nil {
		return err
	}
	return relocator.Relocated(r.key, to)
}

// advance moves to the next live value.
func (r *liveReader) advance() error {
	for r.at < r.end {
		used, err := r.step()
		if err != nil || used {
			return err
		}
	}
	r.key = nil
	return nil
}

// step reads the next record and reports whether it is live. A corrupt record is an error: it may
// be live, whatever its key looks like.
func (r *liveReader) step() (used bool, err error) {
	r.known--
	if r.known < 0 {
		r.known = r.lookAhead() - 1
	}
	at := uint64(r.at) //nolint:gosec // an offset in a file
	r.stored = r.stored[:0]
	if err := r.read(recordHeader); err != nil {
		return false, err
	}
	size := int(recordSize(r.stored)) //nolint:gosec // two numbers of 32 bits
	if err := r.read(padded(size) - recordHeader); err != nil {
		return false, err
	}
	r.stored = r.stored[:size]
	if r.key = recordKey(r.stored); r.key == nil {
		return false, r.check(errChecksum)
	}
	return r.values.liveAt(r.file, at, r.key, r.entries)
}

// lookAhead prefetches the index slots of the keys that are already buffered, and returns their
// number. Corrupt records are reported later, by step.
func (r *liveReader) lookAhead() (n int) {
	var keys [prefetchAhead][]byte
	b, _ := r.in.Peek(r.in.Buffered()) // cannot fail: the bytes are buffered
	for ; n < prefetchAhead && len(b) >= recordHeader; n++ {
		// The key length is at byte 4 of the header.
		size, end := recordSize(b), recordHeader+int(binary.LittleEndian.Uint32(b[4:]))
		// Stop at a key that is not wholly buffered, or that is garbage: no checksum is verified
		// yet.
		if end > len(b) || !r.values.index.possible(b[recordHeader:end]) {
			break
		}
		keys[n] = b[recordHeader:end]
		b = b[min(uint64(len(b)), (size+recordAlign-1)/recordAlign*recordAlign):]
	}
	r.values.index.prefetch(keys[:n])
	return n
}

// stamp returns the TTL stamp of the current value. The index does not hold stamps.
func (r *liveReader) stamp() (stamp []byte, err error) {
	var value []byte
	r.value, value, err = recordValue(r.value[:0], r.stored, len(r.key))
	return layout.StampIn(value), r.check(err)
}

// read appends the next size bytes of the file to r.stored.
func (r *liveReader) read(size int) error {
	if int64(size) > r.end-r.at {
		return r.check(io.ErrUnexpectedEOF)
	}
	begin := len(r.stored)
	r.stored = slices.Grow(r.stored, size)[:begin+size]
	_, err := io.ReadFull(r.in, r.stored[begin:])
	r.at += int64(size)
	return r.check(err)
}

// check distinguishes corruption from I/O errors.
func (r *liveReader) check(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errChecksum), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return r.values.damage(Reference{File: r.file.number, at: uint64(r.at)}, err) //nolint:gosec // an offset in a file
	}
	return fmt.Errorf("reading a blob file: %w", err)
}
