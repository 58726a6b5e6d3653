package lookup

import (
	"encoding/binary"
	"fmt"

	"github.com/weirstream/weir/internal/remote/dblookup"
	"github.com/weirstream/weir/topology/internal/connect/schemas"
	"github.com/weirstream/weir/topology/row"
)

// foundRow is one row that the database has returned. decided has a bit for each condition of the
// lookup (dblookup.Options.Conditions) that the database has already checked for it.
type foundRow struct {
	decided dblookup.Decided
	// unreadable has, in two bytes each, the columns whose values do not fit their declared types.
	// They are null in values. They fail a record only if a condition reads them or the row matches.
	unreadable []byte
	// values has the columns of the row, encoded with the schema in the field lookup.found.
	values []byte
}

// encodeRow converts the JSON cells of a row to their declared types, and returns the encoded
// foundRow: decided in four bytes, unreadable with its length, and the values.
func (l *lookup) encodeRow(cells dblookup.Row, decided dblookup.Decided) ([]byte, error) {
	var unreadable []byte
	values := make([]row.Value, len(cells))
	for i, f := range l.table.Columns {
		v, err := row.FromJSON(cells[i])
		if converted, ok := convert(v, f.Type); err == nil && ok {
			values[i] = converted
		} else {
			unreadable = binary.BigEndian.AppendUint16(unreadable, uint16(i))
		}
	}

	encoded := binary.BigEndian.AppendUint32(make([]byte, 0, 64), uint32(decided))
	return l.found.Append(appendPart(encoded, unreadable), values)
}

// decodeRow returns views into a result of encodeRow.
func decodeRow(encoded []byte) (r foundRow) {
	r.decided = dblookup.Decided(binary.BigEndian.Uint32(encoded))
	r.unreadable, r.values = cutPart(encoded[4:])
	return r
}

// checkReadable returns an error if r has an unreadable value in a field that is needed.
func (l *lookup) checkReadable(r foundRow, needed func(field string) bool) error {
	for rest := r.unreadable; len(rest) > 0; rest = rest[2:] {
		i := int(binary.BigEndian.Uint16(rest))
		// needed takes the name that the column has in the result. There, the table's columns
		// follow the kept fields of the input record.
		if f := l.table.Columns[i]; needed(l.result.Fields.Columns[len(l.keep)+i].Name) {
			return fmt.Errorf("the column %s of %s has a value that cannot be read as %s; %s",
				f.Name, l.table.Name, schemas.DeclaredName(f.Type), l.table.Remedy(f.Type.Kind))
		}
	}
	return nil
}
