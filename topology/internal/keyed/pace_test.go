package keyed

import (
	"testing"

	"github.com/weirstream/weir/record"
)

func TestPartsGrowWhileRecordsArriveBehindDueOnes(t *testing.T) {
	b := &bench{t: t, timed: true, opts: Options{Ordered: true}, handler: funcs{record: pass}}
	b.restart()
	b.sendBatch(0, make([]int64, 2*partItems)...)
	for i, want := range []int{smallPartItems, partItems, smallPartItems} {
		if i == 1 {
			b.send("", 5, 0)
		}
		if p := b.advance(record.Watermark{Time: 1}); p.Fired != want {
			t.Errorf("part %d has %d items, want %d", i, p.Fired, want)
		}
	}
}
