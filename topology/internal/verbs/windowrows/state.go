package windowrows

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/ordering"
	"github.com/weirstream/weir/topology/internal/runtime/window"
	"github.com/weirstream/weir/topology/step"
	"github.com/weirstream/weir/topology/verb"
)

// rowsTable and sessionsTable have a tree for each key. In rowsTable, the tree maps the time and the
// digest of a row to its big-endian number of copies and the row. In sessionsTable, it maps the end
// of an open session to its start, and its big-endian numbers of rows and of bytes.
// record.AppendTime writes the times. refill.go explains progressTable.
const rowsTable, sessionsTable = "rows", "sessions"

const timeSize, countSize = 8, 8

var errCorrupt = step.Fatal(errors.New("a stored row of an open window is corrupt"))

// State describes the stored state of a window_rows operator. Checkpoints keep it as JSON. Its
// methods answer the questions that the compiler asks about an operator with windows.
type State struct {
	// Form is the version of the layout of the tables.
	Form   int         `json:"form"`
	Window window.Spec `json:"window"`
	// Wait is in milliseconds.
	Wait int64 `json:"wait"`
	// Input describes the stored rows.
	Input keyed.Values `json:"input"`
}

// Waiting returns ordering.Always, because every change waits for the watermark before it is
// applied.
func (*State) Waiting() ordering.Waiting { return ordering.Always }

// Closes reports that the operator treats the time before its watermark as complete: a change from
// then may belong to a window that has closed. dag.OperatorNode.Closes and inspect.ClosesTime test
// for this method. Without it, the checks of an edit would assume that older records do no harm.
func (*State) Closes() bool { return true }

// HasWindows makes the compiler give the operator a verb.Context.Cutoff, which tells which windows
// lack input because a source starts or ends within them. Without it, those windows would pass for
// complete.
func (*State) HasWindows() bool { return true }

// WindowsChanges tells the compiler that the operator puts the changes of a table into windows by
// their time. The compiler then sets dag.Demand.Windows upstream, so that a delete counts from its
// own timestamp (dag.SourceNode.DatesDeletes). Otherwise a tombstone would get the greatest event
// time of its partition.
func (*State) WindowsChanges() bool { return true }

// LastResult implements cutoff.Delayer. It returns the latest time of a result that depends on a
// row of the time t.
func (s *State) LastResult(t int64) int64 {
	windows := window.Options{Spec: s.Window}
	return windows.LastResult(t)
}

// Tables implements verb.State.
func (s *State) Tables() []verb.TableSpec {
	return []verb.TableSpec{
		keyed.QueueTable(keyed.Input{Values: s.Input, Changes: true}),
		{Name: rowsTable, Keys: verb.CompositeKeys, Unchecked: true, Render: s.render, Shown: btree.Shown(rowsTable)},
		{Name: sessionsTable, Keys: verb.CompositeKeys, Hidden: true},
		{Name: progressTable, Keys: verb.GroupKey, Merge: later, Hidden: true},
	}
}

// render shows an entry of rowsTable for "weir state", as {"rows":[{"copies":1,"row":…},…]}. The
// entry is a node of a tree. A node without rows is left out.
func (s *State) render(e verb.Entry, _ verb.GroupValues) (verb.Rendered, error) {
	entries, err := btree.Leaf(e.Value)
	if err != nil || len(entries) == 0 {
		return verb.Rendered{}, err
	}

	var rows [][]byte
	for _, entry := range entries {
		copies, row, err := readCounted(entry.Value)
		if err != nil {
			return verb.Rendered{}, err
		}

		text, err := s.Input.AppendJSON(nil, row)
		if err != nil {
			return verb.Rendered{}, err
		}
		rows = append(rows, fmt.Appendf(nil, `{"copies":%d,"row":%s}`, copies, text))
	}
	return verb.Rendered{JSON: fmt.Appendf(nil, `{"rows":[%s]}`, bytes.Join(rows, []byte(",")))}, nil
}

// appendCounted appends a big-endian count and then rest. That is the form of a value in rowsTable,
// and of the cursor of handler.emit.
func appendCounted(dst []byte, count uint64, rest []byte) []byte {
	return append(binary.BigEndian.AppendUint64(dst, count), rest...)
}

func readCounted(stored []byte) (count uint64, rest []byte, err error) {
	if len(stored) < countSize {
		return 0, nil, errCorrupt
	}
	return binary.BigEndian.Uint64(stored), stored[countSize:], nil
}
