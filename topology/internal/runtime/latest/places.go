package latest

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/topology/internal/runtime/btree"
)

// This file maintains the index of a key, which sorts the key's rows by version so that the latest
// is found first. rows.go has the layout of its entries.

// place is the position of a row in the order of its key's rows.
type place struct {
	version Version
	// tie orders rows with equal versions. Usually the row's ID does that, and tie is empty. But a
	// backfill can change a row's content, and with it the ID. tie is then the old ID, so that the row
	// keeps its position.
	tie []byte
}

func (p place) append(dst []byte) []byte { return append(append(dst, p.version[:]...), p.tie...) }

func readPlace(stored []byte) (p place) {
	n := copy(p.version[:], stored)
	p.tie = bytes.Clone(stored[n:])
	return p
}

// placed identifies a row in the index, and has its position. id is derived from the row's content.
type placed struct {
	// origin tells which row of the input table this is. It is empty under a unique key.
	id, origin []byte
	place
}

// versionName returns the key of the index entry that has the version of a row. It is valid until
// the buffer s.name is used again.
func (s *rows) versionName(id, origin []byte) []byte {
	s.name = append(AppendDigest(append(s.name[:0], versionEntry), id), origin...)
	return s.name
}

// orderEntryOf returns the index entry that sorts a row. The bits of the version are inverted, so
// that the greatest comes first. The entry is valid until s.name or s.value is used again.
func (s *rows) orderEntryOf(row placed) btree.Entry {
	s.name = append(s.name[:0], orderEntry)
	for _, b := range row.version {
		s.name = append(s.name, ^b)
	}

	s.value = append(s.value[:0], byte(len(row.origin)))
	if len(row.tie) == 0 {
		s.name = append(s.name, row.id...)
	} else {
		s.name = append(s.name, row.tie...)
		s.value = append(s.value, row.id...)
	}

	s.name = append(s.name, row.origin...)
	return btree.Entry{Key: s.name, Value: s.value}
}

// readOrderEntry reverses orderEntryOf, and reports false for other entries. It always sets the tie.
func readOrderEntry(e btree.Entry) (row placed, ok bool) {
	// The first byte of the value is the length of the origin, with which the key ends. end is
	// where the origin begins.
	end := len(e.Key)
	if len(e.Value) > 0 {
		end -= int(e.Value[0])
		row.id = e.Value[1:]
	}
	if end <= versionBytes || e.Key[0] != orderEntry {
		return row, false
	}

	for i := range row.version {
		row.version[i] = ^e.Key[1+i]
	}
	row.tie, row.origin = e.Key[1+versionBytes:end], e.Key[end:]
	if len(row.id) == 0 {
		row.id = row.tie
	}
	return row, true
}

// readVersionEntry decodes an entry whose key is from versionName, and reports false for other
// entries. row.id stays nil, because the key has only a digest of the ID.
func readVersionEntry(e btree.Entry) (row placed, ok bool) {
	if len(e.Key) <= digestBytes || e.Key[0] != versionEntry {
		return row, false
	}
	return placed{origin: e.Key[1+digestBytes:], place: readPlace(e.Value)}, true
}

// find returns the indexed row with an ID and an origin.
func (s *rows) find(id, origin []byte) (row placed, found bool, err error) {
	stored, found, err := s.index().Get(s.versionName(id, origin))
	return placed{id, origin, readPlace(stored)}, found, err
}

// findAny returns one of the indexed rows with an ID.
func (s *rows) findAny(id []byte) (row placed, found bool, err error) {
	prefix := s.versionName(id, nil)
	err = s.index().Scan(prefix, func(e btree.Entry) (bool, error) {
		if origin, ok := bytes.CutPrefix(e.Key, prefix); ok {
			row, found = placed{id, bytes.Clone(origin), readPlace(e.Value)}, true
		}
		return false, nil
	})
	return row, found, err
}

func (s *rows) unindex(row placed) error {
	if err := s.index().Delete(s.versionName(row.id, row.origin)); err != nil {
		return err
	}
	return s.index().Delete(s.orderEntryOf(row).Key)
}

// unindexAll removes all rows with an ID from the index, and returns their greatest version.
func (s *rows) unindexAll(id []byte) (v Version, err error) {
	for {
		row, found, err := s.findAny(id)
		if err != nil || !found {
			return v, err
		}

		if row.version.after(v) {
			v = row.version
		}
		if err := s.unindex(row); err != nil {
			return v, err
		}
	}
}

// order adds the sorting entry for the row with the given ID. A key with a single row has none, and
// needs it once a second row arrives.
func (s *rows) order(id []byte) error {
	row, found, err := s.findAny(id)
	if err != nil || !found {
		return err
	}
	return s.index().PutNext(s.orderEntryOf(row))
}

// lastInOrder returns the row with the greatest version. If the index has no sorting entry, it
// returns the row whose ID is fallback. It deletes the sorting entries of rows that are gone, which
// a binary that maintains only the first tree can leave behind; see rows.go.
func (s *rows) lastInOrder(fallback []byte) (placed, error) {
	for {
		var first btree.Entry
		err := s.index().Scan([]byte{orderEntry}, func(e btree.Entry) (bool, error) {
			both := slices.Concat(e.Key, e.Value)
			first = btree.Entry{Key: both[:len(e.Key)], Value: both[len(e.Key):]}
			return false, nil
		})
		if err != nil {
			return placed{}, err
		}

		row, ok := readOrderEntry(first)
		if !ok {
			row, _, err = s.findAny(fallback)
			row.id = fallback
			return row, err
		}

		if count, err := s.load(row.id); err != nil || count > 0 {
			return row, err
		}
		if err := s.index().Delete(first.Key); err != nil {
			return row, err
		}
	}
}
