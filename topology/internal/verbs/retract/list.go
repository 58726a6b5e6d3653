package retract

import (
	"encoding/binary"

	"github.com/weirstream/weir/topology/internal/runtime/accumulate"
	"github.com/weirstream/weir/topology/internal/runtime/btree"
	"github.com/weirstream/weir/topology/internal/runtime/keyed"
	"github.com/weirstream/weir/topology/row"
)

// list returns the result of collect_sorted or collect_distinct. The tree also has the values beyond
// the limit, which move up when others are retracted.
func (f *counted) list(c *keyed.Call) (row.Value, error) {
	f.value = append(f.value[:0], '[')
	room := f.limit
	err := f.tree.SelectKey(c.Group, c.Key, f.name).Scan(nil, func(e btree.Entry) (more bool, err error) {
		rows, n := binary.Varint(e.Value)
		if n <= 0 {
			return false, errCorrupt
		}
		if f.function == accumulate.CollectDistinct {
			rows = 1
		}
		for range min(rows, room) {
			if room < f.limit {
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
	return row.FromJSON(f.value)
}
