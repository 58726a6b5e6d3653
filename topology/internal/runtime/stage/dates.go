package stage

import (
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/change"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/internal/runtime/latest"
	"github.com/weirstream/weir/topology/verb"
)

// If several rows of a table get the same key downstream, as two users with one email do, the row
// that has changed last wins. A backfill sends the rows in the order of their keys, so that order
// would be lost. Such a table therefore stores a date with each row: the time and the offset of its
// last change. The operator that picks the winner compares scanned rows by these dates, unless it has
// kept a row's position from before the edit; see latest/saved.go.
//
// A date has the type latest.Version. It is unrelated to this package's type version, which has the
// partition, offset and due time by which the table of a source orders the changes of a key.

// Dates makes the stage Rows store the dates of its rows.
type Dates struct {
	// ByKey returns the time that a key contains. It is nil unless the keys contain the times of
	// their rows.
	ByKey latest.Dating
	// Inherited is true if each row is computed from one row of another table with dates.
	Inherited bool
}

// Attach applies d, which may be nil, to the operator of a stage.
func (d *Dates) Attach(stage verb.Operator) {
	if o, ok := stage.(*rowsOperator); ok {
		o.handler.dates = d
	}
}

// datePartition saves space for a row that has a date but no version, as after an operator. Its date
// is stored in the three numbers of the version, with this value as the partition. A binary that
// knows no dates ignores the versions of such rows, so it can still read them. Any other row has its
// date in the extension; see extension.go.
const datePartition = -2

func (s *storedRow) dated() bool { return s.date != latest.Version{} }

// extendsDate reports whether the date is stored in the extension, because the row also has a
// version.
func (s *storedRow) extendsDate() bool { return s.dated() && s.version != noVersion }

// storedVersion returns the three numbers with which the stored form begins.
func (s *storedRow) storedVersion() version {
	if !s.dated() || s.extendsDate() {
		return s.version
	}

	time, offset := s.date.Parts()
	return version{partition: datePartition, offset: offset, due: time}
}

// timeIn returns the time that key contains, or 0.
func (d *Dates) timeIn(key []byte) uint64 {
	if d.ByKey == nil {
		return 0
	}
	return d.ByKey(key)
}

// redate sets the date of a row that r has changed. The date is normally the time and the offset of
// r. If the key contains a time, the row gets that time once, when it is inserted.
//
// A backfill must not make rows look newer. So a recomputed row inherits the date of its scanned
// input row, or else keeps the date that its key had before the edit.
func (h *rows) redate(c *keyed.Call, r *record.Record, s *storedRow) {
	if h.dates == nil {
		s.date = latest.Version{}
		return
	}
	if h.dates.Inherited && r.Partition == change.ScannedPartition {
		s.date = latest.ScannedVersion(r)
		return
	}
	// The date stays if a backfill is recomputing the table and its readers do not have this row yet
	// (unscanned), or if the row has not changed.
	if h.scan != nil && h.scan.filling && s.unscanned || change.Same(s.emitted, s.row) {
		return
	}

	// VisibleTime gives the timestamp that the outputs show. If an edit has changed where the source
	// takes its time from, an old time may lie far ahead, and would win against all later rows. So
	// Capped limits the time in a key to c.Time, and Of makes the date precede all new ones if r has
	// waited in the queue since before that edit.
	switch time := h.dates.timeIn(c.Key); {
	case time == 0:
		s.date = latest.NewVersion(c.VisibleTime(max(r.Timestamp, c.Time)), r.Offset).Of(c)
	case s.emitted == nil || !s.dated():
		s.date = latest.NewVersion(0, r.Offset).At(time).Capped(c).Of(c)
	}
}

// of returns the date of a scanned row. A row from before the table had dates precedes all others.
func (d *Dates) of(key []byte, s *storedRow) latest.Version {
	if s.dated() {
		return s.date
	}

	date := latest.NewVersion(max(s.due, 0), max(s.offset, -1))
	if time := d.timeIn(key); time != 0 {
		date = date.At(time)
	}
	return date.Oldest()
}

// AgeDates is the verb.Migration.Value for an edit that changes where the times come from. It makes
// the date of each stored row precede those of all new rows; see latest.Version.Aged.
func AgeDates(e verb.Entry) (value []byte, keep bool, err error) {
	if e.Table != rowsTable {
		return e.Value, true, nil
	}

	s, err := readRow(e.Value)
	s.date = s.date.Aged()
	return s.append(nil), true, err
}
