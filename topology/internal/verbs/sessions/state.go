package sessions

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/eventtime"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// openTable has the open session of each key. waitingTable has the rows of that session: a B-tree
// for each key maps the big-endian sequence number of a row to the row, as keyed.AppendRecord
// encodes it. Each session has one timer.
const openTable, waitingTable = "open", "waiting"

var errCorrupt = step.Fatal(errors.New("a stored session is corrupt"))

// State describes the layout of the operator's stored state. It implements verb.State.
type State struct {
	// Form is the version of the stored bytes.
	Form int `json:"form"`
	// Input describes the stored rows.
	Input keyed.Values `json:"input"`
}

// Waiting reports that input records always wait in the state for the watermark, whatever the
// options are. inspect.WaitingIn tests for this optional method.
func (*State) Waiting() ordering.Waiting { return ordering.Always }

// Closes reports that the operator gives wrong results for a record that is due before its
// watermark, because that record's session may have ended. The compiler and the state migration
// (package migrate) test for this optional method to find such operators.
func (*State) Closes() bool { return true }

// Tables implements verb.State.
func (s *State) Tables() []verb.TableSpec {
	return []verb.TableSpec{
		keyed.QueueTable(keyed.Input{Values: s.Input}), {Name: openTable, Render: render},
		{Name: waitingTable, Keys: verb.CompositeKeys, Hidden: true},
	}
}

// Reshaped implements keyed.Reshaper.
func (s *State) Reshaped(inputs []*keyed.Reshaping) verb.State {
	return &State{Form: s.Form, Input: inputs[0].To}
}

// Reshape implements keyed.Reshaper.
func (*State) Reshape(inputs []*keyed.Reshaping) verb.Migration {
	rewrite := inputs[0].Records(false) // the values are plain rows, and not changes of a table
	return rewrite.Migration(func(e verb.Entry) ([]byte, error) {
		if e.Table != waitingTable {
			return e.Value, nil
		}
		// The encoded record begins at byte 0 of each value in the tree.
		return btree.RewriteEntries(e.Value, func(row btree.Entry) ([]byte, error) { return rewrite.Stored(row.Value, 0) })
	})
}

// session is the open session of a key. It is stored as its four fields, with eight bytes each.
type session struct {
	// start is the time of the earliest row, and end is that of the latest plus the gap, in epoch
	// milliseconds.
	start, end int64
	// rows and bytes are the number and the size of the stored rows, which window.SessionLimit
	// bounds.
	rows, bytes uint64
}

func (s session) append(dst []byte) []byte {
	dst = record.AppendTime(dst, s.start)
	dst = record.AppendTime(dst, s.end)
	dst = binary.BigEndian.AppendUint64(dst, s.rows)
	return binary.BigEndian.AppendUint64(dst, s.bytes)
}

func readSession(stored []byte) (session, error) {
	if len(stored) != 32 {
		return session{}, errCorrupt
	}
	return session{
		start: record.ReadTime(stored), end: record.ReadTime(stored[8:]),
		rows: binary.BigEndian.Uint64(stored[16:]), bytes: binary.BigEndian.Uint64(stored[24:]),
	}, nil
}

func render(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	s, err := readSession(e.Value)
	if err != nil {
		return verb.Rendered{}, err
	}

	start, end := eventtime.Format(s.start), eventtime.Format(s.end)
	return verb.Rendered{JSON: fmt.Appendf(nil, `{"start":%q,"end":%q,"rows":%d}`, start, end, s.rows)}, nil
}
