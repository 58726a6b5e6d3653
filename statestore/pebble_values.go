package statestore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/klauspost/compress/s2"

	"github.com/weirstream/weir/statestore/internal/diskio"
	"github.com/weirstream/weir/statestore/internal/layout"
)

// Larger values lie beside the database, in files of their own, and the database has only where. They are written once, with the layer that they come
// with, and that is what the checkpoint store gets: no compaction ever copies them. So a state of 10 GB has a database of some hundred MB, in
// which look-ups and compactions cost little.
//
// A file has the values in the order of their keys, each after its key:
//
//	checksum of what follows (4 bytes), lengths of key and value (4 each), key as in the database, value
//
// The highest bit of the value's length says that it is compressed, where that is worth it. Each begins at a multiple of valueUnit. The file
// ends with the places of some of them (valueSamples). When little of a file is in use any more, the next layer takes over what is
// (pebble_survivors.go).

// separateFrom is the size from which on a value lies in such a file. A smaller one costs the compactions less than each look-up in a second file.
const separateFrom = 256

// filesPerLayer times maxLayers is the number of files from which on small ones are put together.
const filesPerLayer = 3

// Each entry of the database begins with what it is.
const (
	inlined  = 0 // the value follows
	referred = 1 // a reference follows
)

// valueHeader is the size of what precedes a key.
const valueHeader = 12

// valueUnit is what the places of values are multiples of.
const valueUnit = 16

// padded is what a value of a size takes in the file.
func padded(size int) int { return (size + valueUnit - 1) &^ (valueUnit - 1) }

// compressed is the bit of a value's length that says so.
const compressed = 1 << 31

// packer compresses values. After some in a row that did not get smaller only one of untried is tried, until one does.
type packer struct{ failed int }

const untried = 16

// pack appends a value to b, and says whether it is compressed.
func (p *packer) pack(b, value []byte) ([]byte, bool) {
	if p.failed < untried || p.failed%untried == 0 {
		b = slices.Grow(b, s2.MaxEncodedLen(len(value)))
		if packed := s2.Encode(b[len(b):cap(b)], value); len(packed) < len(value)-len(value)/8 {
			p.failed = 0
			return b[:len(b)+len(packed)], true
		}
	}
	p.failed++
	return append(b, value...), false
}

// appendValue appends a value as it is stored.
func (p *packer) appendValue(b, key, value []byte) []byte {
	begin := len(b)
	b = append(append(b, make([]byte, valueHeader)...), key...)
	at := len(b)
	b, packed := p.pack(b, value)
	length := uint32(len(b) - at) //nolint:gosec // bounded by MaxEntry
	if packed {
		length |= compressed
	}
	binary.LittleEndian.PutUint32(b[begin+4:], uint32(len(key))) //nolint:gosec // bounded by MaxEntry
	binary.LittleEndian.PutUint32(b[begin+8:], length)
	binary.LittleEndian.PutUint32(b[begin:], crc32.Checksum(b[begin+4:], castagnoli))
	return b
}

// valueIn returns the value of what is stored behind a key of so many bytes. It is appended to the buffer where it was compressed.
func valueIn(buffer, stored []byte, key int) (grown, value []byte, err error) {
	value = stored[valueHeader+key:]
	if binary.LittleEndian.Uint32(stored[8:])&compressed == 0 {
		return buffer, value, nil
	}
	size, err := s2.DecodedLen(value)
	if err != nil || size > layout.MaxEntry {
		return buffer, nil, errors.Join(err, errChecksum)
	}
	at := len(buffer)
	buffer = slices.Grow(buffer, size)[:at+size]
	_, err = s2.Decode(buffer[at:], value)
	return buffer, buffer[at:], err
}

// reference says where a value lies.
type reference struct {
	// inline is the value itself, where no file has it.
	inline []byte
	file   uint64
	// at is the place in the file, size that of header, key and value, or somewhat more.
	at, size uint64
	// stamp is the beginning of the value, eight bytes, where entries of the table expire (expire.go).
	stamp []byte
}

func (r reference) append(b []byte) []byte {
	return append(binary.AppendUvarint(binary.AppendUvarint(binary.AppendUvarint(append(b, referred), r.file), r.at), r.size), r.stamp...)
}

// referenceIn reads an entry of the database; ok is false where it is of an unknown kind.
func referenceIn(entry []byte) (r reference, ok bool) {
	if len(entry) == 0 || entry[0] > referred {
		return r, false
	}
	kind, entry := entry[0], entry[1:]
	if kind == inlined {
		return reference{inline: entry}, true
	}
	for _, field := range []*uint64{&r.file, &r.at, &r.size} {
		value, n := binary.Uvarint(entry)
		if n <= 0 {
			return r, false
		}
		*field, entry = value, entry[n:]
	}
	r.stamp = entry
	return r, r.file > 0 && (len(entry) == 0 || len(entry) == layout.StampSize)
}

// valueFiles are those of one database. Any goroutine may read them.
type valueFiles struct {
	fs   vfs.FS
	dir  string
	open *diskio.FileCache
	// damaged is told of a value that is not what was written.
	damaged func(path string, details error)
	// places has where values lie that the database may not know of yet.
	places *places
	// inUse is held from a look-up in the database or in places until the values are read that it refers to.
	inUse sync.RWMutex
	// forgotten is how often places have been.
	forgotten int
	files     map[uint64]*valueFile
	// handles are the same by their handle, under which places has them; 0 is none.
	handles [1 << fileBits]*valueFile
	last    uint64 // the highest number so far
	turn    int    // the number of the last estimate
}

// valueFile is one of them.
type valueFile struct {
	*diskio.LazyFile
	number  uint64
	handle  int
	size    int64
	used    float64 // the part of it that was in use when that was last estimated
	guessed int     // when that was: the number of the estimate
}

// openValues finds the files of values in the folder of a database.
func openValues(files vfs.FS, dir string, groups int, open *diskio.FileCache, damaged func(string, error)) (*valueFiles, error) {
	v := &valueFiles{fs: files, dir: dir, open: open, damaged: damaged, places: newPlaces(groups), files: map[uint64]*valueFile{}}
	names, err := files.List(dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	for _, name := range names {
		number, err := strconv.ParseUint(strings.TrimSuffix(name, layout.BlobSuffix), 10, 64)
		if err != nil || !layout.IsBlob(name) {
			continue
		}
		v.last = max(v.last, number)
		if _, err := v.add(number); err != nil {
			return nil, err
		}
	}
	return v, nil
}

func valuesFile(number uint64) string { return fmt.Sprintf("%08d%s", number, layout.BlobSuffix) }

func (v *valueFiles) path(number uint64) string { return v.fs.PathJoin(v.dir, valuesFile(number)) }

// add takes up a file that is complete.
func (v *valueFiles) add(number uint64) (*valueFile, error) {
	info, err := v.fs.Stat(v.path(number))
	if err != nil {
		return nil, err
	}
	v.inUse.Lock()
	defer v.inUse.Unlock()
	f := &valueFile{LazyFile: v.open.File(v.fs, v.path(number)), number: number, size: info.Size(), used: 1}
	v.files[number] = f
	for i := 1; i < len(v.handles)-1 && f.handle == 0; i++ { // the last would make a place look like nowhere
		if v.handles[i] == nil {
			v.handles[i], f.handle = f, i
		}
	}
	return f, nil
}

// find returns where the newest value of a key lies, if it has one. Where places do not know, entry is called for what the database has, which is nil
// for none. The caller holds inUse, until it has read the value.
func (v *valueFiles) find(key []byte, entry func() ([]byte, error)) (r reference, found bool, err error) {
	return v.resolve(v.places.find(key), entry)
}

// resolve is find for a key of which places have been asked.
func (v *valueFiles) resolve(place uint64, entry func() ([]byte, error)) (r reference, found bool, err error) {
	switch place {
	case nowhere:
		return r, false, nil
	case 0:
		stored, err := entry()
		if stored == nil || err != nil {
			return r, false, err
		}
		if r, found = referenceIn(stored); !found {
			err = v.damage(r, errors.New("the database has an entry of an unknown kind"))
		}
		return r, found, err
	}
	return reference{
		file: v.handles[place>>fileShift].number, at: place >> classBits & (1<<(fileShift-classBits) - 1) * valueUnit, size: sizeOfClass(place & (1<<classBits - 1)),
	}, true, nil
}

// get is find, and appends the value to a buffer, which is returned, with the value in it.
func (v *valueFiles) get(buffer, key []byte, entry func() ([]byte, error)) (grown, value []byte, found bool, err error) {
	r, found, err := v.find(key, entry)
	if found {
		buffer, value, err = v.value(buffer, key, r)
	}
	return buffer, value, found && err == nil, err
}

// forgetPlaces has look-ups ask the database for all keys, which has taken up all layers. Those that have begun before that do not see them there, and end
// first.
func (v *valueFiles) forgetPlaces() {
	v.inUse.Lock()
	defer v.inUse.Unlock()
	v.places.clear()
	v.forgotten++
}

// drop gives up files to which nothing in the database refers any more. It may be called again for those that it could not remove.
func (v *valueFiles) drop(files []*valueFile) error {
	v.inUse.Lock()
	defer v.inUse.Unlock()
	var err error
	for _, f := range files {
		delete(v.files, f.number)
		if f.handle > 0 {
			v.handles[f.handle] = nil
		}
		err = errors.Join(err, f.Close())
		if failed := v.fs.Remove(v.path(f.number)); !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

func (v *valueFiles) close() error {
	v.inUse.Lock()
	defer v.inUse.Unlock()
	var err error
	for _, f := range v.files {
		err = errors.Join(err, f.Close())
	}
	return err
}

// list is the names of the files.
func (v *valueFiles) list() []string {
	v.inUse.RLock()
	defer v.inUse.RUnlock()
	names := make([]string, 0, len(v.files))
	for number := range v.files {
		names = append(names, valuesFile(number))
	}
	return names
}

// linkTo makes the files appear in a folder, if they are not there.
func (v *valueFiles) linkTo(dir string) error {
	for _, name := range v.list() {
		if err := v.fs.Link(v.fs.PathJoin(v.dir, name), v.fs.PathJoin(dir, name)); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}

// value appends a value to a buffer, as get does.
func (v *valueFiles) value(buffer, key []byte, r reference) (grown, value []byte, err error) {
	at := len(buffer)
	if r.file == 0 {
		buffer = append(buffer, r.inline...)
		return buffer, buffer[at:], nil
	}
	f := v.files[r.file]
	if f == nil || r.at > uint64(f.size) {
		return buffer, nil, v.damage(r, errors.New("there is no such place"))
	}
	for size := min(r.size, uint64(f.size)-r.at); ; size = sizeOfValue(buffer[at:]) {
		if size < valueHeader || size > uint64(f.size)-r.at {
			return buffer, nil, v.damage(r, io.ErrUnexpectedEOF)
		}
		buffer = slices.Grow(buffer[:at], int(size))[:at+int(size)] //nolint:gosec // no more than the file has
		if err := v.read(f, buffer[at:], int64(r.at)); err != nil { //nolint:gosec // a place in a file
			return buffer, nil, err
		}
		if sizeOfValue(buffer[at:]) <= size {
			break
		}
	}
	stored := buffer[at : at+int(sizeOfValue(buffer[at:]))] //nolint:gosec // no more than was read
	if !bytes.Equal(keyOfValue(stored), key) {
		return buffer, nil, v.damage(r, errChecksum)
	}
	if buffer, value, err = valueIn(buffer, stored, len(key)); err != nil {
		return buffer, nil, v.damage(r, err)
	}
	return buffer, value, nil
}

// sizeOfValue is what a value takes with its key, by its header.
func sizeOfValue(stored []byte) uint64 {
	return valueHeader + uint64(binary.LittleEndian.Uint32(stored[4:])) + uint64(binary.LittleEndian.Uint32(stored[8:])&^compressed)
}

// keyOfValue returns the key of a value, nil where it is not as it was written.
func keyOfValue(stored []byte) []byte {
	if binary.LittleEndian.Uint32(stored) != crc32.Checksum(stored[4:], castagnoli) {
		return nil
	}
	return stored[valueHeader : valueHeader+binary.LittleEndian.Uint32(stored[4:])]
}

var errChecksum = errors.New("the checksum differs")

// expired says whether an entry of the database is stamped with a number below before. It is not where a layer that waits has the key: that would bring it
// back. size is that of the value in its file, 0 for one that the entry has.
func (v *valueFiles) expired(key, entry []byte, before int64) (expired bool, size int64, err error) {
	v.inUse.RLock()
	defer v.inUse.RUnlock()
	newest, found, err := v.find(key, func() ([]byte, error) { return entry, nil })
	r, _ := referenceIn(entry)
	size = int64(r.size) //nolint:gosec // no more than a file has
	if !found || r.file != newest.file || r.at != newest.at {
		return false, size, err
	}
	if len(r.stamp) > 0 {
		return layout.StampedBefore(r.stamp, before), size, nil
	}
	_, value, err := v.value(nil, key, r)
	return layout.StampedBefore(value, before), size, err
}

// read fills b from a place on.
func (v *valueFiles) read(f *valueFile, b []byte, at int64) error {
	_, err := f.ReadAt(b, at)
	if errors.Is(err, io.EOF) {
		return v.damage(reference{file: f.number, at: uint64(at)}, io.ErrUnexpectedEOF) //nolint:gosec // a place in a file
	} else if err != nil {
		return fmt.Errorf("reading values: %w", err)
	}
	return nil
}

func (v *valueFiles) damage(r reference, details error) error {
	path := v.path(r.file)
	v.damaged(path, details)
	return fmt.Errorf("value at %d in %s: %w: %w", r.at, path, details, layout.ErrCorrupt)
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)
