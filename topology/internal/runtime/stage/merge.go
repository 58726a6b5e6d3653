package stage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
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
	// Final, in place of a Row, tells that the left row is final. Its result is final with Ends, or
	// as soon as another owner has a new row for the key.
	Final bool
	// Row is the joined row, and nil if there is none.
	Row []byte
}

const endsFlag, movedFlag, rowFlag, finalFlag = 1, 2, 4, 8

// Append appends a byte of flags, the owner with its length, and the row.
func (u *Update) Append(dst []byte) []byte {
	var flags byte
	if u.Ends {
		flags |= endsFlag
	}
	if u.Moved {
		flags |= movedFlag
	}
	if u.Final {
		flags |= finalFlag
	}
	if u.Row != nil {
		flags |= rowFlag
	}
	return append(sized.Append(append(dst, flags), u.Owner), u.Row...)
}

var errCorruptUpdate = step.Fatal(errors.New("an update of a foreign-key join is corrupt"))

func readUpdate(b []byte) (Update, error) {
	if len(b) == 0 {
		return Update{}, errCorruptUpdate
	}
	owner, rest, ok := sized.Cut(b[1:])
	if !ok {
		return Update{}, errCorruptUpdate
	}
	u := Update{Owner: owner, Ends: b[0]&endsFlag != 0, Moved: b[0]&movedFlag != 0, Final: b[0]&finalFlag != 0}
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
	// replaced are the owners whose final row has given way to a new one. They are stored with Ends, and
	// their updates are ignored until they end.
	replaced []Update
	// field is scratch memory.
	field []byte
}

func (o *owners) append(dst []byte) []byte {
	dst = binary.AppendVarint(dst, o.openMoves)
	for _, owner := range append(o.live, o.replaced...) {
		o.field = owner.Append(o.field[:0])
		dst = sized.Append(dst, o.field)
	}
	return dst
}

func (o *owners) read(stored []byte) error {
	o.openMoves, o.live, o.replaced = 0, o.live[:0], o.replaced[:0]
	if len(stored) == 0 {
		return nil
	}
	var n int
	o.openMoves, n = binary.Varint(stored)
	if n <= 0 {
		return errCorruptUpdate
	}
	for rest := stored[n:]; len(rest) > 0; {
		var field []byte
		field, rest, _ = sized.Cut(rest) // readUpdate refuses the empty field of a failure
		u, err := readUpdate(field)
		if err != nil {
			return err
		}
		if u.Ends {
			o.replaced = append(o.replaced, u)
		} else {
			o.live = append(o.live, u)
		}
	}
	return nil
}

// apply applies an update, and returns the results that are final by it.
func (o *owners) apply(u Update) (final [][]byte) {
	sameOwner := func(other Update) bool { return bytes.Equal(other.Owner, u.Owner) }
	if slices.ContainsFunc(o.replaced, sameOwner) {
		if u.Ends {
			o.replaced = slices.DeleteFunc(o.replaced, sameOwner)
		}
		return nil
	}

	if i := slices.IndexFunc(o.live, sameOwner); i >= 0 {
		if u.Final {
			u.Row = o.live[i].Row
		}
		u.Final = u.Final || o.live[i].Final
		o.live = slices.Delete(o.live, i, i+1)
	}

	switch {
	case u.Moved && u.Ends:
		o.openMoves++
	case u.Moved:
		o.openMoves--
	}
	if !u.Ends {
		o.live = append(o.live, Update{Owner: u.Owner, Row: u.Row, Final: u.Final})
	} else if u.Final {
		final = append(final, u.Row)
	}
	return o.replaceFinal(final)
}

// replaceFinal ends the final rows beside which the key has a new one, and appends their results.
func (o *owners) replaceFinal(results [][]byte) [][]byte {
	for o.openMoves == 0 && len(o.live) > 1 {
		i := slices.IndexFunc(o.live, func(u Update) bool { return u.Final })
		if i < 0 {
			break
		}
		results = append(results, o.live[i].Row)
		o.replaced = append(o.replaced, Update{Owner: o.live[i].Owner, Ends: true})
		o.live = slices.Delete(o.live, i, i+1)
	}
	return results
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
	table  verb.Table
	group  func(*record.Record) record.KeyGroup
	owners owners
	buf    []byte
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
	for _, row := range o.apply(u) {
		if row != nil {
			row = format.Copy(c.Batch, row)
		}
		c.Pass(row)
		c.EmitFinal()
	}

	switch {
	case o.openMoves != 0 || len(o.live) > 1:
	case len(o.live) == 0 && len(o.replaced) == 0:
		c.Pass(nil)
		return h.table.Delete(c.Group, c.Key)
	case len(o.live) == 0, o.live[0].Row == nil:
		c.Pass(nil)
	default:
		c.Pass(format.Copy(c.Batch, o.live[0].Row))
	}
	h.buf = o.append(h.buf[:0])
	return h.table.Put(c.Group, c.Key, h.buf)
}

// Timer implements keyed.Handler.
func (*merge) Timer(*keyed.Call, []byte) error { return nil }
