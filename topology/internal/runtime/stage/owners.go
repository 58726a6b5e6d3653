package stage

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/topology/verb"
)

// This file has the state of the stage Merge for one left row of a foreign-key join, that is, a row
// of the table that has the foreign key. An owner is the subtask of a foreign key that the row has
// or has had. merge.go explains the protocol.

// owners holds the last update from each owner of one left row. It is stored as openMoves (varint),
// followed by those updates, each with its length.
type owners struct {
	// openMoves is 0 if both halves of each change of the foreign key have arrived. It is the sum
	// of Update.Move over the ends, minus that over the other updates.
	openMoves int64
	// live has the last update of each owner that has not ended.
	live []Update
	// replaced are the owners whose left row is final, and whose key now has a new left row at
	// another owner. Their further updates concern the old row, and are ignored until they end. In
	// the stored form, the flag Update.Ends marks them.
	replaced []Update
	// final has the results that wait for takeFinal. In the stored form, they have both Update.Ends
	// and Update.Final.
	final []Update
	// field is scratch memory.
	field []byte
}

func (o *owners) append(dst []byte) []byte {
	dst = binary.AppendVarint(dst, o.openMoves)
	for _, owner := range append(append(o.live, o.replaced...), o.final...) {
		o.field = owner.Append(o.field[:0])
		dst = sized.Append(dst, o.field)
	}
	return dst
}

// read replaces o by its stored form. The flags of each update tell which list it belongs to.
func (o *owners) read(stored []byte) error {
	o.openMoves, o.live, o.replaced, o.final = 0, o.live[:0], o.replaced[:0], o.final[:0]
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
		field, rest, _ = sized.Cut(rest) // if Cut fails, field is empty and readUpdate fails
		u, err := readUpdate(field)
		if err != nil {
			return err
		}
		switch {
		case u.Ends && u.Final:
			o.final = append(o.final, u)
		case u.Ends:
			o.replaced = append(o.replaced, u)
		default:
			o.live = append(o.live, u)
		}
	}
	return nil
}

func (o *owners) isEmpty() bool { return o.openMoves == 0 && len(o.live)+len(o.replaced) == 0 }

// apply replaces the last update of an owner by u, or removes the owner if u ends it. It adds the
// move of u to openMoves if u ends its owner, and otherwise subtracts it, so that the two halves of
// a move cancel out. It also queues the results that become final. An update with Final has no row,
// and keeps the owner's last one.
func (o *owners) apply(u Update) {
	sameOwner := func(other Update) bool { return bytes.Equal(other.Owner, u.Owner) }
	if slices.ContainsFunc(o.replaced, sameOwner) {
		if u.Ends {
			o.replaced = slices.DeleteFunc(o.replaced, sameOwner)
		}
		return
	}

	if i := slices.IndexFunc(o.live, sameOwner); i >= 0 {
		if u.Final {
			u.Row, u.emitted = o.live[i].Row, o.live[i].emitted
		}
		u.Final = u.Final || o.live[i].Final
		o.live = slices.Delete(o.live, i, i+1)
	}

	if u.Ends {
		o.openMoves += int64(u.Move)
	} else {
		o.openMoves -= int64(u.Move)
	}
	if !u.Ends {
		o.live = append(o.live, Update{Owner: u.Owner, Row: u.Row, Final: u.Final, emitted: u.emitted})
	} else if u.Final {
		o.addFinal(u)
	}
	o.replaceFinal()
}

// replaceFinal moves a final result out of live once another owner has a new row for the key.
func (o *owners) replaceFinal() {
	for o.openMoves == 0 && len(o.live) > 1 {
		i := slices.IndexFunc(o.live, func(u Update) bool { return u.Final })
		if i < 0 {
			break
		}
		o.addFinal(o.live[i])
		o.replaced = append(o.replaced, Update{Owner: o.live[i].Owner, Ends: true})
		o.live = slices.Delete(o.live, i, i+1)
	}
}

// addFinal queues a final result. A result with the flag emitted has its row only in the stage
// Rows. It goes to the front, because emitting another result first would overwrite that row.
func (o *owners) addFinal(u Update) {
	at := len(o.final)
	if u.emitted {
		at = 0
	}
	o.final = slices.Insert(o.final, at, Update{Ends: true, Final: true, Row: u.Row, emitted: u.emitted})
}

func isEmitted(u Update) bool { return u.emitted }

// takeFinal removes and returns the final results, which the caller must emit.
//
// It returns none while the result of a live owner is stored only in the stage Rows, because a
// final result would overwrite it there. That happens only after an edit that has made rows final.
// The live owner's row is then the older one, and its next update is in flight.
func (o *owners) takeFinal() []Update {
	if len(o.final) == 0 || slices.ContainsFunc(o.live, isEmitted) {
		return nil
	}
	results := o.final
	o.final = o.final[:0]
	return results
}

// takeCurrent returns the result of the key, which the caller must emit. settled is false while a
// move is incomplete or several owners are live. Unless keepRow is true, the row is then dropped
// here, because the stage Rows stores it.
func (o *owners) takeCurrent(keepRow bool) (result Update, settled bool) {
	if o.openMoves != 0 || len(o.live) > 1 {
		return result, false
	}
	if len(o.live) == 1 {
		result = o.live[0]
		if !keepRow {
			o.live[0].Row, o.live[0].emitted = nil, true
		}
	}
	return result, true
}

// renderOwners shows an entry for "weir state". It omits the results that only the stage Rows
// stores.
func (s *State) renderOwners(e verb.Entry, _ verb.GroupValues) (_ verb.Rendered, err error) {
	var o owners
	if err := o.read(e.Value); err != nil {
		return verb.Rendered{}, err
	}
	text := fmt.Appendf(nil, `{"open_moves":%d,"rows":[`, countMoves(o.openMoves))
	for i, u := range slices.DeleteFunc(append(o.live, o.final...), isEmitted) {
		if i > 0 {
			text = append(text, ',')
		}
		if text, err = s.Values.AppendJSON(text, u.Row); err != nil {
			return verb.Rendered{}, err
		}
	}
	return verb.Rendered{JSON: append(text, "]}"...)}, nil
}
