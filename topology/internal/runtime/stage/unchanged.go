package stage

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/internal/formats/lazyjson"
	"github.com/weirstream/weir/internal/formats/schema/envelope"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/rowkey"
)

// A change event may leave out a large value that has not changed. The new row then copies that value
// from the stored row.
//
// Changes may be applied out of order, by their event times or from two partitions. The change that
// really wrote the value may thus come after the copy. Such a change is overtaken: a newer one was
// applied first. The row therefore remembers the origin of each copy, and an overtaken change that
// is newer than the origin corrects the value.

// origin is the change that has written the value of a column.
type origin struct {
	column            string
	partition, offset int64
}

// origins is the stored form of a list of origin values. Each has the column name after its length,
// and then the partition and the offset as varints.
type origins []byte

func (all origins) with(o origin) origins {
	return binary.AppendVarint(binary.AppendVarint(sized.Append(all, []byte(o.column)), o.partition), o.offset)
}

func (all origins) list() (list []origin, _ error) {
	d := sized.Reader{Rest: all}
	for len(d.Rest) > 0 {
		list = append(list, origin{string(d.Field()), d.Varint(), d.Varint()})
	}
	return list, d.Err(errCorrupt)
}

// baseRow is the row to which a change applies.
type baseRow struct {
	version
	row     []byte
	origins origins
}

// nextRow returns the row and its origins after the change r. newer is true if r is newer than the
// stored row. r then gets its unchanged values from that row, and replaces it. An older r only
// corrects the copied values. But if joins by event time read the table (h.versions), they may get
// the older row of r, so its unchanged values are filled in too; see versions.go.
func (h *rows) nextRow(r *record.Record, base baseRow, newer bool) ([]byte, origins, error) {
	unchanged := rowkey.DetachUnchanged(r)
	if newer && unchanged == nil {
		return r.Value, nil, nil
	}
	known, err := base.origins.list()
	switch {
	case err != nil:
		return nil, nil, err
	case newer:
		copied, err := base.complete(r, unchanged, known)
		return r.Value, copied, err
	case h.versions && base.row != nil:
		err = base.completeOvertaken(r, unchanged, known)
	}

	row, corrected := base.correct(r, unchanged, known)
	return row, corrected, err
}

// complete gives r the stored values of its unchanged columns, and returns their origins. A value
// that the table has never seen is an error only if the column affects a result (Needed).
func (b baseRow) complete(r *record.Record, unchanged []rowkey.Unchanged, known []origin) (copied origins, _ error) {
	row := r.Value
	for _, u := range unchanged {
		switch value := member(b.row, u.Column); {
		case member(row, u.Column) == nil: // the table does not store the column
		case value != nil && !envelope.IsPlaceholder(value):
			row = withMember(row, u.Column, value)
			copied = copied.with(b.originOf(u.Column, known))
		case u.Needed:
			return nil, neverSeen(u.Column)
		}
	}
	r.Value = row
	return copied, nil
}

// completeOvertaken gives an older version of the row the stored values of its unchanged columns.
// That version must not get a value from a later one.
func (b baseRow) completeOvertaken(r *record.Record, unchanged []rowkey.Unchanged, known []origin) error {
	for _, u := range unchanged {
		if u.Needed && !b.isAfter(r, b.originOf(u.Column, known)) {
			return neverSeen(u.Column)
		}
	}
	_, err := b.complete(r, unchanged, known)
	return err
}

func neverSeen(column string) error {
	return fmt.Errorf("field %s: Debezium has left out an unchanged large (TOAST) value, and the table has no "+
		"earlier row with this key, as after a change of the key or with an event time before that of the insert; "+
		"set REPLICA IDENTITY FULL on the table, skip the event with on_error, "+
		"and update the row or take a new snapshot", column)
}

// correct returns the stored row and its origins after the overtaken change r. If the row has copied
// the value of a column, and r has written that column later than the origin of the copy, the value
// of r replaces the copy.
func (b baseRow) correct(r *record.Record, unchanged []rowkey.Unchanged, known []origin) ([]byte, origins) {
	row, corrected := b.row, origins(nil)
	for _, o := range known {
		leftOut := slices.ContainsFunc(unchanged, func(u rowkey.Unchanged) bool { return u.Column == o.column })
		// r has a value of its own for the column, and was written after the source of the copy.
		if value := member(r.Value, o.column); value != nil && !leftOut && b.isAfter(r, o) {
			row = withMember(row, o.column, value)
			o.partition, o.offset = int64(r.Partition), r.Offset
		}
		corrected = corrected.with(o)
	}
	return row, corrected
}

// originOf returns the change that has written the stored value of a column. Unless the value is a
// copy, that is the change that made the row.
func (b baseRow) originOf(column string, known []origin) origin {
	if i := slices.IndexFunc(known, func(o origin) bool { return o.column == column }); i >= 0 {
		return known[i]
	}
	return origin{column, b.number(), b.offset}
}

// isAfter reports whether r was written after o. Within a partition, the offsets tell. Otherwise
// the key has moved, and r is the later one if it is in the partition of the current row.
func (b baseRow) isAfter(r *record.Record, o origin) bool {
	if int64(r.Partition) == o.partition {
		return r.Offset > o.offset
	}
	return int64(r.Partition) == b.number()
}

// member returns a view of a member of a JSON object, or nil.
func member(object []byte, name string) []byte {
	var found [1][]byte
	if lazyjson.Fields(object, []string{name}, found[:]) != nil {
		return nil
	}
	return found[0]
}

// withMember returns a copy of an object with another value for a member. It adds no member.
func withMember(object []byte, name string, value []byte) []byte {
	old := member(object, name)
	if old == nil {
		return object
	}
	// old is a view into object, so the difference of the capacities is its offset.
	at := cap(object) - cap(old)
	return slices.Concat(object[:at], value, object[at+len(old):])
}
