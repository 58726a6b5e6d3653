package rowkey

import (
	"slices"

	"github.com/weirstream/weir/internal/base/sized"
	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/format"
)

// Unchanged is a column whose value a change event leaves out. Debezium does that for a large
// (TOAST) value that an update has not changed, and the table then copies the value from its stored
// row.
//
// A list of such columns travels from the decoder to the stored rows in a header. It is the last
// header of the record, or the one before that of an Event.
type Unchanged struct {
	Column string
	// Needed is true if the column affects a result. The event then fails if the table has no
	// stored value to copy.
	Needed bool
}

const unchangedHeader = "unchanged.1"

// AttachUnchanged adds a header with the columns to r, in the memory of b. Its value is
// record.InternalPrefix, followed for each column by Needed (1 byte), the length of the name, and
// the name.
func AttachUnchanged(b *record.Batch, r *record.Record, columns []Unchanged) {
	value := []byte(record.InternalPrefix)
	for _, c := range columns {
		var needed byte
		if c.Needed {
			needed = 1
		}
		value = sized.Append(append(value, needed), []byte(c.Column))
	}

	header := record.Header{Key: format.Copy(b, []byte(unchangedHeader)), Value: format.Copy(b, value)}
	r.Headers = append(slices.Clip(r.Headers), header)
}

// DetachUnchanged removes the header of AttachUnchanged from r, and returns its columns. It returns
// nil if the last header of r is another one, so the caller must call Detach first.
func DetachUnchanged(r *record.Record) (columns []Unchanged) {
	last := len(r.Headers) - 1
	if last < 0 || string(r.Headers[last].Key) != unchangedHeader || !r.Headers[last].Internal() {
		return nil
	}

	for value := r.Headers[last].Value[len(record.InternalPrefix):]; len(value) > 0; {
		name, rest, ok := sized.Cut(value[1:])
		if !ok {
			return nil
		}
		columns = append(columns, Unchanged{string(name), value[0] == 1})
		value = rest
	}
	r.Headers = r.Headers[:last:last]
	return columns
}
