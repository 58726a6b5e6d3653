package top

import (
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyindex"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/verb"
)

// The list of a key is its best rows. A short list is packed: it is stored as one entry, worst row
// first. A batch often has many records of the same key, and decoding the entry for each would be
// wasteful. So the keeper opens each list once for a batch: it decodes only as many of the worst
// rows as it must compare, applies all records, and then stores the list.
//
// A slot is the number that ends the key of a result row; see slots.go. An update is a pending
// result for one slot.

// none is the index of no row and of no update.
const none = -1

// openLists has the lists that the current batch changes.
type openLists struct {
	codec *packed.Codec
	index *keyindex.Index
	lists []openList
	// rows includes those that have left their lists.
	rows []openRow
	// memory has the bytes of lists and rows. Slices of it stay valid when it grows, because they
	// keep the old array.
	memory []byte
	// entry is scratch memory.
	entry []byte
}

// openList is a list that is being changed.
type openList struct {
	key   []byte
	group record.KeyGroup
	// count is the number of rows in the list, decoded or not.
	count int
	slots slotting
	// members has the indexes of the worst rows, worst first. unread has the other rows as stored.
	members []int
	unread  []byte
	// lastUpdates has the index of the last update of each slot, from slot 1 on.
	lastUpdates []int
}

// openRow is a row of an open list. A new row is encoded only when that is needed.
type openRow struct {
	candidate
	// from is the input record of a new row, and nil for a row that was read from the state.
	// candidate.row stays nil until pack encodes the value of that record.
	from *record.Record
}

func newOpenLists(codec *packed.Codec) *openLists {
	o := &openLists{codec: codec}
	o.index = keyindex.New(func(i int) []byte { return o.lists[i].key })
	return o
}

// keep returns a copy of b that is valid until store.
func (o *openLists) keep(b []byte) []byte {
	o.memory = append(o.memory, b...)
	return o.memory[len(o.memory)-len(b):]
}

// open adds a list. entry is empty for a new key.
func (o *openLists) open(place keyindex.Place, group record.KeyGroup, key, entry []byte) (*openList, error) {
	i := len(o.lists)
	o.index.Set(place, i)
	o.lists = slices.Grow(o.lists, 1)[:i+1]

	l := &o.lists[i]
	count, slots, candidates := cutEntry(entry)
	l.key, l.group, l.count, l.unread = key, group, count, o.keep(candidates)
	l.members, l.lastUpdates = l.members[:0], l.lastUpdates[:0]
	return l, l.slots.read(slots, count)
}

// countBeaten returns the number of rows in l that are worse than c. It decodes those rows into
// l.members, if they are not there yet.
func (o *openLists) countBeaten(l *openList, c *candidate) (beaten int, err error) {
	for ; beaten < l.count; beaten++ {
		if beaten == len(l.members) {
			l.members = append(l.members, len(o.rows))
			if l.unread, err = o.newRow().read(l.unread); err != nil {
				return 0, err
			}
		}
		if !c.beats(&o.rows[l.members[beaten]].candidate) {
			break
		}
	}
	return beaten, nil
}

func (o *openLists) newRow() *openRow {
	o.rows = append(o.rows, openRow{})
	return &o.rows[len(o.rows)-1]
}

// addRow returns the index of a new row with the rank and the origin of c, and the value of r.
func (o *openLists) addRow(c *candidate, r *record.Record) int {
	added := o.newRow()
	added.rank, added.origin, added.from = o.keep(c.rank), o.keep(c.origin), r
	return len(o.rows) - 1
}

// rowAt returns the index of the row at a position, counted from 1 for the best row, or none beyond
// the end of the list. A row at that position must already be decoded into l.members.
func (l *openList) rowAt(position int) int {
	if position > l.count {
		return none
	}
	return l.members[l.count-position]
}

// insert adds a row to the list. beaten is the number of rows that are worse, from countBeaten. A
// list that already has n rows loses the worst one, so beaten must then be at least 1.
func (l *openList) insert(row, beaten, n int) {
	if l.count < n {
		l.members = slices.Insert(l.members, beaten, row)
		l.count++
		return
	}

	copy(l.members, l.members[1:beaten])
	l.members[beaten-1] = row
}

// noteUpdate makes an update the last one of its slot, and returns the previous one.
func (l *openList) noteUpdate(slot, update int) (previous int) {
	for len(l.lastUpdates) < slot {
		l.lastUpdates = append(l.lastUpdates, none)
	}
	previous, l.lastUpdates[slot-1] = l.lastUpdates[slot-1], update
	return previous
}

// size estimates the bytes of an unpacked row.
func (o *openLists) size(row int) int {
	switch {
	case row == none:
		return 0
	case o.rows[row].from != nil:
		return len(o.rows[row].from.Value)
	}
	return o.codec.FixedSize() + len(o.rows[row].row)
}

// pack returns the packed form of a row.
func (o *openLists) pack(row int) (_ []byte, err error) {
	r := &o.rows[row]
	if r.row == nil {
		start := len(o.memory)
		if o.memory, err = o.codec.Pack(o.memory, r.from.Value); err != nil {
			return nil, err
		}
		r.row = o.memory[start:]
	}
	return r.row, nil
}

// appendRow appends a row as it is after packing and unpacking, so that a result equals the old row
// of a later change. A new row is copied from its record if packing would not alter it.
func (o *openLists) appendRow(dst []byte, row int) ([]byte, error) {
	if from := o.rows[row].from; from != nil && o.codec.Restores(from.Value) {
		return append(dst, from.Value...), nil
	}

	stored, err := o.pack(row)
	if err != nil {
		return nil, err
	}
	return o.codec.Unpack(dst, stored)
}

// differ reports whether two rows differ in one of the given columns. a may be none.
func (o *openLists) differ(a, b int, columns []bool) (bool, error) {
	if a == none {
		return true, nil
	}

	first, err := o.pack(a)
	if err != nil {
		return false, err
	}
	second, err := o.pack(b)
	return err == nil && packed.Differ(first, second, columns), err
}

// store writes all lists to the table, and closes them.
func (o *openLists) store(table verb.Table) error {
	for i := range o.lists {
		l := &o.lists[i]
		o.entry = appendHead(o.entry[:0], l.count, &l.slots)
		for _, row := range l.members {
			if _, err := o.pack(row); err != nil {
				return err
			}
			o.entry = o.rows[row].append(o.entry)
		}

		o.entry = append(o.entry, l.unread...)
		if err := table.Put(l.group, l.key, o.entry); err != nil {
			return err
		}
		l.key, l.unread = nil, nil
	}

	clear(o.rows)
	o.lists, o.rows, o.memory = o.lists[:0], o.rows[:0], o.memory[:0]
	o.index.Reset()
	return nil
}
