package task

import "github.com/weirstream/weir/record"

// clones copies batches for steps that have several readers, and reuses the slices of the copies.
// A reader may have several readers itself, so the unused slices form a stack.
type clones struct{ spare [][]record.Record }

// lend returns a clone of b; see record.Batch.Clone.
func (c *clones) lend(b *record.Batch) *record.Batch {
	var records []record.Record
	if last := len(c.spare) - 1; last >= 0 {
		records, c.spare[last], c.spare = c.spare[last], nil, c.spare[:last]
	}

	empty := *b
	empty.Records = nil
	clone := empty.Clone()
	clone.Records = append(records, b.Records...)
	return clone
}

// giveBack resets a result of lend, which must not be used afterwards.
func (c *clones) giveBack(clone *record.Batch) {
	clone.Reset()
	c.spare = append(c.spare, clone.Records)
}
