package lower

import (
	"fmt"
	"slices"
	"strings"

	"github.com/weirstream/weir/internal/facts/types"
	"github.com/weirstream/weir/sql/syntax"
	"github.com/weirstream/weir/sql/tabledef"
)

// icebergColumns sets the keys of the section iceberg that follow from the columns of t.
func (l *lowering) icebergColumns(iceberg section, t *tabledef.Table) {
	iceberg.setNames("key", t.Destination.Columns)
	iceberg.setNames("partition_by", t.Destination.Partitions)
	for _, c := range t.Fields {
		column := icebergColumn{name: c.Name, singles: c.Singles, report: l.report}
		iceberg.sub("fields").at(c.Name.Pos).setDefault(c.Name.Text, column.spell(c.Type))
	}
	// The order of the keys is that of a new table's columns, and options have set theirs first.
	for _, c := range slices.Backward(t.Fields) {
		iceberg.sub("fields").moveToFront(c.Name.Text)
	}
}

// moveToFront makes a key of s its first.
func (s section) moveToFront(name string) {
	i := s.index(name)
	s.value.Content = slices.Concat(s.value.Content[i:i+2], s.value.Content[:i], s.value.Content[i+2:])
}

// icebergColumn spells the type of a column as iceberg.fields takes it.
type icebergColumn struct {
	name syntax.Name
	// singles is the part of syntax.ColumnDef.Singles that spell has not reached yet.
	singles []bool
	report  *syntax.Report
}

// spell returns the type that Flink gives to t in Iceberg, and reports a type that Iceberg lacks.
func (c *icebergColumn) spell(t types.Type) string {
	const mostDigits = 6
	switch t.Kind {
	case types.TinyInt, types.SmallInt, types.Int:
		return "int32"
	case types.Double:
		return c.nextFloat()
	case types.Array:
		return "list(" + c.spell(t.Element()) + ")"
	case types.Map:
		c.checkMapKey(t.Key())
		return "map(" + c.spell(t.Element()) + ")"
	case types.Struct:
		var members []string
		for _, m := range t.Members() {
			members = append(members, fmt.Sprintf("%q %s", m.Name, c.spell(m.Type)))
		}
		return "record(" + strings.Join(members, ", ") + ")"
	case types.Millis, types.Months:
		c.report.Unsupported(c.name.Pos, "an INTERVAL in Iceberg", "declare "+c.name.Text+" as BIGINT")
	}

	if t.IsTimestamp() && t.Precision > mostDigits {
		c.report.Errorf(c.name.Pos, "Iceberg keeps microseconds; give the times in %s a precision of at most %d",
			c.name.Text, mostDigits)
	}
	return fieldType(t, "local_timestamp")
}

// nextFloat returns the type of the next floating-point number. One that comes from a query, as in
// CREATE TABLE AS, has 64 bits.
func (c *icebergColumn) nextFloat() string {
	if len(c.singles) == 0 {
		return "float"
	}
	isSingle := c.singles[0]
	c.singles = c.singles[1:]
	if isSingle {
		return "float32"
	}
	return "float"
}

// checkMapKey reports keys other than strings, because a map arrives as an object of JSON.
func (c *icebergColumn) checkMapKey(key types.Type) {
	switch key.Kind {
	case types.String:
	case types.TinyInt, types.SmallInt, types.Int, types.BigInt:
		c.report.Warnf(c.name.Pos, "if Weir creates the column %s, the keys of its map are strings; "+
			"for numbers, create the table with another engine", c.name.Text)
	default:
		c.report.Unsupported(c.name.Pos, "a MAP with keys of type "+key.String()+" in Iceberg", "declare them as STRING")
	}
}
