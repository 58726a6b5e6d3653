package top

import (
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/packed"
	"github.com/weirstream/weir/topology/row"
)

func TestTheEstimateOfMergedUpdatesCountsRowsThatGrow(t *testing.T) {
	const n, large = 3, 10_000
	schema := row.Schema{Columns: []row.Column{{Name: "text", Type: row.String}}}
	h := &keeper{ranking: new(ranking), written: []bool{}, open: newOpenLists(packed.NewCodec(schema, false))}
	h.n = n
	var l openList
	estimate := 0
	for _, size := range []int{1, 1, 1, large, large, large} { // each row takes the first position
		r := &record.Record{Value: make([]byte, size)}
		added := h.open.addRow(&candidate{}, r)
		estimate += h.addUpdates(&l, r, added, 1)
		l.insert(added, l.count, n)
	}

	if estimate < n*large || estimate > (n+1)*large {
		t.Errorf("the estimate is %d bytes, and the merged updates have %d", estimate, n*large)
	}
}
