package statestore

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

// A file of values is never changed. Less and less of it is in use, because its keys get other values. When the files take too much, the next layer takes
// over what is in use of those that have the least of it, and they go (pebble_samples.go says how much that is).

const (
	// filesPerState is how many times the values in use the files may take. With changes all over the state uploads come to 1.4 times the changes then. A part in use
	// below which a file goes would do nearly as well in the long run. But the files of a state that was built at once all get old at the same time, and would take 2.2
	// times the state before the first of them goes, more than the page cache may have.
	filesPerState = 1.7
	// givenUpAtOnce bounds the files that one layer takes values over from.
	givenUpAtOnce = 16
	// readAtOnce bounds the size of those files, as a multiple of the newest: they are read from the beginning to the end.
	readAtOnce = 4
	// takenOver bounds how many values one layer takes over, as a part of the values in the layer before, of which some were taken over as well. So they come to
	// twice the layer's own at most.
	takenOver = 2.0 / 3
)

// survivors are the values in use of files that are given up.
type survivors struct {
	readers []*valueReader
}

// giveUp chooses files that the next layer makes needless, where so many layers are the most, and opens what is in use of them.
func (d *database) giveUp(layers int) (s survivors, err error) {
	if d.settling() { // it would take a look-up for each value, and the checkpoint a minute
		d.givenUp = nil
		return s, nil
	}
	if err := d.estimate(); err != nil {
		return s, err
	}
	d.givenUp = d.values.needless(filesPerLayer * layers)
	for _, f := range d.givenUp {
		r, err := d.newValueReader(f)
		if err == nil {
			s.readers = append(s.readers, r)
			err = r.advance()
		}
		if err != nil {
			return s, errors.Join(err, s.close())
		}
	}
	return s, nil
}

// sorted returns the files in an order.
func (v *valueFiles) sorted(order func(a, b *valueFile) int) []*valueFile {
	v.inUse.RLock()
	defer v.inUse.RUnlock()
	return slices.SortedFunc(maps.Values(v.files), func(a, b *valueFile) int { return cmp.Or(order(a, b), cmp.Compare(a.number, b.number)) })
}

// needless chooses the files to give up: those of which the least is in use, while all take too much, or the smallest, if there are too many. A layer takes
// over so much at most, or what one file has, that no checkpoint takes much longer than others.
func (v *valueFiles) needless(most int) (chosen []*valueFile) {
	files, least := v.sorted(func(a, b *valueFile) int { return cmp.Compare(a.used, b.used) }), 1
	tooMuch := 0.0
	for _, f := range files {
		if f.guessed > 0 { // of the others nothing is known, as after a restart
			tooMuch += float64(f.size) * (1 - filesPerState*f.used)
		}
	}
	if tooMuch <= 0 {
		if len(files) <= most {
			return nil
		}
		files, least = v.sorted(func(a, b *valueFile) int { return cmp.Compare(a.size, b.size) }), 2
		tooMuch = math.Inf(1)
	}
	newest := v.newest().size
	left, room := float64(newest)*takenOver, readAtOnce*newest
	for i, f := range files[:min(len(files), givenUpAtOnce)] {
		left -= float64(f.size) * f.used
		room -= f.size
		if i >= least && (left < 0 || room < 0 || tooMuch <= 0) {
			break
		}
		chosen = append(chosen, f)
		tooMuch -= float64(f.size) * (1 - f.used)
	}
	return chosen
}

func (v *valueFiles) newest() *valueFile {
	v.inUse.RLock()
	defer v.inUse.RUnlock()
	return v.files[slices.Max(slices.Collect(maps.Keys(v.files)))]
}

// first returns the reader with the first of them; nil when there are no more.
func (s *survivors) first() *valueReader {
	var first *valueReader
	for _, r := range s.readers {
		if r.key != nil && (first == nil || bytes.Compare(r.key, first.key) < 0) {
			first = r
		}
	}
	return first
}

func (s *survivors) close() error {
	var err error
	for _, r := range s.readers {
		err = errors.Join(err, r.entries.Close())
	}
	s.readers = nil
	return err
}

// valueReader goes through the values of a file to which the database refers.
type valueReader struct {
	values  *valueFiles
	file    *valueFile
	in      *bufio.Reader
	entries *pebble.Iterator
	at, end int64
	// stored is the current one as it lies in the file, key a part of it, nil at the end.
	stored, key []byte
	value       []byte // scratch of stamp
	// known is how many of the next values have had their places loaded into the processor's caches, by lookAhead.
	known int
}

func (d *database) newValueReader(f *valueFile) (*valueReader, error) {
	_, end, err := d.values.samples(f)
	if err != nil {
		return nil, err
	}
	entries, err := d.db.NewIter(nil)
	if err != nil {
		return nil, fmt.Errorf("reading the state database: %w", err)
	}
	r := &valueReader{values: d.values, file: f, entries: entries, end: end}
	r.in = bufio.NewReaderSize(io.NewSectionReader(f, 0, end), diskio.BufferSize)
	return r, nil
}

// advance goes on to the next value in use.
func (r *valueReader) advance() error {
	for r.at < r.end {
		used, err := r.step()
		if err != nil || used {
			return err
		}
	}
	r.key = nil
	return nil
}

// step reads the next value and says whether it is in use. One that is damaged may be, whatever its key looks like.
func (r *valueReader) step() (used bool, err error) {
	if r.known--; r.known < 0 {
		r.known = r.lookAhead() - 1
	}
	at := uint64(r.at) //nolint:gosec // a place in a file
	r.stored = r.stored[:0]
	if err := r.read(valueHeader); err != nil {
		return false, err
	}
	size := int(sizeOfValue(r.stored)) //nolint:gosec // two numbers of 32 bits
	if err := r.read(padded(size) - valueHeader); err != nil {
		return false, err
	}
	r.stored = r.stored[:size]
	if r.key = keyOfValue(r.stored); r.key == nil {
		return false, r.check(errChecksum)
	}
	return r.values.inUseAt(r.file, at, r.key, r.entries)
}

// lookAhead loads the places of those values whose keys have been read from the file already, and returns how many that are. What is damaged shows when it is
// their turn.
func (r *valueReader) lookAhead() (n int) {
	var keys [prefetchAhead][]byte
	b, _ := r.in.Peek(r.in.Buffered()) // it has as much
	for ; n < prefetchAhead && len(b) >= valueHeader; n++ {
		size, end := sizeOfValue(b), valueHeader+int(binary.LittleEndian.Uint32(b[4:]))
		if end > len(b) || !r.values.places.possible(b[valueHeader:end]) {
			break
		}
		keys[n] = b[valueHeader:end]
		b = b[min(uint64(len(b)), (size+valueUnit-1)/valueUnit*valueUnit):]
	}
	r.values.places.warm(keys[:n])
	return n
}

// stamp is that of the current value. The database may have it as well, but not where places answer.
func (r *valueReader) stamp() (stamp []byte, err error) {
	var value []byte
	r.value, value, err = valueIn(r.value[:0], r.stored, len(r.key))
	return layout.StampIn(value), r.check(err)
}

// read appends what comes next in the file to stored.
func (r *valueReader) read(size int) error {
	if int64(size) > r.end-r.at {
		return r.check(io.ErrUnexpectedEOF)
	}
	begin := len(r.stored)
	r.stored = slices.Grow(r.stored, size)[:begin+size]
	_, err := io.ReadFull(r.in, r.stored[begin:])
	r.at += int64(size)
	return r.check(err)
}

// check tells damage from a disk that does not answer.
func (r *valueReader) check(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errChecksum), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return r.values.damage(reference{file: r.file.number, at: uint64(r.at)}, err) //nolint:gosec // a place in a file
	}
	return fmt.Errorf("reading values: %w", err)
}
