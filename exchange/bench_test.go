//go:build unix

package exchange

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/tests/guard"
)

// BenchmarkLink is the way of a record from one subtask to one at another instance, over TCP on
// loopback. The time that both sides spend on a processor, the kernel's part included, is what can
// be compared from machine to machine.
func BenchmarkLink(b *testing.B) {
	for _, c := range []struct{ size, perBatch int }{{100, 1000}, {100, 100}, {1024, 1000}, {1024, 100}} {
		b.Run(fmt.Sprintf("value=%d/batch=%d", c.size, c.perBatch), func(b *testing.B) { benchLink(b, c.size, c.perBatch) })
	}
}

// benchLink returns the nanoseconds on a processor that a record took.
func benchLink(b *testing.B, size, perBatch int) float64 {
	left, right := linked(b, 1<<20)
	template := records(perBatch, size)
	batches := b.N/perBatch + 1
	b.ReportAllocs()
	b.SetBytes(int64(size) + 8)
	b.ResetTimer()
	before := guard.Processor()
	transfer(left, right, template.Records, template.Bytes, batches)
	cpu := float64(guard.Processor()-before) / float64(batches*perBatch)
	b.ReportMetric(cpu, "cpu-ns/op")
	return cpu
}

// transfer sends a batch some times from one instance to the other, and returns when all have come.
func transfer(left, right *side, batch []record.Record, bytes, times int) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		to := right.mesh.Channel(0, 0, 1)
		for got := 0; got < times*len(batch); {
			right.await(func() bool { return !to.Empty() })
			m, _ := to.Receive()
			got += len(m.Batch.Records)
			right.mesh.Recycle(m.Batch)
		}
	}()
	for range times {
		m := left.mesh.TakeFor(len(batch))
		m.Records = append(m.Records, batch...)
		m.Bytes = bytes
		left.send(0, 0, 1, Message{Batch: m})
	}
	<-done
}
