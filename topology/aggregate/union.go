package aggregate

import (
	"bufio"
	"encoding/gob"
	"errors"
	"hash/maphash"
	"io"
	"maps"
	"os"
	"slices"
)

// When a migration merges the tables of several distinct fields into one, it must combine the
// entries that those tables have for the same value; see migrate_seen.go. They may exceed the
// memory. So the keys that do not fit are spread over files by their hash, which puts equal keys
// into the same file. Each file is then combined in the same way.

// A union keeps about unionBytes in memory. Further keys go to unionFiles temporary files, by hash.
const (
	unionBytes    = 8 << 20
	unionFiles    = 32
	unionOverhead = 80 // the bytes of an element of the map, without key and value
)

// union combines the bits of entries with equal keys. The entries may come in any order.
type union struct {
	// dir has the temporary files. It is empty for the system's directory.
	dir string
	// bits has the entries in memory, by key, and bytes is their approximate size. It takes no new
	// key once bytes has reached limit.
	limit, bytes int
	bits         map[string][]byte
	// seed is for the hash that picks the file of a key. A file is nil until it gets an entry.
	seed  maphash.Seed
	files [unionFiles]*unionFile
}

// unionEntry is one distinct value. Bits has a bit for each distinct field, which is set if the field
// has seen the value. The struct's fields are exported for gob.
type unionEntry struct{ Key, Bits []byte }

type unionFile struct {
	*os.File
	buffer  *bufio.Writer
	encoder *gob.Encoder
}

func newUnion(dir string, limit int) *union {
	return &union{dir: dir, limit: limit, bits: map[string][]byte{}, seed: maphash.MakeSeed()}
}

// add combines e with the entry for its key in memory. A new key stays in memory while there is room,
// and otherwise goes to a file. add keeps no reference to e. All entries must have the same number of
// bits.
func (u *union) add(e unionEntry) (err error) {
	if bits, found := u.bits[string(e.Key)]; found {
		for i := range bits {
			bits[i] |= e.Bits[i]
		}
		return nil
	}
	if u.bytes < u.limit {
		u.bits[string(e.Key)] = slices.Clone(e.Bits)
		u.bytes += len(e.Key) + len(e.Bits) + unionOverhead
		return nil
	}

	i := maphash.Bytes(u.seed, e.Key) % unionFiles
	if u.files[i] == nil {
		if u.files[i], err = createUnionFile(u.dir); err != nil {
			return err
		}
	}
	return u.files[i].encoder.Encode(e)
}

// createUnionFile returns a file without a name, so that a failed migration leaves nothing behind.
func createUnionFile(dir string) (*unionFile, error) {
	file, err := os.CreateTemp(dir, "distinct-")
	if err != nil {
		return nil, err
	}
	buffer := bufio.NewWriter(file)
	return &unionFile{file, buffer, gob.NewEncoder(buffer)}, os.Remove(file.Name())
}

// drain visits each key once, and closes the files.
func (u *union) drain(visit func(unionEntry) error) (err error) {
	for _, key := range slices.Sorted(maps.Keys(u.bits)) {
		if err = visit(unionEntry{[]byte(key), u.bits[key]}); err != nil {
			break
		}
	}
	u.bits = nil

	for _, file := range u.files {
		if file == nil {
			continue
		}
		if err == nil {
			err = u.drainFile(file, visit)
		}
		err = errors.Join(err, file.Close())
	}
	return err
}

// drainFile combines the entries of one file in a new union, and drains that. The new union has
// another seed, so a file that is still too large is split further.
func (u *union) drainFile(file *unionFile, visit func(unionEntry) error) error {
	if err := file.buffer.Flush(); err != nil {
		return err
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}

	part, decoder := newUnion(u.dir, u.limit), gob.NewDecoder(file)
	for {
		var e unionEntry
		err := decoder.Decode(&e)
		if errors.Is(err, io.EOF) {
			return part.drain(visit)
		}
		if err == nil {
			err = part.add(e)
		}
		if err != nil {
			return err
		}
	}
}
