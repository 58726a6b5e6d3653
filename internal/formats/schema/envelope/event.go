package envelope

import (
	"strconv"

	"github.com/weirstream/weir/internal/formats/lazyjson"
)

// Event has the parts of a change event beside its new row. They are views into the record's value.
type Event struct {
	// These are the JSON of the members op, before, source and ts_ms, or nil.
	op, before, source, processed []byte
	// converter converts a row.
	converter *converter
	// reader has scanned the event.
	reader *connectReader
	// columns is the result of Columns.
	columns *lazyjson.Listing
}

// Event returns the change event of the last call of Value. It is valid until the next call.
func (u *Unwrapper) Event() *Event { return &u.event }

// Inserts reports whether the event is an insert. A row of the connector's snapshot (op r) does not
// count.
func (e *Event) Inserts() bool { return string(e.op) == `"c"` }

// Updates reports whether the event is an update.
func (e *Event) Updates() bool { return string(e.op) == `"u"` }

// Deletes reports whether the event is a delete.
func (e *Event) Deletes() bool { return string(e.op) == `"d"` }

// Reads reports whether the event is a row of a snapshot.
func (e *Event) Reads() bool { return string(e.op) == `"r"` }

// BeginsSnapshot reports whether the event is marked as the first row of a snapshot.
func (e *Event) BeginsSnapshot() bool {
	var mark [1][]byte
	if isNull(e.source) || lazyjson.Fields(e.source, originMembers[:1], mark[:]) != nil {
		return false
	}
	return roleOf(e.op, mark[0]) == FirstRow
}

// Columns returns the members of the row that Unwrapper.Value has appended, or nil if only a scan of
// that row can tell them.
func (e *Event) Columns() *lazyjson.Listing { return e.columns }

// Before sets values to the JSON of the named columns in the old row, converted like those of a new
// row. A column that the event lacks, or that has Debezium's placeholder, is nil.
func (e *Event) Before(columns *lazyjson.Finder, values [][]byte) error {
	clear(values)
	if isNull(e.before) {
		return nil
	}
	if err := columns.FieldsListed(e.before, e.reader.oldRow.lister.Listed(e.before), values); err != nil {
		return err
	}

	for i, name := range columns.Names() {
		c := e.converter.field(name)
		switch {
		case values[i] == nil || IsPlaceholder(values[i]):
			values[i] = nil
		case c != nil:
			converted, err := c.convert(nil, values[i])
			if err != nil {
				return within("before."+name, err)
			}
			values[i] = converted
		}
	}
	return nil
}

// OldRow appends the old row of the last event to dst, with converted values. It reports false if
// the event has none, or if a value does not fit its type. A placeholder stays in the row. listed is
// to this row what Event.Columns is to the new one.
func (u *Unwrapper) OldRow(dst []byte) (row []byte, listed *lazyjson.Listing, ok bool) {
	e := &u.event
	if isNull(e.before) || e.before[0] != '{' {
		return dst, nil, false
	}
	if row, listed = u.values.oldRow.copy(dst, e.before, e.converter); listed != nil {
		return row, listed, true
	}

	// Unchanged must go on describing the new row.
	unchanged := len(u.unchanged)
	row, err := u.rebuildRow(dst, e.before, e.converter)
	u.unchanged = u.unchanged[:unchanged]
	return row, nil, err == nil
}

// Rows returns the old and the new row as the event has them, without conversion. A row that the event
// lacks is nil.
func (e *Event) Rows() (before, after []byte) {
	if !isNull(e.before) {
		before = e.before
	}
	if e.reader != nil && !isNull(e.reader.members[afterMember]) {
		after = e.reader.members[afterMember]
	}
	return before, after
}

// Source returns the member source of the event as JSON, or nil.
func (e *Event) Source() []byte { return e.source }

// FromMySQL reports whether the event names the connector of MySQL or MariaDB.
func (e *Event) FromMySQL() bool { return namesMySQL(e.source) }

// FromMySQL is Event.FromMySQL for the JSON of an event without the envelope of Connect.
func FromMySQL(event []byte) bool {
	var source [1][]byte
	return lazyjson.Fields(event, []string{"source"}, source[:]) == nil && namesMySQL(source[0])
}

func namesMySQL(source []byte) bool {
	var name [1][]byte
	if isNull(source) || lazyjson.Fields(source, []string{"connector"}, name[:]) != nil {
		return false
	}
	return string(name[0]) == `"mysql"` || string(name[0]) == `"mariadb"`
}

// Processed returns the member ts_ms, which tells when the connector read the change, or nil.
func (e *Event) Processed() []byte { return e.processed }

// Time returns when the database made the change, or else when the connector read it, in
// milliseconds. If the event has neither time, it returns its argument.
func (e *Event) Time(otherwise int64) int64 {
	var changed [1][]byte
	if !isNull(e.source) {
		_ = lazyjson.Fields(e.source, []string{"ts_ms"}, changed[:]) // the event is valid JSON
	}

	for _, text := range [...][]byte{changed[0], e.processed} {
		if t, err := strconv.ParseInt(string(text), 10, 64); err == nil && t > 0 {
			return t
		}
	}
	return otherwise
}
