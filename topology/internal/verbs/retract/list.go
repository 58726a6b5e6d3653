package retract

import (
	"encoding/binary"

	"github.com/weirstream/weir/internal/report/columnerror"
	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
)

// list returns the result of collect_sorted or collect_distinct. The tree also has the values
// beyond the limit, because they enter the list when others are retracted. The list ends once its
// text has reached accumulate.ListBytes.
func (f *counted) list(c *keyed.Call) (row.Value, error) {
	f.value = append(f.value[:0], '[')
	room := f.limit.Values
	err := f.tree.SelectKey(c.Group, c.Key, f.name).Scan(nil, func(e btree.Entry) (more bool, err error) {
		rows, n := binary.Varint(e.Value)
		if n <= 0 {
			return false, errCorrupt
		}
		if f.function == accumulate.CollectDistinct {
			rows = 1
		}
		for range min(rows, room) {
			if len(f.value) >= accumulate.ListBytes {
				return false, nil
			}
			if room < f.limit.Values {
				f.value = append(f.value, ',')
			}
			f.value, room = append(f.value, e.Value[n:]...), room-1
		}
		return room > 0, nil
	})
	if err != nil {
		return row.Value{}, err
	}
	f.value = append(f.value, ']')
	if values := f.limit.Values - room; f.limit.IsExceeded(values, len(f.value)) {
		return row.Value{}, columnerror.Wrap(f.field.Name, f.field.TooLong(values))
	}
	return row.FromJSON(f.value)
}

// shortText is a length at which a text has at most 1 KiB as JSON, even if each byte is escaped.
const shortText = 170

// lacksRow reports whether a row that is about to be retracted was never added to its group. State
// from plan version 0 lacks each row whose value was too long for a sorted list of that version,
// which means at least 1 KiB. Such a row is valid, so retracting it would remove a row that the
// group does not have. A long value is therefore looked up in the tree first.
func (h *handler) lacksRow(c *keyed.Call, values []row.Value) (lacks bool, err error) {
	for _, f := range h.counted {
		v := values[f.column]
		if !f.function.Sorts() || len(v.Text()) <= shortText {
			continue
		}

		if f.key, _, err = accumulate.AppendSortKey(f.key[:0], v); err != nil {
			return false, err
		}
		if _, found, err := f.tree.SelectKey(c.Group, c.Key, f.name).Get(f.key); err != nil || !found {
			return true, err
		}
	}
	return false, nil
}
