package task

import (
	"testing"

	"github.com/weirstream/weir/record"
)

func TestNestedClonesShareNoRecordsAndAreReused(t *testing.T) {
	var c clones
	b := &record.Batch{Records: []record.Record{{Offset: 1}}}
	var former *record.Record
	for range 2 {
		outer := c.lend(b)
		outer.Records[0].Offset++
		inner := c.lend(outer)
		inner.Records[0].Offset++
		if b.Records[0].Offset != 1 || outer.Records[0].Offset != 2 || inner.Records[0].Offset != 3 {
			t.Fatalf("the batches have %v, %v and %v", b.Records, outer.Records, inner.Records)
		}
		if former != nil && former != &outer.Records[0] {
			t.Error("the second clone has new memory")
		}

		former = &outer.Records[0]
		c.giveBack(inner)
		c.giveBack(outer)
	}
}
