package blob

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/weirstream/weir/statestore/internal/layout"
	"github.com/weirstream/weir/statestore/multiget"
)

// This file reads a large value. Its location comes from the index in memory, or else from the
// key's entry in the database. To save memory, the index has no exact record size, but only a size
// class, which stands for a range of sizes (index.go).

// find returns the reference to the newest value of key. If the index does not have the key, find
// calls entry for the database entry, which is nil for an absent key. The caller holds Readers
// until it has read the value.
func (v *Files) find(key []byte, entry func() ([]byte, error)) (r Reference, found bool, err error) {
	return v.resolve(v.index.find(key), entry)
}

// resolve returns the reference to the newest value of a key, given its location in the index. If
// the index does not have the key, resolve calls entry for the database entry.
func (v *Files) resolve(location uint64, entry func() ([]byte, error)) (r Reference, found bool, err error) {
	switch location {
	case deleted:
		return r, false, nil
	case 0: // the index does not have the key
		stored, err := entry()
		if stored == nil || err != nil {
			return r, false, err
		}
		if r, found = ParseReference(stored); !found {
			err = v.damage(r, errors.New("malformed blob reference in the state database"))
		}
		return r, found, err
	}
	// Unpack the location: the handle of the file, the offset and the size class (index.go).
	return Reference{
		File: v.handles[location>>fileShift].number,
		at:   location >> classBits & (1<<(fileShift-classBits) - 1) * recordAlign,
		size: sizeOfClass(location & (1<<classBits - 1)),
	}, true, nil
}

// Get appends the newest value of key to buffer, and returns the extended buffer and the value. If
// the index does not have the key, Get calls entry for the database entry, which is nil for an
// absent key. The caller holds Readers.
func (v *Files) Get(buffer, key []byte, entry func() ([]byte, error)) (grown, value []byte, found bool, err error) {
	r, found, err := v.find(key, entry)
	if found {
		buffer, value, err = v.value(buffer, key, r)
	}
	return buffer, value, found && err == nil, err
}

// FindAll looks up keys in the index and stores the results in slots, for GetAt. The caller holds
// Readers.
func (v *Files) FindAll(keys []multiget.Key, slots []Slot) { v.index.findAll(keys, slots) }

// GetAt is Get for a key that FindAll has already looked up in the index, with the result slot. It
// uses the database entry only if the index does not have the key (see Slot.Known). The caller
// holds Readers.
func (v *Files) GetAt(buffer, key []byte, slot Slot, entry []byte) (grown, value []byte, found bool, err error) {
	r, found, err := v.resolve(slot.rest&locationMask, func() ([]byte, error) { return entry, nil })
	if found {
		buffer, value, err = v.value(buffer, key, r)
	}
	return buffer, value, found, err
}

// value appends the value that r refers to, as Get does. A reference from the index has the largest
// size of its class, but a record in the last class can be larger still. The record is then read
// again, with the size in its header.
func (v *Files) value(buffer, key []byte, r Reference) (grown, value []byte, err error) {
	at := len(buffer)
	if r.File == 0 { // a small value, which the database entry holds itself
		buffer = append(buffer, r.inline...)
		return buffer, buffer[at:], nil
	}
	f := v.files[r.File]
	if f == nil || r.at > uint64(f.size) {
		return buffer, nil, v.damage(r, errors.New("blob reference points to a missing file or beyond its end"))
	}
	for size := min(r.size, uint64(f.size)-r.at); ; size = recordSize(buffer[at:]) {
		if size < recordHeader || size > uint64(f.size)-r.at {
			return buffer, nil, v.damage(r, io.ErrUnexpectedEOF)
		}
		buffer = slices.Grow(buffer[:at], int(size))[:at+int(size)] //nolint:gosec // no more than the file has
		if err := v.read(f, buffer[at:], int64(r.at)); err != nil { //nolint:gosec // a location in a file
			return buffer, nil, err
		}
		if recordSize(buffer[at:]) <= size {
			break
		}
	}
	stored := buffer[at : at+int(recordSize(buffer[at:]))] //nolint:gosec // no more than was read
	if !bytes.Equal(recordKey(stored), key) {
		return buffer, nil, v.damage(r, errChecksum)
	}
	if buffer, value, err = recordValue(buffer, stored, len(key)); err != nil {
		return buffer, nil, v.damage(r, err)
	}
	return buffer, value, nil
}

// Expired reports whether a database entry has a TTL stamp below before. It reports false if a
// pending SSTable has a newer value for the key. size is that of the record in its blob file, and 0
// for an inline value.
func (v *Files) Expired(key, entry []byte, before int64) (expired bool, size int64, err error) {
	v.Readers.RLock()
	defer v.Readers.RUnlock()
	newest, found, err := v.find(key, func() ([]byte, error) { return entry, nil })
	r, _ := ParseReference(entry)
	size = int64(r.size) //nolint:gosec // no more than a file has
	// The entry is outdated if the index shows that the key was deleted or written again.
	if !found || r.File != newest.File || r.at != newest.at {
		return false, size, err
	}
	if len(r.Stamp) > 0 {
		return layout.StampedBefore(r.Stamp, before), size, nil
	}
	// The value is inline, or its reference carries no stamp. So the stamp comes from the value.
	_, value, err := v.value(nil, key, r)
	return layout.StampedBefore(value, before), size, err
}

// read fills b from the offset at.
func (v *Files) read(f *File, b []byte, at int64) error {
	_, err := f.ReadAt(b, at)
	if errors.Is(err, io.EOF) {
		return v.damage(Reference{File: f.number, at: uint64(at)}, io.ErrUnexpectedEOF) //nolint:gosec // a location in a file
	} else if err != nil {
		return fmt.Errorf("reading a blob file: %w", err)
	}
	return nil
}

// damage reports the file of r as corrupt to v.damaged, and returns an error that wraps
// layout.ErrCorrupt.
func (v *Files) damage(r Reference, details error) error {
	path := v.path(r.File)
	v.damaged(path, details)
	return fmt.Errorf("value at offset %d in %s: %w: %w", r.at, path, details, layout.ErrCorrupt)
}
