package latest

import (
	"bytes"
	"crypto/sha256"
	"errors"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// This file stores the rows of one key, in two B+ trees. A row has an ID, which is derived from its
// content, and a version, which tells when it has changed. Its tie orders it among rows with the
// same version; see places.go.
//
// The tree without a name maps the ID to the row and the number of its copies (counted.go). The
// tree indexTree finds the latest row, and has these entries:
//
//	key                                 value
//	'v', digest of the ID, origin       the version, and the tie unless it is the ID
//	'o', inverted version, tie, origin  the length of the origin (a byte), and the ID unless it is the tie
//	'f'                                 the version and the stored row of the latest final row
//	'w'                                 the greatest time of a final change, as record.AppendTime writes it
//
// A row gets its entry 'o' once the key has a second row.
//
// The oldest form of the state has only the first tree, and a binary that knows only that form
// leaves the index alone. In state that it has written, a row may have no version, which makes it
// the oldest, and the index may name a row that is gone.
const (
	indexTree                            = 0
	versionEntry, orderEntry, finalEntry = 'v', 'o', 'f'
	digestBytes                          = 16
)

var errCorrupt = step.Fatal(errors.New("the rows of a key in the state are corrupt"))

// AppendDigest appends a short ID for a row.
func AppendDigest(dst, row []byte) []byte {
	sum := sha256.Sum256(row)
	return append(dst, sum[:digestBytes]...)
}

// Stored returns the rows in one entry of the step's state table, each only once however many
// copies it has. An entry that belongs to the index has none.
func Stored(e verb.Entry) (list [][]byte, err error) {
	if _, node, _ := verb.SplitKey(e.Key); len(node) > 1 && node[0] == indexTree {
		return nil, nil
	}

	entries, err := btree.Leaf(e.Value)
	for _, counted := range entries {
		_, stored, err := ReadCounted(counted)
		if err != nil {
			return nil, err
		}
		list = append(list, stored)
	}
	return list, err
}

// rows accesses the rows of one key. Rows with the same ID are told apart by their origins. If they
// have none, as under a unique key, they share one index entry, with the version of the latest copy.
type rows struct {
	tree  *btree.Tree
	group record.KeyGroup
	key   []byte
	// firstIDs, name, value and row are scratch memory.
	firstIDs         [2][]byte
	name, value, row []byte
}

func (s *rows) byID() *btree.Tree  { return s.tree.SelectKey(s.group, s.key, nil) }
func (s *rows) index() *btree.Tree { return s.tree.SelectKey(s.group, s.key, []byte{indexTree}) }

// load returns the number of rows with an ID. If there is one, it sets s.row.
func (s *rows) load(id []byte) (uint64, error) {
	value, found, err := s.byID().Get(id)
	if err != nil || !found {
		return 0, err
	}

	count, stored, err := ReadCounted(btree.Entry{Key: id, Value: value})
	s.setRow(stored)
	return count, err
}

func (s *rows) setRow(stored []byte) {
	if s.row == nil {
		s.row = []byte{} // an empty row differs from no row
	}
	s.row = append(s.row[:0], stored...)
}

func (s *rows) save(id, stored []byte, count uint64) error {
	s.value = AppendCounted(s.value[:0], id, stored, count)
	return s.byID().Put(btree.Entry{Key: id, Value: s.value})
}

// first returns the IDs of up to two different rows.
func (s *rows) first() ([][]byte, error) {
	n := 0
	err := s.byID().Scan(nil, func(e btree.Entry) (bool, error) {
		s.firstIDs[n] = append(s.firstIDs[n][:0], e.Key...)
		n++
		return n < len(s.firstIDs), nil
	})
	return s.firstIDs[:n], err
}

// add stores a row, and enters its version into the index. An equal row with the same origin keeps
// its version if that is later.
//
// The only row of a key needs no entry 'o', so it gets one when a second row arrives. The
// exception is a row to which a backfill has given back its former tie. It gets that entry at once,
// because a later edit must save the tie again (PlacesIn), and only 'o' always has it in full.
func (s *rows) add(row placed, stored []byte) error {
	others, err := s.first()
	if err != nil {
		return err
	}
	if len(others) == 1 {
		if err := s.order(others[0]); err != nil {
			return err
		}
	}

	count, err := s.load(row.id)
	if err != nil {
		return err
	}
	if err := s.save(row.id, stored, count+1); err != nil {
		return err
	}

	was, found, err := s.find(row.id, row.origin)
	// Keep the later version of an equal row. If count is 0, an entry in the index names a row that
	// is gone, and is replaced.
	if err != nil || count > 0 && was.version.after(row.version) {
		return err
	}
	if found {
		if err := s.unindex(was); err != nil {
			return err
		}
	}
	return s.addToIndex(row, len(others) > 0 || len(row.tie) > 0)
}

// addToIndex stores the entry 'v' of a row, and also its entry 'o' if ordered is true.
func (s *rows) addToIndex(row placed, ordered bool) error {
	if bytes.Equal(row.tie, row.id) {
		row.tie = nil
	}

	s.value = row.append(s.value[:0])
	err := s.index().PutNext(btree.Entry{Key: s.versionName(row.id, row.origin), Value: s.value})
	if err != nil || !ordered {
		return err
	}
	return s.index().PutNext(s.orderEntryOf(row))
}

// remove removes one copy of a row, and returns its version. The last copy takes all index entries
// of its ID with it.
func (s *rows) remove(id, origin []byte) (v Version, err error) {
	count, err := s.load(id)
	if err != nil {
		return v, err
	}

	if count <= 1 {
		if err := s.byID().Delete(id); err != nil {
			return v, err
		}
		return s.unindexAll(id)
	}

	if err := s.save(id, s.row, count-1); err != nil {
		return v, err
	}
	row, found, err := s.find(id, origin)
	// Copies without an origin share one index entry, which the remaining ones still need.
	if err != nil || !found || len(origin) == 0 {
		return row.version, err
	}
	return row.version, s.unindex(row)
}

// final returns the latest final row, or nil. The row is valid until the next call.
func (s *rows) final() (stored []byte, v Version, err error) {
	value, found, err := s.index().Get([]byte{finalEntry})
	if err != nil || !found {
		return nil, v, err
	}
	n := copy(v[:], value)
	s.value = append(s.value[:0], value...)
	return s.value[n:], v, nil
}

// keepFinal stores a row as the key's final row, unless the stored final row has a later version.
// The final row remains the result whenever the key has no later row. If it were dropped, the
// deletion of the key's other rows would delete the key from a sink.
func (s *rows) keepFinal(stored []byte, v Version) error {
	_, other, err := s.final()
	if err != nil || other.after(v) {
		return err
	}
	s.value = append(append(s.value[:0], v[:]...), stored...)
	return s.index().PutNext(btree.Entry{Key: []byte{finalEntry}, Value: s.value})
}

// forget deletes the key's index, including its final row. The key must have no row that can change.
func (s *rows) forget() error { return s.index().DeleteRange(nil, nil) }

// last returns the row with the greatest version, which may be the final one, or nil if the key has
// no row. open is the number of different rows that are not final, where 2 stands for two or more.
func (s *rows) last() (stored []byte, open int, err error) {
	ids, err := s.first()
	if err != nil {
		return nil, 0, err
	}
	final, finalVersion, err := s.final()
	if err != nil || len(ids) == 0 {
		return final, 0, err
	}

	row := placed{id: ids[0]}
	// The version is needed only if there is another row to compare it with.
	if len(ids) > 1 || final != nil {
		if row, err = s.lastInOrder(row.id); err != nil {
			return nil, 0, err
		}
	}
	if final != nil && finalVersion.after(row.version) {
		return final, len(ids), nil
	}

	_, err = s.load(row.id)
	return s.row, len(ids), err
}
