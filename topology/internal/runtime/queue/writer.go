package queue

import (
	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/verb"
)

// Writer builds the stored form of a queue during a restore, and passes its state entries to emit.
// All entries of the queue's state table must go through the Writer, because it numbers the leaves
// and writes the summaries itself.
type Writer struct {
	table string
	// inboxes puts each item into the inbox of its key group, from which the restored queue takes
	// it.
	inboxes verb.Regrouper
	emit    func(verb.Entry) error
}

// NewWriter returns a Writer for a number of key groups.
func NewWriter(table string, groups int, emit func(verb.Entry) error) *Writer {
	return &Writer{table, Table(table).Regroup(groups), emit}
}

// Push adds an item without a value. at, key and order are its time, record key and order; see
// Item. The item is wrapped in a stored leaf, because that is the input which the Regrouper takes.
func (w *Writer) Push(at int64, key, order []byte) error {
	item := btree.Entry{Key: append(sized.Append(record.AppendTime(nil, at), key), order...)}
	leaf := verb.Entry{Key: inboxKey(0), Value: btree.AppendLeaf(nil, []btree.Entry{item})}
	return w.inboxes.Add(leaf, w.emit)
}

// Keep carries an entry of the old state over. If e belongs to the queue's table, its items are
// added to the new queue. Any other entry is emitted unchanged.
func (w *Writer) Keep(e verb.Entry) error {
	if e.Table != w.table {
		return w.emit(e)
	}
	return w.inboxes.Add(e, w.emit)
}

// Finish emits the remaining entries.
func (w *Writer) Finish() error { return w.inboxes.Finish(w.emit) }
