// Package queue is a priority queue by time in keyed state. It holds timers, and records that wait
// for the watermark.
//
// New items go to time buckets in memory. Flush moves them to a B+ tree for each key group, so an item
// that leaves before the next barrier never touches the state. A leaf returns to memory when its first
// item is about to leave. If the items in memory exceed their limit, the half that is due last goes to
// the trees early.
//
// Items leave by time. Those of one record key and time leave by their order, a byte string that the
// caller chooses. An item replaces one with the same time, key and order.
//
// The head of a tree is its first item. The summary of a key group is an entry with its sizes and
// its Clock. If a restore changes the number of key groups, it does not build the new trees. It
// leaves the items in loose leaves, the inbox of their key group, and Absorb moves them into the
// queue later.
package queue

import (
	"bytes"
	"cmp"
	"math/bits"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/tables"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

const (
	// These are the bounds of Queue.limit.
	leastMemoryBytes, memoryBytes = 1 << 20, 16 << 20
	// leafBytes is about the memory of the items of one leaf.
	leafBytes = 12 << 10
)

// Queue is the queue of one operator in one subtask. All its errors are marked by step.Fatal.
type Queue struct {
	table verb.Table
	tree  *btree.Tree
	// memory holds the items that are not in the state. heads holds the first item of each tree,
	// without its value.
	memory, heads sorter
	// limit bounds the bytes of the items in memory, apart from one leaf for each key group. The
	// chunks that hold the items may take three times as much; see arena.sparse.
	limit int64
	// summaries are those of the key groups with stored items, and dirty marks the changed ones.
	summaries map[record.KeyGroup]summary
	dirty     map[record.KeyGroup]bool
	// clocks is indexed by key group, and nil until a clock is set. groups is the number of key
	// groups in the job.
	clocks []Clock
	groups int
	// inboxes lists the key groups whose inbox is not empty.
	inboxes []record.KeyGroup
	// sequence is the last number that Sequence has returned, or the greatest restored one.
	sequence uint64
	// bytes is the size of all items.
	bytes int64
	// peeked and popped hold the items that were last returned: by Peek or Upcoming, and by Pop.
	peeked, popped Item
}

// Open restores the queue in the table called name.
func Open(ctx *verb.Context, name string) (*Queue, error) {
	table, err := ctx.Table(name)
	if err != nil {
		return nil, err
	}
	q := &Queue{
		table: table, tree: btree.New(table), summaries: map[record.KeyGroup]summary{}, dirty: map[record.KeyGroup]bool{},
	}
	q.groups = ctx.Groups
	q.limit = tables.BufferLimit(table, leastMemoryBytes, memoryBytes)
	for group := range record.KeyGroup(ctx.Groups) {
		if ctx.Owns(group) {
			if err := q.restore(ctx, group); err != nil {
				return nil, err
			}
		}
	}
	return q, nil
}

// restore reads the summary of a key group and the head of its tree. A key group without a summary
// has no items.
func (q *Queue) restore(ctx *verb.Context, group record.KeyGroup) error {
	stored, found, err := q.table.Get(group, []byte{summaryKey})
	if err != nil || !found {
		return err
	}
	s, err := decodeSummary(stored)
	if err != nil {
		return err
	}
	// With event time, a stored estimate far ahead of the wall clock is taken to be wrong, and the
	// clock is not restored. Sources distrust a restored watermark that is so far ahead in the same way.
	if !ctx.Timed || s.clock.Estimate == 0 || s.clock.Estimate <= ctx.Now().UnixMilli()+record.FarFuture {
		q.raiseClock(group, s.clock)
	}
	q.summaries[group], q.bytes, q.sequence = s, q.bytes+int64(s.bytes), max(q.sequence, s.sequence)
	if s.inbox > 0 {
		q.inboxes = append(q.inboxes, group)
	}
	return q.readHead(group)
}

func (q *Queue) treeOf(group record.KeyGroup) *btree.Tree {
	return q.tree.Select(group, []byte{treePrefix})
}

// readHead adds the first item of a tree to heads.
func (q *Queue) readHead(group record.KeyGroup) error {
	return q.treeOf(group).Scan(nil, func(e btree.Entry) (bool, error) {
		head, err := itemOf(group, btree.Entry{Key: e.Key})
		if err == nil {
			q.heads.push(head)
		}
		return false, step.Fatal(err)
	})
}

// Bytes returns the size of all items. If an item has replaced one in a tree, both are counted
// until that tree is empty.
func (q *Queue) Bytes() int64 { return q.bytes }

// Sequence returns a number for the caller to put into the order of an item. It is greater than all
// such numbers in the stored items, and than all earlier results.
func (q *Queue) Sequence() uint64 {
	q.sequence++
	return q.sequence
}

// Push adds an item with copies of key, order and value.
func (q *Queue) Push(time int64, group record.KeyGroup, key, order, value []byte) error {
	return q.PushParts(time, group, key, order, value, nil)
}

// PushParts adds an item whose value consists of head and tail. It copies all its arguments.
func (q *Queue) PushParts(time int64, group record.KeyGroup, key, order, head, tail []byte) error {
	// The sort key is written straight into the arena. lengthSize is the size of the uvarint with
	// the length of key.
	lengthSize := (bits.Len(uint(len(key))|1) + 6) / 7
	sortSize, valueSize := timeSize+lengthSize+len(key)+len(order), len(head)+len(tail)
	at, b := q.memory.reserve(sortSize, valueSize)
	copy(b[len(sized.Append(record.AppendTime(b[:0], time), key)):], order)
	copy(b[sortSize+copy(b[sortSize:], head):], tail)
	q.memory.add(slot{time, leadOf(key), group, at})
	q.bytes += int64(len(b))
	return q.shrink()
}

// shrink moves items to the trees until the memory is within its limit. It allows one more leaf for
// each tree, because Peek and Pop load the first leaf of each. Without that allowance, a queue with
// many key groups would write each leaf back before its next item is due, and then load it again.
func (q *Queue) shrink() error {
	for q.memory.size() > q.limit+int64(q.heads.len())*leafBytes {
		if err := q.flush(q.memory.middle()); err != nil {
			return err
		}
	}
	return nil
}

// Ready reports whether Peek and Pop may be called. It is false after a change of the number of key
// groups, until Absorb has been called often enough.
func (q *Queue) Ready() bool { return len(q.inboxes) == 0 }

// Absorb moves one leaf of an inbox into the queue.
func (q *Queue) Absorb() error {
	group := q.inboxes[0]
	s := q.summaries[group]
	s.inbox--
	if s.inbox == 0 {
		q.inboxes = q.inboxes[1:]
	}
	q.summaries[group] = s
	stored, _, err := q.table.Get(group, inboxKey(s.inbox))
	if err != nil {
		return step.Fatal(err)
	}
	entries, err := btree.Leaf(stored)
	if err == nil {
		err = cmp.Or(q.table.Delete(group, inboxKey(s.inbox)), q.load(group, entries))
	}
	if err == nil {
		err = q.shrink()
	}
	return step.Fatal(err)
}

// load puts copies of entries that were removed from the state into memory.
func (q *Queue) load(group record.KeyGroup, entries []btree.Entry) error {
	s := q.summaries[group]
	for _, e := range entries {
		it, err := itemOf(group, e)
		if err != nil {
			return step.Fatal(err)
		}
		q.memory.push(it)
		s.bytes -= min(s.bytes, uint64(it.size()))
	}
	q.summaries[group], q.dirty[group] = s, true
	return nil
}

// Next returns the time of the first item, or record.EndOfTime if there is none.
func (q *Queue) Next() int64 { return min(q.memory.next(), q.heads.next()) }

// Peek returns the first item of a queue that is not empty. The pointer is valid until the next call.
func (q *Queue) Peek() (*Item, error) {
	if err := q.loadFirst(); err != nil {
		return nil, err
	}
	first, _ := q.memory.front()
	q.memory.view(&q.peeked, first)
	return &q.peeked, nil
}

// loadFirst makes sure that the first item of the queue is in memory.
func (q *Queue) loadFirst() (err error) {
	for err == nil && q.storedIsNext() {
		err = q.loadLeaf()
	}
	return err
}

// loadLeaf moves the leaf with the first stored item to memory, and reads the new head of its tree.
func (q *Queue) loadLeaf() error {
	var head Item
	q.heads.pop(&head)
	group, heads := head.Group, q.heads.len()
	entries, err := q.treeOf(group).TakeFirst()
	if err == nil {
		err = cmp.Or(q.load(group, entries), q.readHead(group))
	}
	// If readHead has added no head, the tree is empty. Any bytes left in the summary are those of
	// items that were replaced, and so counted twice.
	if s := q.summaries[group]; err == nil && q.heads.len() == heads {
		q.bytes -= int64(s.bytes)
		q.summaries[group] = summary{}
	}
	return err
}

// storedIsNext reports whether the first item of the queue is in a tree, or equals one that is.
func (q *Queue) storedIsNext() bool {
	if q.heads.len() == 0 || q.memory.len() == 0 {
		return q.heads.len() > 0
	}
	if inMemory, stored := q.memory.next(), q.heads.next(); inMemory != stored {
		return stored < inMemory
	}
	first := q.memory.first()
	return !first.before(q.heads.first())
}

// Pop removes the first item of a queue that is not empty. The pointer is valid until the next Pop.
// The bytes of the item are valid until Recycle.
func (q *Queue) Pop() (*Item, error) {
	if err := q.loadFirst(); err != nil {
		return nil, err
	}
	// Memory can have several items with the same time, key and order, as when a timer was set
	// twice. They leave as one.
	for repeated := true; repeated; {
		repeated = q.memory.pop(&q.popped)
		q.bytes -= q.popped.size()
	}
	return &q.popped, nil
}

// Recycle gives the memory of the items that have left to b. Their bytes are valid until b is reset.
func (q *Queue) Recycle(b *record.Batch) {
	for _, a := range [...]*arena{&q.memory.arena, &q.heads.arena} {
		for _, chunk := range a.retired {
			b.Adopt(chunk)
		}
		clear(a.retired)
		a.retired = a.retired[:0]
	}
}

// Flush moves all items to the state. It must be called before the state is frozen.
func (q *Queue) Flush() error { return q.flush(record.NoTime) }

// flush moves the items whose time is at least from to the trees, and stores the changed summaries.
// A moved item may become the first of its tree, so the heads are taken out and put back
// afterwards.
func (q *Queue) flush(from int64) error {
	if q.memory.len() == 0 {
		return q.storeSummaries()
	}
	heads := map[record.KeyGroup]Item{}
	for q.heads.len() > 0 {
		var head Item
		q.heads.pop(&head)
		heads[head.Group] = head
	}
	var entries []btree.Entry
	err := q.memory.take(from, func(items []Item) error {
		first := items[0]
		if head, ok := heads[first.Group]; !ok || first.before(head) {
			heads[first.Group] = Item{Time: first.Time, Group: first.Group, sort: first.sort}
		}
		entries = q.gather(entries[:0], items)
		return q.treeOf(first.Group).PutNext(entries...)
	})
	if err != nil {
		return err
	}
	for _, head := range heads {
		q.heads.push(head)
	}
	return q.storeSummaries()
}

// gather appends the tree entries for the sorted items of one key group, and adds their size to its
// summary. Of several items with the same time, key and order, it keeps one.
func (q *Queue) gather(entries []btree.Entry, items []Item) []btree.Entry {
	group := items[0].Group
	s := q.summaries[group]
	for _, it := range items {
		if len(entries) > 0 && bytes.Equal(entries[len(entries)-1].Key, it.sort) {
			q.bytes -= it.size()
			continue
		}
		entries = append(entries, btree.Entry{Key: it.sort, Value: it.Value})
		s.bytes += uint64(it.size())
	}
	q.summaries[group], q.dirty[group] = s, true
	return entries
}

// storeSummaries writes the summaries of the dirty key groups. A key group without stored items
// keeps only its clock, and has no summary if that is zero too.
func (q *Queue) storeSummaries() (err error) {
	for group := range q.dirty {
		s := q.summaries[group]
		s.sequence = q.sequence
		if s.bytes == 0 {
			delete(q.summaries, group)
			s = summary{}
		}

		s.clock = q.Clock(group)
		if s == (summary{}) {
			err = q.table.Delete(group, []byte{summaryKey})
		} else {
			err = q.table.Put(group, []byte{summaryKey}, s.encode())
		}
		if err != nil {
			return step.Fatal(err)
		}
	}
	clear(q.dirty)
	return nil
}
