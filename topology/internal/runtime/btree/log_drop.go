package btree

import "github.com/weirstream/weir/topology/step"

// Drop removes all segments of a log without reading them.
func (l *Log) Drop(x *Extent) error {
	for t := l.nodes; x.First < x.End; x.First++ {
		if err := t.table.Delete(t.group, t.keyOf(x.First)); err != nil {
			return step.Fatal(err)
		}
	}
	return nil
}
