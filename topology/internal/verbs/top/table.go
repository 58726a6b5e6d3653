package top

import (
	"bytes"
	"crypto/sha256"

	"github.com/weirstream/weir/internal/report/failing"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/expiry"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Over a table, a row of the top can be updated or deleted, and a worse row then moves up. So the
// operator stores all rows of each key in a tree, ordered by rank, with a count for equal rows.
// After a change that reaches the best rows, it reads them again and emits the difference.
//
// Most changes concern rows below the list, that is, worse than its last row. After many of those,
// the list counts as busy, and further ones are deferred: they wait in memory, and reach the tree
// only when the list needs them, or at a barrier. See deferred.go.

// retracting is the handler for a table. It keeps every row that may move up when a better one is
// taken back.
type retracting struct {
	*ranking
	// current is a copy of the input record, with the current row as its value. That is either the
	// old or the new row of the change.
	current record.Record
	// key and text are those of the current row. Before identify, key is only its rank, and text is empty.
	key, text []byte
	// rankSize is the length of the rank with which key begins.
	rankSize int
	// first is the best rank that the current change has touched, as a key of the tree. Rows that
	// are known to lie below the list do not count.
	first   []byte
	counter counter
	// storing is the scratch memory of storeDeferred.
	storing treeChanges
	// limit caches where the current list ends, so that a change below it needs no scan. It also
	// holds the deferred changes of that list. limits has such entries for many keys; see
	// limits.go.
	limit  *limit
	limits *limits
	// calls counts the uses of limits. deferredBytes is at least the size of their deferred changes.
	calls         uint64
	deferredBytes int
	// deferredLimit is the value of deferredBytes beyond which all changes are stored.
	deferredLimit int
	// finals has a second tree for each key, with the rows that are final and can no longer be
	// taken back; see finalTable. It is nil if no input row can become final.
	finals *btree.Tree
	keys   *expiry.Keys
}

func newRetracting(s *State, r *ranking) (verb.Operator, error) {
	keys, err := expiry.Open(r.ctx, r.ttl)
	if err != nil {
		return nil, err
	}

	h := &retracting{ranking: r, keys: keys, limits: new(limits)}
	h.deferredLimit = int(tables.BufferLimit(r.tree.Table(), leastDeferredBytes, maxDeferredBytes))
	if s.FinalRows {
		table, err := r.ctx.Table(finalTable)
		if err != nil {
			return nil, err
		}
		h.finals = btree.New(table)
	}
	// Without event time, a TTL goes by an estimated watermark, which checkpoints must then store.
	o, err := keyed.New(r.ctx, keyed.Options{Ordered: s.Timed, Estimates: r.ttl.Estimated()}, h)
	return tableOperator{o, h}, err
}

// tableOperator lets its handler store the deferred changes at a barrier.
type tableOperator struct {
	*keyed.Operator
	handler *retracting
}

// Recomputable reports whether the current rows of a table determine the state.
func (s *State) Recomputable() bool { return s.Table && s.Window == nil && !s.Changes }

// rejectedTree is the byte that names a second tree of a key. That tree counts the current rows
// that were rejected for an infinite number or NaN, so that their retraction does not remove a row
// with null in that place. The main tree has no name. Its nodes cannot be mistaken for those of the
// second tree, because no node number of several bytes begins with this byte.
const rejectedTree = 0

// inRejectedTree reports whether a key of the table "rows" is that of a node of a rejectedTree.
func inRejectedTree(key []byte) bool {
	_, suffix, _ := verb.SplitKey(key)
	return len(suffix) > 1 && suffix[0] == rejectedTree
}

// identityBytes is the length up to which the text of a row is part of its key.
const identityBytes = 256

// appendIdentity appends what tells rows of the same rank apart. A retraction has only the old row,
// and does not tell which input record it came from. So the identity must be derived from the
// content of the row.
func appendIdentity(dst, text []byte) []byte {
	if len(text) <= identityBytes {
		return append(dst, text...)
	}
	sum := sha256.Sum256(text)
	return append(append(dst, text[:identityBytes]...), sum[:]...)
}

// Record implements keyed.Handler. It retracts the old row of the change, inserts the new one, and
// emits a result if either lies within the list. If the new row is rejected, the old one is still
// taken back.
//
// The error of a rejected row is held until the next checkpoint, and on_error applies only if the
// row still exists then; see package failing. An old row that cannot be ranked was rejected when it
// was new, and is not in the tree. So for such a row, Record only cancels the held error.
func (h *retracting) Record(c *keyed.Call, r *record.Record) error {
	before, after, err := change.Rows(r.Value)
	if err != nil {
		return err
	}
	if err := h.keys.RenewByChange(c, r, before, after); err != nil {
		return step.Fatal(err)
	}

	if err := h.selectList(c); err != nil {
		return err
	}
	if change.IsFinal(r.Value) {
		return step.Fatal(h.makeFinal(c, r, before))
	}

	h.first = h.first[:0]
	// updated gets the tree keys of the old row (0) and the new row (1), so that the new row can
	// inherit the old one's slot.
	h.assigner.updated[0] = h.assigner.updated[0][:0]
	h.ctx.Failing.Retract(r, failing.ID{Key: c.Key, Row: before})
	if before != nil && h.readChanged(r, before) == nil {
		h.assigner.updated[0] = append(h.assigner.updated[0], h.key...)
		err = h.retract(c, before)
	}
	if err == nil && after != nil {
		err = h.insert(c, r, after)
	}
	if err != nil || len(h.first) == 0 {
		return err
	}
	if below, err := h.readList(); err != nil || below {
		return err
	}
	h.assigner.updated[1] = h.key
	return h.publish(c, r, c.Pass)
}

// selectList prepares a call: it selects the tree of the key, and sets h.limit to the key's entry
// in the cache. If that entry belonged to another key, its deferred changes are stored first. All
// deferred changes are stored if they have outgrown their memory.
func (h *retracting) selectList(c *keyed.Call) error {
	if h.deferredBytes > h.deferredLimit {
		if err := h.storeAllDeferred(); err != nil {
			return err
		}
	}

	h.limit = h.limits.of(c.Key)
	if !h.limit.isFor(c.Key) {
		if err := h.storeDeferred(h.limit); err != nil {
			return err
		}
		h.limit.claim(c.Group, c.Key)
	}
	h.calls++
	h.limit.used = h.calls
	h.tree.SelectKey(c.Group, c.Key, nil)
	return nil
}

// insert adds a new row, or applies on_error to it.
func (h *retracting) insert(c *keyed.Call, r *record.Record, value []byte) error {
	cause := h.readChanged(r, value)
	if cause == nil {
		if cause = h.values.CheckFinite(value); cause == nil {
			return h.count(recount{added: 1})
		}
		if _, err := h.countRejected(c, recount{added: 1}); err != nil {
			return err
		}
	}
	h.ctx.Failing.Begin(c.Group, failing.ID{Key: c.Key, Row: value})
	return step.Fatal(h.ctx.Reject(r, cause))
}

// retract removes the current row. A row with an infinite number was either rejected, or stored
// with null in place of the number, as before plan version 5.
func (h *retracting) retract(c *keyed.Call, value []byte) error {
	if h.values.CheckFinite(value) == nil {
		return h.count(recount{removed: 1})
	}
	if rejected, err := h.countRejected(c, recount{removed: 1}); err != nil || rejected {
		return err
	}
	stored, err := h.values.NullNonFinite(value)
	if err != nil {
		return step.Fatal(err)
	}
	h.current.Value = stored
	if err := h.identify(); err != nil {
		return step.Fatal(err)
	}
	return h.count(recount{removed: 1})
}

// countRejected changes the number of rejected rows that equal the current row. It reports whether
// there was one.
func (h *retracting) countRejected(c *keyed.Call, delta recount) (found bool, err error) {
	h.tree.SelectKey(c.Group, c.Key, []byte{rejectedTree})
	defer h.tree.SelectKey(c.Group, c.Key, nil)
	return h.add(h.tree, delta)
}

// read makes a row of r the current one.
func (h *retracting) read(r *record.Record, value []byte) error {
	if err := h.readRank(r, value); err != nil {
		return err
	}
	return h.identify()
}

// readChanged reads a row that is about to be counted. If its rank shows that the change will only
// wait in memory (deferred.go), a typed row is not converted to JSON yet.
func (h *retracting) readChanged(r *record.Record, value []byte) error {
	if err := h.readRank(r, value); err != nil {
		return err
	}

	// The change will be deferred if the list is busy and the row lies below it. That is not
	// certain once the old row of the same change has touched the list, because the end of the list
	// may move.
	deferred := len(h.first) == 0 && h.limit.isBusy() && h.limit.excludes(h.key)
	if deferred && h.values.Schema().Columns != nil && h.values.CheckFinite(value) == nil {
		return nil
	}
	return h.identify()
}

// readRank makes a row of r the current one, and sets h.key to its rank alone. It also fails for a
// row whose final_at cannot be computed.
func (h *retracting) readRank(r *record.Record, value []byte) (err error) {
	h.current = *r
	h.current.Value = value
	if _, err := h.keys.TimeOf(&h.current); err != nil {
		return err
	}
	h.key, err = h.appendRank(h.key[:0], &h.current)
	h.rankSize, h.text = len(h.key), h.text[:0]
	return err
}

// identify sets the text of the current row, and completes its key.
func (h *retracting) identify() (err error) {
	h.text, err = h.values.AppendJSON(h.text[:0], h.current.Value)
	h.key = appendIdentity(h.key[:h.rankSize], h.text)
	return err
}

// count changes the number of rows that equal the current row.
func (h *retracting) count(delta recount) error {
	if err := h.touch(); err != nil {
		return err
	}
	if h.limit.excludes(h.key) {
		return h.countBelow(delta)
	}
	// The listing of a list that is bounded by bytes (byBytes) may omit the text of a row, and read
	// it from the tree when a result needs it. A retracted row may be gone by then, so keep a copy.
	if h.byBytes && delta.removed > 0 {
		h.omitted.noteRetracted(h.key, h.text)
	}
	_, err := h.add(h.tree, delta)
	return err
}

// touch notes in h.first that the current row may change the list, unless the row is known to lie
// below it. If the results are differences, touch reads the previous list before the first such row
// of a change. That also finds the end of the list, so the row is checked again.
func (h *retracting) touch() (err error) {
	if h.limit.excludes(h.key) {
		return nil
	}
	if len(h.first) == 0 && h.diffs() {
		_, err = h.readList()
	}
	if !h.limit.excludes(h.key) && (len(h.first) == 0 || bytes.Compare(h.key, h.first) < 0) {
		h.first = append(h.first[:0], h.key...)
	}
	return err
}

// add changes the count of the current row in a tree, and reports whether it had one.
func (h *retracting) add(tree *btree.Tree, c recount) (found bool, err error) {
	err = tree.Update([][]byte{h.key}, func(_ int, stored []byte) ([]byte, error) {
		found = stored != nil
		return h.counter.apply(c, btree.Entry{Key: h.key, Value: stored}, h.text)
	})
	return found, err
}

// readList lists the best rows, and reports whether the current change is below all of them. If the
// list now reaches down to rows whose changes are deferred, it stores those changes and reads the
// list again.
func (h *retracting) readList() (below bool, err error) {
	h.beginList()
	below, err = h.scanList()
	// No deferred row ranks better than d.best. If that is below the list, the scan has missed none.
	if d := h.limit.deferred; err != nil || d == nil || h.limit.excludes(d.best) {
		return below, err
	}

	if err := h.storeDeferred(h.limit); err != nil {
		return false, err
	}
	h.list.reset()
	h.restart()
	return h.scanList()
}

// scanList lists the best rows in the tree, and ignores the deferred changes. It reports whether
// the current change is below all of them.
func (h *retracting) scanList() (below bool, err error) {
	h.limit.forget()
	err = h.tree.Scan(nil, func(e btree.Entry) (bool, error) {
		count, text, err := latest.ReadCounted(e)
		for count > 0 && h.addToList(e.Key, text) {
			count--
		}
		// The list ends here if it has refused a row, or if it has n rows and no tie can follow.
		// Ties can follow only if equal rows share a place (h.shared).
		full := count > 0 || !h.shared && h.rows == h.n
		if full {
			below = bytes.Compare(e.Key, h.first) < 0
			h.limit.set(e.Key)
		}
		return !full, err
	})
	return below, err
}
