package join

import (
	"encoding/binary"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/pairing"
	"github.com/weirstream/weir/topology/internal/runtime/stage"
	"github.com/weirstream/weir/topology/verb"
)

// The step of each side replaces the key of a record by its join key. This file has the envelope,
// the value in which the record's own key and its row travel on to the join.

var sideNames = [2]string{"left", "right"}

func isLeft(r *record.Record) bool { return r.Side == verb.Left }

// envelope is the value of a record between the step of its side and the keyed operator. Its bytes
// are, in this order:
//
//   - one byte of flags
//   - the field move, if both hashFlags are set
//   - the record's own key with its length, if ownKeyFlag is set
//   - the row
type envelope struct {
	// key is the key that the record had before the step, and may be nil.
	key []byte
	// row is nil if the record removes a row of a table from this join key.
	row []byte
	// nullKey is true if the join key is null. The record's key then only chooses a key group.
	nullKey bool
	// nullPart is true if the join key is a list or an object with a null in it. It matches nothing.
	nullPart bool
	// move is set if an update has changed the join key of a row. It then marks both the removal
	// from the old key and the insertion under the new one; see stage.Move. A move may carry a hash
	// of both join keys, which is encoded only if key is not nil.
	move stage.Move
	// final is true if row is the current one of its table, and will never change.
	final bool
}

const (
	// ownKeyFlag is set if the bytes contain the record's own key. sameKeyFlag is set if they omit it
	// because it equals the join key.
	ownKeyFlag = 1 << iota
	sameKeyFlag
	// rowFlag is set if row is not nil. The next four flags stand for the fields of envelope.
	rowFlag
	nullKeyFlag
	movedFlag
	nullPartFlag
	finalFlag
	// redatedFlag marks a row or a waiting record whose time was replaced because an edit has
	// changed the clock of the input; see event_time.go.
	redatedFlag
)

// hashFlags mark an envelope that contains a move with a hash, followed by the record's own key. All
// eight bits of the flag byte are in use, so this combines two flags that otherwise exclude each other.
const hashFlags = ownKeyFlag | sameKeyFlag

func flag(set bool, bit byte) byte {
	if set {
		return bit
	}
	return 0
}

// sizeBound returns the most bytes that append adds.
func (e *envelope) sizeBound() int {
	return 1 + stage.MoveSize + binary.MaxVarintLen32 + len(e.key) + len(e.row)
}

// append appends the envelope for a record with the key joinKey.
func (e *envelope) append(dst, joinKey []byte) []byte {
	flags := flag(e.row != nil, rowFlag) | flag(e.nullKey, nullKeyFlag) | flag(e.move != 0, movedFlag) |
		flag(e.nullPart, nullPartFlag)
	flags |= flag(e.final, finalFlag)
	switch {
	case e.key == nil:
		dst = append(dst, flags)
	case e.move.HasHash():
		dst = e.move.Append(append(dst, flags|hashFlags))
		dst = sized.Append(dst, e.key)
	case string(e.key) == string(joinKey):
		dst = append(dst, flags|sameKeyFlag)
	default:
		dst = sized.Append(append(dst, flags|ownKeyFlag), e.key)
	}
	return append(dst, e.row...)
}

// open returns the envelope of r, with views into r.
func open(r *record.Record) (e envelope, err error) {
	if r.Side > verb.Right {
		return e, errCorrupt
	}
	err = e.read(r.Key, r.Value)
	return e, err
}

// read sets e to views into the key and the value of a record.
func (e *envelope) read(joinKey, value []byte) error {
	if len(value) == 0 {
		return errCorrupt
	}
	flags, rest := value[0], value[1:]
	e.key, e.row, e.final = nil, nil, flags&finalFlag != 0
	e.nullKey, e.nullPart, e.move = flags&nullKeyFlag != 0, flags&nullPartFlag != 0, 0
	if flags&movedFlag != 0 {
		e.move = stage.AnyMove
	}
	if flags&hashFlags == hashFlags {
		var ok bool
		e.move, rest, ok = stage.CutMove(rest)
		if !ok {
			return errCorrupt
		}
	}
	if flags&sameKeyFlag != 0 {
		e.key = joinKey
	}
	if flags&ownKeyFlag != 0 {
		var ok bool
		if e.key, rest, ok = sized.Cut(rest); !ok {
			return errCorrupt
		}
	}
	if flags&rowFlag != 0 {
		e.row = rest
	}
	return nil
}

// wrappedRow returns the row in an encoded envelope.
func wrappedRow(value []byte) ([]byte, error) {
	e, err := open(&record.Record{Value: value})
	return e.row, err
}

// own returns the key and the row, as the expressions of join.select read them.
func (e *envelope) own() half { return half{Key: e.key, Value: e.row} }

// half is one side of a result. Its Value is nil if the side is absent.
type half = pairing.Row
