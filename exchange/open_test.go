package exchange

import (
	"testing"

	"github.com/weirstream/weir/record"
)

func TestOpenBatchPrecedesWatermarksAndBarriers(t *testing.T) {
	for _, unaligned := range []bool{false, true} {
		c, mesh := NewChannel(1<<20, func() {}, func() {}), new(Mesh)
		for i := range int64(3) {
			c.Append(mesh, &record.Record{Offset: i})
			open := c.Linger()
			c.SendWatermark(record.Watermark{Time: i})
			if !open || !c.Empty() || c.Records() != i+1 {
				t.Fatalf("record %d: open %v, empty %v, %d records", i, open, c.Empty(), c.Records())
			}
		}
		c.Send(Message{Barrier: record.Barrier{Checkpoint: 1}})
		c.Append(mesh, &record.Record{Offset: 3})
		c.Linger()
		if unaligned {
			if records, _ := c.Overtake(1); len(records) != 3 {
				t.Fatalf("the barrier has overtaken %v", records)
			}
			c.Receive()
		}
		m, _ := c.Receive()
		if m.Batch == nil || len(m.Batch.Records) != 3 || !m.HasWatermark || m.Watermark.Time != 2 || c.Records() != 1 {
			t.Errorf("unaligned %v: received %+v, and %d records are left", unaligned, m, c.Records())
		}
	}
}

func TestOpenBatchCountsForTheLimit(t *testing.T) {
	r := record.Record{Value: make([]byte, 100)}
	size := record.Overhead(1, 0) + len(r.Value)
	for _, limit := range []int{1, 1000, frameSize + 1000, 4 * frameSize} {
		c, mesh := NewChannel(limit, func() {}, func() {}), new(Mesh)
		for held := 0; !c.Full(); held += size {
			if open := held - int(c.Bytes()); held >= limit || open >= frameSize {
				t.Fatalf("limit %d: the channel is not full with %d bytes, of which %d are open", limit, held, open)
			}
			c.Append(mesh, &r)
			c.Linger()
		}
	}
}

func TestAnOpenBatchIsAsLargeAsItsChannelNeeds(t *testing.T) {
	m := NewMesh(MeshOptions{})
	for _, records := range []int{1000, 3, 1 << 18, 40} {
		c := NewChannel(1<<30, func() {}, func() {})
		for i := range records {
			c.Append(m, &record.Record{Offset: int64(i)})
		}
		c.Flush()

		got, _ := c.Receive()
		all := got.Batch.Records
		if len(all) != records || cap(all) > 4*records {
			t.Fatalf("%d of %d records have room for %d", len(all), records, cap(all))
		}
		for i := range all {
			if all[i].Offset != int64(i) {
				t.Fatalf("record %d has the offset %d", i, all[i].Offset)
			}
		}
		m.Recycle(got.Batch)
	}
}
