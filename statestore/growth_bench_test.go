package statestore_test

import (
	"fmt"
	"testing"

	"github.com/weirstream/weir/record"
	"github.com/weirstream/weir/statestore"
	"github.com/weirstream/weir/tests/guard"
)

// BenchmarkCacheSize counts random keys among 10M, with a checkpoint after each million.
func BenchmarkCacheSize(b *testing.B) {
	const keys, perCheckpoint = 10_000_000, 1_000_000
	for _, mebibytes := range []int64{256, 2048} {
		b.Run(fmt.Sprint(mebibytes), func(b *testing.B) {
			s, t := openBench(b, statestore.Options{CacheBytes: mebibytes << 20})
			l, n := newLargeState(keys, 8), record.CheckpointID(0)
			interval := func() {
				l.each(perCheckpoint, func(records []record.Record) {
					changeAll(b, t, records, l.size, l.change)
					if err := s.Tidy(); err != nil {
						b.Fatal(err)
					}
				})
				n++
				persist(b, s.Freeze(n))
				if err := s.Committed(n); err != nil {
					b.Fatal(err)
				}
			}
			for range keys / perCheckpoint {
				interval()
			}
			l.random = true
			used := guard.Processor()
			for b.Loop() {
				interval()
			}
			b.ReportMetric(float64(guard.Processor()-used)/float64(b.N*perCheckpoint), "cpu-ns/key")
			b.ReportMetric(float64(s.Metrics().Bytes>>20), "MiB")
		})
	}
}
