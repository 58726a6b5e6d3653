package stage

import (
	"bytes"
	"errors"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// Take a join of shops with their cities. The shops are the left rows, and each has its city as a
// foreign key. The result for a shop comes from the subtask that has its city, which is called the
// owner of that foreign key. When a shop moves to another city, the old owner ends the result and
// the new owner begins one. These two updates are the halves of a move, and may arrive in either
// order. The updates of one owner keep their order. The stage Merge keeps the last result of each
// owner that has not ended, and sums the moves of which it has seen only one half. It emits when no
// move is open and at most one owner is left. A row that is deleted and soon returns under another
// key counts as moving too; see departed.go in package join.
//
// The stage Rows comes next and stores the emitted result. Merge therefore drops its own copy of
// the row, and remembers only which owner it came from. If left rows can become final, Merge keeps
// the result too: the final result of an earlier row with the same key may still arrive, and the
// current one must then be emitted again.

const mergeTable = "owners"

// Update is what the owner of a foreign key reports about one left row.
type Update struct {
	// Owner identifies the foreign key.
	Owner []byte
	// Ends is true if the left row no longer has this foreign key.
	Ends bool
	// Move marks both halves of a change of the foreign key: the end at the old owner, and the first
	// update of the new one.
	Move Move
	// Final is true if the left row has become final. Such an update has no Row. The joined result
	// becomes final once this owner sends Ends, or as soon as another owner has a new row for the
	// key.
	Final bool
	// Row is the joined row, and nil if there is none.
	Row []byte
	// emitted is true for a stored update whose Row was dropped, because the stage Rows has it. State
	// of plan version 1 never has it.
	emitted bool
}

// AppendOwner appends the Update.Owner for a foreign key. Only the owner of a null key is empty.
func AppendOwner(dst, foreignKey []byte) []byte { return append(append(dst, 1), foreignKey...) }

// OwnedKey returns the foreign key in a result of AppendOwner.
func OwnedKey(owner []byte) []byte { return owner[min(len(owner), 1):] }

// The flags with which a stored Update begins. movedFlag without hashFlag stands for AnyMove.
const endsFlag, movedFlag, rowFlag, finalFlag, emittedFlag, hashFlag = 1, 2, 4, 8, 16, 32

// Append appends a byte of flags, the owner with its length, Move if it has a hash, and the row.
func (u *Update) Append(dst []byte) []byte {
	var flags byte
	if u.Ends {
		flags |= endsFlag
	}
	if u.Move != 0 {
		flags |= movedFlag
	}
	if u.Move.HasHash() {
		flags |= hashFlag
	}
	if u.Final {
		flags |= finalFlag
	}
	if u.emitted {
		flags |= emittedFlag
	}
	if u.Row != nil {
		flags |= rowFlag
	}

	dst = sized.Append(append(dst, flags), u.Owner)
	if u.Move.HasHash() {
		dst = u.Move.Append(dst)
	}
	return append(dst, u.Row...)
}

var errCorruptUpdate = step.Fatal(errors.New("an update of a foreign-key join is corrupt"))

// readUpdate reads what Update.Append has written. The result shares the memory of b.
func readUpdate(b []byte) (Update, error) {
	if len(b) == 0 {
		return Update{}, errCorruptUpdate
	}
	owner, rest, ok := sized.Cut(b[1:])
	if !ok {
		return Update{}, errCorruptUpdate
	}
	u := Update{Owner: owner, Ends: b[0]&endsFlag != 0, Final: b[0]&finalFlag != 0}
	u.emitted = b[0]&emittedFlag != 0
	if b[0]&movedFlag != 0 {
		u.Move = AnyMove
	}
	if b[0]&hashFlag != 0 {
		u.Move, rest, ok = CutMove(rest)
		if !ok {
			return Update{}, errCorruptUpdate
		}
	}
	if b[0]&rowFlag != 0 {
		u.Row = rest
	}
	return u, nil
}

func updatedRow(value []byte) ([]byte, error) {
	u, err := readUpdate(value)
	return u.Row, err
}

// merge is the handler of the stage Merge.
type merge struct {
	table  verb.Table
	group  func(*record.Record) record.KeyGroup
	owners owners
	buf    []byte
	// final is true if left rows can become final.
	final bool
}

// NewMerge returns the operator of the stage Merge.
func NewMerge(ctx *verb.Context) (verb.Operator, error) { return newMerge(ctx, false) }

// NewFinalMerge returns the stage Merge for a join whose left rows can become final.
func NewFinalMerge(ctx *verb.Context) (verb.Operator, error) { return newMerge(ctx, true) }

func newMerge(ctx *verb.Context, final bool) (verb.Operator, error) {
	table, err := ctx.Table(mergeTable)
	if err != nil {
		return nil, err
	}
	return keyed.New(ctx, keyed.Options{Ordered: ctx.Timed}, &merge{table: table, group: ctx.Group, final: final})
}

// Record implements keyed.Handler. It applies one update to the owners of a left row. It emits the
// results that have become final, and then the current result unless a move is still open.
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
	o.apply(u)
	for _, result := range o.takeFinal() {
		passResult(c, result)
		c.EmitFinal()
	}
	if result, settled := o.takeCurrent(h.final); settled {
		passResult(c, result)
	}

	if o.isEmpty() {
		return h.table.Delete(c.Group, c.Key)
	}
	h.buf = o.append(h.buf[:0])
	if bytes.Equal(h.buf, stored) {
		return nil
	}
	return h.table.Put(c.Group, c.Key, h.buf)
}

// passResult emits the row of u, or a tombstone if it has none. It emits nothing if the stage Rows
// already has that result.
func passResult(c *keyed.Call, u Update) {
	switch {
	case u.emitted:
	case u.Row == nil:
		c.Pass(nil)
	default:
		c.Pass(format.Copy(c.Batch, u.Row))
	}
}

// Timer implements keyed.Handler.
func (*merge) Timer(*keyed.Call, []byte) error { return nil }
