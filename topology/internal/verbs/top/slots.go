package top

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
)

// With top.output: rows, each row of a list is a result whose key ends with a number, its slot.
// With top.row_key: position, the slot is the position. If D then takes the lead in the list A, B,
// C, all three keys change. By default, a row keeps its slot while it is in the list, and a row
// that enters takes a free one. D then takes slot 3 from C, and only that key changes.
//
// Slots are stored only where they differ from the positions, and for a list that ties have made
// longer than maxRows, the greatest top.n; see storeSlots.

// The option top.row_key and its values.
const rowKeyOption, slotKeys, positionKeys = "row_key", "slot", "position"

// slotsTable stores the slots of each list that is a tree; see type slotting.
const slotsTable = "slots"

// slotting has the slots of a list. Its stored form is the field changed, as record.AppendTime
// writes it, followed by the slot of each row as a uvarint.
type slotting struct {
	// order has the slot of each row, best first. It may be empty if the slots are the positions.
	order []int
	// changed is the greatest due time of the list's results, and at least 0. sendPositions needs it
	// to date the results that renumber the list.
	changed int64
}

func (s *slotting) reset() { s.order, s.changed = s.order[:0], 0 }

// at returns the slot of the row with index i.
func (s *slotting) at(i int) int {
	if len(s.order) == 0 {
		return i + 1
	}
	return s.order[i]
}

// highest returns the greatest slot of a list with the given number of rows.
func (s *slotting) highest(rows int) int {
	if len(s.order) == 0 {
		return rows
	}
	return slices.Max(s.order)
}

// differs reports whether the slot of a row is not its position.
func (s *slotting) differs() bool {
	for i, slot := range s.order {
		if slot != i+1 {
			return true
		}
	}
	return false
}

// extend grows s.order to the given number of rows. Each added row gets its position as its slot.
func (s *slotting) extend(rows int) {
	for len(s.order) < rows {
		s.order = append(s.order, len(s.order)+1)
	}
}

// insert adds a row at index i, and returns its slot. rows is the length of the list so far, and n
// is its greatest length. The slots from 1 to rows must all be in use. The new row takes the next
// unused slot. In a full list, the last row leaves, and the new row takes its slot.
func (s *slotting) insert(i, rows, n int) (slot int) {
	s.extend(min(rows+1, n))
	slot = s.order[len(s.order)-1]
	copy(s.order[i+1:], s.order[i:])
	s.order[i] = slot
	return slot
}

func (s *slotting) append(dst []byte) []byte {
	dst = record.AppendTime(dst, s.changed)
	for _, slot := range s.order {
		dst = binary.AppendUvarint(dst, uint64(slot))
	}
	return dst
}

// read sets s to the slotting of a list with the given number of rows. stored is empty if it has none.
func (s *slotting) read(stored []byte, rows int) error {
	if err := s.decode(stored); err != nil || len(stored) > 0 && len(s.order) != rows {
		return errCorrupt
	}
	return nil
}

// decode sets s to a stored slotting. Unlike read, it does not check the number of rows.
func (s *slotting) decode(stored []byte) error {
	const timeSize = 8
	s.reset()
	if len(stored) == 0 {
		return nil
	}
	if len(stored) < timeSize {
		return errCorrupt
	}

	s.changed = record.ReadTime(stored)
	for rest := stored[timeSize:]; len(rest) > 0; {
		slot, size := binary.Uvarint(rest)
		if slot < 1 || slot > maxTiedRows {
			return errCorrupt
		}
		s.order, rest = append(s.order, int(slot)), rest[size:]
	}
	return nil
}

// assigner gives slots to the rows of a changed list.
type assigner struct {
	// updated has the keys in the tree of the old row (0) and the new row (1) of the current
	// change. The new row inherits the slot of the old one.
	updated [2][]byte
	// taken is scratch memory.
	taken []bool
}

// assign sets the slots of a key's new list (is), given its previous list (was). It makes three
// passes. A row that is in both lists keeps its slot. The new row of an update then takes the slot
// that its old row has vacated. Each remaining row takes the lowest free slot. In between, 0 stands
// for a row without a slot.
func (a *assigner) assign(was, is *listing) {
	highest := max(was.slots.highest(len(was.ends)), len(is.ends))
	a.taken = append(a.taken[:0], make([]bool, highest+1)...)
	is.slots.order = append(is.slots.order[:0], make([]int, len(is.ends))...)
	order, vacated := is.slots.order, 0

	next := 0
	for i := range was.ends {
		for next < len(order) && bytes.Compare(is.key(next), was.key(i)) < 0 {
			next++
		}
		if next < len(order) && bytes.Equal(is.key(next), was.key(i)) {
			order[next] = a.take(was.slots.at(i))
			next++
		} else if bytes.Equal(was.key(i), a.updated[0]) {
			vacated = was.slots.at(i)
		}
	}

	for i := range order {
		if order[i] == 0 && vacated > 0 && bytes.Equal(is.key(i), a.updated[1]) {
			order[i] = a.take(vacated)
			break
		}
	}

	free := 1
	for i := range order {
		if order[i] == 0 {
			free += slices.Index(a.taken[free:], false)
			order[i] = a.take(free)
		}
	}
}

func (a *assigner) take(slot int) int {
	a.taken[slot] = true
	return slot
}

// loadSlots reads the slots of l.
//
// A list with ties may be limited by maxTiedBytes instead of maxRows (byBytes). loadSlots cuts such
// a list down to the rows that were emitted, which may be fewer than it has now: a list that was
// stored without the limit in bytes has emitted at most maxRows, and an edit of the columns changes
// how many rows fit into maxTiedBytes.
func (k *ranking) loadSlots(c *keyed.Call, l *listing) error {
	stored, _, err := k.slots.Get(c.Group, c.Key)
	if err != nil {
		return step.Fatal(err)
	}
	if !k.byBytes {
		return l.slots.read(stored, len(l.ends))
	}

	if err := l.slots.decode(stored); err != nil {
		return err
	}
	// More rows were emitted than fit into maxTiedBytes now, so the previous list cannot be rebuilt.
	if len(l.slots.order) > len(l.ends) {
		return step.Fatal(errTiesTooLarge)
	}
	// Each emitted row has a stored slot. A list without stored slots has emitted at most maxRows.
	l.cut(cmp.Or(len(l.slots.order), maxRows))
	return nil
}

// storeSlots replaces the slots of the previous list by those of the current one. The slots of a
// list with more than maxRows are stored even if they are its positions, because loadSlots learns
// from them how many rows were emitted.
func (k *ranking) storeSlots(c *keyed.Call) error {
	switch {
	case k.list.slots.differs(), len(k.list.ends) > maxRows:
		k.list.slots.extend(len(k.list.ends))
		k.storedSlots = k.list.slots.append(k.storedSlots[:0])
		return k.slots.Put(c.Group, c.Key, k.storedSlots)
	case len(k.previous.slots.order) > 0:
		return k.slots.Delete(c.Group, c.Key)
	}
	return nil
}

// forgetSlots removes the slots of a list that is a tree.
func (k *ranking) forgetSlots(c *keyed.Call) error {
	if k.slots == nil {
		return nil
	}
	return k.slots.Delete(c.Group, c.Key)
}

// renumberTag is the tag of the timer that a list with slots gets when an edit asks for positions.
const renumberTag = "p"

// renumber moves the rows of the current list, which is a tree, to their positions.
func (k *ranking) renumber(c *keyed.Call) error {
	if err := k.loadSlots(c, &k.list); err != nil {
		return err
	}
	if err := k.sendPositions(c); err != nil {
		return step.Fatal(err)
	}

	// storeSlots deletes the stored slots only if it finds them in the previous list.
	k.previous.slots, k.list.slots = k.list.slots, slotting{}
	return step.Fatal(k.storeSlots(c))
}

// sendPositions emits each row of the current list whose slot is not its position, under the key of
// its position. These results get the due time of the list's last results. With an earlier time, a
// downstream operator that sorts would apply them before the results that they replace.
func (k *ranking) sendPositions(c *keyed.Call) error {
	byPosition := k.list
	byPosition.slots = slotting{}
	// No row leaves the list, so each replaced row continues under another key. MarksMoves is true
	// if the compiler has asked the operator to mark such changes.
	moves := func(int) bool { return k.ctx.MarksMoves }
	blank := c.BlankAt(k.list.slots.changed)
	emit := func(value []byte) { c.EmitLike(&blank, value) }
	return k.sendDifferences(c, &k.list, &byPosition, moves, emit)
}
