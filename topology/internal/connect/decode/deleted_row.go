package decode

import (
	"bytes"
	"slices"

	"github.com/weirstream/weir/internal/facts/needed"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
	"github.com/weirstream/weir/topology/internal/runtime/change"
)

// If the table lacks the row that an event deletes, only the event's old row can tell whether that row
// passes a filter. But a database may log just the key. Debezium then writes a substitute for each
// other column: its default, or else null, 0 or "". A filter must not take those for the row's values.

// TellDeletedRows makes the tombstones of change events carry the old row, if that has true values
// in the given columns.
func (s *Source) TellDeletedRows(columns needed.Columns) { s.filtered = &columns }

// attachDeletedRow gives the tombstone r the old row of the current event, if a filter can rely on it.
// r must still have the key and the value of its topic.
func (o *Operator) attachDeletedRow(b *record.Batch, r *record.Record) {
	if o.source.filtered == nil || r.Value == nil {
		return
	}
	row, listed, ok := o.envelope.OldRow(o.unwrapped[:0])
	o.unwrapped = row
	if !ok || !o.source.hasFilteredColumns(row, o.keyColumnsOf(r), o.logsWholeRows[partitionOf(r)]) {
		return
	}

	// An old row that does not fit its types is no error, because a delete needs only its key.
	if row, err := o.adjustFields(b, r, format.Copy(b, row), listed); err == nil {
		change.AttachDeletedRow(b, r, row)
	}
}

// keyColumnsOf returns the columns that a database logs in any case: those of the primary key, and
// those of the Kafka key of r. It returns nil if neither is known.
func (o *Operator) keyColumnsOf(r *record.Record) []string {
	columns := slices.Clip(o.source.primaryKey)
	if key, err := o.keyJSON(r); err == nil && key != nil && key[0] == '{' {
		_ = lazyjson.Members(key, func(name, _ []byte) error { // keyJSON has validated the key
			columns = append(columns, string(name))
			return nil
		})
	}
	return columns
}

// hasFilteredColumns reports whether an old row has true values in the columns that the filters
// read. Those outside the key are true only if the source has proved to log whole rows. It may have
// stopped since, so one of them must also not be blank.
func (s *Source) hasFilteredColumns(row []byte, key []string, proved bool) bool {
	found, onlyKey, filled, hidden := 0, true, false, false
	err := lazyjson.Members(row, func(member, value []byte) error {
		name := string(member)
		inKey := slices.Contains(key, name)
		filled = filled || !inKey && isFilled(value)
		if s.filtered.Has(name) {
			found++
			onlyKey = onlyKey && inKey
			hidden = hidden || envelope.IsPlaceholder(value)
		}
		return nil
	})

	names := s.filtered.Names() // nil if the filters read the whole row
	return err == nil && key != nil && !hidden && found >= len(names) && (proved && filled || onlyKey && names != nil)
}

// isFilled reports whether a JSON value comes from the database, or is the default of its column.
// "AA==" is the decimal 0.
func isFilled(value []byte) bool {
	return !isNull(value) && !isBlank(value) && !envelope.IsPlaceholder(value) &&
		!slices.Contains([]string{"[]", "{}", `"{}"`, `"AA=="`}, string(value))
}

// isBlank reports whether a JSON value may be Debezium's substitute for a column that the database
// has not logged, such as 0, "", false or 1970-01-01.
func isBlank(value []byte) bool {
	// Without the epoch's date, a substitute has only zeros and the punctuation of numbers and times.
	rest := bytes.TrimPrefix(value, []byte(`"1970-01-01`))
	return string(value) == "false" || len(bytes.Trim(rest, `"0.:-TZ`)) == 0
}
