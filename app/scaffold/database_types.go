package scaffold

import (
	"bytes"
	"regexp"
	"slices"
	"time"

	"github.com/weirstream/weir/internal/facts/types"
)

// This file infers the columns of database rows that Debezium has written as JSON without a schema.

// unchangedValue is what Debezium writes for a large value that an update has not changed.
const unchangedValue = "__debezium_unavailable_value"

// debeziumForms has the types that the JSON of a value reveals without a schema.
var debeziumForms = []struct {
	value *regexp.Regexp
	typ   types.Type
}{
	{regexp.MustCompile(`^"\d{4}-\d\d-\d\dZ"$`), types.Of(types.Date)},
	{regexp.MustCompile(`^"\d\d:\d\d:\d\d(\.\d+)?Z"$`), types.Of(types.Time)},
	{regexp.MustCompile(`^"P0Y0M-?\d+DT-?\d+H-?\d+M-?[\d.]+S"$`), types.Of(types.Millis)},
	{regexp.MustCompile(`^\{"scale":-?\d+,"value":"[^"]*"\}$`), anyDecimal},
}

// databaseColumns returns the columns of rows that Debezium has written without a schema, and the
// number of names that it leaves out. ofEvents is true if the rows come from change events. Their
// names are certainly database columns, so all are kept. From flattened rows, it leaves out the
// names that may be data. It always keeps deletedMark, however rare, because Filter needs it.
func databaseColumns(objects [][]byte, ofEvents bool) (columns []column, omitted int) {
	for _, all := range observe(objects) {
		if !ofEvents && all.name != deletedMark && all.mayBeData(len(objects)) {
			omitted++
			continue
		}

		// The placeholder unchangedValue says nothing about the type of the column.
		s := seen{name: all.name}
		for _, value := range all.values {
			if !bytes.Contains(value, []byte(unchangedValue)) {
				s.add(value)
			}
		}
		columns = append(columns, s.databaseColumn())
	}
	return columns, omitted
}

// databaseColumn is like column, but also recognizes Debezium's encodings: those in debeziumForms,
// a decimal as a string, and a timestamp as milliseconds, microseconds or nanoseconds since 1970.
func (s *seen) databaseColumn() column {
	c := s.column()
	if s.values == nil {
		return c
	}

	c.isDecimalText = c.Type.Kind == types.Decimal && slices.Contains(s.kinds, 's')
	for _, form := range debeziumForms {
		if !slices.ContainsFunc(s.values, func(value []byte) bool { return !form.value.Match(value) }) {
			return newColumn(s.name, form.typ)
		}
	}
	// At most one unit fits the values, so the order of the map does not matter. Milliseconds are
	// the default unit, and need no option.
	for digits, unit := range map[int]time.Duration{3: time.Millisecond, 6: time.Microsecond, 9: time.Nanosecond} {
		if s.countsSince1970(unit) {
			c = newColumn(s.name, types.TimestampOf(types.Timestamp, digits))
			c.needsUnit = digits > 3
		}
	}
	return c
}

// isFlattened reports whether a value shows that Debezium's ExtractNewRecordState has written it.
func isFlattened(value []byte) bool {
	members := membersOf(value)
	return members[deletedMark] != nil || members["__op"] != nil
}

// deletedMark is the field by which ExtractNewRecordState can mark the last row of a key as deleted.
const deletedMark = "__deleted"

// Filter returns the SQL condition that leaves out the rows that deletedMark marks as deleted, or
// "" if the table has no such column.
func (t *Table) Filter() string {
	i := slices.IndexFunc(t.columns, func(c column) bool { return c.Name == deletedMark })
	switch {
	case i >= 0 && t.columns[i].Type.Kind == types.String:
		return deletedMark + " IS DISTINCT FROM 'true'"
	case i >= 0 && t.columns[i].Type.Kind == types.Boolean:
		return deletedMark + " IS NOT TRUE"
	}
	return ""
}

// timeModeOf returns the default time.precision.mode of the connector that has written an event.
func timeModeOf(event []byte) string {
	source := membersOf(membersOf(event)["source"])
	if name := textOf(source["connector"]); name == "mysql" || name == "mariadb" {
		return "adaptive_time_microseconds"
	}
	return "adaptive"
}
