package aggregate

import (
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/topology/internal/runtime/netchange"
	"github.com/weirstream/weir/topology/row"
)

// No input makes a row without a formula fail, so the test gives its column the wrong type.
func TestAHeldRowThatFailsBecomesNoDeadLetter(t *testing.T) {
	b := newBench(t, false, "max(v)")
	b.schema.Columns[0].Type = row.Bool
	b.op.fold.held = netchange.NewBatch([]string{"s"}, 1<<20)
	b.feed("a", `{"v":1}`)

	if _, err := b.op.Barrier(1, new(record.Batch)); err == nil || len(b.rejected) > 0 {
		t.Errorf("got the error %v and the rejections %v, want only an error", err, b.rejected)
	}
}
