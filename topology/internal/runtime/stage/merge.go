package stage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// In a foreign-key join, the result of a left row comes from the owner of its foreign key. When the
// foreign key changes, the updates of the old and the new owner race. The updates of one owner keep
// their order. The stage Merge keeps the last result of each owner that has not ended, and counts the
// moves of which it has seen only one half. It emits when no move is open and at most one owner is left.

const mergeTable = "owners"

// Update is what the owner of a foreign key reports about one left row.
type Update struct {
	// Owner identifies the foreign key.
	Owner []byte
	// Ends is true if the left row no longer has this foreign key.
	Ends bool
	// Moved marks both halves of a change of the foreign key: the end at the old owner, and the first
	// update of the new one.
	Moved bool
	// Row is the joined row, and nil if there is none.
	Row []byte
}

const endsFlag, movedFlag, rowFlag = 1, 2, 4

// Append appends a byte of flags, the owner with its length, and the row.
func (u *Update) Append(dst []byte) []byte {
	var flags byte
	if u.Ends {
		flags |= endsFlag
	}
	if u.Moved {
		flags |= movedFlag
	}
	if u.Row != nil {
		flags |= rowFlag
	}
	return append(btree.AppendField(append(dst, flags), u.Owner), u.Row...)
}

var errCorruptUpdate = step.Fatal(errors.New("an update of a foreign-key join is corrupt"))

func readUpdate(b []byte) (Update, error) {
	if len(b) == 0 {
		return Update{}, errCorruptUpdate
	}
	owner, rest, ok := btree.Cut(b[1:])
	if !ok {
		return Update{}, errCorruptUpdate
	}
	u := Update{Owner: owner, Ends: b[0]&endsFlag != 0, Moved: b[0]&movedFlag != 0}
	if b[0]&rowFlag != 0 {
		u.Row = rest
	}
	return u, nil
}

func updatedRow(value []byte) ([]byte, error) {
	u, err := readUpdate(value)
	return u.Row, err
}

// owners is the state of a primary key. It is stored as openMoves (varint), followed by the last
// update of each owner with its length.
type owners struct {
	// openMoves is the number of ends by a move minus the number of first updates after a move.
	openMoves int64
	live      []Update
}

func (o *owners) read(stored []byte) error {
	o.openMoves, o.live = 0, o.live[:0]
	if len(stored) == 0 {
		return nil
	}
	var n int
	if o.openMoves, n = binary.Varint(stored); n <= 0 {
		return errCorruptUpdate
	}
	for rest := stored[n:]; len(rest) > 0; {
		var field []byte
		field, rest, _ = btree.Cut(rest) // readUpdate refuses the empty field of a failure
		u, err := readUpdate(field)
		if err != nil {
			return err
		}
		o.live = append(o.live, u)
	}
	return nil
}

func (o *owners) apply(u Update) {
	o.live = slices.DeleteFunc(o.live, func(other Update) bool { return bytes.Equal(other.Owner, u.Owner) })
	switch {
	case u.Moved && u.Ends:
		o.openMoves++
	case u.Moved:
		o.openMoves--
	}
	if !u.Ends {
		o.live = append(o.live, Update{Owner: u.Owner, Row: u.Row})
	}
}

func (s *State) renderOwners(e verb.Entry, _ verb.GroupValues) (_ verb.Rendered, err error) {
	var o owners
	if err := o.read(e.Value); err != nil {
		return verb.Rendered{}, err
	}
	text := fmt.Appendf(nil, `{"open_moves":%d,"rows":[`, o.openMoves)
	for i, u := range o.live {
		if i > 0 {
			text = append(text, ',')
		}
		if text, err = s.Values.AppendJSON(text, u.Row); err != nil {
			return verb.Rendered{}, err
		}
	}
	return verb.Rendered{JSON: append(text, "]}"...)}, nil
}

// merge is the handler of the stage Merge.
type merge struct {
	table      verb.Table
	group      func(*record.Record) record.KeyGroup
	owners     owners
	buf, field []byte
}

// NewMerge returns the operator of the stage Merge.
func NewMerge(ctx *verb.Context) (verb.Operator, error) {
	table, err := ctx.Table(mergeTable)
	if err != nil {
		return nil, err
	}
	return keyed.New(ctx, keyed.Options{Ordered: ctx.Timed}, &merge{table: table, group: ctx.Group})
}

// Record implements keyed.Handler.
func (h *merge) Record(c *keyed.Call, r *record.Record) error {
	u, err := readUpdate(r.Value)
	if err != nil {
		return err
	}
	stored, _, err := h.table.Get(c.Group, c.Key)
	if err != nil {
		return err
	}
	o := &h.owners
	if err := o.read(stored); err != nil {
		return err
	}
	switch o.apply(u); {
	case o.openMoves != 0 || len(o.live) > 1:
	case len(o.live) == 0:
		c.Pass(nil)
		return h.table.Delete(c.Group, c.Key)
	case o.live[0].Row == nil:
		c.Pass(nil)
	default:
		c.Pass(format.Copy(c.Batch, o.live[0].Row))
	}
	h.buf = binary.AppendVarint(h.buf[:0], o.openMoves)
	for i := range o.live {
		h.field = o.live[i].Append(h.field[:0])
		h.buf = btree.AppendField(h.buf, h.field)
	}
	return h.table.Put(c.Group, c.Key, h.buf)
}

// Timer implements keyed.Handler.
func (*merge) Timer(*keyed.Call, []byte) error { return nil }
