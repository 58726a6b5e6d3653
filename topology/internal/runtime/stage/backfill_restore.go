package stage

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/keylist"
	"github.com/weirstream/weir/topology/verb"
)

// If an edit adds readers to a table, a scan sends them its stored rows, which is called a
// backfill. Before that, the restore marks the stored rows that the scan must send to the new
// readers, and lists their keys. backfill.go has the scan itself.

// Marking is how a restore prepares the state of the stage Rows for a backfill. If an earlier
// backfill is unfinished, every Marking but KeepMarks replaces its marks.
type Marking uint8

// The markings.
const (
	// KeepMarks leaves the state as it is. It needs no Marker.
	KeepMarks Marking = iota
	// MarkRows marks every row for a scan.
	MarkRows
	// MarkKeys empties a table that is recomputed. It keeps and marks the keys that sinks may
	// already have written, so that the scan deletes those that get no row again.
	MarkKeys
	// ClearMarks ends a scan that no reader needs any more.
	ClearMarks
)

// Marker applies a Marking to stored entries.
type Marker struct {
	marking Marking
	keys    *keylist.Writer
	buf     []byte
}

// NewMarker returns the Marker for the state of one stage.
func NewMarker(m Marking) *Marker {
	return &Marker{marking: m, keys: keylist.NewWriter(unscannedTable)}
}

// Add emits the entries that e becomes. The key list of an earlier backfill is dropped, and
// MarkKeys also drops all other tables but that of the rows.
func (m *Marker) Add(e verb.Entry, emit func(verb.Entry) error) error {
	switch {
	case e.Table == rowsTable:
		return m.addRow(e, emit)
	case e.Table == unscannedTable || m.marking == MarkKeys:
		return nil
	}
	return emit(e)
}

// addRow marks or unmarks a stored row, and lists its key if it is marked. MarkRows marks only a
// row that the stage has already emitted. Any other row will reach all readers as a normal change.
//
// MarkKeys keeps only the key and its date, so that the recomputed row does not look newer than it
// is; see dates.go. It drops even those if no sink can have the key: the readers have no row for it,
// and no unfinished backfill has marked it.
func (m *Marker) addRow(e verb.Entry, emit func(verb.Entry) error) error {
	row, err := readRow(e.Value)
	switch {
	case err != nil:
		return err
	case m.marking != MarkKeys:
		row.unscanned = m.marking == MarkRows && row.emitted != nil
	case row.emitted == nil && !row.unscanned:
		return nil
	default:
		row = storedRow{version: noVersion, unscanned: true, date: row.date}
	}
	m.buf = row.append(m.buf[:0])
	e.Value = m.buf
	if err := emit(e); err != nil || !row.unscanned {
		return err
	}
	return m.keys.Push(e.Group, e.Key, emit)
}

// Seed gives a recomputed table, which starts empty and is filled by the scans upstream, a row that
// those scans lack. That is the result of a final row, which has expired from the table upstream;
// see action.KeepFinalRows. Add must not get the same key.
func (m *Marker) Seed(group record.KeyGroup, key, value []byte, emit func(verb.Entry) error) error {
	row := storedRow{version: noVersion, row: value, unscanned: true}
	if err := emit(verb.Entry{Table: rowsTable, Group: group, Key: key, Value: row.append(nil)}); err != nil {
		return err
	}
	return m.keys.Push(group, key, emit)
}

// List adds a key to the scan, which emits a deletion if the key has no row by then. Do not use it
// for a table whose rows expire: there, a key without a row may have a final row, which sinks must
// keep.
func (m *Marker) List(group record.KeyGroup, key []byte, emit func(verb.Entry) error) error {
	return m.keys.Push(group, key, emit)
}

// WrittenKeys calls visit for each key in e, an entry of the stage Rows, that sinks may already
// have written.
func WrittenKeys(e verb.Entry, visit func(key []byte) error) error {
	switch e.Table {
	case unscannedTable:
		return keylist.Keys(e, visit)
	case rowsTable:
		row, err := readRow(e.Value)
		if err != nil || row.emitted == nil || row.unscanned { // the list has each unscanned key
			return err
		}
		return visit(e.Key)
	}
	return nil
}

// Finish emits the remaining entries.
func (m *Marker) Finish(emit func(verb.Entry) error) error { return m.keys.Finish(emit) }
