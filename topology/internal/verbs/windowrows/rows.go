package windowrows

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
)

// rows stores the rows of the open windows, in one tree for each key. The ID of a row in that tree
// is its time followed by a digest of its bytes, so a scan yields the rows by time. Equal rows
// share one entry, which counts their copies.
type rows struct {
	tree *btree.Tree
	// id and value are scratch memory for the entry that is being read or written.
	id, value []byte
}

func (s *rows) of(c *keyed.Call) *btree.Tree { return s.tree.SelectKey(c.Group, c.Key, nil) }

// find returns the number of stored copies of a row with the time t. It leaves the ID of the row in
// s.id, for a following call of set.
func (s *rows) find(c *keyed.Call, t int64, row []byte) (copies uint64, err error) {
	s.id = latest.AppendDigest(record.AppendTime(s.id[:0], t), row)
	stored, found, err := s.of(c).Get(s.id)
	if err != nil || !found {
		return 0, err
	}

	copies, _, err = readCounted(stored)
	return copies, err
}

// set changes the number of copies of the row that find was last called with.
func (s *rows) set(c *keyed.Call, row []byte, copies uint64) error {
	if copies == 0 {
		return s.of(c).Delete(s.id)
	}

	s.value = appendCounted(s.value[:0], copies, row)
	return s.of(c).Put(btree.Entry{Key: s.id, Value: s.value})
}

func (s *rows) add(c *keyed.Call, t int64, row []byte) error {
	copies, err := s.find(c, t, row)
	if err != nil {
		return err
	}
	return s.set(c, row, copies+1)
}

// remove takes one copy of a row away, and reports whether there was one.
func (s *rows) remove(c *keyed.Call, t int64, row []byte) (found bool, err error) {
	copies, err := s.find(c, t, row)
	if err != nil || copies == 0 {
		return false, err
	}
	return true, s.set(c, row, copies-1)
}

func (s *rows) dropBefore(c *keyed.Call, t int64) error {
	s.id = record.AppendTime(s.id[:0], t)
	return s.of(c).DeleteRange(nil, s.id)
}

// scan calls f for each row of the key whose time is before end, until f returns false. It starts
// at the ID in the parameter from, or at the first row if that is nil.
func (s *rows) scan(c *keyed.Call, from []byte, end int64, f func(btree.Entry) (bool, error)) error {
	return s.of(c).Scan(from, func(e btree.Entry) (bool, error) {
		if len(e.Key) < timeSize {
			return false, errCorrupt
		}
		if record.ReadTime(e.Key) >= end {
			return false, nil
		}
		return f(e)
	})
}

func (s *rows) anyBefore(c *keyed.Call, t int64) (found bool, err error) {
	err = s.scan(c, nil, t, func(btree.Entry) (bool, error) {
		found = true
		return false, nil
	})
	return found, err
}
