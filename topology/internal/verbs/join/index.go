package join

import (
	"slices"

	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/pairing"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/verb"
)

// With a condition such as left.at BETWEEN right.first AND right.last, one join key can have
// thousands of stored rows, of which a record matches few. Testing them all for each record would
// be slow, so this file keeps an index in memory for each long tree; see package pairing.

const (
	// minIndexed is the length of a scan after which its tree gets an index.
	minIndexed = 16
	// The indexes of one join in one subtask may take between these numbers of bytes.
	leastIndexBytes, mostIndexBytes = 1 << 20, 256 << 20
	// emptyIndexBytes estimates the memory of an index without rows.
	emptyIndexBytes = 160
	// maxCandidates is the most rows that a call reads one by one.
	maxCandidates = 1 << 14
)

// indexes finds the stored rows that may match the old or the new version of a changed row of the
// other side (a pairing.Change). It builds the index of a long tree from the stored rows, so no
// checkpoint has to store it. A tree without an index is scanned.
type indexes struct {
	eval *pairing.Evaluator
	// read decodes an entry of a tree.
	read func(row *storedRow, e btree.Entry, joinKey []byte) error
	// decides is true if only the first match of a left row counts. The row then leaves its index.
	decides bool
	// bySide has the indexes by their join keys.
	bySide [2]map[string]*treeIndex
	// bytes is the memory of all indexes, and limit the most that they may take.
	bytes, limit int
	// pause is set when the indexes exceed limit. No index is then built until this many more rows
	// have been scanned. After that all indexes are dropped, which makes room for the keys that are
	// now in use.
	pause int
	// ids has the identities of the candidates, which are the rows that an index offers for a
	// change. id is scratch memory.
	ids []string
	id  []byte
}

type treeIndex struct {
	*pairing.Index
	// rows counts the rows of the tree.
	rows int
}

func newIndexes(out *output, trees verb.Table) *indexes {
	// A semi or an anti join of two streams never loses a match, so the first one settles a left
	// row. Further pairs may be skipped if their condition cannot raise an error.
	decides := out.Kind == regular && out.filters() && out.OfTable == [2]bool{} && out.pairing.CannotFail
	return &indexes{
		eval: out.pairing, read: (*storedRow).read, decides: decides,
		bySide: [2]map[string]*treeIndex{{}, {}}, limit: int(tables.BufferLimit(trees, leastIndexBytes, mostIndexBytes)),
	}
}

// of returns the index of a tree, or nil.
func (x *indexes) of(c *keyed.Call, name treeName) *treeIndex {
	if x.bytes == 0 || name.isNull() {
		return nil
	}
	return x.bySide[name][string(c.Key)]
}

// add notes a row that enters its tree, and ignores one with a nil Value. With x.decides, a row
// that already has a match is counted, but is no candidate. If the indexes exceed their memory, add
// drops the index of this tree and begins a pause.
func (x *indexes) add(c *keyed.Call, row *storedRow) {
	index := x.of(c, row.tree)
	if index == nil || row.Value == nil {
		return
	}

	index.rows++
	if !x.decides || row.matches == 0 {
		before := index.Bytes()
		index.Add(string(row.id), row.half)
		x.bytes += index.Bytes() - before
	}

	if x.bytes > x.limit {
		x.bytes -= index.Bytes() + emptyIndexBytes + len(c.Key)
		delete(x.bySide[row.tree], string(c.Key))
		// limit is in bytes and pause in rows. This is about 20 times the number of rows that fit
		// into the indexes, so that rebuilding them stays a small part of the work.
		x.pause = x.limit / 4
	}
}

// remove notes a row that leaves its tree, and ignores one with a nil Value.
func (x *indexes) remove(c *keyed.Call, row *storedRow) {
	if index := x.of(c, row.tree); index != nil && row.Value != nil {
		index.rows--
		x.hide(c, row)
	}
}

// hide keeps a row from being a candidate.
func (x *indexes) hide(c *keyed.Call, row *storedRow) {
	if index := x.of(c, row.tree); index != nil {
		before := index.Bytes()
		index.Remove(string(row.id), row.half)
		x.bytes += index.Bytes() - before
	}
}

// treeScan describes a pass over a tree.
type treeScan struct {
	tree *btree.Tree
	name treeName
	// from is the identity at which the pass begins, or nil for the first row.
	from []byte
	// change is nil if all rows are needed.
	change *pairing.Change
}

// scan is btree.Tree.Scan, but may leave out the rows that the change does not concern. It reads
// the whole tree if the condition has no terms that an index can use, if all rows are needed, or if
// the tree is that of the null key.
func (x *indexes) scan(c *keyed.Call, s treeScan, f func(btree.Entry) (bool, error)) error {
	if x.eval.Terms == nil || s.change == nil || s.name.isNull() {
		return s.tree.Scan(s.from, f)
	}
	index := x.of(c, s.name)
	if index == nil {
		return x.scanAndBuild(c, s, f)
	}
	if !x.findFew(index, s.change) {
		return s.tree.Scan(s.from, f)
	}

	first, _ := slices.BinarySearch(x.ids, string(s.from))
	for _, id := range x.ids[first:] {
		e, err := x.entry(s.tree, id)
		if err != nil {
			return err
		}
		if more, err := f(e); err != nil || !more {
			return err
		}
	}
	return nil
}

// entry reads a candidate. The result is valid until the next call of x or of the tree.
func (x *indexes) entry(tree *btree.Tree, id string) (btree.Entry, error) {
	x.id = append(x.id[:0], id...)
	value, found, err := tree.Get(x.id)
	if err == nil && !found {
		err = errCorrupt
	}
	return btree.Entry{Key: x.id, Value: value}, err
}

// findFew sets x.ids to the sorted candidates. It reports false if a scan is cheaper.
func (x *indexes) findFew(index *treeIndex, change *pairing.Change) bool {
	x.ids = x.ids[:0]
	for id := range index.Candidates(change) {
		if len(x.ids) > min(index.rows/2, maxCandidates) {
			return false
		}
		x.ids = append(x.ids, id)
	}

	slices.Sort(x.ids)
	x.ids = slices.Compact(x.ids)
	return true
}

// scanAndBuild scans a tree that has no index. If the scan was long, it then builds the index,
// unless a lack of memory has paused that.
func (x *indexes) scanAndBuild(c *keyed.Call, s treeScan, f func(btree.Entry) (bool, error)) error {
	scanned := 0
	err := s.tree.Scan(s.from, func(e btree.Entry) (bool, error) {
		scanned++
		return f(e)
	})
	if err != nil || scanned < minIndexed || !x.mayBuild(scanned) {
		return err
	}

	x.bySide[s.name][string(c.Key)] = &treeIndex{Index: x.eval.NewIndex(s.name.side())}
	x.bytes += emptyIndexBytes + len(c.Key)
	var row storedRow
	return s.tree.Scan(nil, func(e btree.Entry) (bool, error) {
		if err := x.read(&row, e, c.Key); err != nil {
			return false, err
		}
		x.add(c, &row)
		return x.pause == 0, nil
	})
}

// mayBuild counts the rows of a scan towards the pause, and reports whether the pause is over. At
// the end of a pause, it drops all indexes.
func (x *indexes) mayBuild(scanned int) bool {
	if x.pause > scanned {
		x.pause -= scanned
		return false
	}

	if x.pause > 0 {
		clear(x.bySide[verb.Left])
		clear(x.bySide[verb.Right])
		x.bytes, x.pause = 0, 0
	}
	return true
}
